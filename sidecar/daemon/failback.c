#include "daemon/failback.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/controller/timers.h"
#include "util/log.h"
#include "util/macro.h"

static bool is_possible(const struct failback *f)
{
    const struct config *c = f->ctx->config;
    const char *holder = f->ctx->lease->row.holder;
    const struct rows_member *row = client_member_info(f->ctx->client, holder);
    /*
     * The holder's priority according to our option `prefer`. If that lists us but not the holder, the holder
     * gets 1, and so ranks below us.
     */
    uint32_t listed =
        (uint32_t)max_u64(config_listed_priority(&c->prefer, holder), config_list_has(&c->prefer, c->member));

    return c->failback_after_ns != 0 && row && rows_member_has_role(row, "leader") &&
           rows_member_reason(row) != ROWS_REASON_STARTING && lease_failback_possible(f->ctx->lease, listed);
}

static uint64_t wait_left_ns(const struct failback *f)
{
    return sub_u64(f->since_slow_ns +
                       lease_failback_wait_ns(f->ctx->config->failback_after_ns, f->facts.failures),
                   f->ctx->lease->now.slow_ns);
}

/* Only the best-ranked follower asks for a failback. Otherwise the controller would move twice. */
static bool is_due(const struct failback *f)
{
    return !f->facts.chosen && wait_left_ns(f) == 0 && lease_rank(f->ctx->lease) == 0;
}

static void request_if_allowed(const struct client_answer *a, void *userdata)
{
    struct failback *f = userdata;
    const struct config *c = f->ctx->config;
    const struct client_statement request = {};
    struct failback_facts facts;

    if (f->since_slow_ns == 0 || !is_possible(f) || strcmp(f->holder, f->ctx->lease->row.holder) != 0)
        return;
    if (!failback_decode(client_rows(a), &facts) || facts.epoch != f->ctx->lease->row.version.epoch) {
        f->since_slow_ns = f->ctx->lease->now.slow_ns;
        return;
    }
    f->facts = facts;
    f->ctx->status_due = true;
    if (facts.busy)
        f->since_slow_ns = f->ctx->lease->now.slow_ns;
    if (is_due(f) && timers_job_runs(f->uses.timers))
        timers_pause_leader(f->uses.timers);
    if (!is_due(f) || timers_job_runs(f->uses.timers))
        return;
    log_info("failback", "This member ranks above the leader, and asks for a switchover", NULL,
             "lease=%s member=%s leader=%s failures=%" PRIu64, c->name, c->member, f->holder, facts.failures);
    CLIENT_QUEUE(f->ctx->client, &request, failback_request_statement, c->name, c->member);
    f->since_slow_ns = 0;
}

void failback_supervise(struct failback *f)
{
    const struct client_statement read = {request_if_allowed, f, .reads = true, .causal = true};

    if (!is_possible(f)) {
        f->since_slow_ns = 0;
        return;
    }
    bool begins = f->since_slow_ns == 0 || strcmp(f->holder, f->ctx->lease->row.holder) != 0;

    if (begins) {
        f->since_slow_ns = f->ctx->lease->now.slow_ns;
        f->facts = (struct failback_facts){};
        strcpy(f->holder, f->ctx->lease->row.holder);
    }
    /* Ask the database what could prevent a failback. Ask early, too, so that the status can show it. */
    if (!begins && !is_due(f))
        return;
    timers_ask_leader(f->uses.timers);
    CLIENT_QUEUE(f->ctx->client, &read, failback_read_statement, f->ctx->config->name,
                 f->ctx->config->member);
}

struct view_failback failback_status(const struct failback *f)
{
    if (f->ctx->config->failback_after_ns == 0)
        return (struct view_failback){VIEW_FAILBACK_OFF};
    if (f->since_slow_ns == 0 || lease_rank(f->ctx->lease) != 0)
        return (struct view_failback){VIEW_FAILBACK_IDLE};
    return (struct view_failback){f->facts.chosen ? VIEW_FAILBACK_OVERRULED
                                  : f->facts.busy || (is_due(f) && timers_job_runs(f->uses.timers))
                                      ? VIEW_FAILBACK_PAUSED
                                      : VIEW_FAILBACK_WAITING,
                                  .left_ns = wait_left_ns(f), .failures = f->facts.failures};
}
