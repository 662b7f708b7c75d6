#include "db/answer.h"

#include <stddef.h>
#include <string.h>

/*
 * This table lists only what is certain. "refused": the statement was not applied and never will be. Server
 * errors are below 2000 or from 3000. Connector errors start at 2000 (5000 for MariaDB's own).
 */
static const struct {
    unsigned error;
    bool refused; /* for a write */
    bool closes;
    bool permanent;
} answers[] = {
    /* conflicts and limits: the statement was rolled back before its commit */
    {1213, true, false}, /* deadlock, or lost certification */
    {1205, true, false}, /* lock wait */
    {1969, true, false}, /* max_statement_time, on the statement itself */
    {1020, true, false}, /* record has changed since last read */
    {1047, true, true},  /* not executed: no quorum, or the node is not prepared */
    {1226, true, false}, /* an account limit, checked before the statement */
    {ERROR_STALLED, true, false},
    /* the statement never ran: privileges, names, syntax */
    {1044, true, false, true},
    {1045, true, true},
    {1046, true, false, true},
    {1049, true, false, true},
    {1054, true, false, true},
    {1064, true, false, true},
    {1141, true, false, true}, /* SHOW GRANTS for an account that is not there */
    {1142, true, false, true},
    {1143, true, false, true},
    {1146, true, false, true},
    {1227, true, false, true},
    {1267, true, false, true}, /* character sets that do not mix */
    {1290, true, true},        /* read_only and the like */
    {1356, true, false, true}, /* a view without its table */
    {1370, true, false, true},
    {1698, true, true},
    {1792, true, true},        /* a session that is read-only */
    {1820, true, true},        /* password expired */
    {1836, true, true},        /* read only mode */
    {4025, true, false, true}, /* CHECK constraint */
    {1062, true, false, true},
    {1264, true, false, true},
    {1265, true, false, true},
    {1406, true, false, true},
    {1452, true, false, true},
    {1644, true, false, true}, /* SIGNAL of a procedure or trigger */
    /* may be applied, now or seconds later: never mark these as refused */
    {1180, false, true}, /* error during COMMIT: one of two such writes had committed (measured) */
    {1317, false, true}, /* interrupted: KILL QUERY does not stop a waiting commit */
    {1053, false, true}, /* shutdown in progress */
    {1927, false, true}, /* connection was killed */
    {1158, false, true},
    {1159, false, true},
    {1160, false, true},
    {1161, false, true},
    {2006, false, true},
    {2013, false, true},
    {2026, false, true},
    {2027, false, true},
    {2055, false, true},
};

enum lease_result answer_class(enum answer_stage stage, unsigned error)
{
    if (stage != ANSWER_STAGE_WRITE)
        return LEASE_RESULT_REFUSED;
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++)
        if (answers[i].error == error)
            return answers[i].refused ? LEASE_RESULT_REFUSED : LEASE_RESULT_UNKNOWN;
    return LEASE_RESULT_UNKNOWN;
}

bool answer_non_primary(unsigned error)
{
    return error == 1047;
}

bool answer_permanent(unsigned error)
{
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++)
        if (answers[i].error == error)
            return answers[i].permanent;
    return false;
}

bool answer_disconnected(unsigned error)
{
    return (error >= 2000 && error < 3000) || error >= 5000;
}

bool answer_closes(unsigned error)
{
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++)
        if (answers[i].error == error)
            return answers[i].closes;
    return error != 0;
}

bool answer_barred(unsigned error, const char *text)
{
    static const char begin[] = "galera_lease: the lease is "; /* as in sql/003_stop.sql */

    return error == 1644 && strncmp(text, begin, strlen(begin)) == 0;
}

bool answer_full(unsigned error)
{
    return error == 1040 || error == 1203 || error == 1226;
}

bool answer_login_refused(unsigned error)
{
    switch (error) {
    case 1045: /* wrong password */
    case 1129: /* the host is blocked */
    case 1130: /* no account for this host */
    case 1524: /* the account's plugin is not loaded */
    case 1698: /* wrong OS user */
    case 1862: /* expired password */
    case 3159: /* TLS is required */
    case 4150: /* max_password_errors */
    case 4151: /* locked account */ return true;
    default: return false;
    }
}
