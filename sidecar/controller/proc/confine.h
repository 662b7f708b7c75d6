#pragma once
/*
 * Takes all privileges from a process that serves connections on a socket that it has opened already. Call it
 * before there are threads.
 */
#include <sys/types.h>

#define CONFINE_USER "galera-lease-http" /* if there is no such account: nobody */

/* Steps that a host may refuse. The other steps still apply. */
enum confine_gap {
    CONFINE_STILL_ROOT = 1, /* its uid is 0, without capabilities */
    CONFINE_NO_FILTER = 2,  /* it may make every system call */
};

/*
 * Root becomes CONFINE_USER; any other user stays. Afterwards the process has no capabilities, cannot gain
 * any, cannot be traced or dumped, and is killed when @parent ends. It cannot open a file or a socket, start
 * a program or send a signal. Returns the gaps, or a negative errno: the caller must exit.
 */
int confine_self(pid_t parent);
