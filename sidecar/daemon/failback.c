#include "daemon/failback.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/controller/timers.h"
#include "daemon/sidecar.h"
#include "util/log.h"
#include "util/macro.h"

static bool is_possible(const struct sidecar *sc)
{
    const struct config *c = sc->config;
    const char *holder = sc->lease.row.holder;
    const struct rows_member *row = client_member_info(sc->client, holder);
    /*
     * The holder's priority according to our option `prefer`. If that lists us but not the holder, the holder
     * gets 1, and so ranks below us.
     */
    uint32_t listed =
        (uint32_t)max_u64(config_listed_priority(&c->prefer, holder), config_list_has(&c->prefer, c->member));

    return c->failback_after_ns != 0 && row && rows_member_has_role(row, "leader") &&
           rows_member_reason(row) != ROWS_REASON_STARTING && lease_failback_possible(&sc->lease, listed);
}

static uint64_t wait_left_ns(const struct sidecar *sc)
{
    const struct failback *f = &sc->failback;

    return sub_u64(f->since_slow_ns +
                       lease_failback_wait_ns(sc->config->failback_after_ns, f->facts.failures),
                   sc->lease.now.slow_ns);
}

/* Only the best-ranked follower asks for a failback. Otherwise the controller would move twice. */
static bool is_due(const struct sidecar *sc)
{
    return !sc->failback.facts.chosen && wait_left_ns(sc) == 0 && lease_rank(&sc->lease) == 0;
}

void failback_supervise(struct sidecar *sc)
{
    struct failback *f = &sc->failback;

    if (!is_possible(sc)) {
        f->since_slow_ns = 0;
        return;
    }
    bool begins = f->since_slow_ns == 0 || strcmp(f->holder, sc->lease.row.holder) != 0;

    if (begins) {
        *f = (struct failback){.since_slow_ns = sc->lease.now.slow_ns};
        strcpy(f->holder, sc->lease.row.holder);
    }
    /* Ask the database what could prevent a failback. Ask early, too, so that the status can show it. */
    if (!begins && !is_due(sc))
        return;
    timers_ask_leader(sc);
    client_read_failback_facts(sc->client);
}

void failback_request_if_allowed(struct sidecar *sc, const struct client_answer *a)
{
    struct failback *f = &sc->failback;
    struct failback_facts facts;

    if (f->since_slow_ns == 0 || !is_possible(sc) || strcmp(f->holder, sc->lease.row.holder) != 0)
        return;
    if (!failback_decode(*a->table, &facts) || facts.epoch != sc->lease.row.version.epoch) {
        f->since_slow_ns = sc->lease.now.slow_ns;
        return;
    }
    f->facts = facts;
    sc->status_due = true;
    if (facts.busy)
        f->since_slow_ns = sc->lease.now.slow_ns;
    if (!is_due(sc) || timers_job_runs(sc))
        return;
    log_info("failback", "This member ranks above the leader, and asks for a switchover", NULL,
             "lease=%s member=%s leader=%s failures=%" PRIu64, sc->config->name, sc->config->member,
             f->holder, facts.failures);
    client_request_failback(sc->client);
    f->since_slow_ns = 0;
}

struct view_failback failback_status(const struct sidecar *sc)
{
    const struct failback *f = &sc->failback;

    if (sc->config->failback_after_ns == 0)
        return (struct view_failback){VIEW_FAILBACK_OFF};
    if (f->since_slow_ns == 0 || lease_rank(&sc->lease) != 0)
        return (struct view_failback){VIEW_FAILBACK_IDLE};
    return (struct view_failback){f->facts.chosen ? VIEW_FAILBACK_OVERRULED
                                  : f->facts.busy || (is_due(sc) && timers_job_runs(sc))
                                      ? VIEW_FAILBACK_PAUSED
                                      : VIEW_FAILBACK_WAITING,
                                  .left_ns = wait_left_ns(sc), .failures = f->facts.failures};
}
