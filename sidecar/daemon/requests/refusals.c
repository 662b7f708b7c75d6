#include "daemon/requests/refusals.h"

#include <string.h>

#include "database/sql/request_outcome.h"
#include "report/takeover.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

/* R38.3. */
#define ONCE_REFUSAL "refused: the leader runs a command once, and would not start it again"

/* The members to which a switchover would work now: "m2, m3". */
static void list_candidates(const struct context *ctx, char *buf, size_t size)
{
    size_t count;
    const struct rows_member *members = client_members(ctx->client, &count);

    buf[0] = '\0';
    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_peer_is_alive(ctx->lease, m) &&
            takeover_judge_peer(ctx->lease, m, OCCASION_SWITCHOVER, false) == TAKEOVER_READY)
            strbuf_append_item(buf, size, m->member.name);
}

const char *refusals_silent(const struct context *ctx, const char *target, char ret[REFUSAL_SIZE])
{
    const struct rows_member *m = client_member_info(ctx->client, target);
    enum takeover answer = m ? takeover_judge_peer(ctx->lease, m, OCCASION_SWITCHOVER, true) : TAKEOVER_READY;
    char others[ROWS_TEXT_MAX / 2];

    if (answer != TAKEOVER_SILENT && answer != TAKEOVER_ENDED)
        return NULL;
    list_candidates(ctx, others, sizeof others);
    return format_text(ret, REFUSAL_SIZE,
                       "refused: %s is not alive: last seen at %s (UTC). Alive and able to lead: %s", target,
                       m->seen_at, others[0] ? others : "none");
}

/*
 * R36.7: may this request run although the successor has failed its rehearsal of a takeover? It may if the
 * operator says so, or if it comes from `galera-lease stop`, which needs no successor.
 */
static bool ignores_rehearsals(const struct rows_request *q)
{
    return q->origin == ORIGIN_STOP || starts_with(q->reason, ACTION_IGNORE_REHEARSAL_PREFIX) ||
           starts_with(q->reason, ACTION_FORCE_PREFIX ACTION_IGNORE_REHEARSAL_PREFIX);
}

/* A member that might take the lease after a step-down; NULL: there is none. */
static const struct rows_member *find_successor(const struct context *ctx, bool ignores_rehearsal)
{
    size_t count;
    const struct rows_member *members = client_members(ctx->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_judge_peer(ctx->lease, m, OCCASION_STEP_DOWN, ignores_rehearsal) == TAKEOVER_READY)
            return m;
    return NULL;
}

bool refusals_has_successor(const struct context *ctx, const struct rows_request *q)
{
    return find_successor(ctx, ignores_rehearsals(q)) != NULL;
}

const char *refusals_cannot_claim(const struct context *ctx, const struct rows_request *q, const char *member,
                                  char ret[REFUSAL_SIZE])
{
    const struct problem *own = conditions_first(&ctx->conditions, EFFECT_RANKS_LAST);
    const struct rows_member *m = client_member_info(ctx->client, member);
    char text[TAKEOVER_TEXT_SIZE];
    const char *failure;

    if (strcmp(member, ctx->config->member) == 0)
        failure = own ? condition_sentence(own, text, sizeof text) : NULL;
    else
        failure = m ? rows_member_claim_failure(m, text, sizeof text) : NULL;
    if (!failure || ignores_rehearsals(q))
        return NULL;
    /* An outcome has no room for the list of database nodes. */
    const char *error = condition_claim_error(failure);

    utf8_copy(ret, REFUSAL_SIZE,
              FORMAT(sizeof text + REFUSAL_SIZE,
                     "refused: nothing was stopped, because %s " OUTCOME_UNREHEARSED_TEXT "%s%s", member,
                     error[0] ? ": " : "", error));
    return ret;
}

const char *refusals_none_can_claim(const struct context *ctx, const struct rows_request *q,
                                    char ret[REFUSAL_SIZE])
{
    bool eligible = lease_effective_priority(ctx->lease) != 0;

    if (refusals_has_successor(ctx, q) || (eligible && !ctx->lease->election.cannot_claim))
        return NULL;
    const struct rows_member *failed = find_successor(ctx, true);

    if (failed)
        return refusals_cannot_claim(ctx, q, failed->member.name, ret);
    return eligible ? refusals_cannot_claim(ctx, q, ctx->config->member, ret) : NULL;
}

const char *refusals_unfit(const struct context *ctx, const struct rows_request *q, char ret[REFUSAL_SIZE])
{
    const struct problem *cause = conditions_first(&ctx->conditions, EFFECT_UNFIT);
    char reason[ROWS_TEXT_MAX + 1];

    if (ctx->job)
        return ONCE_REFUSAL;
    if (!cause)
        return refusals_cannot_claim(ctx, q, ctx->config->member, ret);
    return format_text(ret, REFUSAL_SIZE,
                       "refused: this member may not start the controller now, so nothing was stopped. %s",
                       condition_sentence(cause, reason, sizeof reason));
}

const char *refusals_maintenance(const struct context *ctx, enum action_origin origin, bool job_runs,
                                 char ret[REFUSAL_SIZE])
{
    bool held = lease_hold_left_ns(ctx->lease) != 0;

    if (origin != ORIGIN_FAILBACK && origin != ORIGIN_DRILL)
        return NULL;
    if (held || lease_awaits_package(ctx->lease))
        return format_text(ret, REFUSAL_SIZE, "refused: there is no %s during a %s",
                           action_origin_names[origin], held ? "hold" : "package upgrade");
    if (job_runs)
        return OUTCOME_JOB_REFUSAL;
    return ctx->job ? ONCE_REFUSAL : NULL;
}
