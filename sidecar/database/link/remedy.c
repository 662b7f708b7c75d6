#include "database/link/remedy.h"

#include <stddef.h>

#include "database/link/answer.h"
#include "database/link/password_tls.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/macro.h"

/* Each node keeps its own routines and accounts, and init repairs the node that it logs in to. */
#define RUN_INIT "{init} on that node: it recreates what is missing"
#define RESTORE_GRANTS                                                                                       \
    "{init} on that node: it restores the routines and the account's rights. A person's own account needs "  \
    "SELECT and EXECUTE on galera_lease.*, or only SELECT to read"
#define FREE_SPACE                                                                                           \
    "free some space in that node's tmpdir and datadir (SELECT @@tmpdir, @@datadir). With a full disk it "   \
    "answers only some queries, and can block writes on all nodes"
#define REPAIR_DIRECTORY                                                                                     \
    "check that node's tmpdir and datadir (SELECT @@tmpdir, @@datadir): each must exist, be writable for "   \
    "the server, and have free space and inodes"
#define UPGRADE_SYSTEM_TABLES                                                                                \
    "run mariadb-upgrade --force on that node: a system table, such as mysql.proc, is from another server "  \
    "version, or damaged"
#define REPAIR_TABLE                                                                                         \
    "to repair a table of the database mysql, run on that node: mariadb-check --auto-repair "                \
    "--skip-write-binlog mysql && mariadb -e 'FLUSH LOCAL PRIVILEGES'. Then run {init} there"
#define REACH_SERVER "check that mariadbd runs there, and that the member can reach its port or socket"
#define FIND_STALL                                                                                           \
    "check every node for a full disk, and for DDL with SHOW PROCESSLIST: either on one node blocks writes " \
    "on all nodes"
#define RAISE_SERVER_LIMITS "that server lacks memory, threads or file descriptors: see its error log"
#define USE_KNOWN_PLUGIN                                                                                     \
    "install the account's login plugin on that node and for the member's Connector/C. The sidecar accepts " \
    "mysql_native_password, ed25519, parsec and unix_socket"
#define RENEW_PASSWORD                                                                                       \
    "write a new password into password_file on every host, and run {init --change-password}. So that it "   \
    "does not expire again: " ALTER_ACCOUNTS("PASSWORD EXPIRE NEVER")
#define ALTER_ACCOUNTS(how)                                                                                  \
    "ALTER USER IF EXISTS {accounts} " how "; (if the account has another host, name that)"
#define UNLOCK ALTER_ACCOUNTS("ACCOUNT UNLOCK")

/* The server passes these errors of its file layer and its engines on. The connector's headers lack them. */
enum {
    SERVER_EE_CANT_CREATE_FILE = 1,
    SERVER_EE_WRITE = 3,
    SERVER_EE_DISK_FULL = 20,
    SERVER_HA_CRASHED = 126,
    SERVER_HA_WRONG_IN_RECORD = 127,
    SERVER_HA_CRASHED_ON_REPAIR = 144,
    SERVER_HA_CRASHED_ON_USAGE = 145,
    SERVER_HA_FILE_TOO_SHORT = 175,
    SERVER_HA_WRONG_CRC = 176,
};

struct remedy {
    unsigned error;
    const char *text;
};

static const struct remedy server_faults[] = {
    {ER_DISK_FULL, FREE_SPACE},
    {ER_RECORD_FILE_FULL, FREE_SPACE},
    {SERVER_EE_DISK_FULL, FREE_SPACE},
    {SERVER_EE_CANT_CREATE_FILE, REPAIR_DIRECTORY},
    {SERVER_EE_WRITE, REPAIR_DIRECTORY},
    {ER_CANT_CREATE_FILE, REPAIR_DIRECTORY},
    {ER_ERROR_ON_WRITE, REPAIR_DIRECTORY},
    {ER_GET_ERRNO, "that server's error log has the cause"},
    {ER_COL_COUNT_DOESNT_MATCH_PLEASE_UPDATE, UPGRADE_SYSTEM_TABLES},
    {ER_COL_COUNT_DOESNT_MATCH_CORRUPTED_V2, UPGRADE_SYSTEM_TABLES},
    {ER_CANNOT_LOAD_FROM_TABLE_V2, UPGRADE_SYSTEM_TABLES},
    {ER_SP_PROC_TABLE_CORRUPT, UPGRADE_SYSTEM_TABLES ". Then run {init} there"},
    {ER_NOT_KEYFILE, REPAIR_TABLE},
    {ER_CRASHED_ON_USAGE, REPAIR_TABLE},
    {ER_CRASHED_ON_REPAIR, REPAIR_TABLE},
    {SERVER_HA_CRASHED_ON_USAGE, REPAIR_TABLE},
    {SERVER_HA_CRASHED_ON_REPAIR, REPAIR_TABLE},
    {SERVER_HA_CRASHED, REPAIR_TABLE},
    {SERVER_HA_WRONG_IN_RECORD, REPAIR_TABLE},
    {SERVER_HA_FILE_TOO_SHORT, REPAIR_TABLE},
    {SERVER_HA_WRONG_CRC, REPAIR_TABLE},
    {ER_STACK_OVERRUN_NEED_MORE, "raise thread_stack in that server's configuration, and restart it"},
    {ER_CANT_CREATE_THREAD, RAISE_SERVER_LIMITS},
    {ER_OUT_OF_RESOURCES, RAISE_SERVER_LIMITS},
    {ER_OUTOFMEMORY, RAISE_SERVER_LIMITS},
};

static const struct remedy remedies[] = {
    {ER_CON_COUNT_ERROR, "raise max_connections there, or find out who holds the connections"},
    {ER_DBACCESS_DENIED_ERROR, RESTORE_GRANTS},
    {ER_ACCESS_DENIED_ERROR,
     "check user and password_file: if another host can log in, copy its file. Else {init} creates the "
     "account (add --change-password if that file has a new password). Other causes: tls = false while the "
     "server has require_secure_transport; or, on a unix socket, an anonymous account, ''@localhost"},
    {ER_UNKNOWN_COM_ERROR,
     REMEDY_NO_QUORUM ". If that node is in the cluster: SET GLOBAL wsrep_reject_queries = NONE there"},
    {ER_BAD_DB_ERROR, RUN_INIT},
    {ER_HOST_IS_BLOCKED,
     "that server blocks every client on the member's host after max_connect_errors failed handshakes. Fix "
     "their cause (often an outdated tls_ca, or a port monitor), then run mariadb-admin flush-hosts there"},
    {ER_HOST_NOT_PRIVILEGED,
     "no account may log in from the member's host. On a node's host, run {init} --account-host PATTERN, "
     "with a pattern for the addresses of all members, such as '10.0.0.%'"},
    {ER_TABLEACCESS_DENIED_ERROR, RESTORE_GRANTS},
    {ER_COLUMNACCESS_DENIED_ERROR, RESTORE_GRANTS},
    {ER_NO_SUCH_TABLE, RUN_INIT},
    {ER_NET_PACKET_TOO_LARGE, "SET GLOBAL max_allowed_packet = 16777216, and in the server's configuration"},
    {ER_NEW_ABORTING_CONNECTION,
     "fix init_connect of that server: it fails for this account (the server's error log says why)"},
    {ER_TOO_MANY_USER_CONNECTIONS,
     "raise max_user_connections there: it limits all sidecars together, and each needs up to 6 connections"},
    {ER_USER_LIMIT_REACHED,
     "remove the account's limits: " ALTER_ACCOUNTS("WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 "
                                                    "MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 0")},
    {ER_OPTION_PREVENTS_STATEMENT, "SET GLOBAL read_only = 0, once it may be written to"},
    {ER_SP_DOES_NOT_EXIST, RUN_INIT},
    {ER_VIEW_INVALID, RUN_INIT},
    {ER_PROCACCESS_DENIED_ERROR, RESTORE_GRANTS},
    {ER_NO_SUCH_USER, RUN_INIT},
    {ER_ACCESS_DENIED_NO_PASSWORD_ERROR,
     "check user: the account may not exist, and {init} creates the account of this configuration. Or it has "
     "no password and belongs to an OS user: run as that user, on a unix socket"},
    {ER_NOT_VALID_PASSWORD,
     "a password plugin of the server refuses the password in password_file: replace it on every host "
     "with a long one that has lowercase and uppercase letters, digits and other characters"},
    {ER_MUST_CHANGE_PASSWORD, RENEW_PASSWORD},
    {ER_MUST_CHANGE_PASSWORD_LOGIN, RENEW_PASSWORD},
    {CR_CONNECTION_ERROR, REACH_SERVER},
    {CR_CONN_HOST_ERROR, REACH_SERVER},
    {WORKER_ERROR_STALLED, FIND_STALL},
    {CR_UNKNOWN_HOST, "check that name in endpoints, and the name service (DNS, /etc/hosts) of the member's "
                      "host: getent hosts NAME"},
    {ER_SP_WRONG_NO_OF_ARGS, "{init} on that node: it replaces a routine that differs"},
    {ER_READ_ONLY_MODE, "restart that server without innodb_read_only and innodb_force_recovery"},
    {ER_PLUGIN_IS_NOT_LOADED, USE_KNOWN_PLUGIN},
    {CR_AUTH_PLUGIN_CANNOT_LOAD, USE_KNOWN_PLUGIN},
    {ER_USER_IS_BLOCKED,
     "correct password_file on every host, then run FLUSH PRIVILEGES on that node: it blocks the account "
     "after max_password_errors wrong passwords"},
    {CR_SSL_CONNECTION_ERROR,
     "check the server's certificate and tls_ca; the certificate must name the host as written in "
     "endpoints, or match tls_fingerprint. Retries may pause for hours: to retry now, reload the "
     "sidecar or touch tls_ca"},
    {ER_SECURE_TRANSPORT_REQUIRED,
     "require_secure_transport is on there: set tls_ca or tls_by_password instead of tls = false, or use its "
     "unix socket"},
    {ER_ACCOUNT_HAS_BEEN_LOCKED, UNLOCK},
    {MYSQL_ER_ACCOUNT_LOCKED, UNLOCK},
    {MYSQL_ER_ACCOUNT_BLOCKED, "correct password_file on every host, then: " UNLOCK},
    {WORKER_ERROR_OLD_SCHEMA,
     "run {init} on one host: it upgrades the schema, or says what must come first. Running sidecars then "
     "join by themselves"},
    {WORKER_ERROR_LOADING,
     "when the load has ended, run {init} on one host. If it has failed, load the dump again first, or go on "
     "with what it has left: {init --restored}"},
    {WORKER_ERROR_RESTORED,
     "run {init} on one host: it raises the epoch. Running sidecars then elect a leader, after one ttl"},
    {WORKER_ERROR_MALFORMED, "to repair the lease row, " REMEDY_RELEASE},
    {WORKER_ERROR_PASSWORD_FILE, "password_file must belong to root or the sidecar's user, mode 600"},
    {WORKER_ERROR_MYSQL,
     "use a Galera cluster of MariaDB " VERSION_MINIMUM " or later. MySQL " DIALECT_MYSQL_SERIES
     " needs standalone = true. Percona XtraDB Cluster " DIALECT_MYSQL_SERIES
     " needs experimental_pxc = true, or on the first host enable --experimental-pxc"},
    {WORKER_ERROR_CLEAR_TCP,
     "use the server's unix socket, or set tls_ca. With MariaDB, Connector/C 3.3 or later is enough"},
    {WORKER_ERROR_TLS,
     "check the server's certificate and tls_ca; the certificate must name the host as written in endpoints"},
    {WORKER_ERROR_OLD_CONNECTOR,
     "install Connector/C " PASSWORD_TLS_CONNECTOR " or later on the member's host, as in Debian 13, and "
     "restart its sidecar. Or give the servers certificates, and set tls_ca in place of tls_by_password"},
    {WORKER_ERROR_NO_PROOF,
     "tls_by_password needs MariaDB 11.4 or later with its own certificate, and no proxy that ends TLS. For "
     "other certificates, set tls_ca instead. Retries may pause for hours: to retry now, reload the sidecar"},
    {WORKER_ERROR_CLOCK_BEHIND,
     "synchronize the clocks of the member's host and of that server (timedatectl), then reload the sidecar. "
     "A server dates its certificate when it starts: if its clock was ahead, run FLUSH LOCAL SSL there"},
};

static const char *find_remedy(const struct remedy *table, size_t count, unsigned error)
{
    for (size_t i = 0; i < count; i++)
        if (table[i].error == error)
            return advise(table[i].text);
    return NULL;
}

const char *remedy_for_server_fault(unsigned error)
{
    return find_remedy(server_faults, ARRAY_SIZE(server_faults), error);
}

const char *remedy_for(unsigned error)
{
    return find_remedy(remedies, ARRAY_SIZE(remedies), error) ?: remedy_for_server_fault(error);
}

const char *remedy_at(enum answer_stage stage, unsigned error)
{
    static const char *const for_silence[] = {
        [ANSWER_STAGE_CONNECT] =
            "check that the server's host is up, and that no firewall or proxy drops the "
            "connection on the way",
        [ANSWER_STAGE_READ] =
            "check that the server's host is up and can be reached. If so, SHOW PROCESSLIST "
            "there shows what the read waits for",
        [ANSWER_STAGE_WRITE] = "check that the server's host is up and can be reached. If the server answers "
                               "reads, " FIND_STALL};

    if (error == CR_SERVER_LOST || error == CR_SERVER_GONE_ERROR)
        return for_silence[stage];
    /* After the login, "access denied" is about the missing definer of a view or a routine. */
    return remedy_for(stage != ANSWER_STAGE_CONNECT && answer_password_refused(error) ? ER_NO_SUCH_USER
                                                                                      : error);
}
