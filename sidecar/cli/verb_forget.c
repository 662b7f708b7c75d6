/* forget: removes a member whose host is gone permanently. The database does this; no leader is needed. */
#include <jansson.h>
#include <stdio.h>

#include "cli/cli.h"
#include "util/cleanup.h"

static int refused(const struct cli_options *o, int r, const struct blocking_error *error)
{
    if (r == BLOCKING_FAILED && answer_no_procedure(error->error)) {
        fprintf(stderr, "galera-lease forget: the schema in the database is from an earlier version, or this "
                        "account is not an operator: run galera-lease init once, then repeat this\n");
        return CLI_FAILED;
    }
    if (error->answer == LEASE_RESULT_UNKNOWN) {
        fprintf(stderr, "galera-lease forget: %s: %s: galera-lease list shows whether %s is still there\n",
                error->endpoint, error->text, o->member);
        return CLI_TIMEOUT;
    }
    return session_failed("nothing was changed", r, error);
}

int verb_forget(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {0};

    if (!o->member) {
        fprintf(stderr, "galera-lease forget: give --member NAME: galera-lease list shows them\n");
        return CLI_USAGE;
    }
    int r = session_config(o, false, &config);

    if (r == CLI_OK)
        r = session_open(o, &config, true, &db);
    if (r == CLI_OK)
        r = session_require_fresh(db, &config,
                                  "A live member would seem gone, so nothing was changed. Try again later");
    if (r != CLI_OK)
        return r;
    r = blocking_forget_member(db, config.name, o->member, o->reason ? o->reason : "", &error);
    if (r != BLOCKING_OK)
        return refused(o, r, &error);
    if (o->json) {
        json_auto_t *j = json_pack("{s:s, s:s}", "lease", config.name, "forgotten", o->member);

        r = j ? json_dumpf(j, stdout, JSON_INDENT(2)) : -1;
        putchar('\n');
        return r == 0 ? CLI_OK : CLI_FAILED;
    }
    printf("%s is forgotten; if its sidecar starts again, it is back in the list\n", o->member);
    return CLI_OK;
}
