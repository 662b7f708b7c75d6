#pragma once
/* Compares the credentials of an existing account with the configured ones. Only reads. */
#include "db/blocking.h"

enum login {
    LOGIN_NONE,  /* no such account, or no privilege to read it */
    LOGIN_SAME,  /* it can log in with that password, or as that OS user */
    LOGIN_OTHER, /* it cannot */
    LOGIN_ODD,   /* unknown: it uses another authentication plugin */
};

/*
 * @password NULL: unix_socket. Sends only the hash that the server stores. If the hash appears in a log, it
 * allows password guessing, but no login.
 */
enum login login_compare(struct blocking *db, const char *user, const char *host, const char *password);
