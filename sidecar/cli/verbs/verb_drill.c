/* drill: moves the controller to each standby, and back. This file has the I/O; drill.c decides. */
#include <signal.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/drill/drill_print.h"
#include "cli/running_job.h"
#include "cli/session.h"
#include "cli/terminal.h"
#include "database/blocking/blocking_request.h"
#include "database/blocking/report_read.h"
#include "database/sql/verb_sql.h"
#include "database/sql/version.h"
#include "database/link/answer.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wait.h"

#define POLL_NS           (250 * NS_PER_MS)
#define QUERY_LIMIT_NS    (10 * NS_PER_S)
#define RECORD_EVERY_NS   (10 * NS_PER_S)
#define FAILBACK_PAUSE_S  60U /* if the drill is killed, failback stays paused for this long */
#define LAST_RECORD_TRIES 3
#define NOTHING_MOVED     "Nothing was moved"

struct job {
    struct session *session;
    const struct config *config;
    struct drill_times times;
    char last_error[WORKER_TEXT_MAX + 1];
    uint64_t id;
    struct drill drill;

    struct drill_view view; /* borrows the next three */
    struct lease_row row;
    struct member_rows members;
    struct table *failures;

    bool asked; /* we have sent a request, so the database may have it */
    uint64_t recorded_epoch, recorded_ns, paused_ns;
};

static volatile sig_atomic_t last_signal;

static void on_signal(int number)
{
    last_signal = number;
}

/*
 * Catches or ignores the signals that would kill or suspend the drill, and so leave the controller on a
 * standby. If SIGHUP is already ignored, as under nohup, it stays ignored.
 */
static void catch_signals(void)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN)
        sigaction(SIGHUP, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTSTP, SIG_IGN);
}

/*
 * The first signal makes the drill return to the first host. Only Ctrl-C aborts that return, because a
 * closing terminal or a shutdown sends several signals in a row.
 */
static void apply_signals(struct drill *d)
{
    int number = last_signal;

    if (number != 0)
        last_signal = 0;
    if (number == SIGINT && d->returning) {
        drill_abandon(d, "Ctrl-C ended the return");
        d->leader[0] = '\0'; /* a switchover may be under way */
    } else if (number == SIGINT || number == SIGTERM) {
        drill_interrupt(d, "it was told to end");
    } else if (number == SIGHUP || ferror(stderr)) {
        drill_interrupt(d, "its terminal or pipe was closed");
    }
}

static int read_running_job(struct job *j)
{
    _cleanup_(table_freep) struct table *timers = NULL;
    struct timer_row timer;
    int r = config_has_timer(j->config)
                ? blocking_read(j->session->db, false, &timers, TIMER_READ_SQL, j->config->name)
                : BLOCKING_OK;

    strcpy(j->view.job, timer_find_running(timers, j->row.version.epoch, &timer) ? timer.job : "");
    if (j->view.job[0] && j->drill.awaited_job[0])
        running_job_pause_timers(j->session, &j->paused_ns);
    return r;
}

/* Reads all but the row. Returns as the functions of database/blocking/ do. */
static int read_view(struct job *j, uint64_t first_epoch)
{
    _cleanup_(table_freep) struct table *facts = NULL;
    struct blocking *db = j->session->db;
    const char *lease = j->config->name;
    char failures_sql[WORKER_SQL_MAX] = "", facts_sql[WORKER_SQL_MAX] = "";

    drill_failures_statement(failures_sql, sizeof failures_sql, lease, first_epoch);
    drill_facts_statement(facts_sql, sizeof facts_sql, lease, j->id, first_epoch);
    j->failures = table_free(j->failures);
    int r = blocking_read_members(db, false, lease, &j->members) ?: read_running_job(j)
       ?: blocking_read(db, false, &j->failures, "%s", failures_sql)
 ?: blocking_read(db, false, &facts, "%s", facts_sql);

    j->view.row = &j->row;
    j->view.members = j->members.list;
    j->view.count = j->members.count;
    j->view.failures = j->failures;
    return r == BLOCKING_OK && !drill_facts_decode(facts, &j->view.facts) ? blocking_refuse_answer(db) : r;
}

static int plan(struct job *j, struct drill *ret)
{
    static struct sync_summary files;
    struct session *s = j->session;
    const char *lease = j->config->name;
    int r = session_connect(s, SESSION_WRITES) ?: session_require_fresh(s, NOTHING_MOVED);

    if (r != CLI_OK)
        return r;
    blocking_set_timeout(s->db, j->times.ttl_ns + QUERY_LIMIT_NS);
    freshness_watch(s->db, j->times.ttl_ns);
    sync_summary_read(s->db, lease, &files);
    r = session_require_reads(s, "cannot plan the drill") ?: session_read_lease(s, true, &j->row);
    if (r != CLI_OK)
        return r;
    if (s->options->all && rows_lease_is_blocked(&j->row))
        return output_fail(CLI_SKIPPED, "skipped: the lease is stopped or retired");
    if (read_view(j, j->row.version.epoch) != BLOCKING_OK)
        return session_fail(s, "cannot plan the drill");
    r = drill_plan(&j->times, j->session->options->force_stop, &j->view, &files, ret);
    if (j->config->track_unit[0] && !j->config->health_url[0])
        ret->unprobed_units = j->config->track_unit;
    return r == CLI_OK ? r : output_verb_fail(r, "drill", "%s. " NOTHING_MOVED, ret->reason);
}

/* Asks the user, and then plans again, because the answer may come hours later. */
static int confirm(struct job *j)
{
    static struct drill again;

    if (!isatty(STDIN_FILENO))
        return output_verb_fail(CLI_USAGE, "drill",
                                "there is no terminal to ask: give --yes. " NOTHING_MOVED);
    if (!terminal_confirm(j->drill.force_stop ? "Crash the controller on each host?" : "Begin the drill?"))
        return output_verb_fail(CLI_FAILED, "drill", "not confirmed. " NOTHING_MOVED);
    int r = plan(j, &again);

    if (r != CLI_OK)
        return r;
    if (!drill_same_plan(&j->drill, &again))
        return output_verb_fail(
            CLI_FAILED, "drill",
            "the leader or the members have changed meanwhile. Run it again. " NOTHING_MOVED);
    if (again.snapshot != j->drill.snapshot && !again.force_stop)
        fprintf(stderr, "The snapshot to return to is now %" PRIu64 ".\n", again.snapshot);
    j->drill.snapshot = again.snapshot;
    return CLI_OK;
}

/* Reports the failure. The next statement goes to another endpoint. */
static void disconnect(struct job *j, const char *what)
{
    session_abandon(j->session);
    utf8_copy(j->last_error, sizeof j->last_error, blocking_error(j->session->db)->text);
    session_fail(j->session, what);
}

/* Connects if that is needed, and starts the time limit. After a failure, the next statement fails, too. */
static struct blocking *resume(struct job *j)
{
    session_resume(j->session, j->session->limit_ns, QUERY_LIMIT_NS);
    return j->session->db;
}

static const struct drill_view *observe(struct job *j)
{
    bool found = false;
    int r = blocking_read_lease(resume(j), false, j->config->name, &j->row, &found);

    if (r == BLOCKING_OK)
        r = found ? read_view(j, j->drill.first_epoch) : blocking_refuse_answer(j->session->db);
    if (r == BLOCKING_OK)
        return &j->view;
    disconnect(j, "cannot read the lease; the drill tries again");
    return NULL;
}

/* The next reads show whether the request was written, also if its answer is lost. */
static void ask(struct job *j)
{
    struct drill_move *move = &j->drill.move;
    const struct drill_host *victim = j->drill.kill.host;
    struct blocking *db = j->session->db;
    uint64_t request;
    int r = victim
                ? blocking_call(db, &request, DRILL_FORCE_STOP_SQL, j->config->name, victim->name, j->id)
                : blocking_call(db, &request, DRILL_SWITCHOVER_SQL, j->config->name, move->to->name, j->id);

    j->asked = true;
    if (r == BLOCKING_OK)
        return;
    disconnect(j, victim ? "cannot ask for the forced stop" : "cannot ask for the switchover");
    utf8_copy(move->error, sizeof move->error, j->last_error);
}

/* R20: tells the members which epochs are the drill's. @pause_s 0: it has ended. */
static bool record_progress(struct job *j, unsigned pause_s)
{
    uint64_t epoch = j->drill.start.epoch, recorded = 0;
    int r = blocking_call(resume(j), &recorded, DRILL_PROGRESS_SQL, j->config->name, j->id, epoch, pause_s);

    if (r != BLOCKING_OK)
        disconnect(j, "cannot record the progress of the drill");
    if (r != BLOCKING_OK || recorded != 0) {
        j->recorded_epoch = epoch;
        j->recorded_ns = clocks_boot_ns();
    }
    return r == BLOCKING_OK;
}

/* Progress is recorded only right after we saw a renewal. In a write stall our own write would hang. */
static bool is_record_due(const struct job *j)
{
    const struct drill *d = &j->drill;

    return d->start.epoch > d->first_epoch && d->renewed_ns == d->now_ns &&
           (d->start.epoch != j->recorded_epoch || d->now_ns >= j->recorded_ns + RECORD_EVERY_NS);
}

static void record_end(struct job *j)
{
    for (unsigned i = 0; i < LAST_RECORD_TRIES; i++)
        if (!j->asked || record_progress(j, 0))
            return;
    output_error("warning: the end of the drill is not recorded. Its last switchover, or a failback, may "
                 "still come: see {history}");
}

/*
 * Stores the result of a forced stop, so that `check` knows which fences are proven. A failure cancels an
 * earlier pass.
 */
static void record_fence(struct job *j, const struct drill_host *h)
{
    uint64_t recorded;

    if (h->stop.verdict == VERDICT_NONE || h->result == DRILL_UNTESTED)
        return;
    for (unsigned i = 0; i < LAST_RECORD_TRIES; i++) {
        if (blocking_call(resume(j), &recorded, DRILL_RECORD_FENCE_SQL, j->config->name, h->name,
                          h->recovered ? h->stop.hooks : 0) == BLOCKING_OK)
            return;
        disconnect(j, "cannot record the result of a forced stop");
    }
    output_error("warning: the result of %s is not recorded, so {check} does not know it", h->name);
}

/* A host's downtime is unknown if any part of it is. */
static int read_downtime(struct job *j, struct drill_host *h)
{
    const struct drill *d = &j->drill;
    uint64_t sum_ms = 0, ms;

    for (const struct drill_outage *o = d->outages; o < d->outages + d->outage_count; o++) {
        if (o->host != h)
            continue;
        int r = blocking_read_downtime(resume(j), j->config->name, &o->ends, &ms);

        if (r != BLOCKING_OK || ms == 0)
            return r;
        sum_ms += ms;
    }
    h->downtime_ms = sum_ms;
    return BLOCKING_OK;
}

static void read_downtimes(struct job *j)
{
    for (size_t i = 0; i < j->drill.count && blocking_is_connected(j->session->db); i++)
        if (read_downtime(j, &j->drill.hosts[i]) != BLOCKING_OK)
            disconnect(j, "warning: cannot read the downtime");
}

static void run(struct job *j)
{
    struct drill *d = &j->drill;
    struct drill_progress progress = {};

    catch_signals();
    while (!d->ended) {
        const struct drill_view *view = observe(j);

        apply_signals(d);
        if (!d->ended && drill_step(d, view, clocks_boot_ns()))
            ask(j);
        else if (is_record_due(j))
            record_progress(j, FAILBACK_PAUSE_S);
        drill_print_progress(d, &progress);
        wait_pause(view ? POLL_NS : NS_PER_S);
    }
    record_end(j);
    for (size_t i = 0; i < d->count; i++)
        record_fence(j, &d->hosts[i]);
    read_downtimes(j);
}

/* R5.13: warns of each planned stop that needed force. That alone does not fail the drill. */
static void warn_of_forced_stops(struct job *j)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char member[LEASE_NAME_MAX + 1], why[ROWS_TEXT_MAX + 1];

    fflush(stdout);
    if (!blocking_is_connected(j->session->db) ||
        blocking_read(resume(j), false, &t, FORCED_STOPS_SQL, j->config->name,
                      (unsigned long long)j->drill.first_epoch) != BLOCKING_OK) {
        const struct blocking_error error = blocking_take_error(j->session->db);

        output_error("warning: it is unknown whether a stop needed force: %s",
                     error.text[0] ? error.text : j->last_error);
        return;
    }
    for (size_t i = 0; i < t->rows; i++) {
        utf8_copy(member, sizeof member, table_text(t, i, 0));
        utf8_copy(why, sizeof why, table_text(t, i, 1));
        output_error("warning: on %s the controller was stopped by force: %s", member, why);
    }
}

static int plan_and_run(struct job *j)
{
    struct drill *d = &j->drill;
    const char *lease = j->config->name;
    int r = plan(j, d);

    if (r == CLI_OK && drill_moves(d) + drill_kills(d) > 0) {
        drill_print_plan(d, lease);
        r = j->session->options->yes ? CLI_OK : confirm(j);
    }
    if (r != CLI_OK)
        return r;
    uint64_t worst_outage_ns = drill_worst_outage_ns(d);

    if (drill_moves(d) + drill_kills(d) > 0)
        run(j);
    r = j->session->options->json ? drill_print_json(d, lease, worst_outage_ns) : drill_print_table(d);
    if (j->asked)
        warn_of_forced_stops(j);
    return drill_passed(d) ? r : CLI_FAILED;
}

int verb_drill(struct session *s)
{
    const struct cli_options *o = s->options;
    struct job job = {.session = s, .config = s->config};
    int r = session_load(s, false);

    if (r != CLI_OK)
        return r;
    if (getrandom(&job.id, sizeof job.id, 0) != sizeof job.id)
        return output_verb_fail(CLI_FAILED, "drill", "cannot get random bytes: %m");
    job.id |= 1; /* never 0, which marks a request that is not from a drill */
    s->limit_ns = o->timeout_given ? min_u64(o->timeout_ns, QUERY_LIMIT_NS) : QUERY_LIMIT_NS;
    job.times = drill_times(s->config, session_stop_time_ns(s), o->timeout_given ? o->timeout_ns : 0);
    r = plan_and_run(&job);
    member_rows_deinit(&job.members);
    table_free(job.failures);
    return r;
}
