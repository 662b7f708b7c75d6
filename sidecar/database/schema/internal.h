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
    bool on_previous; /* the schema stays that of 0.7.0, whose accounts have a role and no rows */
    bool hide_passwords;
    bool sent_password; /* a password was sent in clear text */
    void (*warn)(const struct problem *warning);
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
[[gnu::format(printf, 3, 4)]] int sink_runf(struct sink *sink, const char *step, const char *format, ...);
int sink_run_part(struct sink *sink, const struct schema_part *part);
int sink_run_file(struct sink *sink, enum schema_file file, bool with_rows);
int sink_insert_lease(struct sink *sink, const struct schema_plan *plan);
/* Has the first row of @query a value? False for a file, and if we may not read its tables. */
bool sink_finds(const struct sink *sink, const char *query);
/* Runs the statements that @query returns, except NULL. For a file it must have one row at most. */
int sink_run_found(struct sink *sink, const char *step, const char *query);
#define SINK_EXECUTE_SQL "PREPARE galera_lease_sql FROM @galera_lease_sql; EXECUTE galera_lease_sql"
/* Calls sink_refuse() if @query has rows. */
int sink_refuse_found(struct sink *sink, enum schema_result refusal, const char *query);
/* Lists the first column of @names in sink->step, and returns @refusal. */
int sink_refuse(struct sink *sink, const struct table *names, enum schema_result refusal);
/* Prints a statement that fails with the text of @galera_lease_refusal, if set. It may have no comma. */
void sink_print_signal(const struct sink *sink);
[[gnu::format(printf, 2, 3)]] void sink_warn(const struct sink *sink, const char *message, ...);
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

/* access.c */
enum access_level { ACCESS_READER, ACCESS_OPERATOR, ACCESS_SIDECAR };

int schema_access_check_name(struct sink *sink, const struct schema_plan *plan); /* 0 or SCHEMA_SHARED_NAME */
/* A script must begin with this: schema_access_add_rows() uses its result. */
void schema_access_print_refusal(const struct sink *sink, const struct schema_plan *plan);
/* Do sidecars use this account already? */
bool schema_access_serves(const struct sink *sink, const struct schema_account *account);
/* Confines each name that has the mark. */
bool schema_access_follows_marks(const struct sink *sink);
int schema_access_follow_marks(struct sink *sink);
bool schema_access_rows_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_access_add_rows(struct sink *sink, const struct schema_plan *plan);
int schema_access_add_lease(struct sink *sink, const char *user, const char *lease);
/* These need the rows. */
bool schema_access_is_granted(const struct sink *sink, const struct schema_account *account,
                              enum access_level level);
int schema_access_grant(struct sink *sink, const struct schema_account *account, enum access_level level);

/* previous.c. Gives each account that can act as a sidecar every lease. Call before a routine is replaced. */
int schema_previous_keep_leases(struct sink *sink);
/* Lets those accounts call every routine. Call once each is an entry or INVOKER, and none is retired. */
int schema_previous_grant_database(struct sink *sink);
int schema_previous_print_columns(struct sink *sink); /* those that its tables lack */
void schema_previous_print_grants(const struct sink *sink);
/* The roles' grants on the pulse table and on the column for offers. */
bool schema_previous_lease_is_granted(const struct sink *sink, const struct schema_plan *plan);
int schema_previous_grant_lease(struct sink *sink, const struct schema_plan *plan);
/* These are about the role galera_lease_sidecar. The last two may return SCHEMA_ROLE_DENIED. */
bool schema_previous_name_uses_role(const struct sink *sink, const char *user);
bool schema_previous_role_is_default(const struct sink *sink, const struct schema_account *account);
int schema_previous_check_role(struct sink *sink, const struct schema_account *account);
int schema_previous_give_role(struct sink *sink, const struct schema_account *account);
/* Can init take all roles from @user that let it write? Else SCHEMA_WRITES_BY_ROLE or SCHEMA_ROLE_DENIED. */
int schema_previous_check_removal(struct sink *sink, const char *user);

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
/* Does an account lack the role that it needs? */
bool schema_accounts_lack_role(const struct sink *sink, const struct schema_plan *plan);
int schema_accounts_check_roles(struct sink *sink, const struct schema_plan *plan);
int schema_accounts_check_logins(struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_have_rows(const struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_have_logins(const struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_have_grants(const struct sink *sink, const struct schema_plan *plan);
bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan);
int schema_accounts_set_up(struct sink *sink, const struct schema_plan *plan);
