#pragma once
/* Compares the credentials of an existing account with the configured ones. Only reads. */
#include "db/blocking/blocking.h"

enum login {
    LOGIN_NONE,         /* no such account, or no privilege to read it */
    LOGIN_SAME,         /* it can log in with that password, or as that OS user */
    LOGIN_DIFFERS,      /* it cannot */
    LOGIN_OTHER_PLUGIN, /* unknown: it uses another authentication plugin */
};

#define LOGIN_HASH_SIZE 42

/* The hash that mysql_native_password stores. It allows password guessing, but no login by itself. */
bool login_hash(const char *password, char ret[static LOGIN_HASH_SIZE]);

/* @priv: that column of mysql.global_priv. @password NULL: unix_socket. */
enum login login_compare_priv(const char *priv, const char *password);

/* The same for an account on the server. Sends neither the password nor its hash. */
enum login login_compare_account(struct blocking *db, const char *user, const char *host,
                                 const char *password);
