#pragma once
/* Internal declarations for the files that run a schema_plan. */
#include <stdio.h>

#include "db/schema.h"
#include "db/schema_lock.h"

#define SCHEMA_STEP_SIZE 128
#define SCHEMA_LOCK_LOST (SCHEMA_BAD_PLAN + 1) /* another init has taken the lock: look again */

static inline bool schema_not_there(const struct blocking_error *error)
{
    return error->error == ER_BAD_DB_ERROR || error->error == ER_NO_SUCH_TABLE;
}

static inline bool schema_denied(const struct blocking_error *error)
{
    return error->error == ER_DBACCESS_DENIED_ERROR || error->error == ER_TABLEACCESS_DENIED_ERROR;
}

/* The target of a plan: a database or a file. Functions return 0, positive to stop, or -errno. */
struct sink {
    struct blocking *db;
    struct blocking_error *error;
    struct schema_lock *lock; /* NULL: none is needed */
    FILE *file;
    char *step;
    bool hide_passwords;
    bool sent_password; /* in clear text */
    void (*warn)(const char *text);
};

int sink_statement(struct sink *sink, const char *step, const char *sql);
int sink_file(struct sink *sink, unsigned index);
int sink_lease_row(struct sink *sink, const struct schema_plan *plan);
bool schema_plan_ok(const struct schema_plan *plan);
void schema_nap(void);

/* schema_proof.c: returns 0, SCHEMA_NOT_REPLICATED or an error. Creates the lock table if it is missing. */
int schema_proof_replication(struct sink *sink, const struct schema_plan *plan);
/* Returns 0, SCHEMA_GUARD or an error. After a failure the connection may be read-only. */
int schema_proof_guard(struct sink *sink);

/* schema_pulse.c */
bool schema_pulse_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_pulse_create(struct sink *sink, const struct schema_plan *plan);

/* schema_login.c. @verb is CREATE USER or ALTER USER. Printed SQL needs schema_password_print_begin() first.
 */
int schema_password_print_begin(struct sink *sink, const struct schema_account *account);
int schema_password_set(struct sink *sink, const char *verb, const struct schema_account *account);
/* The sidecars' accounts for all hosts, also those of an earlier init: the server picks one at each login. */
bool schema_password_others_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_password_others_change(struct sink *sink, const struct schema_plan *plan);
void schema_password_others_report(const struct sink *sink, const struct schema_plan *plan);

/* schema_accounts.c */
bool schema_accounts_may_grant(const struct sink *sink, const char *role);
int schema_accounts_check_roles(struct sink *sink, const struct schema_plan *plan);
bool schema_account_ok(const struct schema_account *account);
int schema_accounts_check_logins(struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_accounts_run(struct sink *sink, const struct schema_plan *plan);
