#pragma once
/*
 * All that differs between the kinds of server, except the schema (sql/) and the error numbers
 * (database/link/answer.c). A connection detects the kind of its server when it logs in. Pure. Thread: any.
 */

#include "database/sql/table.h"

/* MySQL and PXC share their SQL, but only PXC has the wsrep variables. */
enum server { SERVER_MARIADB, SERVER_MYSQL, SERVER_PXC, SERVER_KINDS };

#define DIALECT_MYSQL_SERIES "8.4"
#define DIALECT_PXC_LABEL    "experimental: never run on PXC by this project"

/* For init: how the schema is read and changed. */
struct dialect_schema {
    const char *digests;    /* a query for the name and a hash of each stored view, routine and trigger */
    const char *accounts;   /* a query for our owner account, with the same columns */
    const char *add_column; /* format: table, definition */
    /* A query with three columns: may SUPER set a definer? Is SUPER needed? Does the table `lease` exist? */
    const char *privilege_facts;
    const char *definer_privilege;
    /*
     * A query for the GRANTs that a routine loses when init drops it to replace it. It takes the routine's
     * name and type. NULL: this server replaces routines without a DROP.
     */
    const char *routine_grants;
    const char *has_body; /* format: name, SHA-256. 1: the procedure has our definer and that body */
};

/* SQL for init, as printf formats. */
struct dialect_accounts {
    const char *hosts;          /* takes the user */
    const char *login;          /* takes user and quoted host; reads the stored credentials */
    const char *sidecar_logins; /* takes the user; host, plugin, credentials of its sidecar accounts */
    const char *count_foreign;  /* takes user and host. 1: it has privileges, and is no sidecars' account */
    /*
     * No format. Each account and role: User, Host, is_role, and what it may do in all databases: may_select,
     * may_write, may_execute, may_reference.
     */
    const char *all;
    /*
     * No format. Each grant of a role: User, Host, Role, RoleHost, is_default. It leaves out an administrator
     * who has a role only to pass it on.
     */
    const char *edges;
    const char *password_plugin, *socket_plugin;
    const char *hash_refused;       /* no arguments. 1: the server demands the password, and refuses a hash */
    const char *identified_by_hash; /* takes only the hash */
    const char *identified_by_socket;
};

struct dialect {
    const char *name; /* as in sql/, and for init --dialect */
    bool has_wsrep;
    bool has_pulses, has_log_less;
    bool needs_proof; /* R21: the cluster must pass the selftest, and have no replication filter */

    const char *settings; /* the first statement of a session; it must work in every sql_mode */
    const char *identity; /* queries version, wsrep_on, node name, read_only, provider and login limits */
    /* A query that gives 1 if a crash of the server loses no commit. Only plain MySQL has it. */
    const char *is_durable;
    const char *causal_prefix;  /* makes one statement a causal read */
    const char *causal_switch;  /* turns causal reads on (1) or off (0) for the session; NULL: not needed */
    const char *no_wait_prefix; /* makes one statement fail at once on a locked table, where possible */
    const char *sending_state;  /* the process list's state of a thread that writes to its client */
    /* What surrounds several statements that are sent as one. "": the connection must allow several. */
    const char *block_begin, *block_end;
    const char *status_table;

    const struct dialect_schema *schema;
    const struct dialect_accounts *accounts;
};

extern const struct dialect dialect_mariadb, dialect_mysql, dialect_pxc;

const struct dialect *dialect_of(enum server server);

/* Every server answers this, also without a quorum. */
#define DIALECT_DETECT_SQL                                                                                   \
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'max_statement_time', 'wsrep_provider', "      \
    "'pxc_strict_mode', 'group_replication_group_name')"

#define DIALECT_REFUSAL_SIZE 256

/* The servers that the configuration allows, besides MariaDB. */
struct dialect_allowed {
    bool standalone, pxc;
};

/* Reads the answer to DIALECT_DETECT_SQL. False: the server must not be used, and @ret_refusal says why. */
bool dialect_detect(const struct table *variables, struct dialect_allowed allowed, enum server *ret,
                    char ret_refusal[static DIALECT_REFUSAL_SIZE]);

/*
 * Each session sets these itself, because the server's defaults, the account or init_connect may have changed
 * them. Connection options would not do, because init_connect runs after them. For example, completion_type
 * CHAIN would keep a transaction open: lease writes would get OK and never commit. Lock waits are short, so
 * that a blocked takeover soon moves to another node. The takeover's write, replicated from there, then
 * aborts the transaction that has the lock.
 */
#define DIALECT_COMMON_SETTINGS                                                                              \
    "SET SESSION sql_mode = 'STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION', "       \
    "NAMES utf8mb4 COLLATE utf8mb4_general_ci, SESSION autocommit = 1, completion_type = NO_CHAIN, "         \
    "innodb_lock_wait_timeout = 1, lock_wait_timeout = 2, foreign_key_checks = 1, "                          \
    "sql_safe_updates = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615, "                   \
    "sql_quote_show_create = 1, time_zone = '+00:00', unique_checks = 1, group_concat_max_len = 1048576"

/*
 * Galera's session settings. We turn wsrep_dirty_reads off: with it, a causal read would not wait, and a node
 * without a quorum would answer reads (R4).
 */
#define DIALECT_WSREP_SETTINGS                                                                               \
    ", wsrep_OSU_method = 'TOI', wsrep_retry_autocommit = 0, wsrep_sync_wait = 0, wsrep_dirty_reads = 0"

#define DIALECT_WSREP_IDENTITY                                                                               \
    "SELECT VERSION(), @@wsrep_on, @@wsrep_node_name, @@read_only, @@wsrep_provider, @@max_user_connections" \
    ", @@hostname, USER()"

#define DIALECT_LEASE_TABLE_EXISTS                                                                           \
    "EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name = "  \
    "'lease')"

/* For the digest of the view v. It changes when the view gets its first own grant, or loses its last one. */
#define DIALECT_VIEW_GRANT_SQL                                                                               \
    "IF((security_type = 'DEFINER') = EXISTS (SELECT 1 FROM mysql.tables_priv p WHERE p.Db = "               \
    "'galera_lease' "                                                                                        \
    "AND CAST(p.Table_name AS BINARY) = CAST(v.table_name AS BINARY)), NULL, 'granted')"

/*
 * Is the row d of mysql.db the grant of a confined sidecars' account? REFERENCES allows nothing by itself. It
 * is the *mark* that tells such an account from an operator's, also after a dump has replaced our rows (R39).
 */
#define DIALECT_MARK_SQL                                                                                     \
    "d.Db = 'galera_lease' AND d.References_priv = 'Y'\n    AND 'Y' NOT IN (d.Insert_priv, d.Update_priv, "  \
    "d.Create_priv)"

/* Has the account @alias the mark? */
#define DIALECT_IS_MARKED_SQL(alias)                                                                         \
    "EXISTS (SELECT 1 FROM mysql.db d WHERE d.User = " alias ".User AND d.Host = " alias                     \
    ".Host\n    AND " DIALECT_MARK_SQL ")"
