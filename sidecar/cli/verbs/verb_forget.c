/* forget: removes a member whose host is gone permanently. The database does this; no leader is needed. */
#include <stdio.h>

#include "cli/session.h"
#include "database/blocking/blocking_request.h"

static int print_refusal(struct session *s)
{
    const struct blocking_error *error = blocking_error(s->db);

    if (error->outcome == LEASE_RESULT_UNKNOWN)
        return output_verb_fail(CLI_TIMEOUT, "forget", "%s: %s: {list} shows whether %s is still there",
                                error->endpoint, error->text, s->options->member);
    return session_fail(s, "nothing was changed");
}

int verb_forget(struct session *s)
{
    const struct cli_options *o = s->options;

    if (!o->member)
        return output_verb_fail(CLI_USAGE, "forget", "give --member NAME: {list} shows them");
    int r = session_load(s, false) ?: session_connect(s, SESSION_WRITES)
 ?: session_require_fresh(s, "A live member would seem gone, so nothing was changed. Try again later");

    if (r != CLI_OK)
        return r;
    if (blocking_forget_member(s->db, s->config->name, o->member, o->reason ?: "") != BLOCKING_OK)
        return print_refusal(s);
    if (o->json)
        return output_json(stdout, json_pack("{s:s, s:s}", "lease", s->config->name, "forgotten", o->member));
    printf("%s is forgotten; if its sidecar starts again, it is back in the list\n", o->member);
    return CLI_OK;
}
