#include "daemon/status/rehearsals.h"

#include "daemon/sidecar.h"

static bool may_ever_claim(const struct node *n)
{
    return n->lease.holding || n->lease.config.settings.priority != 0;
}

static void plan_next(struct node *n)
{
    const struct lease *l = &n->lease;
    struct client_rehearsal_plan plan = {.paused = !may_ever_claim(n) || n->exiting || lease_stalled(l),
                                         .holds = l->holding,
                                         .often = l->holding || lease_rank(l) < LEASE_FIRST_CANDIDATES};
    const struct rows_member *members = client_members(n->client, &plan.members);

    for (const struct rows_member *m = members; m < members + plan.members; m++)
        plan.others_failing +=
            (m->member.cannot_claim || member_detail_has(&m->detail, CONDITION_REHEARSAL)) &&
            !rows_member_silent(m, 0, &l->row) && strcmp(m->member.name, l->config.member) != 0;
    client_rehearse(n->client, &plan);
}

static void take_results(struct node *n)
{
    struct client_rehearsal_report report;

    client_get_rehearsal_report(n->client, &report);
    condition_set_each(n, report.all_failed ? CONDITION_CANNOT_CLAIM : CONDITION_REHEARSAL, report.failures,
                       may_ever_claim(n) ? report.count : 0);
    condition_clear(n, report.all_failed ? CONDITION_REHEARSAL : CONDITION_CANNOT_CLAIM);
    condition_set_each(n, CONDITION_LOOKUP, &report.lookup, may_ever_claim(n));
}

/* The results are taken together, so that a fault of all nodes is logged and published once. */
void rehearsals_update(struct node *n)
{
    if (!client_rehearses(n->client))
        take_results(n);
}

void rehearsals_tick(struct node *n)
{
    take_results(n); /* do not wait for a silent node */
    plan_next(n);
}
