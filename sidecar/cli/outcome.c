#include "cli/outcome.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/successor.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/wait.h"

#define POLL_NS        (50 * NS_PER_MS)
#define HISTORY_LAG_NS LEASE_NS_PER_S        /* the history may show a new leader this late */
#define QUERY_DIVISOR  3                     /* one query gets a third of the time left */
#define QUERY_MIN_NS   LEASE_NS_PER_S        /* minimum for one query */
#define QUERY_MAX_NS   (10 * LEASE_NS_PER_S) /* maximum for one query */

/* The request table has no code for success: the leader begins the outcome with this word. */
static bool is_done(const char *outcome)
{
    return outcome && starts_with(outcome, "done");
}

/* @outcome NULL: we did not wait for it. @successor NULL: no new leader is expected. */
static int print_json(uint64_t request, const char *claimed_by, const char *outcome,
                      const struct blocking_successor *successor)
{
    json_auto_t *j = json_pack("{s:I, s:s, s:s?, s:b}", "request", (json_int_t)request, "member", claimed_by,
                               "outcome", outcome, "done", is_done(outcome));
    const char *forced = outcome ? strstr(outcome, ACTION_FORCED_TEXT) : NULL;

    if (forced)
        json_object_set_new(j, "forced_stop", json_string(forced + strlen(ACTION_FORCED_TEXT)));
    if (j && successor && successor_add_json(successor, j) != 0)
        return CLI_FAILED;
    return output_json(stdout, json_incref(j));
}

int outcome_print_pending(const struct cli_options *o, uint64_t request)
{
    if (o->json)
        return print_json(request, "", NULL, NULL);
    printf("request %llu is written\n", (unsigned long long)request);
    return CLI_OK;
}

/* The node is gone or silent. Connects to another node, which has the same data. */
static bool reconnect(const struct outcome_wait *w, const char *used)
{
    struct cli_options options = *w->options;
    uint64_t now = clocks_boot_ns();

    if (now >= w->until_ns)
        return false;
    options.timeout_ns = min_u64(options.timeout_ns, w->until_ns - now);
    if (session_reopen(&options, w->config, false, used, w->db) != CLI_OK)
        return false;
    blocking_set_timeout(*w->db, w->until_ns - now);
    return true;
}

/* A silent node must leave time to query another. */
static uint64_t query_limit_ns(const struct outcome_wait *w)
{
    uint64_t share_ns = sub_u64(w->until_ns, clocks_boot_ns()) / QUERY_DIVISOR;

    return max_u64(QUERY_MIN_NS, min_u64(share_ns, QUERY_MAX_NS));
}

/* A progress line on a terminal, because a stop may take a minute. */
struct progress {
    uint64_t started_ns; /* 0: not yet */
    uint64_t next_ns;    /* time of the next update; 0: no line is shown */
};

static void progress_show(struct progress *p, const struct outcome_wait *w, const char *member)
{
    uint64_t now = clocks_boot_ns();

    if (!w->action->stops_controller || !member[0] || now < p->next_ns || !isatty(STDERR_FILENO))
        return;
    if (p->started_ns == 0)
        p->started_ns = now;
    p->next_ns = now + LEASE_NS_PER_S;
    fprintf(stderr, "\rstopping the controller on %s: %llu s of at most %llu s\033[K", member,
            (unsigned long long)((now - p->started_ns) / LEASE_NS_PER_S),
            (unsigned long long)(session_stop_time_ns(w->config) / LEASE_NS_PER_S));
    fflush(stderr);
}

static void progress_clear(struct progress *p)
{
    if (p->next_ns != 0)
        fputs("\r\033[K", stderr);
    fflush(stderr);
    p->next_ns = 0;
}

/* Waits until a member leads. false: the leader can no longer be read. */
static bool await_successor(const struct outcome_wait *w, struct blocking_successor *ret)
{
    const struct wait wait = wait_until(w->until_ns, POLL_NS);
    uint64_t history_until = UINT64_MAX;

    for (;;) {
        struct blocking_error error = {0};
        int r = blocking_read_successor(*w->db, w->request_id, query_limit_ns(w), ret, &error);
        uint64_t now = clocks_boot_ns();
        bool leads = r == 0 && ret->member[0];

        if (r != 0 && !reconnect(w, error.endpoint))
            return false;
        if (leads && history_until == UINT64_MAX)
            history_until = now + HISTORY_LAG_NS;
        if (r != 0)
            wait_pause(POLL_NS); /* the new connection gets a try, also after the deadline */
        else if ((leads && (ret->in_history || now >= history_until)) || !wait_again(&wait))
            return true;
    }
}

static void read_downtime(const struct outcome_wait *w, const char *previous, struct blocking_successor *s)
{
    const struct rows_outage outage = {previous, s->member, s->from_epoch, s->epoch};
    struct blocking_error error = {0};
    int r =
        blocking_read_downtime(*w->db, w->config->name, &outage, query_limit_ns(w), &s->downtime_ms, &error);

    if (r != BLOCKING_OK)
        session_print_error("warning: cannot read the downtime", r, &error);
}

static void await_and_print_successor(const struct outcome_wait *w, const char *previous,
                                      struct blocking_successor *ret)
{
    const char *stopped =
        previous[0] ? "the old controller is stopped, but " : ""; /* else the lease was free */

    if (!await_successor(w, ret)) {
        output_error("%sthe new leader cannot be read: see {list}", stopped);
        return;
    }
    if (!ret->member[0]) {
        output_error("%sno new leader is seen yet: {list} will show the new leader", stopped);
        successor_explain_none(*w->db, w->config);
        return;
    }
    /* A gap longer than the time since the request means that the hosts' clocks differ too much. */
    ret->gap_known = ret->gap_known && ret->gap_ms <= (clocks_boot_ns() - w->requested_ns) / LEASE_NS_PER_MS;
    if (previous[0])
        read_downtime(w, previous, ret);
    if (!w->options->json)
        successor_print(ret, previous);
}

/* A handover has succeeded once the old controller is stopped, whoever leads next. */
static int handover_exit_code(const struct outcome_wait *w, const char *previous,
                              const struct blocking_successor *s)
{
    const char *to = w->options->to_member;

    if (!s->member[0])
        return previous[0] ? CLI_OK : CLI_NO_LEADER; /* the lease was free, and still is */
    if (to && strcmp(s->member, to) != 0)
        successor_explain_miss(*w->db, w->config, s, to);
    return CLI_OK;
}

/* A restart needs the new controller, on that host. */
static int restart_exit_code(const char *previous, const struct blocking_successor *s)
{
    if (!s->member[0])
        return CLI_TIMEOUT;
    if (strcmp(s->member, previous) == 0)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the controller did not start on %s again, and %s leads: {history} shows why",
                       previous, s->member);
}

static int print_outcome(const struct outcome_wait *w, const char *claimed_by, const char *outcome)
{
    bool done = is_done(outcome);
    struct blocking_successor successor = {0};
    int r = CLI_OK;

    if (!w->options->json) {
        printf("%s%s%s\n", claimed_by, claimed_by[0] ? ": " : "", outcome);
        fflush(stdout); /* the rest may take a while */
    }
    if (!done && strstr(outcome, ACTION_UNREHEARSED_TEXT))
        output_error("{list} shows the remedy. To try anyway, add --ignore-rehearsal");
    if (done && w->action->stops_controller)
        await_and_print_successor(w, claimed_by, &successor);
    if (w->options->json)
        r = print_json(w->request_id, claimed_by, outcome,
                       done && w->action->stops_controller ? &successor : NULL);
    if (done && r == CLI_OK && w->action->stops_controller && !w->action->hands_over)
        return restart_exit_code(claimed_by, &successor);
    if (done && r == CLI_OK && w->action->hands_over)
        return handover_exit_code(w, claimed_by, &successor);
    return done ? r : CLI_FAILED;
}

int outcome_await(const struct outcome_wait *w)
{
    char claimed_by[ROWS_TEXT_MAX + 1], outcome[ROWS_TEXT_MAX + 1];
    struct blocking_error error = {0};
    struct progress progress = {0};
    const struct wait wait = wait_until(w->until_ns, POLL_NS);

    for (;;) {
        int r = blocking_read_outcome(*w->db, w->request_id, query_limit_ns(w), claimed_by, outcome, &error);

        if (r == 0 && !outcome[0] && !wait_is_over(&wait)) {
            progress_show(&progress, w, claimed_by);
            if (wait_again(&wait))
                continue;
        }
        progress_clear(&progress);
        if (r != 0) {
            wait_pause(POLL_NS);
            /* This node may not have applied the request yet. In that case, stay on it and retry. */
            if (r == BLOCKING_MALFORMED ? !wait_is_over(&wait) : reconnect(w, error.endpoint))
                continue;
            session_print_error(advise("the request is written and stays; {history} will show its outcome. "
                                       "Cannot read the outcome now"),
                                r, &error);
            return CLI_TIMEOUT; /* not a failure: it may happen yet */
        }
        if (outcome[0])
            return print_outcome(w, claimed_by, outcome);
        return output_fail(CLI_TIMEOUT, "%s within the time limit; the request stays",
                           claimed_by[0] ? "the leader has started but not finished"
                                         : "no leader took the request");
    }
}
