#include "daemon/controller/timers.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "daemon/history.h"
#include "daemon/sidecar.h"
#include "database/link/answer.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define READ_AGAIN_NS  (50 * NS_PER_MS)
#define STOP_RECORD_NS NS_PER_S /* a release may overtake the last leader's rows by this much */
#define NOTICES_MAX    16       /* of one step; the history has all */
#define TAG_DELETE     UINT64_MAX

#define UTC_TEXT(ms) format_utc((time_t)((ms) / 1000), "%Y-%m-%d %H:%M:%S", (char[FORMAT_TIME_SIZE]){""})

struct timer {
    struct timer_row row;
    bool persistent;
    bool unsent;
    unsigned sending;
    struct timer_run seen; /* what the watch has reported before the table was read */
};

enum phase {
    PHASE_IDLE,
    PHASE_READING, /* this member starts or runs the controller, and waits for the table */
    PHASE_READ,
    PHASE_ORDERED,   /* the promote hook has its order */
    PHASE_RECORDING, /* the rows are this epoch's */
};

struct notice_to_send {
    struct statement_event event;
    char reason[ROWS_TEXT_MAX + 1];
};

struct timers {
    enum phase phase;
    struct timer_claim claim;
    bool was_released;
    uint64_t began_ns;
    uint64_t began_ms; /* of our start; runs before it belong to another epoch. 0: resumed or adopted */
    bool leader_runs_job;
    struct timer_runs file;
    size_t count;
    struct timer list[UNIT_SET_MAX];
    size_t notice_count;
    struct notice_to_send notices[NOTICES_MAX];
};

// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares @t
#define TIMERS_FOREACH(t, all) for (struct timer *t = (all)->list; t < (all)->list + (all)->count; t++)

static struct timer *find_timer(struct timers *all, const char *name)
{
    TIMERS_FOREACH(t, all)
    if (strcmp(t->row.name, name) == 0)
        return t;
    return NULL;
}

/* ---------------------------------------------------------------- the history, and the rows */

static void report(struct sidecar *sc, const struct timer *t, const char *what, const char *text)
{
    char reason[ROWS_TEXT_MAX + 1];
    struct statement_event event = {.at_ms = clocks_wall_ms(),
                                    .epoch = sc->timers->claim.epoch,
                                    .what = what,
                                    .reason = reason,
                                    .alarm = t->persistent};

    utf8_copy(reason, sizeof reason, FORMAT(2 * sizeof reason, "%.80s: %s", t->row.name, text));
    log_warning(what, "A run of a timer may not have done its work",
                "journalctl -u with the job's name, on each host, shows what has run",
                "lease=%s timer=%s why=%s", sc->config->name, t->row.name, LOG_QUOTE(text));
    history_add(sc, &event);
    if (!event.alarm || sc->timers->notice_count == NOTICES_MAX)
        return;
    struct notice_to_send *notice = &sc->timers->notices[sc->timers->notice_count++];

    notice->event = event;
    notice->event.reason = strcpy(notice->reason, reason);
}

const struct statement_event *timers_take_alarm(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    return all && all->notice_count > 0 ? &all->notices[--all->notice_count].event : NULL;
}

static void report_span(struct sidecar *sc, const struct timer *t, const char *what, struct timer_span span,
                        const char *fate)
{
    if (span.first_ms == 0)
        return;
    report(sc, t, what,
           span.first_ms == span.last_ms
               ? FORMAT(ROWS_TEXT_MAX, "the run due at %s (UTC) %s", UTC_TEXT(span.first_ms), fate)
               : FORMAT(ROWS_TEXT_MAX, "each run due from %s to %s (UTC) %s", UTC_TEXT(span.first_ms),
                        UTC_TEXT(span.last_ms), fate));
}

/* Ends the run that the row shows. */
static void report_run(struct sidecar *sc, struct timer *t, enum timer_outcome outcome)
{
    t->row.outcome = outcome;
    report(sc, t, outcome == TIMER_KILLED ? "job-killed" : "job-unknown",
           FORMAT(ROWS_TEXT_MAX, "the run of %.80s that began at %s (UTC) %s. It is not repeated", t->row.job,
                  UTC_TEXT(t->row.started_ms),
                  outcome == TIMER_KILLED ? "was killed" : "may not have finished"));
}

/* A stall must not fill the queue. But the row of a stop never waits, because the sidecar may end. */
static void send_rows(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    TIMERS_FOREACH(t, all)
    {
        if (!t->unsent || (t->sending > 0 && t->row.stopped_ms == 0) ||
            client_write_timer(sc->client, (uint64_t)(t - all->list), &t->row) < 0)
            continue;
        t->unsent = false;
        t->sending++;
    }
}

static void store(struct sidecar *sc, struct timer *t)
{
    t->row.epoch = sc->timers->claim.epoch;
    t->unsent = true;
    send_rows(sc);
}

/* ---------------------------------------------------------------- the runs of this epoch */

static void apply_run(struct sidecar *sc, struct timer *t, const struct timer_run *run)
{
    struct timer_row *row = &t->row;
    bool is_ours = run->started_ms != 0 && run->started_ms >= sc->timers->began_ms;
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
        report_run(sc, t, TIMER_KILLED);
}

void timers_observe(struct sidecar *sc, const struct timer_run *run)
{
    struct timers *all = sc->timers;
    struct timer *t = all ? find_timer(all, run->name) : NULL;

    if (!t)
        return;
    t->persistent = run->persistent;
    t->seen = *run;
    if (all->phase != PHASE_RECORDING)
        return;
    const struct timer_row before = t->row;

    apply_run(sc, t, run);
    if (before.epoch != all->claim.epoch || before.outcome != t->row.outcome ||
        before.started_ms != t->row.started_ms || before.covered_ms != t->row.covered_ms)
        store(sc, t);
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

static void note_claim(struct sidecar *sc, const struct lease_command *c)
{
    const struct lease *l = &sc->lease;
    struct timers *all = sc->timers;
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

bool timers_delay_start(const struct sidecar *sc)
{
    const struct timers *all = sc->timers;

    return all && all->phase == PHASE_READING &&
           clocks_boot_ns() - all->began_ns < sc->config->timing.ttl_ns / 4;
}

/* The timer also wakes the loop when the start may wait no longer. */
static void read_table(void *userdata)
{
    struct sidecar *sc = userdata;

    if (sc->timers->phase != PHASE_READING)
        return;
    client_read_timers(sc->client);
    if (timers_delay_start(sc))
        loop_set_timer(sc->loop, TIMER_JOBS, READ_AGAIN_NS, read_table, sc);
}

static void begin_epoch(struct sidecar *sc, const struct lease_command *c)
{
    struct timers *all = sc->timers;

    all->phase = PHASE_READING;
    all->claim.epoch = c->note.epoch;
    all->began_ns = clocks_boot_ns();
    all->began_ms = c->note.role == LEASE_PROMOTING ? clocks_wall_ms() : 0;
    TIMERS_FOREACH(t, all)
    t->seen = (struct timer_run){};
    read_table(sc);
}

/* Without a row, we only know when the last leader was alive. No run is made up then. */
static void make_order(const struct sidecar *sc, const struct timer *t, struct timer_run *ret)
{
    uint64_t seen_ms = history_last_leader_ms(&sc->history);

    *ret = (struct timer_run){
        .covered_ms = seen_ms ?: clocks_wall_ms(), .is_estimate = seen_ms != 0, .quiet_ms = UINT64_MAX};
    if (t->row.epoch != 0)
        *ret = (struct timer_run){.covered_ms = t->row.covered_ms,
                                  .quiet_ms = timer_quiet_since_ms(&t->row, &sc->timers->claim),
                                  .makes_up = sc->config->timer_catch_up};
    strcpy(ret->name, t->row.name);
}

void timers_write_order(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    if (!all)
        return;
    all->phase = PHASE_ORDERED;
    all->file.count = 0;
    TIMERS_FOREACH(t, all)
    make_order(sc, t, &all->file.list[all->file.count++]);
    timer_runs_save(sc->config->run_dir, RUN_TIMERS_ORDER, all->claim.epoch, &all->file); /* else none runs */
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
static bool take_gaps(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    if (!timer_runs_load(sc->config->run_dir, RUN_TIMERS_START, all->claim.epoch, &all->file))
        return false;
    TIMER_RUNS_FOREACH(start, &all->file)
    {
        struct timer *t = find_timer(all, start->name);

        if (!t || t->row.epoch == all->claim.epoch) /* the previous sidecar has taken it */
            continue;
        t->persistent = start->persistent;
        if (t->row.outcome == TIMER_RUNNING)
            report_run(sc, t, TIMER_UNKNOWN);
        report_span(sc, t, "job-unknown", start->unknown,
                    "may or may not have taken place: no leader has recorded it. It is not made up");
        report_span(sc, t, "job-missed", start->missed, describe_miss(start));
        strcpy(t->row.job, start->job);
        t->row.covered_ms = start->covered_ms;
        t->row.stopped_ms = 0;
        store(sc, t);
    }
    return true;
}

static void begin_recording(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    if (!take_gaps(sc) && all->began_ms != 0)
        return; /* the gaps are still open, so the rows must stay as they are */
    all->phase = PHASE_RECORDING;
    TIMERS_FOREACH(t, all)
    if (t->seen.name[0])
        timers_observe(sc, &t->seen);
}

/* Our own last row may be newer than the stored one. */
static void take_rows(struct sidecar *sc, const struct table *table)
{
    struct timers *all = sc->timers;
    struct timer_row row;

    TIMERS_FOREACH(t, all)
    {
        row = (struct timer_row){};
        strcpy(row.name, t->row.name);
        if (!t->unsent && t->sending == 0 && t->row.epoch + 1 != all->claim.epoch)
            t->row = row;
    }
    for (size_t i = 0; table && i < table->rows; i++) {
        bool is_valid = timer_decode(table, i, &row);
        struct timer *t = find_timer(all, row.name);

        if (!t)
            client_delete_timer(sc->client, TAG_DELETE, row.name);
        else if (is_valid &&
                 (row.epoch > t->row.epoch || (row.epoch == t->row.epoch && t->row.stopped_ms == 0)))
            t->row = row;
    }
}

static bool expects_stop_record(struct timers *all)
{
    TIMERS_FOREACH(t, all)
    if (t->row.epoch != 0 && t->row.epoch + 1 == all->claim.epoch && t->row.stopped_ms == 0)
        return all->was_released && clocks_boot_ns() - all->began_ns < STOP_RECORD_NS;
    return false;
}

static void take_table(struct sidecar *sc, const struct client_answer *a)
{
    struct timers *all = sc->timers;
    const struct table *table = a->outcome == LEASE_RESULT_OK ? *a->table : NULL;
    struct timer_row running;

    if (!table && !answer_absent(a->error))
        return;
    all->leader_runs_job = timer_find_running(table, sc->lease.row.version.epoch, &running);
    if (all->phase != PHASE_READING)
        return;
    take_rows(sc, table);
    if (all->claim.doubt_ms != 0)
        all->claim.doubt_ms = max_u64(all->claim.doubt_ms, wall_ms_before(a->instance_up_ns));
    if (all->began_ms == 0)
        begin_recording(sc);
    else if (!expects_stop_record(all))
        all->phase = PHASE_READ;
}

/* ---------------------------------------------------------------- a stop */

/* Only the hook's report shows that no later run has begun. */
static void record_stop(struct sidecar *sc, struct timer *t, struct timer_run *last)
{
    bool is_lost =
        last && last->skipped && (last->covered_ms > t->row.covered_ms || t->row.outcome == TIMER_RUNNING);

    if (!last) {
        if (t->row.outcome == TIMER_RUNNING)
            report_run(sc, t, TIMER_UNKNOWN);
        store(sc, t);
        return;
    }
    if (is_lost) {
        t->row.started_ms = last->covered_ms;
        report_run(sc, t, TIMER_UNKNOWN);
    }
    if (last->running) {
        last->ended_ms = clocks_wall_ms();
        last->running = false;
        last->killed = true;
    }
    apply_run(sc, t, last);
    t->row.stopped_ms = clocks_wall_ms();
    store(sc, t);
}

static void end_epoch(struct sidecar *sc)
{
    struct timers *all = sc->timers;

    if (all->phase == PHASE_RECORDING) {
        timer_runs_load(sc->config->run_dir, RUN_TIMERS_STOP, all->claim.epoch, &all->file);
        TIMERS_FOREACH(t, all)
        if (t->row.epoch == all->claim.epoch)
            record_stop(sc, t, timer_runs_find(&all->file, t->row.name));
    }
    all->phase = PHASE_IDLE;
}

/* ---------------------------------------------------------------- the calls */

void timers_apply_note(struct sidecar *sc, const struct lease_command *c)
{
    bool is_role = c->note.note == LEASE_NOTE_ROLE, is_stop = c->note.note == LEASE_NOTE_STOPPED;

    if (!sc->timers)
        return;
    if (sc->timers->phase == PHASE_ORDERED && (is_stop || (is_role && c->note.role == LEASE_LEADER)))
        begin_recording(sc);
    if (is_stop)
        end_epoch(sc);
    else if (is_role && c->note.role == LEASE_ACQUIRING)
        note_claim(sc, c);
    else if (is_role && c->note.from == LEASE_ACQUIRING &&
             (c->note.role == LEASE_PROMOTING || c->note.role == LEASE_LEADER))
        begin_epoch(sc, c);
}

void timers_tick(struct sidecar *sc)
{
    if (!sc->timers)
        return;
    read_table(sc);
    send_rows(sc);
}

void timers_take_answer(struct sidecar *sc, const struct client_answer *a)
{
    if (a->kind == CLIENT_TIMERS) {
        take_table(sc, a);
    } else if (a->request != TAG_DELETE) {
        struct timer *t = &sc->timers->list[a->request];
        bool is_final = a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH ||
                        answer_permanent(a->error);

        t->sending--;
        t->unsent = t->unsent || !is_final;
        if (is_final)
            send_rows(sc);
    }
}

bool timers_job_runs(const struct sidecar *sc)
{
    if (!sc->timers || !sc->lease.holding)
        return sc->timers && sc->timers->leader_runs_job;
    TIMERS_FOREACH(t, sc->timers)
    if (t->seen.running)
        return true;
    return false;
}

void timers_ask_leader(struct sidecar *sc)
{
    if (sc->timers)
        client_read_timers(sc->client);
}

int timers_init(struct sidecar *sc)
{
    if (!config_has_timer(sc->config))
        return 0;
    sc->timers = calloc(1, sizeof *sc->timers); /* for the life of the process */
    if (!sc->timers)
        return -ENOMEM;
    WORDLIST_FOREACH (unit, sc->config->controller_unit)
        if (unit_name_has_type(unit.word, "timer") && sc->timers->count < UNIT_SET_MAX)
            utf8_copy(sc->timers->list[sc->timers->count++].row.name, TIMER_NAME_SIZE, unit.word);
    return 0;
}
