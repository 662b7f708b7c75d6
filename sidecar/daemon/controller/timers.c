#include "daemon/controller/timers.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/history.h"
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
    if (!event.alarm || all->notice_count == TIMERS_NOTICES_MAX)
        return;
    struct notice_to_send *notice = &all->notices[all->notice_count++];

    notice->event = event;
    notice->event.reason = strcpy(notice->reason, reason);
}

const struct statement_event *timers_take_alarm(struct timers *all)
{
    return all->notice_count > 0 ? &all->notices[--all->notice_count].event : NULL;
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

void timers_observe(struct timers *all, const struct timer_run *run)
{
    struct timer *t = find_timer(all, run->name);

    if (!t)
        return;
    t->persistent = run->persistent;
    t->seen = *run;
    if (all->phase != TIMERS_RECORDING)
        return;
    const struct timer_row before = t->row;

    apply_run(all, t, run);
    if (before.epoch != all->claim.epoch || before.outcome != t->row.outcome ||
        before.started_ms != t->row.started_ms || before.covered_ms != t->row.covered_ms)
        store(all, t);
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
    all->claim = (struct timer_claim){.vacant_ms = wall_ms_before(takes_over ? lease_vacant_ns(l) : 0)};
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
    all->claim.epoch = c->note.epoch;
    all->began_ns = clocks_boot_ns();
    all->began_ms = c->note.role == LEASE_PROMOTING ? clocks_wall_ms() : 0;
    TIMERS_FOREACH (t, all)
        t->seen = (struct timer_run){};
    read_table(all);
}

/* Without a row, we only know when the last leader was alive. No run is made up then. */
static void make_order(const struct timers *all, const struct timer *t, struct timer_run *ret)
{
    uint64_t seen_ms = history_last_leader_ms(all->uses.history);

    *ret = (struct timer_run){
        .covered_ms = seen_ms ?: clocks_wall_ms(), .is_estimate = seen_ms != 0, .quiet_ms = UINT64_MAX};
    if (t->row.epoch != 0)
        *ret = (struct timer_run){.covered_ms = t->row.covered_ms,
                                  .quiet_ms = timer_quiet_since_ms(&t->row, &all->claim),
                                  .makes_up = all->ctx->config->timer_catch_up};
    strcpy(ret->name, t->row.name);
}

void timers_write_order(struct timers *all)
{
    if (all->count == 0)
        return;
    all->phase = TIMERS_ORDERED;
    all->file.count = 0;
    TIMERS_FOREACH (t, all)
        make_order(all, t, &all->file.list[all->file.count++]);
    timer_runs_save(all->ctx->config->run_dir, RUN_TIMERS_ORDER, all->claim.epoch,
                    &all->file); /* else none runs */
}

static const char *describe_miss(const struct timer_run *start)
{
    if (start->makes_up)
        return "was missed, because no host led. The job runs once now";
    return start->persistent
               ? "was missed, because no host led. With timer_catch_up = true it would be made up"
               : "was missed, because no host led";
}

/* Takes the promote hook's answer. False: it has given none. */
static bool take_gaps(struct timers *all)
{
    if (!timer_runs_load(all->ctx->config->run_dir, RUN_TIMERS_START, all->claim.epoch, &all->file))
        return false;
    TIMER_RUNS_FOREACH(start, &all->file)
    {
        struct timer *t = find_timer(all, start->name);

        if (!t || t->row.epoch == all->claim.epoch) /* the previous sidecar has taken it */
            continue;
        t->persistent = start->persistent;
        if (t->row.outcome == TIMER_RUNNING)
            report_run(all, t, TIMER_UNKNOWN);
        report_span(all, t, "job-unknown", start->unknown,
                    "may or may not have taken place: no leader has recorded it. It is not made up");
        report_span(all, t, "job-missed", start->missed, describe_miss(start));
        strcpy(t->row.job, start->job);
        t->row.covered_ms = start->covered_ms;
        t->row.stopped_ms = 0;
        store(all, t);
    }
    return true;
}

static void begin_recording(struct timers *all)
{
    if (!take_gaps(all) && all->began_ms != 0)
        return; /* the gaps are still open, so the rows must stay as they are */
    all->phase = TIMERS_RECORDING;
    TIMERS_FOREACH (t, all)
        if (t->seen.name[0])
            timers_observe(all, &t->seen);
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

static void take_table(const struct client_answer *a, void *userdata)
{
    struct timers *all = userdata;
    const struct table *table = client_rows(a);
    struct timer_row running;

    if (!table && !answer_absent(a->error))
        return;
    all->leader_runs_job = timer_find_running(table, all->ctx->lease->row.version.epoch, &running);
    if (all->phase != TIMERS_READING)
        return;
    take_rows(all, table);
    if (all->claim.doubt_ms != 0)
        all->claim.doubt_ms = max_u64(all->claim.doubt_ms, wall_ms_before(a->instance_up_ns));
    if (all->began_ms == 0)
        begin_recording(all);
    else if (!expects_stop_record(all))
        all->phase = TIMERS_READ;
}

/* ---------------------------------------------------------------- a stop */

/* Only the hook's report shows that no later run has begun. */
static void record_stop(struct timers *all, struct timer *t, struct timer_run *last)
{
    bool is_lost =
        last && last->skipped && (last->covered_ms > t->row.covered_ms || t->row.outcome == TIMER_RUNNING);

    if (!last) {
        if (t->row.outcome == TIMER_RUNNING)
            report_run(all, t, TIMER_UNKNOWN);
        store(all, t);
        return;
    }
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

void timers_init(struct timers *all)
{
    WORDLIST_FOREACH (unit, all->ctx->config->controller_unit)
        if (unit_name_has_type(unit.word, "timer") && all->count < UNIT_SET_MAX)
            utf8_copy(all->list[all->count++].row.name, TIMER_NAME_SIZE, unit.word);
}
