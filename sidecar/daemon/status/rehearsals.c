#include "daemon/status/rehearsals.h"

#include "daemon/sidecar.h"
#include "daemon/status/condition.h"

static bool may_ever_claim(const struct sidecar *sc)
{
    return sc->lease.holding || sc->lease.config.settings.priority != 0;
}

static void plan_next(struct sidecar *sc)
{
    const struct lease *l = &sc->lease;
    struct client_rehearsal_plan plan = {.paused = !may_ever_claim(sc) || sc->exiting || lease_stalled(l),
                                         .holds = l->holding,
                                         .often = l->holding || lease_rank(l) < LEASE_FIRST_CANDIDATES};
    const struct rows_member *members = client_members(sc->client, &plan.members);

    for (const struct rows_member *m = members; m < members + plan.members; m++)
        plan.others_alive +=
            !rows_member_silent(m, 0, &l->row) && strcmp(m->member.name, l->config.member) != 0;
    client_rehearse(sc->client, &plan);
}

static void take_results(struct sidecar *sc)
{
    struct client_rehearsal_result report;

    client_get_rehearsal_result(sc->client, &report);
    condition_set_each(sc, report.all_failed ? CONDITION_CANNOT_CLAIM : CONDITION_REHEARSAL, report.failures,
                       may_ever_claim(sc) ? report.count : 0);
    condition_clear(sc, report.all_failed ? CONDITION_REHEARSAL : CONDITION_CANNOT_CLAIM);
    condition_set_each(sc, CONDITION_LOOKUP, &report.lookup, may_ever_claim(sc));
}

/*
 * Takes the results of a trial takeover only once all nodes have answered, so that a fault of all nodes is
 * logged and published only once.
 */
void rehearsals_update(struct sidecar *sc)
{
    if (!client_rehearses(sc->client))
        take_results(sc);
}

void rehearsals_tick(struct sidecar *sc)
{
    take_results(sc); /* do not wait for a silent node */
    plan_next(sc);
}
