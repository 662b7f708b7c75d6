#include "cli/drill/drill.h"

#include "cli/exit_codes.h"
#include "database/facts/reason.h"
#include "database/sql/request_outcome.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define EARLY_DEATH_NS (3 * LEASE_NS_PER_S) /* a controller that fails this soon is always found */
#define RETRY_NS       (2 * LEASE_NS_PER_S)
#define TRIES_MAX      5

#define TEXT(...) FORMAT(DRILL_TEXT_SIZE, __VA_ARGS__)

static const struct rows_member *find_member(const struct drill_view *v, const char *name)
{
    for (const struct rows_member *m = v->members; m < v->members + v->count; m++)
        if (strcmp(m->member.name, name) == 0)
            return m;
    return NULL;
}

/* Adds a host that is new. NULL: there is no room, or that is no name. */
static struct drill_host *get_host(struct drill *d, const char *name)
{
    for (struct drill_host *h = d->hosts; h < d->hosts + d->count; h++)
        if (strcmp(h->name, name) == 0)
            return h;
    if (d->count == ARRAY_SIZE(d->hosts) || !rows_name_ok(name))
        return NULL;
    utf8_copy(d->hosts[d->count].name, sizeof d->hosts->name, name);
    return &d->hosts[d->count++];
}

static bool is_silent(const struct drill *d, const struct drill_view *v, const struct rows_member *m)
{
    return !m || rows_member_silent(m, d->times.ttl_ns / LEASE_NS_PER_MS, v->row);
}

/* A drill moves the controller by switchovers. */
static enum takeover judge(const struct drill *d, const struct drill_view *v, const struct rows_member *m)
{
    const struct takeover_question q = {
        .occasion = OCCASION_SWITCHOVER,
        .context = {.row = v->row, .ttl_ms = d->times.ttl_ns / LEASE_NS_PER_MS}};

    return takeover_judge(&q, m);
}

static bool is_ready(const struct drill *d, const struct drill_view *v, const struct rows_member *m)
{
    return m && judge(d, v, m) == TAKEOVER_READY;
}

static bool holder_has_role(const struct drill_view *v, const char *role)
{
    const struct rows_member *m = find_member(v, v->row->holder);

    return m && v->row->state != LEASE_ROW_FREE && m->member.epoch_seen >= v->row->version.epoch &&
           rows_member_has_role(m, role);
}

static bool leads_with_reason(const struct drill_view *v, enum rows_reason reason)
{
    return holder_has_role(v, "leader") && rows_member_reason(find_member(v, v->row->holder)) == reason;
}

static bool is_up(const struct drill_view *v)
{
    return holder_has_role(v, "leader") && !leads_with_reason(v, ROWS_REASON_STARTING);
}

static void add_reason(struct drill *d, const char *reason)
{
    strbuf_append_or_cut(d->reason, sizeof d->reason, "%s%s", d->reason[0] ? "; then " : "", reason);
    utf8_sanitise(d->reason); /* a character may have been cut */
}

/*
 * Allows time for one more move. If all hosts have failed, allows only the time to learn why the last one
 * did.
 */
static void extend_deadline(struct drill *d)
{
    const struct drill_times *t = &d->times;
    bool hopeless = drill_count(d, DRILL_UNTESTED) + drill_count(d, DRILL_PASSED) == 0;

    d->until_ns = d->now_ns + t->failover_ns + t->watch_ns;
    if (!hopeless)
        d->until_ns += t->stop_ns + t->failover_ns + max_u64(t->start_ns, t->limit_ns);
}

static void fail_host(struct drill *d, struct drill_host *h, enum drill_source source, const char *reason)
{
    if (!h)
        return;
    bool is_new = h->result != DRILL_FAILED;

    if (!is_new && source <= h->source)
        return;
    h->result = DRILL_FAILED;
    h->source = source;
    h->moved = h->moved || source != SOURCE_DRILL;
    utf8_copy(h->reason, sizeof h->reason, reason);
    if (is_new)
        extend_deadline(d);
    if (d->force_stop)
        drill_interrupt(d, TEXT("%s has failed, so no further host is tested", h->name));
}

static void fail_unready_host(struct drill *d, const struct drill_view *v, struct drill_host *h)
{
    const struct rows_member *m = find_member(v, h->name);
    char text[TAKEOVER_TEXT_SIZE];

    fail_host(d, h, SOURCE_DRILL,
              m ? takeover_describe(judge(d, v, m), m, text) : "It is no longer a member.");
}

/* ---- the plan ---- */

struct drill_times drill_times(const struct config *c, uint64_t stop_ns, uint64_t limit_ns)
{
    const struct lease_timing *t = &c->timing;
    uint64_t answer_ns = max_u64(t->check_budget_ns, c->health_url[0] ? c->health_timeout_ns : 0);
    /* Writing the synced files may take a second promote_budget. */
    uint64_t start_ns = (c->sync.count > 0 ? 2 : 1) * t->promote_budget_ns + c->start_timeout_ns;
    /* A leader reports a dead controller only after max_check_failures checks, so watch for that long. */
    uint64_t watch_ns = EARLY_DEATH_NS + c->max_check_failures * (t->check_interval_ns + answer_ns);

    return (struct drill_times){.ttl_ns = t->ttl_ns,
                                .silence_ns =
                                    lease_timing_slowest_renew_ns(t) + t->ttl_ns / 5 + LEASE_NS_PER_S,
                                .failover_ns = lease_timing_failover_ns(t),
                                .stop_ns = stop_ns,
                                .start_ns = start_ns,
                                .limit_ns = limit_ns != 0 ? limit_ns : start_ns,
                                .watch_ns = watch_ns};
}

static int refuse(struct drill *d, int code, const char *reason)
{
    add_reason(d, reason);
    return code;
}

static int verify_lease(struct drill *d, const struct drill_view *v)
{
    const char *name = v->row->holder;
    const struct rows_member *leader = find_member(v, name);
    char text[DRILL_TEXT_SIZE];

    if (v->row->stopped)
        return refuse(d, CLI_NO_LEADER, advise("the lease is stopped. Run {start} first"));
    if (v->row->retired)
        return refuse(d, CLI_NO_LEADER,
                      TEXT(advise("the lease is retired. Run {enable} on %s first"), v->row->retired_by));
    if (v->facts.hold)
        return refuse(d, CLI_FAILED, advise("the lease is in a hold. Wait for its end, or run {unhold}"));
    if (v->facts.other_drill)
        return refuse(d, CLI_FAILED, "another drill is running. If it was killed, try again in a minute");
    if (v->row->state == LEASE_ROW_FREE || is_silent(d, v, leader))
        return refuse(d, CLI_NO_LEADER, advise("no member leads. {check} shows why"));
    if (v->facts.busy || v->row->state != LEASE_ROW_HELD)
        return refuse(d, CLI_FAILED, advise("a request or a handover is under way. See {history}"));
    if (!is_up(v))
        return refuse(d, CLI_FAILED,
                      TEXT(advise("the controller on %s is not healthy now. See {list}"), name));
    if (judge(d, v, leader) == TAKEOVER_INELIGIBLE)
        return refuse(d, CLI_FAILED,
                      TEXT(advise("%s leads, but would not be elected again, so the drill could not return. "
                                  "Run {check} there"),
                           name));
    if (judge(d, v, leader) == TAKEOVER_CANNOT_CLAIM)
        return refuse(d, CLI_FAILED,
                      TEXT("the drill could not return to %s. %s", name,
                           rows_member_claim_failure(leader, text, sizeof text)));
    return CLI_OK;
}

static int verify_sync(struct drill *d, const struct drill_view *v, const struct sync_summary *files)
{
    if (v->row->syncs && files->mode == SYNC_MODE_UNKNOWN)
        return refuse(d, CLI_FAILED, advise("the snapshots cannot be read. See {check}"));
    if (files->mode != SYNC_MODE_ON)
        return CLI_OK;
    if (v->facts.sync_problem[0])
        return refuse(d, CLI_FAILED,
                      TEXT(advise("%s has a problem with its files: %s. See {files}"), v->row->holder,
                           v->facts.sync_problem));
    if (files->restore_asked)
        return refuse(d, CLI_FAILED, advise("the next start will restore a snapshot. See {files}"));
    d->snapshot = files->snapshot;
    return CLI_OK;
}

/*
 * Adds a standby to the plan. One that is known to be unfit fails at once: a move would only cause an outage.
 */
static int plan_standby(struct drill *d, const struct drill_view *v, const struct rows_member *m)
{
    const struct rows_member *leader = find_member(v, v->row->holder);
    struct drill_host *h = get_host(d, m->member.name);
    enum rows_reason reason = rows_member_reason(m);

    if (!h)
        return refuse(d, CLI_FAILED,
                      advise("there are too many members. Remove old ones with {forget --member NAME}"));
    if (reason == ROWS_REASON_NEVER_LEADS) {
        h->result = DRILL_SKIPPED;
        utf8_copy(h->reason, sizeof h->reason, m->why_not);
    } else if (!is_silent(d, v, m) && strcmp(m->version, leader->version) != 0) {
        return refuse(d, CLI_FAILED,
                      TEXT("the controller's versions differ: \"%s\" on %s, and \"%s\" on %s. The older one "
                           "may not read what the newer one writes. Finish the upgrade first",
                           leader->version, leader->member.name, m->version, h->name));
    } else if (is_silent(d, v, m) ||
               (!is_ready(d, v, m) && reason != ROWS_REASON_BACKOFF && rows_member_has_role(m, "follower"))) {
        fail_unready_host(d, v, h);
    } else if (m->differs != 0) {
        fail_host(d, h, SOURCE_DRILL, m->difference);
    }
    return CLI_OK;
}

int drill_plan(const struct drill_times *times, bool force_stop, const struct drill_view *v,
               const struct sync_summary *files, struct drill *d)
{
    memset(d, 0, sizeof *d);
    d->times = *times;
    d->first_epoch = v->row->version.epoch;
    d->start =
        (struct drill_start){.host = get_host(d, v->row->holder), .epoch = d->first_epoch, .proven = true};
    utf8_copy(d->leader, sizeof d->leader, v->row->holder);
    int r = verify_lease(d, v);

    if (r == CLI_OK)
        r = verify_sync(d, v, files);
    for (size_t i = 0; r == CLI_OK && i < v->count; i++)
        if (strcmp(v->members[i].member.name, v->row->holder) != 0)
            r = plan_standby(d, v, &v->members[i]);
    d->force_stop = force_stop;
    if (r == CLI_OK && force_stop && drill_count(d, DRILL_FAILED) > 0)
        drill_abandon(d, "nothing was killed, because a standby is not ready");
    if (r == CLI_OK && !force_stop && d->count - drill_count(d, DRILL_SKIPPED) == 1)
        return refuse(
            d, CLI_FAILED,
            TEXT(advise("no member but %s may lead, so no failover can come. Run {enable} on another host"),
                 v->row->holder));
    return r;
}

bool drill_same_plan(const struct drill *a, const struct drill *b)
{
    bool same = a->first_epoch == b->first_epoch && a->count == b->count;

    for (size_t i = 0; same && i < a->count; i++)
        same = strcmp(a->hosts[i].name, b->hosts[i].name) == 0 && a->hosts[i].result == b->hosts[i].result;
    return same;
}

size_t drill_moves(const struct drill *d)
{
    size_t hosts = drill_count(d, DRILL_UNTESTED);

    return hosts > 1 && !d->ended ? hosts : 0;
}

size_t drill_kills(const struct drill *d)
{
    return d->force_stop && !d->ended ? drill_count(d, DRILL_UNTESTED) : 0;
}

uint64_t drill_worst_outage_ns(const struct drill *d)
{
    const struct drill_times *t = &d->times;
    uint64_t moves = max_u64(drill_moves(d), drill_kills(d));
    uint64_t failure_ns = min_u64(t->limit_ns, t->start_ns) + t->watch_ns;

    return moves == 0 ? 0 : moves * (t->stop_ns + t->failover_ns) + (moves - 1) * failure_ns + t->start_ns;
}

/* ---- what the drill sees ---- */

/*
 * Keeps the host's first failed start. Its text may still be updated, because the member can learn the exit
 * status after it has published the failure.
 */
static void record_failed_start(struct drill *d, struct drill_host *h, const struct member_start *s)
{
    const char *reason = TEXT("%s%s%s", s->cause, s->log[0] ? ". Log: " : "", s->log);

    if (!h || (h->failed_epoch != 0 && h->failed_epoch != s->epoch))
        return;
    h->failed_epoch = s->epoch;
    if (h->source == SOURCE_MEMBER)
        utf8_copy(h->reason, sizeof h->reason, reason);
    else
        fail_host(d, h, SOURCE_MEMBER, reason);
}

static void collect_failures(struct drill *d, const struct drill_view *v)
{
    for (const struct rows_member *m = v->members; m < v->members + v->count; m++) {
        const struct member_start *s = &m->detail.start;

        if (m->detail.known && s->result == START_FAILED && s->epoch > d->first_epoch)
            record_failed_start(d, get_host(d, m->member.name), s);
    }
    for (size_t i = 0; v->failures && i < v->failures->rows; i++) {
        const char *reason = table_text(v->failures, i, DRILL_FAILURE_REASON);

        fail_host(d, get_host(d, table_text(v->failures, i, DRILL_FAILURE_MEMBER)), SOURCE_HISTORY,
                  TEXT("%s (%s)", reason, reason_explain_row(reason, "", "")));
    }
}

static void follow_holder(struct drill *d, const struct drill_view *v)
{
    struct drill_host *holder = v->row->state == LEASE_ROW_FREE ? NULL : get_host(d, v->row->holder);

    if (holder == d->start.host && v->row->version.epoch == d->start.epoch)
        return;
    bool requested = d->start.told_to_end || v->facts.request_epoch == d->start.epoch;

    /* After a claim with an unknown result (R3), the holder may take another epoch before it starts. */
    if (holder && holder == d->start.host && !d->start.begun && !d->start.proven && !requested) {
        d->start.epoch = v->row->version.epoch;
        return;
    }
    if (!requested)
        fail_host(d, d->start.host, SOURCE_DRILL, advise("Its controller did not stay up. See {history}."));
    d->start = (struct drill_start){.host = holder, .epoch = v->row->version.epoch, .since_ns = d->now_ns};
    if (holder)
        holder->moved = true;
}

/*
 * Ends the open outage at the current start. Call when that start is proven, or is up as the drill moves on.
 */
static void end_outage(struct drill *d)
{
    struct drill_outage *o = &d->outage;

    o->ends.to = d->start.host->name;
    o->ends.to_epoch = d->start.epoch;
    if (o->host && o->ends.to_epoch > o->ends.from_epoch && d->outage_count < ARRAY_SIZE(d->outages))
        d->outages[d->outage_count++] = *o;
    o->host = NULL;
}

static void begin_outage(struct drill *d, struct drill_host *cause)
{
    end_outage(d);
    d->outage = (struct drill_outage){cause, {.from = d->start.host->name, .from_epoch = d->start.epoch}};
}

static void prove_start(struct drill *d, const struct drill_view *v)
{
    struct drill_host *host = d->start.host;

    if (v->facts.sync_problem[0]) /* a failover from this host would lose files */
        fail_host(d, host, SOURCE_DRILL, TEXT("It has a problem with its files: %s", v->facts.sync_problem));
    d->start.proven = true;
    if (host->result == DRILL_UNTESTED && !d->force_stop)
        host->result = DRILL_PASSED;
    end_outage(d);
    /* A sound member can lose one election: the others may not have seen it yet (R11). */
    if (d->move.tries > 0 && d->move.to != host && d->move.from_proven && ++d->move.to->lost_elections > 1)
        fail_host(d, d->move.to, SOURCE_DRILL,
                  TEXT(advise("It did not take over, and %s did. Run {check} on it."), host->name));
    d->move = (struct drill_move){};
}

/*
 * Passes or fails the current start, but only right after a renewal: a lost host's row still says "leader".
 */
static void evaluate_start(struct drill *d, const struct drill_view *v)
{
    struct drill_start *s = &d->start;

    if (holder_has_role(v, "promoting") || holder_has_role(v, "leader"))
        s->begun = true;
    if (!is_up(v))
        s->up_ns = 0;
    else if (s->up_ns == 0)
        s->up_ns = s->watched_ns = d->now_ns;
    if (!s->host || s->proven || d->renewed_ns != d->now_ns)
        return;
    if (s->up_ns != 0 && !leads_with_reason(v, ROWS_REASON_UNPROVEN)) {
        if (d->now_ns - s->watched_ns >= d->times.watch_ns && v->row->state == LEASE_ROW_HELD)
            prove_start(d, v);
    } else if (d->now_ns - s->since_ns >= d->times.limit_ns + (s->up_ns != 0 ? d->times.watch_ns : 0)) {
        fail_host(d, s->host, SOURCE_DRILL,
                  TEXT("Its controller was not healthy within %s.", FORMAT_DURATION(d->times.limit_ns)));
    }
}

/*
 * Returns false if renewals have stopped, as in a write stall or after the loss of the leader. The drill's
 * timers then start again, because neither failed checks (R15) nor a member's silence count in that time.
 */
static bool track_renewals(struct drill *d, const struct drill_view *v)
{
    bool steady = d->now_ns - d->renewed_ns <= d->times.silence_ns;

    if (!steady)
        d->start.since_ns = d->start.watched_ns = d->move.ready_ns = d->now_ns;
    if (v->row->version.counter != d->counter)
        d->renewed_ns = d->now_ns;
    d->counter = v->row->version.counter;
    return steady;
}

/* An operator's decision about the leader outranks the return to the first host. */
static void yield_to_others(struct drill *d, const struct drill_view *v)
{
    if (rows_lease_is_blocked(v->row)) {
        drill_abandon(d, v->row->stopped ? "the lease was stopped" : "the lease was retired");
    } else if (v->facts.hold) {
        drill_abandon(d, "an operator began a hold");
    } else if (v->facts.moves > 0 || v->facts.restarts > 1) { /* a failback could undo each return */
        drill_abandon(d, "another request is moving the controller");
        d->leader[0] = '\0';
    } else if (v->facts.restarts > d->restarts) {
        drill_interrupt(d, "a restart or a failback came between");
        d->start.told_to_end = true;
        d->move.from_proven = false;
    }
    d->restarts = v->facts.restarts;
}

/* R37.6: a drill kills no job. The wait has no limit, because a job has none. */
static bool await_job(struct drill *d, const struct drill_view *v)
{
    strcpy(d->awaited_job, v->job);
    if (v->job[0])
        extend_deadline(d);
    return v->job[0] != '\0';
}

/* ---- the forced stop (R33) ---- */

static bool wants_kill(const struct drill *d)
{
    return d->force_stop && !d->returning && d->start.proven && d->start.host->result == DRILL_UNTESTED;
}

static bool try_kill(struct drill *d, const struct drill_view *v)
{
    if (v->facts.busy || !is_up(v) || leads_with_reason(v, ROWS_REASON_UNPROVEN) || await_job(d, v))
        return false;
    d->kill = (struct drill_kill){
        .host = d->start.host, .epoch = d->start.epoch, .requests = v->facts.requests, .asked_ns = d->now_ns};
    extend_deadline(d);
    begin_outage(d, d->start.host);
    return true;
}

/* Only the member's own answer shows that the fence was used. Only a refused request is repeated. */
static void read_answer(struct drill *d, const struct drill_view *v)
{
    struct drill_kill *k = &d->kill;
    struct drill_host *h = k->host;
    bool written = v->facts.requests > k->requests;

    if (!h || k->answered_ns != 0 ||
        (written ? v->facts.outcome.standing == OUTCOME_OPEN : d->now_ns - k->asked_ns < RETRY_NS))
        return;
    if (written && v->facts.outcome.cause == OUTCOME_CAUSE_JOB) {
        k->host = NULL;
        d->outage.host = NULL;
        return;
    }
    if (!written || v->facts.outcome.standing == OUTCOME_REFUSED) {
        drill_interrupt(d, written ? TEXT("%s %s", h->name, v->facts.outcome.text)
                                   : TEXT("the request for a forced stop on %s was not written", h->name));
        k->host = NULL;
        return;
    }
    k->answered_ns = d->now_ns;
    k->epoch = v->facts.request_epoch;
    h->stop = drill_answer_decode(v->facts.outcome.text);
    h->moved = true;
    if (h->stop.snapshot != 0)
        d->snapshot = h->stop.snapshot;
    if (h->stop.verdict == VERDICT_NONE)
        fail_host(d, h, SOURCE_FENCE,
                  TEXT("Its sidecar did not report a forced stop, but \"%s\".", v->facts.outcome.text));
    else if (h->stop.verdict != VERDICT_PASSED)
        fail_host(d, h, SOURCE_FENCE, h->stop.text);
    extend_deadline(d);
}

/* True while the forced stop, or the start after it, goes on. */
static bool follow_kill(struct drill *d, const struct drill_view *v)
{
    struct drill_kill *k = &d->kill;
    struct drill_host *h = k->host;

    if (!h)
        return false;
    if (d->start.host == h && d->start.epoch <= k->epoch) {
        d->unstopped = k->answered_ns != 0 && d->now_ns - k->answered_ns >= d->times.failover_ns &&
                       holder_has_role(v, "demoting") &&
                       rows_member_reason(find_member(v, h->name)) == ROWS_REASON_UNSTOPPED;
        d->ended = d->unstopped;
        return true;
    }
    if (d->start.host != h)
        fail_host(d, h, SOURCE_DRILL, advise("It did not keep the lease. See {history}."));
    if (!d->start.proven && (h->result != DRILL_FAILED || (k->answered_ns == 0 && d->start.host == h)))
        return true;
    if (k->answered_ns == 0)
        fail_host(d, h, SOURCE_DRILL, advise("Its sidecar did not answer. See {history}."));
    /* A start after an operator's restart proves no recovery: the demote hook may have cleaned up. */
    h->recovered = h->result == DRILL_UNTESTED && d->restarts == 0;
    if (h->recovered)
        h->result = DRILL_PASSED;
    k->host = NULL;
    return false;
}

/* ---- where it goes ---- */

static void give_up_move(struct drill *d, const struct drill_view *v)
{
    struct drill_host *to = d->move.to;
    const char *reason = TEXT("the switchover to %s failed: %s", to->name, d->move.error);

    if (!is_ready(d, v, find_member(v, to->name)))
        fail_unready_host(d, v, to);
    else if (to == d->hosts)
        drill_abandon(d, reason);
    else
        drill_interrupt(d, reason);
    d->move = (struct drill_move){};
}

/* True while the last try may still stop the current controller. */
static bool follow_request(struct drill *d, const struct drill_view *v)
{
    struct drill_move *m = &d->move;
    bool written = v->facts.requests > m->requests;
    /* The lease may have moved on between our read and our write. */
    bool same_epoch = (written ? v->facts.request_epoch : m->epoch) >= d->start.epoch;

    if (m->tries == 0)
        return false;
    if (written && v->facts.outcome.standing != OUTCOME_REFUSED)
        return same_epoch;
    if (written)
        utf8_copy(m->error, sizeof m->error, v->facts.outcome.text);
    if (same_epoch && d->now_ns - m->asked_ns < RETRY_NS)
        return true;
    if (written && v->facts.outcome.cause == OUTCOME_CAUSE_JOB) {
        *m = (struct drill_move){};
        d->outage.host = NULL;
        return false;
    }
    /* A healthy leader would refuse again, perhaps after another stop (R18). */
    if (m->tries >= TRIES_MAX || (written && m->from_proven))
        give_up_move(d, v);
    return false;
}

/* NULL: none. If the first host has failed, no other is put at risk, and the sidecars elect a leader. */
static struct drill_host *choose_target(struct drill *d)
{
    struct drill_host *first = d->hosts, *holder = d->start.host;

    if (!holder || first->result == DRILL_FAILED)
        return NULL;
    if (!d->start.proven && !d->returning && holder->result != DRILL_FAILED)
        return NULL;
    for (struct drill_host *h = first + 1; d->start.proven && !d->returning && h < first + d->count; h++)
        if (h->result == DRILL_UNTESTED)
            return h;
    return holder == first ? NULL : first;
}

static bool try_move(struct drill *d, const struct drill_view *v, struct drill_host *to)
{
    struct drill_move *m = &d->move;

    if (m->to != to) {
        *m = (struct drill_move){.to = to, .ready_ns = d->now_ns};
        extend_deadline(d);
    }
    if (!is_ready(d, v, find_member(v, to->name))) {
        if (d->now_ns - m->ready_ns >= d->times.failover_ns)
            fail_unready_host(d, v, to);
        return false;
    }
    m->ready_ns = d->now_ns;
    if (v->facts.busy || m->tries >= TRIES_MAX ||
        !(holder_has_role(v, "leader") || holder_has_role(v, "promoting")) || await_job(d, v))
        return false;
    m->tries++;
    m->asked_ns = d->now_ns;
    m->epoch = d->start.epoch;
    m->requests = v->facts.requests;
    m->from_proven = d->start.proven;
    if (d->start.proven || (d->start.up_ns != 0 && d->start.host->result != DRILL_FAILED))
        begin_outage(d, to);
    return true;
}

static bool observe_and_decide(struct drill *d, const struct drill_view *v)
{
    bool steady = track_renewals(d, v);

    utf8_copy(d->leader, sizeof d->leader, steady && is_up(v) ? v->row->holder : "");
    d->awaited_job[0] = '\0';
    read_answer(d, v);
    collect_failures(d, v);
    yield_to_others(d, v);
    if (d->ended)
        return false;
    follow_holder(d, v);
    evaluate_start(d, v);
    /* Without a leader, no request can bring the controller back. */
    if (d->returning && !d->start.host && d->now_ns - d->renewed_ns > d->times.failover_ns)
        drill_abandon(d, advise("no member takes the lease. See {list}"));
    if (!steady || follow_kill(d, v) || follow_request(d, v) || d->ended)
        return false;
    if (wants_kill(d))
        return try_kill(d, v);
    struct drill_host *to = choose_target(d);

    d->ended = !to && d->start.proven && is_up(v);
    return to && try_move(d, v, to);
}

bool drill_step(struct drill *d, const struct drill_view *v, uint64_t now_ns)
{
    bool begins = d->now_ns == 0;

    d->now_ns = now_ns;
    if (begins)
        extend_deadline(d);
    if (v && v->row->version.epoch < d->start.epoch) /* this node lags behind an earlier read */
        v = NULL;
    if (v && observe_and_decide(d, v))
        return true;
    if (!v)
        d->leader[0] = '\0';
    if (!d->ended && now_ns >= d->until_ns)
        drill_abandon(d, !v ? "the database could not be read"
                         : d->start.host && now_ns - d->renewed_ns > d->times.silence_ns
                             ? "no renewal of the lease was seen"
                         : d->start.proven && (d->kill.host || wants_kill(d))
                             ? "the forced stop did not end in time"
                         : d->start.proven ? "the leader did not hand over in time"
                                           : "no controller became healthy in time");
    return false;
}

void drill_interrupt(struct drill *d, const char *reason)
{
    if (!d->returning)
        add_reason(d, reason);
    d->returning = true;
}

void drill_abandon(struct drill *d, const char *reason)
{
    add_reason(d, reason);
    d->ended = true;
}

size_t drill_count(const struct drill *d, enum drill_result result)
{
    size_t count = 0;

    for (size_t i = 0; i < d->count; i++)
        count += d->hosts[i].result == result;
    return count;
}

bool drill_returned(const struct drill *d)
{
    return strcmp(d->leader, d->hosts[0].name) == 0;
}

bool drill_passed(const struct drill *d)
{
    return drill_returned(d) && d->start.proven &&
           drill_count(d, DRILL_FAILED) + drill_count(d, DRILL_UNTESTED) == 0;
}
