#pragma once
/*
 * How `galera-lease run -- COMMAND` gets its command below the supervisors (R38).
 *
 * The process that the user has started is the *front*. It listens on a socket in run_dir, and accepts one
 * connection in its life: that of the promote hook. It sends a struct once_order, and later the signals that
 * it gets, each as an int; a negative one is for the command's process group. The answer is a struct
 * once_result.
 */
#include <sys/types.h>

/* The descriptors of an order, after the three standard ones. */
enum {
    ONCE_FD_DIRECTORY = 3,
    ONCE_FD_WORDS, /* a file with the arguments, and then the environment; each word ends with a NUL */
    ONCE_FDS
};

struct once_order {
    int fds[ONCE_FDS];
    size_t argument_count;
    mode_t umask;
};

struct once_result {
    int status;       /* as from waitpid() */
    bool was_stopped; /* a stop of the controller had begun */
};

/* These return a socket, or a negative errno. Both sides require the other to have their user. */
int once_listen(const char *run_dir);
int once_accept(int listener);
int once_connect(const char *run_dir);

/* 0 or a negative errno. */
int once_send_order(int socket, const struct once_order *order);
int once_receive_order(int socket, struct once_order *ret);
