#include "daemon/controller/timers.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/controller/guardian.h"
#include "daemon/controller/job_results.h"
#include "daemon/history.h"
#include "daemon/status/condition.h"
#include "daemon/web/notifications.h"
#include "database/link/answer.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define READ_AGAIN_NS  (50 * NS_PER_MS)
#define STOP_RECORD_NS NS_PER_S /* a release may overtake the last leader's rows by this much */

#define UTC_TEXT(ms) format_utc((time_t)((ms) / 1000), "%Y-%m-%d %H:%M:%S", (char[FORMAT_TIME_SIZE]){""})

// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares @t
#define TIMERS_FOREACH(t, all) for (struct timer *t = (all)->list; t < (all)->list + (all)->count; t++)

static struct timer *find_timer(struct timers *all, const char *name)
{
    TIMERS_FOREACH (t, all)
        if (strcmp(t->row.name, name) == 0)
            return t;
    return NULL;
}

/* ---------------------------------------------------------------- the history, and the rows */

static void report(struct timers *all, const struct timer *t, const char *what, const char *text)
{
    char reason[ROWS_TEXT_MAX + 1];
    struct statement_event event = {.at_ms = clocks_wall_ms(),
                                    .epoch = all->claim.epoch,
                                    .what = what,
                                    .reason = reason,
                                    .alarm = t->persistent};

    utf8_copy(reason, sizeof reason, FORMAT(2 * sizeof reason, "%.80s: %s", t->row.name, text));
    log_warning(what, "A run of a timer may not have done its work",
                "journalctl -u with the job's name, on each host, shows what has run",
                "lease=%s timer=%s why=%s", all->ctx->config->name, t->row.name, LOG_QUOTE(text));
    history_add(all->uses.history, &event);
    if (!event.alarm)
        return;
    counters_count_job_alarm(&all->ctx->counters, what);
    notifications_queue_alarm(all->uses.notifications, &event);
}

static void report_span(struct timers *all, const struct timer *t, const char *what, struct timer_span span,
                        const char *fate)
{
    if (span.first_ms == 0)
        return;
    report(all, t, what,
           span.first_ms == span.last_ms
               ? FORMAT(ROWS_TEXT_MAX, "the run due at %s (UTC) %s", UTC_TEXT(span.first_ms), fate)
               : FORMAT(ROWS_TEXT_MAX, "each run due from %s to %s (UTC) %s", UTC_TEXT(span.first_ms),
                        UTC_TEXT(span.last_ms), fate));
}

/* Ends the run that the row shows. */
static void report_run(struct timers *all, struct timer *t, enum timer_outcome outcome)
{
    t->row.outcome = outcome;
    report(all, t, outcome == TIMER_KILLED ? "job-killed" : "job-unknown",
           FORMAT(ROWS_TEXT_MAX, "the run of %.80s that began at %s (UTC) %s. It is not repeated", t->row.job,
                  UTC_TEXT(t->row.started_ms),
                  outcome == TIMER_KILLED ? "was killed" : "may not have finished"));
}

static void send_rows(struct timers *all);

static void on_row_written(const struct client_answer *a, void *userdata)
{
    struct timers *all = userdata;
    struct timer *t = &all->list[a->statement.tag];
    bool is_final =
        a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH || answer_permanent(a->error);

    t->sending--;
    t->unsent = t->unsent || !is_final;
    if (is_final)
        send_rows(all);
}

/* The row is stored after the events that are queued already. */
static int queue_row(struct timers *all, const struct timer *t)
{
    const struct client_statement s = {on_row_written, all, (uint64_t)(t - all->list), .low_priority = true,
                                       .precedes_outcomes = true};

    return CLIENT_QUEUE(all->ctx->client, &s, timer_write_statement, all->ctx->config->name, &t->row);
}

/* A stall must not fill the queue. But the row of a stop never waits, because the sidecar may end. */
static void send_rows(struct timers *all)
{
    TIMERS_FOREACH (t, all) {
        if (!t->unsent || (t->sending > 0 && t->row.stopped_ms == 0) || queue_row(all, t) < 0)
            continue;
        t->unsent = false;
        t->sending++;
    }
}

static void store(struct timers *all, struct timer *t)
{
    t->row.epoch = all->claim.epoch;
    t->row.noted_ms = clocks_wall_ms();
    t->unsent = true;
    send_rows(all);
}

/* ---------------------------------------------------------------- the runs of this epoch */

static void apply_run(struct timers *all, struct timer *t, const struct timer_run *run)
{
    struct timer_row *row = &t->row;
    bool is_ours = run->started_ms != 0 && run->started_ms >= all->began_ms;
    bool is_news = row->outcome == TIMER_RUNNING || run->started_ms > row->started_ms;
    /* An adopted timer has runs from before the lease. */
    bool is_reported = run->killed && row->epoch != 0 && run->ended_ms >= row->covered_ms;

    row->covered_ms = max_u64(row->covered_ms, run->covered_ms) ?: clocks_wall_ms();
    row->stopped_ms = 0;
    strcpy(row->job, run->job);
    if (!is_ours || !is_news) {
        if (row->outcome == TIMER_RUNNING) /* systemd has dropped the start, as for a condition */
            row->outcome = TIMER_ENDED;
        return;
    }
    row->started_ms = run->started_ms;
    row->ended_ms = run->ended_ms;
    row->outcome = run->running ? TIMER_RUNNING : run->killed ? TIMER_KILLED : TIMER_ENDED;
    if (is_reported)
        report_run(all, t, TIMER_KILLED);
}

static void begin_recording(struct timers *all);

static void update_condition(struct timers *all)
{
    TIMERS_FOREACH (t, all)
        if (t->seen.is_idle) {
            condition_set(all->ctx, CONDITION_TIMER_IDLE, t->row.name,
                          FORMAT(PROBLEM_TEXT_SIZE,
                                 "an interval needs a first run: on the leader, systemctl start %.100s. "
                                 "Else correct OnCalendar=, or remove RemainAfterExit= from that job",
                                 t->seen.job));
            return;
        }
    condition_clear(all->ctx, CONDITION_TIMER_IDLE);
}

/* R37.8: if we hang, only the guardian keeps the promise. */
static uint64_t promise_ms(const struct timers *all, const struct timer *t)
{
    return t->seen.is_idle || guardian_page(all->uses.guardian)->misses_reloads ? 0 : t->seen.next_ms;
}

static void record(struct timers *all, struct timer *t)
{
    const struct timer_row before = t->row;

    apply_run(all, t, &t->seen);
    t->row.next_ms = promise_ms(all, t);
    job_results_observe(all->uses.results, t->seen.job, &t->seen.result);
    if (before.epoch != all->claim.epoch || before.outcome != t->row.outcome ||
        before.started_ms != t->row.started_ms || before.covered_ms != t->row.covered_ms ||
        before.next_ms != t->row.next_ms)
        store(all, t);
}

void timers_observe(struct timers *all, const struct timer_run *run)
{
    struct timer *t = find_timer(all, run->name);

    if (!run->name[0] && all->phase == TIMERS_RECORDING)
        job_results_observe(all->uses.results, run->job, &run->result);
    if (!t)
        return;
    t->persistent = run->persistent;
    t->seen = *run;
    update_condition(all);
    if (all->phase == TIMERS_RECORDING)
        record(all, t);
    else if (all->phase == TIMERS_ORDERED && all->is_late)
        begin_recording(all);
}

/* ---------------------------------------------------------------- a start */

static uint64_t wall_ms_before(uint64_t ns)
{
    return sub_u64(clocks_wall_ms(), ns / NS_PER_MS);
}

/* Has each other member told us the highest epoch on its disk? Then lost commits cannot hide a start. */
static bool all_members_are_heard(const struct lease *l)
{
    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        if (strcmp(p->member.name, l->config.member) != 0 && !lease_peer_alive(l, p))
            return false;
    return !l->regression;
}

static void note_claim(struct timers *all, const struct lease_command *c)
{
    const struct lease *l = all->ctx->lease;
    bool takes_over = c->note.from == LEASE_FOLLOWER;

    all->was_released = takes_over && c->note.reason == LEASE_REASON_FREE;
    all->claim = (struct timer_claim){.vacant_ms = wall_ms_before(takes_over ? lease_vacant_ns(l) : 0),
                                      .ttl_ms = max_u64(l->watch.ttl_ns, l->watch.held_ttl_ns) / NS_PER_MS};
    if (c->note.from == LEASE_DEMOTING || (takes_over && all_members_are_heard(l)))
        return;
    /* take_table() adds the last start of the server. */
    if (!takes_over || l->regression)
        all->claim.doubt_ms = UINT64_MAX;
    else if (l->watch.quorum_ok_slow_ns != 0)
        all->claim.doubt_ms = wall_ms_before(sub_u64(l->now.slow_ns, l->watch.quorum_ok_slow_ns));
    else
        all->claim.doubt_ms = 1;
}

bool timers_delay_start(const struct timers *all)
{
    return all->phase == TIMERS_READING &&
           clocks_boot_ns() - all->began_ns < all->ctx->config->timing.ttl_ns / 4;
}

static void take_table(const struct client_answer *a, void *userdata);

static void queue_read(struct timers *all)
{
    const struct client_statement s = {take_table, all, .reads = true, .causal = true};

    if (client_schema_age(all->ctx->client) == SCHEMA_AGE_CURRENT)
        CLIENT_QUEUE(all->ctx->client, &s, statement_format, TIMER_READ_PLANS_SQL, all->ctx->config->name);
    else
        CLIENT_QUEUE(all->ctx->client, &s, statement_format, TIMER_READ_SQL, all->ctx->config->name);
}

/* The timer also wakes the loop when the start may wait no longer. */
static void read_table(void *userdata)
{
    struct timers *all = userdata;

    if (all->phase != TIMERS_READING)
        return;
    queue_read(all);
    if (timers_delay_start(all))
        loop_set_timer(all->ctx->loop, TIMER_JOBS, READ_AGAIN_NS, read_table, all);
}

static void begin_epoch(struct timers *all, const struct lease_command *c)
{
    all->phase = TIMERS_READING;
    all->is_late = false;
    all->pause_ms = 0;
    all->claim.epoch = c->note.epoch;
    job_results_begin(all->uses.results, c->note.epoch);
    all->began_ns = clocks_boot_ns();
    all->began_ms = c->note.role == LEASE_PROMOTING ? clocks_wall_ms() : 0;
    TIMERS_FOREACH (t, all)
        t->seen = (struct timer_run){};
    read_table(all);
}

static struct timer_run order_from_row(const struct timers *all, const struct timer_row *row)
{
    uint64_t led_until_ms = timer_led_until_ms(row, &all->claim);

    return (struct timer_run){
        .covered_ms = row->covered_ms,
        .quiet_ms = timer_quiet_since_ms(row, &all->claim),
        .led_until_ms = led_until_ms,
        .makes_up = all->ctx->config->timer_catch_up,
        .plan = {.promise_ms = row->next_ms,
                 .started_ms = row->started_ms,
                 .ended_ms = row->outcome == TIMER_RUNNING ? led_until_ms : row->ended_ms}};
}

/* Without a row, we only know when the last leader was alive. No run is made up then. */
static void make_order(const struct timers *all, const struct timer *t, struct timer_run *ret)
{
    uint64_t seen_ms = history_last_leader_ms(all->uses.history);

    if (all->phase == TIMERS_READING)
        *ret = (struct timer_run){.covered_ms = clocks_wall_ms(), .plan.is_late = true};
    else if (t->row.epoch != 0)
        *ret = order_from_row(all, &t->row);
    else
        *ret = (struct timer_run){
            .covered_ms = seen_ms ?: clocks_wall_ms(), .is_estimate = seen_ms != 0, .quiet_ms = UINT64_MAX};
    ret->is_kept = true;
    strcpy(ret->name, t->row.name);
}

void timers_write_order(struct timers *all)
{
    if (all->count == 0)
        return;
    all->file.count = 0;
    TIMERS_FOREACH (t, all)
        make_order(all, t, &all->file.list[all->file.count++]);
    timer_runs_save(all->ctx->config->run_dir, RUN_TIMERS_ORDER, all->claim.epoch,
                    &all->file); /* else none runs */
    if (all->phase == TIMERS_READING)
        all->is_late = true;
    else
        all->phase = TIMERS_ORDERED;
}

static const char *describe_miss(const struct timer_run *start)
{
    if (start->makes_up)
        return "was missed, because no host led. The job runs once now";
    return start->persistent
               ? "was missed, because no host led. With timer_catch_up = true it would be made up"
               : "was missed, because no host led";
}

static void take_gaps(struct timers *all, struct timer *t, const struct timer_run *start)
{
    t->persistent = start->persistent;
    if (t->row.outcome == TIMER_RUNNING)
        report_run(all, t, TIMER_UNKNOWN);
    if (start->is_uncomputed)
        report(all, t, "job-unknown",
               FORMAT(ROWS_TEXT_MAX, "systemd-analyze has not said whether a run was due from %s to %s (UTC)",
                      UTC_TEXT(start->unknown.first_ms), UTC_TEXT(start->unknown.last_ms)));
    else
        report_span(all, t, "job-unknown", start->unknown,
                    "may or may not have taken place: no leader has recorded it. It is not made up");
    report_span(all, t, "job-missed", start->missed, describe_miss(start));
    if (start->plan.started_ms > t->row.started_ms) /* the next leader must count from there, too */
        t->row.outcome = TIMER_UNKNOWN;
    if (start->plan.started_ms != 0) {
        t->row.started_ms = start->plan.started_ms;
        t->row.ended_ms = start->plan.ended_ms;
    }
    strcpy(t->row.job, start->job);
    t->row.covered_ms = start->covered_ms;
    t->row.stopped_ms = t->row.next_ms = 0;
    store(all, t);
}

/* While the gaps are still open, the rows must stay as they are. */
static void begin_recording(struct timers *all)
{
    if (!timer_runs_load(all->ctx->config->run_dir, RUN_TIMERS_START, all->claim.epoch, &all->file) &&
        all->began_ms != 0)
        return;
    all->is_late = false;
    TIMER_RUNS_FOREACH (start, &all->file)
        all->is_late = all->is_late || start->plan.is_late;
    if (all->is_late)
        return;
    all->phase = TIMERS_RECORDING;
    TIMERS_FOREACH (t, all) {
        const struct timer_run *start = timer_runs_find(&all->file, t->row.name);

        if (t->row.epoch == all->claim.epoch && t->row.outcome != TIMER_RUNNING) /* by the previous sidecar */
            job_results_skip(all->uses.results, t->row.job, t->row.started_ms);
        else if (t->row.epoch != all->claim.epoch && start)
            take_gaps(all, t, start);
        if (t->seen.name[0])
            record(all, t);
    }
}

/* Our own last row may be newer than the stored one. */
static void take_rows(struct timers *all, const struct table *table)
{
    const struct client_statement deletion = {.low_priority = true, .precedes_outcomes = true};
    struct timer_row row;

    TIMERS_FOREACH (t, all) {
        row = (struct timer_row){};
        strcpy(row.name, t->row.name);
        if (!t->unsent && t->sending == 0 && t->row.epoch + 1 != all->claim.epoch)
            t->row = row;
    }
    for (size_t i = 0; table && i < table->rows; i++) {
        bool is_valid = timer_decode(table, i, &row);
        struct timer *t = find_timer(all, row.name);

        if (!t)
            CLIENT_QUEUE(all->ctx->client, &deletion, timer_delete_statement, all->ctx->config->name,
                         row.name);
        else if (is_valid &&
                 (row.epoch > t->row.epoch || (row.epoch == t->row.epoch && t->row.stopped_ms == 0)))
            t->row = row;
    }
}

static bool expects_stop_record(struct timers *all)
{
    TIMERS_FOREACH (t, all)
        if (t->row.epoch != 0 && t->row.epoch + 1 == all->claim.epoch && t->row.stopped_ms == 0)
            return all->was_released && clocks_boot_ns() - all->began_ns < STOP_RECORD_NS;
    return false;
}

static void take_pause(struct timers *all, const struct table *table)
{
    struct timer_row row;

    if (!table || !timer_decode(table, 0, &row) || row.paused_ms == 0)
        return;
    uint64_t until_ms = clocks_wall_ms() + min_u64(row.paused_ms, TIMER_PAUSE_MS);

    if (until_ms > all->pause_ms + 1000) /* each change costs a write of the rows */
        all->pause_ms = until_ms;
}

static void take_table(const struct client_answer *a, void *userdata)
{
    struct timers *all = userdata;
    const struct table *table = client_rows(a);
    struct timer_row running;

    if (!table && !answer_absent(a->error) && !answer_permanent(a->error))
        return;
    if (all->phase == TIMERS_RECORDING)
        take_pause(all, table);
    all->leader_runs_job = timer_find_running(table, all->ctx->lease->row.version.epoch, &running);
    if (all->phase != TIMERS_READING)
        return;
    take_rows(all, table);
    if (all->claim.doubt_ms != 0)
        all->claim.doubt_ms = max_u64(all->claim.doubt_ms, wall_ms_before(a->instance_up_ns));
    if (all->began_ms != 0 && expects_stop_record(all))
        return;
    all->phase = TIMERS_READ;
    if (all->began_ms == 0)
        begin_recording(all);
    if (all->is_late)
        timers_write_order(all);
}

/* ---------------------------------------------------------------- a stop */

static bool precedes_promise(const struct timer *t, uint64_t at_ms)
{
    return at_ms + TIMER_TOLERANCE_MS < t->row.next_ms;
}

/* Before the promise, the keeper has dropped a trigger, and a run was started by hand. Neither covers a time.
 */
static void find_covered(const struct timer *t, struct timer_run *last)
{
    if (last->skipped && precedes_promise(t, last->covered_ms)) {
        last->covered_ms = 0;
        last->skipped = false;
    }
    if (!precedes_promise(t, last->started_ms))
        last->covered_ms = max_u64(last->covered_ms, last->started_ms);
}

static void record_last_result(struct timers *all, const struct timer *t, const struct timer_run *last)
{
    struct timer_result result = last->result;

    if (result.started_ms < max_u64(all->began_ms, t->seen.plan.began_ms))
        return;
    result.has_ended = result.has_ended && !last->killed;
    job_results_observe(all->uses.results, last->job, &result);
    if (!result.has_ended)
        job_results_kill(all->uses.results, last->job);
}

/* Only the hook's report shows that no later run has begun. */
static void record_stop(struct timers *all, struct timer *t, struct timer_run *last)
{
    if (!last) {
        if (t->row.outcome == TIMER_RUNNING)
            report_run(all, t, TIMER_UNKNOWN);
        store(all, t);
        return;
    }
    record_last_result(all, t, last);
    find_covered(t, last);
    bool is_lost = last->skipped && (last->covered_ms > t->row.covered_ms || t->row.outcome == TIMER_RUNNING);

    if (is_lost) {
        t->row.started_ms = last->covered_ms;
        report_run(all, t, TIMER_UNKNOWN);
    }
    if (last->running) {
        last->ended_ms = clocks_wall_ms();
        last->running = false;
        last->killed = true;
    }
    apply_run(all, t, last);
    t->row.stopped_ms = clocks_wall_ms();
    store(all, t);
}

static void end_epoch(struct timers *all)
{
    if (all->phase == TIMERS_RECORDING) {
        timer_runs_load(all->ctx->config->run_dir, RUN_TIMERS_STOP, all->claim.epoch, &all->file);
        TIMERS_FOREACH (t, all)
            if (t->row.epoch == all->claim.epoch)
                record_stop(all, t, timer_runs_find(&all->file, t->row.name));
    }
    all->phase = TIMERS_IDLE;
    job_results_end(all->uses.results);
    condition_clear(all->ctx, CONDITION_TIMER_IDLE);
}

/* ---------------------------------------------------------------- the calls */

void timers_apply_note(struct timers *all, const struct lease_command *c)
{
    bool is_role = c->note.note == LEASE_NOTE_ROLE, is_stop = c->note.note == LEASE_NOTE_STOPPED;

    if (all->count == 0)
        return;
    if (all->phase == TIMERS_ORDERED && (is_stop || (is_role && c->note.role == LEASE_LEADER)))
        begin_recording(all);
    if (is_stop)
        end_epoch(all);
    else if (is_role && c->note.role == LEASE_ACQUIRING)
        note_claim(all, c);
    else if (is_role && c->note.from == LEASE_ACQUIRING &&
             (c->note.role == LEASE_PROMOTING || c->note.role == LEASE_LEADER))
        begin_epoch(all, c);
}

void timers_tick(struct timers *all)
{
    if (all->count == 0)
        return;
    read_table(all);
    if (all->phase == TIMERS_ORDERED && all->is_late) /* the file may not have been written */
        timers_write_order(all);
    if (all->phase == TIMERS_RECORDING && (timers_job_runs(all) || clocks_wall_ms() < all->pause_ms) &&
        client_schema_age(all->ctx->client) == SCHEMA_AGE_CURRENT)
        queue_read(all);
    TIMERS_FOREACH (t, all) /* the guardian may have been replaced */
        if (all->phase == TIMERS_RECORDING && t->seen.name[0] && t->row.next_ms != promise_ms(all, t))
            record(all, t);
    job_results_tick(all->uses.results);
    send_rows(all);
}

bool timers_job_runs(const struct timers *all)
{
    if (!all->ctx->lease->holding)
        return all->leader_runs_job;
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i].seen.running)
            return true;
    return false;
}

void timers_ask_leader(struct timers *all)
{
    if (all->count > 0)
        queue_read(all);
}

void timers_pause_leader(struct timers *all)
{
    const struct client_statement s = {.low_priority = true};

    if (clocks_boot_ns() - all->paused_ns < TIMER_PAUSE_EVERY_NS ||
        client_schema_age(all->ctx->client) != SCHEMA_AGE_CURRENT)
        return;
    all->paused_ns = clocks_boot_ns();
    CLIENT_QUEUE(all->ctx->client, &s, statement_format, TIMER_PAUSE_SQL, all->ctx->config->name);
}

void timers_init(struct timers *all)
{
    WORDLIST_FOREACH (unit, all->ctx->config->controller_unit)
        if (unit_name_has_type(unit.word, "timer") && all->count < UNIT_SET_MAX)
            utf8_copy(all->list[all->count++].row.name, TIMER_NAME_SIZE, unit.word);
}
