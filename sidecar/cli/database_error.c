#include "cli/database_error.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <string.h>

#include "cli/output.h"
#include "database/link/remedy.h"
#include "database/sql/request_outcome.h"

static const char *result_text(int result)
{
    switch (result) {
    case BLOCKING_TIMEOUT: return "the time limit passed";
    case BLOCKING_MALFORMED: return "the answer is invalid: was the data edited by hand?";
    default: return "no answer";
    }
}

static const char *schema_hint(const struct blocking_error *e)
{
    switch (e->error) {
    case ER_BAD_DB_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_NO_SUCH_TABLE:
        return advise("there is no schema galera_lease here ({init} creates it), one of its tables is "
                      "missing, or this account may not see it (it needs SELECT on galera_lease.*): ");
    default: return "";
    }
}

/* Only our own procedures signal. */
static struct refusal_advice find_advice(const struct blocking_error *e)
{
    return e->error == ER_SIGNAL_EXCEPTION && e->text[0]
               ? request_refusal_advice(e->text)
               : (struct refusal_advice){WORKER_TEXT_MAX, ADVISES_NOTHING};
}

/* What the user should do about @e, or NULL if we have no advice. */
static const char *remedy_for_verb(const struct blocking_error *e)
{
    const struct refusal_advice advice = find_advice(e);

    if (advice.list != ADVISES_NOTHING)
        return advise(advice.list == ADVISES_MEMBERS ? "{list} shows the members" : "run {check}");
    /* An account with few privileges gets this error for a missing procedure, too. */
    if (e->error == ER_PROCACCESS_DENIED_ERROR)
        return advise(
            "use an account with EXECUTE on galera_lease.*. A sidecars' account acts only on its own leases. "
            "If the account should be able to do this, its rows or the schema are incomplete: "
            "run {init} on that node");
    /* A verb prints this for each endpoint, and "can't connect" explains itself. */
    if (e->error == CR_CONNECTION_ERROR || e->error == CR_CONN_HOST_ERROR)
        return NULL;
    return remedy_at(e->stage, e->error);
}

int database_error_print(const char *what, const struct blocking_error *e)
{
    if (e->result < 0)
        return output_fail(CLI_FAILED, "%s: %s", what, strerror(-e->result));
    const char *remedy = remedy_for_verb(e);

    output_error(
        "%s: %s%s%s%.*s%s", what, e->endpoint, e->endpoint[0] ? ": " : "", schema_hint(e),
        (int)find_advice(e).length, e->text[0] ? e->text : result_text(e->result),
        e->non_primary
            ? " (this node has no quorum, so it cannot tell who leads: a controller may run on another host)"
            : "");
    if (remedy)
        problem_print_remedy(stderr, "%s", remedy);
    if (e->result == BLOCKING_TIMEOUT)
        return CLI_TIMEOUT;
    return e->result == BLOCKING_UNREACHABLE || e->non_primary ? CLI_UNREACHABLE : CLI_FAILED;
}

/* Client error codes (CR_*) mean that no server answered. */
int database_error_print_login(const struct blocking_error *e)
{
    bool silent = e->error == 0 || (e->error >= CR_MIN_ERROR && e->error <= CR_MAX_ERROR);

    return database_error_print(silent ? "cannot reach the database" : "cannot use the database", e);
}
