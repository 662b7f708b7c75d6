#include "daemon/status/rehearsals.h"

#include "daemon/status/condition.h"

static bool may_ever_claim(const struct context *ctx)
{
    return ctx->lease->holding || ctx->lease->config.settings.priority != 0;
}

static void plan_next(struct context *ctx)
{
    const struct lease *l = ctx->lease;
    struct client_rehearsal_plan plan = {.paused = !may_ever_claim(ctx) || ctx->exiting || lease_stalled(l),
                                         .holds = l->holding,
                                         .often = l->holding || lease_rank(l) < LEASE_FIRST_CANDIDATES};
    const struct rows_member *members = client_members(ctx->client, &plan.members);

    for (const struct rows_member *m = members; m < members + plan.members; m++)
        plan.others_alive +=
            !rows_member_silent(m, 0, &l->row) && strcmp(m->member.name, l->config.member) != 0;
    client_rehearse(ctx->client, &plan);
}

static void take_results(struct context *ctx)
{
    struct client_rehearsal_result report;

    client_get_rehearsal_result(ctx->client, &report);
    condition_set_each(ctx, report.all_failed ? CONDITION_CANNOT_CLAIM : CONDITION_REHEARSAL, report.failures,
                       may_ever_claim(ctx) ? report.count : 0);
    condition_clear(ctx, report.all_failed ? CONDITION_REHEARSAL : CONDITION_CANNOT_CLAIM);
    condition_set_each(ctx, CONDITION_LOOKUP, &report.lookup, may_ever_claim(ctx));
}

/*
 * Takes the results of a trial takeover only once all nodes have answered, so that a fault of all nodes is
 * logged and published only once.
 */
void rehearsals_update(struct context *ctx)
{
    if (!client_rehearses(ctx->client))
        take_results(ctx);
}

void rehearsals_tick(struct context *ctx)
{
    take_results(ctx); /* do not wait for a silent node */
    plan_next(ctx);
}
