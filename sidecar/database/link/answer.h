#pragma once
/*
 * Classifies the errors of the server and the connector for a lease statement (R3).
 *
 * The only dangerous mistake is to report REFUSED (certainly not applied) for a write that may still be
 * applied. So a write with an error that we do not know is UNKNOWN (maybe applied). A failed read changed
 * nothing and is always REFUSED. Pure. Thread: any.
 */
#include <errmsg.h>
#include <mysqld_error.h>

#include "database/sql/dialect.h"
#include "lease/core/lease.h"

#ifndef ER_SECURE_TRANSPORT_REQUIRED /* not in the headers of Debian 11 and 12 */
#define ER_SECURE_TRANSPORT_REQUIRED 3159
#endif

/* Errors of MySQL, which the connector's headers lack. */
enum {
    MYSQL_ER_ACCOUNT_LOCKED = 3118,
    MYSQL_ER_CHECK_VIOLATED = 3819,
    MYSQL_ER_ACCOUNT_BLOCKED = 3955, /* after failed logins */
};

/* The errors that a worker adds. Neither the server nor the connector uses these numbers. */
enum {
    WORKER_ERROR_SCHEMA_VERSION = 65001, /* the schema has an unknown version */
    WORKER_ERROR_MALFORMED = 65002,      /* the answer has an unexpected format */
    WORKER_ERROR_NOT_GALERA = 65003,     /* the server is not in a Galera cluster */
    WORKER_ERROR_TLS = 65004,            /* the server does not use TLS, or a certificate was rejected */
    WORKER_ERROR_PASSWORD_FILE = 65005,  /* the password file cannot be used */
    WORKER_ERROR_PARTIAL_SCHEMA = 65006, /* the schema exists but has no version: it is incomplete */
    WORKER_ERROR_NOT_REPLICATED = 65007, /* writes through this endpoint are not replicated (replication.h) */
    WORKER_ERROR_ENGINE = 65008,         /* Galera does not replicate the engine of the lease table */
    WORKER_ERROR_OTHER_CLUSTER = 65009,  /* the node's cluster uuid is not the one that init has stored */
    WORKER_ERROR_MYSQL = 65010,          /* a MySQL or PXC that is not supported, or not allowed */
    WORKER_ERROR_CLEAR_TCP = 65011,      /* this Connector/C cannot protect the password on TCP without TLS */
    WORKER_ERROR_OLD_CONNECTOR = 65013,  /* this Connector/C cannot verify a server by the password */
    WORKER_ERROR_NO_PROOF = 65014,       /* the server has not proved its certificate (password_tls.h) */
    WORKER_ERROR_CLOCK_BEHIND = 65015,   /* by this host's clock, that certificate is not yet valid */
    WORKER_ERROR_UNVERIFIED = 65016,     /* TLS is not turned off, but nothing could verify the server */
    WORKER_ERROR_OLD_SCHEMA = 65017,     /* only init can work on this schema (schema_age.h) */
    WORKER_ERROR_LOADING = 65018,        /* a dump is being loaded, or its load has failed (dump_load.h) */
    WORKER_ERROR_RESTORED = 65019,       /* the lease comes from a dump, and waits for its new epoch */
    WORKER_ERROR_STALLED = 65020,        /* not sent: our earlier statement still hangs on this node */
};

enum answer_stage {
    ANSWER_STAGE_CONNECT, /* connecting and session set-up: the statement was never sent */
    ANSWER_STAGE_READ,
    ANSWER_STAGE_WRITE, /* one autocommit statement, or a procedure that ends with its COMMIT */
};

/*
 * A write of the lease was answered OK: did it change a row, and was it replicated? Galera answers OK
 * also to a write that it does not replicate. Such a write may still be found on that node, so it is UNKNOWN.
 */
static inline enum lease_result answer_classify_ok(bool changed, bool left_node)
{
    if (!changed)
        return LEASE_RESULT_MISMATCH;
    return left_node ? LEASE_RESULT_OK : LEASE_RESULT_UNKNOWN;
}

/*
 * Returns REFUSED if the failed statement surely changed nothing, else UNKNOWN. @error is the server's or the
 * connector's number.
 */
enum lease_result answer_classify(enum server server, enum answer_stage stage, unsigned error);

/* The node says that it has no quorum. */
bool answer_non_primary(unsigned error);

/*
 * Every node would refuse the statement again: it is invalid, or a privilege or table is missing. False for
 * an error that we do not know: it may be temporary.
 */
bool answer_permanent(unsigned error);

/* The error comes from the connector or the worker, not from the server. */
bool answer_disconnected(unsigned error);

/* No connection could be made, or it has broken, or it was silent for too long. */
static inline bool answer_connection_lost(unsigned error)
{
    return error == CR_CONNECTION_ERROR || error == CR_CONN_HOST_ERROR || error == CR_SERVER_GONE_ERROR ||
           error == CR_SERVER_LOST || error == CR_SERVER_LOST_EXTENDED;
}

/* After this error the connection must not be used again. */
bool answer_must_close(unsigned error);

static inline bool answer_table_missing(unsigned error)
{
    return error == ER_BAD_DB_ERROR || error == ER_NO_SUCH_TABLE;
}

/* The statement names a column that the schema lacks, or that the account may not use. */
static inline bool answer_column_missing(unsigned error)
{
    return error == ER_BAD_FIELD_ERROR || error == ER_COLUMNACCESS_DENIED_ERROR;
}

/* Includes "denied": an account with few privileges gets that error for a missing procedure, too. */
static inline bool answer_procedure_missing(unsigned error)
{
    return error == ER_SP_DOES_NOT_EXIST || error == ER_PROCACCESS_DENIED_ERROR;
}

/*
 * The schema lacks what the statement names, or hides it from this account. Callers take that as "it does not
 * exist", and not as a failed read.
 */
static inline bool answer_absent(unsigned error)
{
    return answer_table_missing(error) || answer_column_missing(error) || answer_procedure_missing(error) ||
           error == ER_DBACCESS_DENIED_ERROR || error == ER_TABLEACCESS_DENIED_ERROR;
}

/* The server cannot read mysql.proc, or another system table: it is from another version, or damaged. */
static inline bool answer_system_table_broken(unsigned error)
{
    return error == ER_COL_COUNT_DOESNT_MATCH_PLEASE_UPDATE ||
           error == ER_COL_COUNT_DOESNT_MATCH_CORRUPTED_V2 || error == ER_CANNOT_LOAD_FROM_TABLE_V2;
}

/* The statement was ended from outside, so its error says nothing about the statement. */
static inline bool answer_interrupted(unsigned error)
{
    return error == ER_QUERY_INTERRUPTED || error == ER_CONNECTION_KILLED || error == ER_SERVER_SHUTDOWN;
}

/* The database has refused to let us take the lease, because it is stopped or retired (R16). */
bool answer_blocked(unsigned error, const char *text);

/* The load of a dump has closed the lease. The same statement can succeed once init has reopened it. */
static inline bool answer_closed_by_load(unsigned error)
{
    return error == WORKER_ERROR_LOADING || error == WORKER_ERROR_RESTORED;
}

/* The server or the account has no free connection. */
bool answer_server_full(unsigned error);

/* The server counts such a login towards max_password_errors. */
static inline bool answer_password_refused(unsigned error)
{
    return error == ER_ACCESS_DENIED_ERROR || error == ER_ACCESS_DENIED_NO_PASSWORD_ERROR;
}

/* The server rejects this account or this host. */
bool answer_login_refused(unsigned error);
