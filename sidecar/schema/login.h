#pragma once
/* Compares the credentials of an existing account with the configured ones. Only reads. */
#include "db/blocking/blocking.h"
#include "schema/sha2_password.h"

enum login {
    LOGIN_NONE,         /* no such account, no privilege to read it, or see blocking_failed_read() */
    LOGIN_SAME,         /* it can log in with that password, or as that OS user */
    LOGIN_DIFFERS,      /* it cannot */
    LOGIN_OTHER_PLUGIN, /* unknown: it uses another authentication plugin */
};

#define LOGIN_HASH_SIZE SHA2_PASSWORD_SIZE /* the longer one */

/* The hash that the server stores. It allows password guessing, but no login by itself. */
bool login_hash(enum server server, const char *password, char ret[static LOGIN_HASH_SIZE]);

/* @stored: from the query login of struct dialect_accounts. @password NULL: by the OS user. */
enum login login_compare(enum server server, const char *stored, const char *password);

/* The same for an account on the server. Sends neither the password nor its hash. */
enum login login_compare_account(struct blocking *db, const char *user, const char *host,
                                 const char *password);

#define LOGIN_HOST_SIZE 256

/*
 * The host pattern of the sidecars' account for TCP. It is "%" if they have none, or if we may not read the
 * grant tables. Returns as blocking_query(): any other failure says nothing about the accounts.
 */
int login_read_tcp_host(struct blocking *db, const char *user, char ret[static LOGIN_HOST_SIZE],
                        struct blocking_error *ret_error);
