#include "cli/outcome.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/listing.h"
#include "cli/membership.h"
#include "cli/session_wait.h"
#include "database/blocking/blocking_request.h"
#include "database/blocking/report_read.h"
#include "database/sql/request_outcome.h"
#include "report/handover.h"
#include "report/member_status.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

#define POLL_NS        (50 * NS_PER_MS)
#define HISTORY_LAG_NS LEASE_NS_PER_S          /* the history may show a new leader this late */
#define SETTLE_MIN_NS  (500 * LEASE_NS_PER_MS) /* a process passes its check as soon as it exists */
#define SETTLE_MAX_NS  LEASE_NS_PER_S          /* for the result of the first check */

/* How long to wait for a member to publish why its claim failed. It first runs a rehearsal to find out. */
#define CAUSE_WAIT_NS    (4 * LEASE_NS_PER_S)
#define HEARTBEAT_LAG_NS (500 * LEASE_NS_PER_MS) /* for a heartbeat to reach our node */

/* @outcome NULL: we did not wait for it. @successor NULL: no new leader is expected. */
static int print_json(uint64_t request, const char *claimed_by, const struct request_outcome *outcome,
                      const struct blocking_successor *successor)
{
    json_auto_t *j =
        json_pack("{s:I, s:s, s:s?, s:b}", "request", (json_int_t)request, "member", claimed_by, "outcome",
                  outcome ? outcome->text : NULL, "done", outcome && outcome->standing == OUTCOME_DONE);

    if (outcome && outcome->forced[0])
        json_object_set_new(j, "forced_stop", json_string(outcome->forced));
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
            (unsigned long long)(session_stop_time_ns(w->session) / LEASE_NS_PER_S));
    fflush(stderr);
}

static void progress_clear(struct progress *p)
{
    if (p->next_ns != 0)
        fputs("\r\033[K", stderr);
    fflush(stderr);
    p->next_ns = 0;
}

/* ---------------------------------------------------------------- a start */

const struct rows_member *start_find_failed(const struct rows_member *members, size_t count,
                                            uint64_t after_epoch)
{
    const struct rows_member *first = NULL;

    for (const struct rows_member *m = members; m < members + count; m++)
        if (m->detail.start.result == START_FAILED && m->detail.start.epoch > after_epoch &&
            (!first || m->detail.start.epoch < first->detail.start.epoch))
            first = m;
    return first;
}

int start_print_failure(const struct rows_member *m)
{
    const struct member_start *start = &m->detail.start;

    return output_fail(CLI_FAILED,
                       "the controller's start has failed on %s: %s\n"
                       "correct that%s%s. The members keep trying: {list} shows who leads",
                       m->member.name, start->cause, start->log[0] ? ". That host names its log: " : "",
                       start->log);
}

bool start_has_settled(const struct config *c, const struct rows_member *members, size_t count,
                       const char *leader, uint64_t *since_ns)
{
    /* Such a check would only say that the program exists, and the sidecar notices its end without one. */
    bool needs_no_check =
        config_driver(c)->passes_check_at_once && !config_has_own_check(c) && !c->health_url[0];
    bool is_checked = false;

    *since_ns = *since_ns ?: clocks_boot_ns();
    uint64_t watched_ns = clocks_boot_ns() - *since_ns;

    for (const struct rows_member *m = members; m < members + count; m++)
        if (strcmp(m->member.name, leader) == 0)
            is_checked = rows_member_has_role(m, "leader") &&
                         (!member_status_unproven(m) ||
                          (needs_no_check && rows_member_reason(m) == ROWS_REASON_UNPROVEN));
    return watched_ns >= SETTLE_MAX_NS ||
           (is_checked && (!config_driver(c)->passes_check_at_once || watched_ns >= SETTLE_MIN_NS));
}

/* ---------------------------------------------------------------- the outcome */

enum awaited { AWAITED_UNREADABLE, AWAITED_LEADER_OR_NONE, AWAITED_FAILED_START };

/* Waits until a member leads, or a start has failed. Prints that failure. */
static enum awaited await_successor(const struct outcome_wait *w, struct blocking_successor *ret)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct session *s = w->session;
    uint64_t leads_since_ns = 0;
    bool is_read = false;

    SESSION_WAIT (wait, s, w->until_ns, POLL_NS) {
        is_read = blocking_read_successor(s->db, w->request_id, ret) == BLOCKING_OK;
        if (!is_read)
            continue;
        /* Without the members, a leader counts after the longest time for its start to settle. */
        blocking_read_members(s->db, false, s->config->name, &members);
        const struct rows_member *failed =
            ret->from_epoch_known ? start_find_failed(members.list, members.count, ret->from_epoch) : NULL;

        if (failed) {
            *ret = (struct blocking_successor){};
            start_print_failure(failed);
            return AWAITED_FAILED_START;
        }
        if (ret->member[0] &&
            start_has_settled(s->config, members.list, members.count, ret->member, &leads_since_ns) &&
            (ret->in_history || clocks_boot_ns() >= leads_since_ns + HISTORY_LAG_NS))
            break;
    }
    if (blocking_error(s->db)->result != BLOCKING_OK)
        session_fail(s,
                     is_read ? "warning: cannot read whether a start has failed" : "cannot read who leads");
    return is_read ? AWAITED_LEADER_OR_NONE : AWAITED_UNREADABLE;
}

static void read_downtime(struct session *s, const char *previous, struct blocking_successor *next)
{
    const struct rows_outage outage = {previous, next->member, next->from_epoch, next->epoch};

    if (blocking_read_downtime(s->db, s->config->name, &outage, &next->downtime_ms) != BLOCKING_OK)
        session_fail(s, "warning: cannot read the downtime");
}

/* False: the start has failed. */
static bool await_and_print_successor(const struct outcome_wait *w, const char *previous,
                                      struct blocking_successor *ret)
{
    const char *stopped =
        previous[0] ? "the old controller is stopped, but " : ""; /* else the lease was free */
    enum awaited awaited = await_successor(w, ret);

    if (awaited == AWAITED_FAILED_START)
        return false;
    if (awaited == AWAITED_UNREADABLE) {
        output_error("%sthe new leader cannot be read: see {list}", stopped);
        return true;
    }
    if (!ret->member[0]) {
        output_error("%sno new leader is seen yet: {list} will show the new leader", stopped);
        successor_explain_none(w->session);
        return true;
    }
    /* A gap longer than the time since the request means that the hosts' clocks differ too much. */
    ret->gap_known = ret->gap_known && ret->gap_ms <= (clocks_boot_ns() - w->requested_ns) / LEASE_NS_PER_MS;
    if (previous[0])
        read_downtime(w->session, previous, ret);
    if (!w->session->options->json)
        successor_print(ret, previous);
    return true;
}

/* A handover has succeeded once the old controller is stopped, and no start has failed. */
static int handover_exit_code(const struct outcome_wait *w, const char *previous,
                              const struct blocking_successor *s)
{
    const char *to = w->session->options->to_member;

    if (!s->member[0])
        return previous[0] ? CLI_OK : CLI_NO_LEADER; /* the lease was free, and still is */
    if (to && strcmp(s->member, to) != 0)
        successor_explain_miss(w->session, s, to);
    return CLI_OK;
}

/* A restart has succeeded only if the same member leads again. */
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

static int print_outcome(const struct outcome_wait *w, const char *claimed_by,
                         const struct request_outcome *outcome)
{
    bool done = outcome->standing == OUTCOME_DONE;
    struct blocking_successor successor = {};
    int r = CLI_OK;

    if (w->session->options->all && outcome->cause == OUTCOME_CAUSE_NEEDLESS)
        return CLI_SKIPPED;
    if (!w->session->options->json) {
        printf("%s%s%s\n", claimed_by, claimed_by[0] ? ": " : "", outcome->text);
        fflush(stdout); /* the rest may take a while */
    }
    if (outcome->cause == OUTCOME_CAUSE_UNREHEARSED)
        output_error("{list} shows the remedy. To try anyway, add --ignore-rehearsal");
    bool awaits_leader = w->action->stops_controller && !config_driver(w->session->config)->starts_once;
    bool start_failed = done && awaits_leader && !await_and_print_successor(w, claimed_by, &successor);

    if (w->session->options->json)
        r = print_json(w->request_id, claimed_by, outcome,
                       done && w->action->stops_controller ? &successor : NULL);
    if (start_failed)
        return CLI_FAILED;
    if (done && r == CLI_OK && w->action->stops_controller && !w->action->hands_over)
        return restart_exit_code(claimed_by, &successor);
    if (done && r == CLI_OK && w->action->hands_over)
        return handover_exit_code(w, claimed_by, &successor);
    return done ? r : CLI_FAILED;
}

int outcome_await(const struct outcome_wait *w)
{
    struct session *s = w->session;
    struct request_state request = {};
    struct progress progress = {};

    SESSION_WAIT (wait, s, w->until_ns, POLL_NS) {
        if (blocking_read_request(s->db, w->request_id, &request) != BLOCKING_OK)
            continue;
        if (request.outcome.standing != OUTCOME_OPEN)
            break;
        progress_show(&progress, w, request.claimed_by);
    }
    progress_clear(&progress);
    if (!request.found) {
        blocking_refuse_answer(s->db); /* unless the read has failed, this node has not applied the request */
        session_fail(
            s, advise("the request is written and stays; {history} will show its outcome. Cannot read the "
                      "outcome now"));
        return CLI_TIMEOUT; /* not a failure: it may happen yet */
    }
    if (request.outcome.standing != OUTCOME_OPEN)
        return print_outcome(w, request.claimed_by, &request.outcome);
    return output_fail(CLI_TIMEOUT, "%s within the time limit; the request stays",
                       request.claimed_by[0] ? "the leader has started but not finished"
                                             : "no leader took the request");
}

/* ---------------------------------------------------------------- the next leader */

void successor_print(const struct blocking_successor *s, const char *previous)
{
    char span[HANDOVER_SPAN_SIZE];

    printf("%s leads %s with epoch %" PRIu64, s->member, strcmp(s->member, previous) == 0 ? "again" : "now",
           s->epoch);
    if (s->downtime_ms != 0)
        printf("; the downtime was %s", handover_format_span(s->downtime_ms, false, span));
    putchar('\n');
}

static json_t *number_or_null(bool known, uint64_t value)
{
    return known ? json_integer((json_int_t)value) : json_null();
}

int successor_add_json(const struct blocking_successor *s, json_t *object)
{
    bool leads = s->member[0];

    return json_object_set_new(object, "leader", leads ? json_string(s->member) : json_null()) |
           json_object_set_new(object, "epoch", number_or_null(leads, s->epoch)) |
           json_object_set_new(object, "downtime_ms", number_or_null(s->downtime_ms != 0, s->downtime_ms)) |
           json_object_set_new(object, "gap_ms", number_or_null(s->gap_known, s->gap_ms));
}

/* One line for each live member but @except. */
static void print_reasons(const struct listing *l, const char *except)
{
    char comment[2 * ROWS_TEXT_MAX + 128];

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++) {
        if (listing_state_char(l, m) == '-' || strcmp(m->member.name, except) == 0)
            continue;
        listing_format_comment(l, m, comment, sizeof comment);
        fprintf(stderr, "  %s: %s\n", m->member.name, comment);
    }
}

static struct takeover_question question_for(const struct listing *l, enum takeover_occasion occasion)
{
    return (struct takeover_question){
        .occasion = occasion, .context = {.row = l->row, .ttl_ms = l->ttl_ms, .freshness = l->freshness}};
}

/* Can another member lead, or the one that --to names? */
static bool has_successor(const struct listing *l, const struct cli_options *o,
                          enum takeover_occasion occasion)
{
    struct takeover_question q = question_for(l, occasion);

    q.incumbent = l->row->holder;
    q.ignores_rehearsal = o->ignore_rehearsal;
    for (const struct rows_member *m = l->members; m < l->members + l->count; m++)
        if ((!o->to_member || strcmp(m->member.name, o->to_member) == 0) && takeover_is_ready(&q, m))
            return true;
    return false;
}

static void warn_about_no_candidate(const struct listing *l)
{
    struct takeover_question eligible = question_for(l, OCCASION_AT_ONCE);
    bool electable = true, any_fails = false;

    eligible.ignores_rehearsal = true;
    for (const struct rows_member *m = l->members; m < l->members + l->count; m++) {
        bool fails = m->member.cannot_claim && takeover_is_ready(&eligible, m);

        any_fails = any_fails || fails;
        if (strcmp(m->member.name, l->row->holder) == 0)
            electable = m->member.priority > 0 && !fails;
    }
    if (any_fails && !electable)
        return; /* the leader refuses, and says why (R36.7) */
    fprintf(stderr,
            electable
                ? "galera-lease: warning: no other member can lead now, so %s restarts the controller\n"
                : "galera-lease: warning: no member can be elected now, not even %s: the controller stays "
                  "stopped until one can\n",
            l->row->holder);
    print_reasons(l, l->row->holder);
}

/* False: the read has failed. @l borrows @members. */
static bool read_listing(struct session *s, struct member_rows *members, struct listing *l)
{
    int r = blocking_read_members(s->db, false, l->lease, members);

    l->members = members->list;
    l->count = members->count;
    return r == BLOCKING_OK;
}

static struct listing listing_of(const struct config *c, const struct lease_row *row)
{
    return (struct listing){.lease = c->name, .row = row, .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS};
}

bool successor_await_candidate(struct session *s, const struct lease_row *row)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    const struct cli_options *o = s->options;
    uint64_t wait_ns = min_u64(2 * s->config->timing.poll_ns + HEARTBEAT_LAG_NS, s->limit_ns / 4);
    struct listing listing = listing_of(s->config, row);

    if (config_driver(s->config)->starts_once) /* nobody takes over a command */
        return true;
    /* The previous leader shows whether it is eligible once it has seen the current epoch. */
    SESSION_WAIT (wait, s, clocks_boot_ns() + wait_ns, POLL_NS)
        if (read_listing(s, &members, &listing) &&
            (has_successor(&listing, o, OCCASION_AT_ONCE) || !has_successor(&listing, o, OCCASION_STEP_DOWN)))
            break;
    if (blocking_has_failed(s->db))
        return !o->all;
    /* Watch the heartbeats once, so that the warning can give each live member's reason. */
    if (!has_successor(&listing, o, OCCASION_AT_ONCE) && !o->to_member) {
        freshness_watch(s->db, s->limit_ns / 4); /* it may see a heartbeat without a wait */
        if (!read_listing(s, &members, &listing))
            return !o->all;
    }
    if (has_successor(&listing, o, OCCASION_AT_ONCE) || o->to_member)
        return true;
    /* Warn only if the leader is seen. In a write stall all members look silent. */
    if (o->all)
        print_reasons(&listing, row->holder);
    else if (listing_has_leader(&listing))
        warn_about_no_candidate(&listing);
    return !o->all;
}

void successor_explain_none(struct session *s)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct lease_row row = {};
    struct listing listing = listing_of(s->config, &row);

    session_load_sightings(s); /* ours date from before the wait for a leader */
    freshness_watch(s->db, blocking_time_left_ns(s->db) / 2);
    if (session_read_lease(s, false, &row) != CLI_OK)
        return;
    if (read_listing(s, &members, &listing))
        print_reasons(&listing, "");
    if (blocking_error(s->db)->result != BLOCKING_OK)
        session_fail(s, "cannot read the members");
}

/* NULL: the member's row shows no cause. */
static const char *find_cause(const struct rows_member *m, char buf[static TAKEOVER_TEXT_SIZE])
{
    const struct takeover_question q = {.occasion = OCCASION_AT_ONCE, .patience_ms = TAKEOVER_WATCHED};
    enum takeover answer = takeover_judge(&q, m);
    struct conditions all;

    member_detail_conditions(&m->detail, &all);
    const struct problem *c = conditions_first(&all, EFFECT_UNFIT | EFFECT_WARNS);

    if (c && answer != TAKEOVER_ENDED)
        return condition_sentence(c, buf, TAKEOVER_TEXT_SIZE);
    return answer == TAKEOVER_READY ? NULL : takeover_describe(answer, m, buf);
}

void successor_explain_miss(struct session *s, const struct blocking_successor *next, const char *target)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    uint64_t wait_ns = min_u64(CAUSE_WAIT_NS, blocking_time_left_ns(s->db) / 2);
    char text[TAKEOVER_TEXT_SIZE];
    const char *cause = NULL;

    SESSION_WAIT (wait, s, clocks_boot_ns() + wait_ns, 4 * POLL_NS) {
        blocking_read_members(s->db, false, s->config->name, &members);
        for (size_t i = 0; i < members.count; i++)
            if (strcmp(members.list[i].member.name, target) == 0)
                cause = find_cause(&members.list[i], text);
        if (cause)
            break;
    }
    session_require_reads(s, "warning: cannot read the members");
    if (cause)
        output_error("%s leads, not %s: %s", next->member, target, cause);
    else
        output_error(
            "%s leads, not %s: It did not take over in time, and no cause is known here. Run {status} there",
            next->member, target);
}
