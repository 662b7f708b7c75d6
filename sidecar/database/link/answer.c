#include "database/link/answer.h"

#include <stddef.h>
#include <string.h>

#include "util/macro.h"

enum {
    REFUSED = 1 << 0,           /* a write was not applied and never will be */
    CONNECTION_USABLE = 1 << 1, /* the connection may be used again */
    PERMANENT = 1 << 2,         /* see answer_permanent() */
    SERVER_FULL = 1 << 3,       /* see answer_server_full() */
    LOGIN_REFUSED = 1 << 4,     /* see answer_login_refused() */

    /* Only MariaDB, or only MySQL, uses the error number in this sense. */
    MARIADB_ONLY = 1 << 5,
    MYSQL_ONLY = 1 << 6,

    ROLLED_BACK = REFUSED | CONNECTION_USABLE,
    INVALID = REFUSED | CONNECTION_USABLE | PERMANENT,
    UNCERTAIN = 0,
};

/* This table lists only what is certain. Any other error is UNCERTAIN, such as a network error. */
static const struct {
    unsigned error, flags;
} known_errors[] = {
    /* conflicts and limits: the statement was rolled back before its commit */
    {ER_LOCK_WAIT_TIMEOUT, ROLLED_BACK},
    {ER_STATEMENT_TIMEOUT, ROLLED_BACK | MARIADB_ONLY},
    {ER_CHECKREAD, ROLLED_BACK},
    {ER_USER_LIMIT_REACHED, ROLLED_BACK | SERVER_FULL}, /* checked before the statement */
    {WORKER_ERROR_STALLED, ROLLED_BACK},
    {WORKER_ERROR_LOADING, ROLLED_BACK},
    {WORKER_ERROR_RESTORED, ROLLED_BACK},
    /* the statement never ran, or broke a rule: privileges, names, syntax, constraints */
    {ER_DBACCESS_DENIED_ERROR, INVALID},
    {ER_NO_DB_ERROR, INVALID},
    {ER_BAD_DB_ERROR, INVALID},
    {ER_BAD_FIELD_ERROR, INVALID},
    {ER_PARSE_ERROR, INVALID},
    {ER_NONEXISTING_GRANT, INVALID},
    {ER_TABLEACCESS_DENIED_ERROR, INVALID},
    {ER_COLUMNACCESS_DENIED_ERROR, INVALID},
    {ER_NO_SUCH_TABLE, INVALID},
    {ER_SPECIFIC_ACCESS_DENIED_ERROR, INVALID},
    {ER_CANT_AGGREGATE_2COLLATIONS, INVALID},
    {ER_VIEW_INVALID, INVALID},
    {ER_PROCACCESS_DENIED_ERROR, INVALID},
    {ER_SP_DOES_NOT_EXIST, INVALID},
    {ER_CONSTRAINT_FAILED, INVALID | MARIADB_ONLY},
    {MYSQL_ER_CHECK_VIOLATED, INVALID | MYSQL_ONLY},
    {ER_DUP_ENTRY, INVALID},
    {ER_WARN_DATA_OUT_OF_RANGE, INVALID},
    {WARN_DATA_TRUNCATED, INVALID},
    {ER_DATA_TOO_LONG, INVALID},
    {ER_NO_REFERENCED_ROW_2, INVALID},
    {ER_SIGNAL_EXCEPTION, INVALID},
    /* the node or the session takes no writes */
    {ER_UNKNOWN_COM_ERROR, REFUSED},         /* no quorum, or the node is not prepared */
    {ER_OPTION_PREVENTS_STATEMENT, REFUSED}, /* read_only and the like */
    {ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION, REFUSED},
    {ER_MUST_CHANGE_PASSWORD, REFUSED},
    {ER_READ_ONLY_MODE, REFUSED},
    /* the server does not let us in */
    {ER_ACCESS_DENIED_ERROR, LOGIN_REFUSED | REFUSED},
    {ER_ACCESS_DENIED_NO_PASSWORD_ERROR, LOGIN_REFUSED | REFUSED}, /* wrong OS user */
    {ER_HOST_IS_BLOCKED, LOGIN_REFUSED},
    {ER_HOST_NOT_PRIVILEGED, LOGIN_REFUSED},
    {ER_PLUGIN_IS_NOT_LOADED, LOGIN_REFUSED},
    {ER_MUST_CHANGE_PASSWORD_LOGIN, LOGIN_REFUSED},
    {ER_SECURE_TRANSPORT_REQUIRED, LOGIN_REFUSED},
    {ER_USER_IS_BLOCKED, LOGIN_REFUSED},
    {ER_ACCOUNT_HAS_BEEN_LOCKED, LOGIN_REFUSED},
    {MYSQL_ER_ACCOUNT_LOCKED, LOGIN_REFUSED},
    {MYSQL_ER_ACCOUNT_BLOCKED, LOGIN_REFUSED},
    {ER_CON_COUNT_ERROR, SERVER_FULL},
    {ER_TOO_MANY_USER_CONNECTIONS, SERVER_FULL},
    /* the write may be applied, now or seconds later: never class these as refused */
    {ER_ERROR_DURING_COMMIT, UNCERTAIN}, /* in a test, one of two writes with this error had committed */
    {ER_QUERY_INTERRUPTED, UNCERTAIN},   /* KILL QUERY does not stop a waiting commit */
    {ER_SERVER_SHUTDOWN, UNCERTAIN},
    {ER_CONNECTION_KILLED, UNCERTAIN},
    /*
     * Mostly a lost certification. But an applier can also abort a write that has left its node. If the node
     * then loses the cluster before it replays that write, it gives this error, and all nodes apply the
     * write.
     */
    {ER_LOCK_DEADLOCK, UNCERTAIN | CONNECTION_USABLE},
};

static bool has_flag(unsigned error, unsigned flag)
{
    for (size_t i = 0; i < ARRAY_SIZE(known_errors); i++)
        if (known_errors[i].error == error)
            return known_errors[i].flags & flag;
    return false;
}

enum lease_result answer_classify(enum server server, enum answer_stage stage, unsigned error)
{
    bool refused =
        has_flag(error, REFUSED) && !has_flag(error, server == SERVER_MARIADB ? MYSQL_ONLY : MARIADB_ONLY);

    return stage != ANSWER_STAGE_WRITE || refused ? LEASE_RESULT_REFUSED : LEASE_RESULT_UNKNOWN;
}

bool answer_non_primary(unsigned error)
{
    return error == ER_UNKNOWN_COM_ERROR;
}

bool answer_permanent(unsigned error)
{
    return has_flag(error, PERMANENT);
}

bool answer_disconnected(unsigned error)
{
    return (error >= CR_MIN_ERROR && error <= CR_MAX_ERROR) ||
           (error >= CER_MIN_ERROR && !answer_closed_by_load(error));
}

bool answer_must_close(unsigned error)
{
    return error != 0 && !has_flag(error, CONNECTION_USABLE);
}

bool answer_blocked(unsigned error, const char *text)
{
    static const char begin[] = "galera_lease: the lease is "; /* as in sql/32_claim.sql */

    return error == ER_SIGNAL_EXCEPTION && starts_with(text, begin);
}

bool answer_server_full(unsigned error)
{
    return has_flag(error, SERVER_FULL);
}

bool answer_login_refused(unsigned error)
{
    return has_flag(error, LOGIN_REFUSED);
}
