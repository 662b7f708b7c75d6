#pragma once
/*
 * The built-in database schema, and how `init` installs it. Idempotent: existing objects stay, missing ones
 * are added, and views and routines that differ are replaced, and retired ones dropped. A second run changes
 * nothing. The plan can also be printed for an administrator to run.
 *
 * In Galera, DDL blocks all writes while it runs. On empty tables that takes milliseconds.
 */
#include <stdint.h>
#include <stdio.h>

#include "database/blocking/blocking.h"
#include "database/sql/version.h"
#include "util/problem.h"

#define SCHEMA_STEP_SIZE   384 /* also holds the list of all privileges that init needs */
#define SCHEMA_CONFINE_MAX 8192

struct schema_account {
    const char *user;     /* NULL: none is created */
    const char *host;     /* as in MariaDB accounts, e.g. "localhost", "10.0.0.%" */
    const char *password; /* NULL: unix_socket authentication for the OS user of that name */
};

/* When the sidecars' account gets a proof account (link/proof_account.h). */
enum schema_proof {
    SCHEMA_PROOF_IF_PRESENT,         /* only to replace that of an earlier password */
    SCHEMA_PROOF_IF_OWN_CERTIFICATE, /* for printed SQL: also if the server makes its own certificate */
    SCHEMA_PROOF_ALWAYS,
};

/* What the printed script has. All but the first are for a new lease in a current schema. */
enum schema_scope {
    SCHEMA_SCOPE_ALL,
    SCHEMA_SCOPE_LEASE_AND_ACCOUNT,
    SCHEMA_SCOPE_LEASE, /* the sidecars' account can log in already */
};

struct schema_plan {
    enum schema_scope scope;
    const char *lease; /* NULL: no lease row */
    uint32_t ttl_ms;
    bool for_commands; /* the lease has no controller (R38) */
    /* sidecar_local is a second account for logins on a unix socket, if those do not get sidecar.host. */
    struct schema_account sidecar, sidecar_local;
    struct schema_account operator_, reader;
    enum schema_proof proof;
    /* Confine the sidecars' account to its leases, and to these, which commas separate. Not for printing. */
    const char *confine;
    bool change_logins;  /* also change the logins of existing accounts */
    bool accept_cluster; /* the leases belong to another cluster, which this one replaces */
    bool replicas_ready; /* the printed script does not stop at a sign of a replica */
    bool standalone;     /* a single server: no replication needed */
    bool has_quick_ttl;  /* the lease table needs the column for offers */
    bool restored;       /* the listed members come from a dump */
    /* Leave a complete, plain schema of 0.7.0 as it is. Other hosts may still have that version. */
    bool keeps_revision;
    /* Called for each part that is added or replaced in an existing schema. May be NULL. */
    void (*on_change)(void *context, const char *what);
    void *context;
    void (*warn)(const struct problem *warning); /* about passwords; may be NULL */
};

enum schema_result {
    SCHEMA_OK = 0,
    SCHEMA_FAILED, /* see the error and @ret_step */
    /* The results up to SCHEMA_WRONG_CLUSTER mean that nothing was changed. */
    SCHEMA_TOO_NEW,         /* the database has a version that this program does not know */
    SCHEMA_FOREIGN_ACCOUNT, /* the account in @ret_step is used for something else */
    SCHEMA_LOGIN_DIFFERS,   /* the account in @ret_step has other credentials */
    SCHEMA_NO_SOCKET_LOGIN, /* the account in @ret_step needs a plugin that is not loaded */
    SCHEMA_NO_PRIVILEGE,    /* parts are missing, and the account lacks what @ret_step names */
    SCHEMA_NO_SUPER,        /* the same, and SUPER is among them */
    SCHEMA_SHARED_NAME,     /* the operators in @ret_step have the user name of the sidecars */
    SCHEMA_ROLE_DENIED,     /* our account may not grant or revoke the role that @ret_step names */
    SCHEMA_UNKNOWN_LEASES,  /* to confine: the leases in @ret_step do not exist */
    SCHEMA_UNNAMED_LEASES,  /* to confine: the leases in @ret_step would have no account */
    SCHEMA_ROLE_MEMBERS,    /* to confine: @ret_step names listed members before 0.8.0 */
    SCHEMA_WRITES_BY_ROLE,  /* to confine: the account writes through the user's roles in @ret_step */
    SCHEMA_PROTECTED,       /* @ret_step names protected tables, or their writers */
    SCHEMA_OLD_MEMBERS,     /* @ret_step names listed members before 0.7.0 */
    SCHEMA_LEASES_BUSY,     /* the lease table has triggers, and @ret_step names leases that may be in use */
    SCHEMA_WRONG_CLUSTER,   /* the leases belong to cluster @ret_step, or this cluster has no uuid */
    SCHEMA_NOT_REPLICATED,  /* the error names the option at fault. No lease or account was changed */
    SCHEMA_GUARD_BROKEN,    /* all is installed, but the epoch check guard() is broken; see the error */
    SCHEMA_BAD_PLAN,        /* a name, user, host or password is invalid */
};

/* Is this a valid schema_plan.confine? */
bool schema_confine_list_ok(const char *leases);

/* Writes the plan as SQL for the client of @server. @hide_passwords puts a placeholder instead. */
int schema_print(const struct schema_plan *plan, enum server server, bool hide_passwords, FILE *file);

/*
 * Finds out whether schema_apply() would create or replace a routine. It only reads, and returns those
 * refusals of schema_apply() that need no write and no wait.
 */
int schema_preview(struct blocking *db, const struct schema_plan *plan, bool *ret_writes_routines,
                   char *ret_step, struct blocking_error *ret_error);

/*
 * Runs @plan. Returns 0, enum schema_result, or -errno. @ret_step (SCHEMA_STEP_SIZE bytes) names the part
 * that failed.
 */
int schema_apply(struct blocking *db, const struct schema_plan *plan, char *ret_step,
                 struct blocking_error *ret_error);
