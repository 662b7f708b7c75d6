/* forget: removes a member whose host is gone permanently. The database does this; no leader is needed. */
#include <stdio.h>

#include "cli/cli.h"
#include "util/cleanup.h"

static int print_refusal(const struct cli_options *o, int r, const struct blocking_error *error)
{
    if (error->outcome == LEASE_RESULT_UNKNOWN)
        return output_verb_fail(CLI_TIMEOUT, "forget", "%s: %s: {list} shows whether %s is still there",
                                error->endpoint, error->text, o->member);
    return session_print_error("nothing was changed", r, error);
}

int verb_forget(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {};

    if (!o->member)
        return output_verb_fail(CLI_USAGE, "forget", "give --member NAME: {list} shows them");
    int r = session_load_config(o, false, &config);

    if (r == CLI_OK)
        r = session_open(o, &config, true, &db);
    if (r == CLI_OK)
        r = session_require_fresh(db, &config,
                                  "A live member would seem gone, so nothing was changed. Try again later");
    if (r != CLI_OK)
        return r;
    r = blocking_forget_member(db, config.name, o->member, o->reason ? o->reason : "", &error);
    if (r != BLOCKING_OK)
        return print_refusal(o, r, &error);
    if (o->json)
        return output_json(stdout, json_pack("{s:s, s:s}", "lease", config.name, "forgotten", o->member));
    printf("%s is forgotten; if its sidecar starts again, it is back in the list\n", o->member);
    return CLI_OK;
}
