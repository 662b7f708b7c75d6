#pragma once
/* Internal declarations for the files that run a schema_plan. */
#include <stdio.h>

#include "database/schema/lock.h"
#include "database/schema/part.h"
#include "database/schema/schema.h"

#define SCHEMA_LOCK_LOST (SCHEMA_BAD_PLAN + 1) /* another init has taken the lock: start again */

/*
 * Where a plan's statements go: to a database or a file. Functions return 0, a positive enum schema_result,
 * or -errno.
 */
struct sink {
    enum server server;
    struct blocking *db;
    struct blocking_error *error;
    struct schema_lock *lock; /* NULL: none is needed */
    FILE *file;               /* the caller checks ferror() */
    char *step;
    bool hide_passwords;
    bool sent_password; /* a password was sent in clear text */
    void (*warn)(const char *text);
};

static inline const struct dialect *sink_dialect(const struct sink *sink)
{
    return dialect_of(sink->server);
}

/* Converts an enum blocking_result to 0, SCHEMA_FAILED or -errno. */
static inline int sink_result(int r)
{
    return r <= 0 ? r : SCHEMA_FAILED;
}

/* Was the last statement denied? That happens to an administrator who may only manage accounts. */
static inline bool sink_denied(const struct sink *sink)
{
    return sink->error->error == ER_DBACCESS_DENIED_ERROR ||
           sink->error->error == ER_TABLEACCESS_DENIED_ERROR;
}

/* Did the last statement lose a conflict, or insert the same row as another init? Then it can be repeated. */
static inline bool sink_lost_race(const struct sink *sink)
{
    return blocking_is_conflict(sink->error) || sink->error->error == ER_DUP_ENTRY;
}

/* Returns SCHEMA_FAILED once a read has failed, because later decisions may rest on its missing answer. */
int sink_require_reads(struct sink *sink);

/* These run statements, or print them if the sink is a file. They send nothing after a failed read. */
int sink_run(struct sink *sink, const char *step, const char *sql);
int sink_runf(struct sink *sink, const char *step, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int sink_run_part(struct sink *sink, const struct schema_part *part);
int sink_run_file(struct sink *sink, enum schema_file file, bool with_rows);
int sink_insert_lease(struct sink *sink, const struct schema_plan *plan);
/* Lists the first column of @names in sink->step, and returns @refusal. */
int sink_refuse(struct sink *sink, const struct table *names, enum schema_result refusal);
/* Prints a statement that fails with the text of @galera_lease_refusal, if set. It may have no comma. */
void sink_print_signal(const struct sink *sink);
void sink_warn(const struct sink *sink, const char *text);
void sink_pause(void); /* between two polls or attempts */

/*
 * proof.c. Tests that our writes reach the cluster. Returns 0, SCHEMA_NOT_REPLICATED or an error. Creates the
 * lock table if it is missing.
 */
int schema_proof_test_replication(struct sink *sink, const struct schema_plan *plan);
/*
 * Tests that guard(), the procedure by which a controller's transaction checks its epoch, refuses a wrong
 * one. Returns 0, SCHEMA_GUARD_BROKEN or an error.
 */
int schema_proof_test_guard(struct sink *sink);

/*
 * roles.c. Prints a statement that stops the script if the server is a Percona XtraDB Cluster that might not
 * replicate CREATE ROLE.
 */
void schema_roles_print_check(FILE *file);
/*
 * Reports that we lack the right to grant @role: SCHEMA_ROLE_ORPHANED if all accounts do, else
 * SCHEMA_ROLE_DENIED.
 */
int schema_roles_refuse(struct sink *sink, const char *role);
/* Calls schema_roles_refuse() if @sql grants a role and MariaDB would refuse it. Needs no privilege. */
int schema_roles_check_grant(struct sink *sink, const char *sql);
void schema_roles_print_grant_check(FILE *file);

/* layout.c. Prints an SQL condition: the lease table is plain. */
void schema_layout_print_test(FILE *file);

/* migration.c. The printed script begins with the first, and has the second after all routines and views. */
void schema_migration_print_refusals(const struct sink *sink);
int schema_migration_print_removal(struct sink *sink);

/* pulse.c */
bool schema_pulse_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_pulse_create(struct sink *sink, const struct schema_plan *plan);
bool schema_offers_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_offers_create(struct sink *sink, const struct schema_plan *plan);

/* password.c. In a printed script, these two set the SQL variables that schema_password_set() refers to. */
void schema_password_print_placeholder(const struct sink *sink);
int schema_password_print_variables(struct sink *sink, const struct schema_account *account);
/* Sets the account's password or socket login. @verb is CREATE USER or ALTER USER. */
int schema_password_set(struct sink *sink, const char *verb, const struct schema_account *account);
int schema_password_create_expired(struct sink *sink, const struct schema_account *account); /* on a server */
/*
 * These check or change the password of the sidecars' user for all its host patterns, also those of an
 * earlier init. The server may pick any of those accounts at a login, so they need the same password.
 */
bool schema_password_others_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_password_others_change(struct sink *sink, const struct schema_plan *plan);
void schema_password_others_warn(const struct sink *sink, const struct schema_plan *plan);

/* proof_accounts.c. They come after the sidecars' accounts. */
void schema_proof_accounts_print_summary(const struct sink *sink, const struct schema_plan *plan);
bool schema_proof_accounts_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_proof_accounts_set_up(struct sink *sink, const struct schema_plan *plan);
void schema_proof_accounts_warn(const struct sink *sink, const struct schema_plan *plan);

/* accounts.c */
bool schema_plan_ok(const struct schema_plan *plan);
int schema_accounts_check_grantable(struct sink *sink, const char *role); /* 0 or schema_roles_refuse() */
int schema_accounts_check_plan_roles(struct sink *sink, const struct schema_plan *plan);
int schema_accounts_check_logins(struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_accounts_set_up(struct sink *sink, const struct schema_plan *plan);
