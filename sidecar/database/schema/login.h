#pragma once
/* Compares the credentials of an existing account with the configured ones. Only reads. */
#include "database/blocking/blocking.h"
#include "database/schema/sha2_password.h"

enum login {
    LOGIN_NONE,         /* the account is missing or hidden from us, or the read has failed */
    LOGIN_SAME,         /* the account accepts the configured password or OS user */
    LOGIN_DIFFERS,      /* the account refuses it */
    LOGIN_OTHER_PLUGIN, /* unknown: it uses another authentication plugin */
};

#define LOGIN_HASH_SIZE SHA2_PASSWORD_SIZE /* MySQL's hash is longer than MariaDB's */

/* The hash that the server stores. It allows password guessing, but no login by itself. */
bool login_hash(enum server server, const char *password, char ret[static LOGIN_HASH_SIZE]);

/*
 * Does the account accept @password? @stored is its credentials, as the query dialect_accounts.login returns
 * them. @password NULL: does it accept the OS user on the unix socket?
 */
enum login login_compare(enum server server, const char *stored, const char *password);

/* Like login_compare(), for an account on the server. Sends neither the password nor its hash. */
enum login login_compare_account(struct blocking *db, const char *user, const char *host,
                                 const char *password);

#define LOGIN_HOST_SIZE 256

/*
 * Reads the host pattern of the sidecars' account for TCP; "%" if there is no such account. False: we lack
 * the privilege to read the grant tables, or the read has failed.
 */
bool login_read_tcp_host(struct blocking *db, const char *user, char ret[static LOGIN_HOST_SIZE]);

/* The host pattern of the account that @db has logged in with. False: the query has failed. */
bool login_read_own_host(struct blocking *db, char ret[static LOGIN_HOST_SIZE]);

/*
 * True if @user cannot log in on the unix socket: an anonymous account ''@localhost exists, but @user has no
 * account for localhost. The server then picks the anonymous one.
 */
bool login_is_hidden_on_socket(struct blocking *db, const char *user);
