#pragma once
/*
 * The *proof account* of a sidecars' account, for the option tls_proof_for.
 *
 * A server proves its certificate only after it has got the login (password_tls.h), and a fake server could
 * pass that login on. So an account without privileges logs in first. Its name and its password derive from
 * the sidecars' password, one-way, so users keep one password.
 *
 * Any session can read its own password hash, and with that a fake server could forge the proof. So the
 * password is created as expired: the server then gives the proof, but runs no SHOW. Such a session can set a
 * new password, which destroys the hash, and it could read any later one. So no hash is ever set again: a new
 * password gets an account with a new name.
 *
 * Pure. Thread: any.
 */

#include "database/link/endpoint.h"

/* The name is this prefix, the sidecars' user, "_", and the first hex digits of a SHA-256. */
#define PROOF_ACCOUNT_PREFIX    "galera_lease_proof_"
#define PROOF_ACCOUNT_NAME_SALT "galera-lease proof name "
#define PROOF_ACCOUNT_DIGITS    8

/* The password is this beginning, which satisfies password plugins, and a SHA-256 in Base64. */
#define PROOF_ACCOUNT_BEGINNING     "Gl-7Pr_4Qf+9"
#define PROOF_ACCOUNT_PASSWORD_SALT "galera-lease proof password "

/* MariaDB takes 128 characters. */
#define PROOF_ACCOUNT_USER_SIZE (sizeof PROOF_ACCOUNT_PREFIX + ENDPOINT_USER_MAX + 1 + PROOF_ACCOUNT_DIGITS)

struct proof_account {
    char user[PROOF_ACCOUNT_USER_SIZE];
    char password[sizeof PROOF_ACCOUNT_BEGINNING + 44];
};

/* False: there is no memory. */
bool proof_account_derive(const char *user, const char *password, struct proof_account *ret);

void proof_account_wipe(struct proof_account *account);
