#include "db/advice.h"

#include <stddef.h>

#include "db/answer.h"
#include "db/version.h"
#include "db/worker.h"

#define MAKE_AGAIN "galera-lease init with this configuration: it recreates what is missing"
#define GIVE_RIGHTS                                                                                          \
    "galera-lease init with this configuration: it gives the account its rights back. A person's own "       \
    "account "                                                                                               \
    "needs the role galera_lease_operator, or galera_lease_reader for read-only access"

static const struct {
    unsigned error;
    const char *action;
} advice[] = {
    {1040, "raise max_connections there, or find out who holds the connections"},
    {1044, GIVE_RIGHTS},
    {1045, "check user and password_file: galera-lease init creates the account of this configuration (add "
           "--change-password if that file has a new password). Other causes: tls = false while the server "
           "has require_secure_transport; or, on a unix socket, an anonymous account, ''@localhost"},
    {1047, "bring the other nodes back; if the whole cluster is down, bootstrap it by hand. If that node is "
           "in the cluster: SET GLOBAL wsrep_reject_queries = NONE there"},
    {1049, MAKE_AGAIN},
    {1129,
     "that server blocks every client on this host after max_connect_errors failed handshakes. Fix their "
     "cause (often an outdated tls_ca, or a port monitor), then run mariadb-admin flush-hosts there"},
    {1130, "galera-lease init with --account-host: the account may not log in from this host"},
    {1142, GIVE_RIGHTS},
    {1143, GIVE_RIGHTS},
    {1146, MAKE_AGAIN},
    {1153, "SET GLOBAL max_allowed_packet = 16777216, and in the server's configuration"},
    {1184, "fix init_connect of that server: it fails for this account (the server's error log says why)"},
    {1203, "raise max_user_connections there: a sidecar needs 5 connections"},
    {1226, "remove the account's limits: ALTER USER ... WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 "
           "MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 0"},
    {1290, "SET GLOBAL read_only = 0, once it may be written to"},
    {1305, MAKE_AGAIN},  /* a procedure is missing */
    {1356, MAKE_AGAIN},  /* a view's table is missing */
    {1370, GIVE_RIGHTS}, /* no privilege for a procedure */
    {ERROR_NO_OWNER, MAKE_AGAIN},
    {1698, "without password_file the account belongs to an OS user and works on unix sockets only: run as "
           "that user, or galera-lease init with a password_file"},
    {1819, "a password plugin of the server refuses the password in password_file: replace it on every host "
           "with a long one that has lowercase and uppercase letters, digits and other characters"},
    {1820,
     "the account's password has expired: ALTER USER ... IDENTIFIED BY the one in password_file PASSWORD"
     " EXPIRE NEVER"},
    {1862,
     "the account's password has expired: ALTER USER ... IDENTIFIED BY the one in password_file PASSWORD"
     " EXPIRE NEVER"},
    {ERROR_NO_ANSWER,
     "check that the server's host is up and can be reached. If the server answers reads, check every node "
     "for a full disk, and for DDL with SHOW PROCESSLIST: either on one node blocks writes on all nodes"},
    {2026, "check the server's certificate and tls_ca; the certificate must name the host as written in "
           "endpoints. Retries pause for up to an hour: to retry now, reload the sidecar or touch tls_ca"},
    {3159,
     "require_secure_transport is on there: give tls_ca instead of tls = false, or use its unix socket"},
    {4151, "ALTER USER ... ACCOUNT UNLOCK"},
    {WORKER_ERROR_MALFORMED, "to repair the lease row, " ADVICE_RELEASE},
    {WORKER_ERROR_PASSWORD, "password_file must belong to root or the sidecar's user, mode 600"},
    {WORKER_ERROR_MYSQL, "use a Galera cluster of MariaDB " VERSION_OLDEST " or later"},
    {WORKER_ERROR_CLEAR_TCP,
     "use the server's unix socket, or set tls_ca, or install Connector/C 3.3 or later"},
    {WORKER_ERROR_TLS,
     "check the server's certificate and tls_ca; the certificate must name the host as written in endpoints"},
};

const char *advice_for_connect(unsigned error)
{
    if (error == ERROR_NO_ANSWER)
        return "check that the server's host is up, and that no firewall drops packets on the way. If both "
               "are fine, mariadbd hangs there";
    return advice_for(error);
}

const char *advice_for(unsigned error)
{
    if (error == ERROR_STALLED)
        error = ERROR_NO_ANSWER;
    for (size_t i = 0; i < sizeof advice / sizeof advice[0]; i++)
        if (advice[i].error == error)
            return advice[i].action;
    return NULL;
}
