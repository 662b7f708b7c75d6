#pragma once
/*
 * Classifies the errors of the server and the connector for a lease statement (R3).
 *
 * The only dangerous mistake is to report REFUSED for a write that may still be applied. So an unlisted error
 * is UNKNOWN for a write. A failed read changed nothing and is always REFUSED. Pure. Thread: any.
 */
#include <stdbool.h>

#include "core/lease.h"

#define ERROR_LOCK_WAIT 1205
#define ERROR_NO_OWNER  1449 /* the definer account of the views and triggers is missing */
#define ERROR_NO_ANSWER 2013
#define ERROR_STALLED   65020 /* our own: see worker.h */

enum answer_stage {
    ANSWER_STAGE_CONNECT, /* connecting and session set-up: the statement was never sent */
    ANSWER_STAGE_READ,
    ANSWER_STAGE_WRITE, /* one autocommit statement */
};

/*
 * An UPDATE of the lease was answered OK: did it change a row, and did it leave its node? Galera answers OK
 * also to a write that it does not replicate. Such a write may still be found on that node, so it is UNKNOWN.
 */
static inline enum lease_result answer_written(bool changed, bool left_node)
{
    if (!changed)
        return LEASE_RESULT_MISMATCH;
    return left_node ? LEASE_RESULT_OK : LEASE_RESULT_UNKNOWN;
}

/* Never ROW or MISMATCH: there was an error. @error is the server's or the connector's number. */
enum lease_result answer_class(enum answer_stage stage, unsigned error);

/* The node says that it has no quorum. */
bool answer_non_primary(unsigned error);

/*
 * Every node would refuse the statement again: it is invalid, or a privilege or table is missing. Unlisted
 * errors may be temporary.
 */
bool answer_permanent(unsigned error);

/* The error comes from the connector, not the server: the connection is lost. */
bool answer_disconnected(unsigned error);

/* After this error the connection must not be used again. */
bool answer_closes(unsigned error);

/* The statement names a column that the schema lacks, or that the account may not use. */
static inline bool answer_no_column(unsigned error)
{
    return error == 1054 || error == 1143;
}

/* The trigger has rejected a claim, because the lease is stopped or retired (R16). */
bool answer_barred(unsigned error, const char *text);

/* The server or the account has no free connection. */
bool answer_full(unsigned error);

/* The server rejects this account or this host. */
bool answer_login_refused(unsigned error);
