#include "cli/drill/drill_print.h"

#include <libsmartcols.h>

#include "cli/listing.h"
#include "cli/output.h"
#include "report/handover.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"

#define REPEAT_NS (30 * LEASE_NS_PER_S)

static const char *const result_names[] = {[DRILL_UNTESTED] = "untested",
                                           [DRILL_PASSED] = "passed",
                                           [DRILL_FAILED] = "failed",
                                           [DRILL_SKIPPED] = "skipped"};

#define TWO_AT_ONCE "After a lost lease, two controllers could run at once. "
#define NO_RELEASE  "After a crash, this host would keep the lease, and no controller would run. "

static const struct {
    const char *what, *advice;
} verdict_texts[VERDICTS] = {
    [VERDICT_PASSED] = {"The start after the forced stop failed",
                        "After a crash or a power cut, this host could not lead. Look for a stale pid or "
                        "lock file, and let the start script remove it."},
    [VERDICT_FENCE_SLOW] =
        {"The fence is too slow for its share of the time",
         TWO_AT_ONCE "Let the fence send SIGKILL and wait for no graceful stop, or raise kill_budget."},
    [VERDICT_FENCE_BROKEN] = {"The fence hook is broken", TWO_AT_ONCE
                              "Correct the fence. The sidecar's log has its output, as event=hook-output."},
    [VERDICT_CHECK_SLOW] = {"The check is too slow",
                            "A stop on this host is confirmed late, or never. Make the check faster, or "
                            "raise check_budget and kill_budget."},
    [VERDICT_CHECK_FAILED] =
        {"The check does not confirm the stop",
         NO_RELEASE "Let the check exit with 3 when no process runs, also if a stale pid file is left."},
    [VERDICT_RUNNING] = {"The check says that the controller still runs",
                         TWO_AT_ONCE "Let the fence kill all its processes. If none was left, correct the "
                                     "check: it may trust a stale pid file."},
    [VERDICT_LEFTOVER] = {"A process or a floating IP was left, or an extra hook failed",
                          NO_RELEASE "The sidecar's log names the cause, as event=fence-unconfirmed."},
    [VERDICT_LATE] = {"The stop was confirmed too late",
                      TWO_AT_ONCE "Check the load of this host, or raise kill_budget."},
};

/* NULL: the forced stop is not why it has failed. */
static const char *find_advice(const struct drill_host *h)
{
    return h->result == DRILL_FAILED && !h->recovered ? verdict_texts[h->stop.verdict].advice : NULL;
}

static const char *describe_result(const struct drill_host *h, char ret[2 * DRILL_TEXT_SIZE])
{
    if (find_advice(h))
        return format_text(ret, 2 * (size_t)DRILL_TEXT_SIZE, "%s: %s", verdict_texts[h->stop.verdict].what,
                           h->reason);
    if (h->result == DRILL_PASSED && h->recovered)
        return format_text(ret, DRILL_TEXT_SIZE, "Stopped in %s", h->stop.text);
    return h->reason;
}

static uint64_t round_up(uint64_t ns, uint64_t unit_ns)
{
    return (ns + unit_ns - 1) / unit_ns;
}

/* The hosts in the order of their tests. The original leader comes last, or first with --force-stop. */
static const struct drill_host *nth_host(const struct drill *d, size_t index)
{
    return &d->hosts[(index + !d->force_stop) % d->count];
}

static void print_forced_plan(const struct drill *d, const char *lease)
{
    fprintf(stderr, "The drill KILLS the controller of %s, as a lost lease would, on: %s", lease,
            d->hosts[0].name);
    for (const struct drill_host *h = d->hosts + 1; h < d->hosts + d->count; h++)
        if (h->result == DRILL_UNTESTED)
            fprintf(stderr, ", %s", h->name);
    fprintf(stderr,
            "\nEach time this is a crash for the controller: it loses what it has not saved.\n"
            "Each host must confirm the stop within kill_budget, start again, and stay healthy for %" PRIu64
            " s.\n"
            "The drill ends at the first failure. If a stop is not confirmed, the controller stays down "
            "until you repair that, and a watchdog resets that host.\n%s\n",
            round_up(d->times.watch_ns, LEASE_NS_PER_S),
            d->snapshot != 0
                ? "Each host first stores a whole snapshot of the files. The last one is kept for a day."
                : "No files are synced, so there is no snapshot to return to. Make a backup first.");
}

static void print_untested(const struct drill *d, FILE *out)
{
    if (d->unprobed_units)
        fprintf(out,
                "NOT tested: whether clients get an answer from %s. A unit that hangs passes, too. To test "
                "that, set health_url.\n",
                d->unprobed_units);
}

void drill_print_plan(const struct drill *d, const char *lease)
{
    print_untested(d, stderr);
    if (d->force_stop) {
        print_forced_plan(d, lease);
        return;
    }
    fprintf(stderr, "The drill moves the controller of %s: %s", lease, d->hosts[0].name);
    for (size_t i = 0; i < d->count; i++)
        if (nth_host(d, i)->result == DRILL_UNTESTED)
            fprintf(stderr, " -> %s", nth_host(d, i)->name);
    fputc('\n', stderr);
    for (const struct drill_host *h = d->hosts; h < d->hosts + d->count; h++)
        if (h->result != DRILL_UNTESTED)
            fprintf(stderr, "Not to %s: %s\n", h->name, h->reason);
    fprintf(stderr,
            "Each move interrupts the controller. Each host must keep it healthy for %" PRIu64 " s.\n"
            "Worst outage: %" PRIu64 " min, if the standbys fail and each step takes its time limit.\n"
            "If no host can start the controller again, it stays down.\n",
            round_up(d->times.watch_ns, LEASE_NS_PER_S),
            round_up(drill_worst_outage_ns(d), 60 * LEASE_NS_PER_S));
    if (d->snapshot != 0)
        fprintf(stderr,
                advise("Snapshot to return to: {files restore %" PRIu64 "}\n"
                       "Ten newer snapshots can displace it. For a copy: {files export %" PRIu64 " DIR}\n"),
                d->snapshot, d->snapshot);
    else
        fputs("No files are synced, so there is no snapshot to return to.\n", stderr);
}

static const char *describe_activity(const struct drill *d, char ret[DRILL_TEXT_SIZE])
{
    const struct drill_start *s = &d->start;
    const struct drill_move *m = &d->move;

    if (d->kill.host && d->kill.epoch == s->epoch)
        return format_text(ret, DRILL_TEXT_SIZE, "%s: %s", d->kill.host->name,
                           d->kill.answered_ns == 0 ? "asked for the forced stop"
                                                    : "waiting for the end of its stop");
    if (m->to && m->to->result != DRILL_FAILED && (m->tries == 0 || m->epoch == s->epoch))
        return format_text(ret, DRILL_TEXT_SIZE, "%s: %s", m->to->name,
                           m->tries == 0 ? "waiting until it can take over" : "asked for the switchover");
    if (!s->host)
        return "waiting for a leader";
    if (s->proven)
        return "";
    return format_text(ret, DRILL_TEXT_SIZE, "%s: %s, epoch %" PRIu64, s->host->name,
                       s->up_ns == 0 ? "waiting for its controller" : "watching its controller", s->epoch);
}

static void print_line(const struct drill *d, struct drill_progress *p, const char *text)
{
    fprintf(stderr, "%4" PRIu64 " s  %s\n", (d->now_ns - p->began_ns) / LEASE_NS_PER_S, text);
    p->printed_ns = d->now_ns;
}

void drill_print_progress(const struct drill *d, struct drill_progress *p)
{
    char buf[DRILL_TEXT_SIZE];
    const char *activity = d->awaited_job[0]
                               ? format_text(buf, sizeof buf, "waiting for the job %s", d->awaited_job)
                               : describe_activity(d, buf);

    if (p->began_ns == 0)
        p->began_ns = d->now_ns;
    if (d->kill.answered_ns > p->answered_ns && d->snapshot != 0)
        print_line(
            d, p,
            FORMAT(128, "snapshot %" PRIu64 " has the files from before this forced stop", d->snapshot));
    p->answered_ns = d->kill.answered_ns;
    for (size_t i = 0; i < d->count; i++) {
        if (d->hosts[i].result != p->results[i] && d->now_ns != p->began_ns)
            print_line(d, p, FORMAT(128, "%s: %s", d->hosts[i].name, result_names[d->hosts[i].result]));
        p->results[i] = d->hosts[i].result;
    }
    if (d->ended)
        return;
    if (d->returning && !p->returning && d->hosts[0].result != DRILL_FAILED)
        print_line(d, p,
                   FORMAT(1024, "returning to %s, because %s. Ctrl-C now ends at once", d->hosts[0].name,
                          d->reason));
    p->returning = d->returning;
    if (activity[0] && (strcmp(activity, p->activity) != 0 || d->now_ns - p->printed_ns >= REPEAT_NS))
        print_line(d, p, activity);
    snprintf(p->activity, sizeof p->activity, "%s", activity);
}

static const char *verdict(const struct drill *d)
{
    return drill_passed(d) ? "passed" : drill_count(d, DRILL_FAILED) > 0 ? "failed" : "interrupted";
}

static void print_summary(const struct drill *d)
{
    const char *first = d->hosts[0].name;
    bool bad_start = false;

    printf("Drill %s%s%s.\n", verdict(d), d->reason[0] ? ": " : "", d->reason);
    print_untested(d, stdout);
    for (const struct drill_host *h = d->hosts; h < d->hosts + d->count; h++)
        if (find_advice(h))
            printf("%s: %s\n", h->name, find_advice(h));
    if (d->unstopped)
        printf("%s keeps the lease, and NO member leads, until its stop is confirmed. Act there now: end "
               "what is left of the controller, and remove its pid file. It then starts again.\n",
               d->kill.host->name);
    else if (drill_returned(d))
        printf("%s leads, as before.\n", first);
    else if (d->leader[0])
        printf(advise("%s leads, NOT %s. To go back%s: {switchover --to %s}\n"), d->leader, first,
               d->hosts[0].result == DRILL_FAILED ? " after a repair" : "", first);
    else
        printf(advise("It is NOT known that a controller runs. See: {check}\n"));
    for (const struct drill_host *h = d->hosts; h < d->hosts + d->count; h++)
        bad_start = bad_start || (h->moved && h->result == DRILL_FAILED);
    if ((bad_start || d->hosts[0].stop.snapshot != 0) && d->snapshot != 0)
        printf(advise("If a %s has damaged the files: {files restore %" PRIu64 "}\n"),
               d->force_stop ? "crash" : "failed host", d->snapshot);
}

int drill_print_table(const struct drill *d)
{
    static const char *const titles[] = {"HOST", "RESULT", "DOWNTIME", "COMMENT"};
    static const int flags[] = {0, 0, SCOLS_FL_RIGHT, 0};
    struct libscols_table *table = listing_new_table(stdout);
    bool ok = table != NULL;

    for (size_t c = 0; ok && c < ARRAY_SIZE(titles); c++)
        ok = scols_table_new_column(table, titles[c], 0, flags[c]) != NULL;
    for (size_t i = 0; ok && i < d->count; i++) {
        const struct drill_host *h = nth_host(d, i);
        char span[HANDOVER_SPAN_SIZE], comment[2 * DRILL_TEXT_SIZE];
        const char *downtime = h->downtime_ms != 0 ? handover_format_span(h->downtime_ms, false, span) : "-";
        const char *cells[] = {h->name, result_names[h->result], downtime, describe_result(h, comment)};
        struct libscols_line *line = scols_table_new_line(table, NULL);

        for (size_t c = 0; ok && c < ARRAY_SIZE(cells); c++)
            ok = line && listing_set_cell(line, c, cells[c]) == 0;
    }
    ok = ok && scols_print_table(table) == 0;
    scols_unref_table(table);
    print_summary(d);
    return ok ? CLI_OK : CLI_FAILED;
}

static json_t *positive_or_null(uint64_t value)
{
    return value != 0 ? json_integer((json_int_t)value) : json_null();
}

static const char *text_or_null(const char *text)
{
    return text[0] ? text : NULL;
}

static json_t *describe_forced_stop(const struct drill_host *h)
{
    if (h->stop.verdict == VERDICT_NONE)
        return json_null();
    return json_pack("{s:s, s:s, s:o, s:s?}", "verdict", drill_verdict_code(h->stop.verdict), "detail",
                     h->stop.text, "snapshot", positive_or_null(h->stop.snapshot), "advice", find_advice(h));
}

int drill_print_json(const struct drill *d, const char *lease, uint64_t worst_outage_ns)
{
    json_auto_t *hosts = json_array();

    for (size_t i = 0; i < d->count; i++) {
        const struct drill_host *h = nth_host(d, i);
        char comment[2 * DRILL_TEXT_SIZE];
        json_t *host =
            json_pack("{s:s, s:s, s:b, s:o, s:s?}", "member", h->name, "result", result_names[h->result],
                      "moved", h->moved, "downtime_ms", positive_or_null(h->downtime_ms), "reason",
                      h->reason[0] ? describe_result(h, comment) : NULL);

        if (d->force_stop)
            json_object_set_new(host, "forced_stop", describe_forced_stop(h));
        if (json_array_append_new(hosts, host) != 0)
            return CLI_FAILED;
    }
    return output_json(stdout,
                       json_pack("{s:s, s:s, s:s?, s:s, s:s?, s:b, s:o, s:I, s:s?, s:O}", "lease", lease,
                                 "result", verdict(d), "reason", text_or_null(d->reason), "began_on",
                                 d->hosts[0].name, "leader", text_or_null(d->leader), "returned",
                                 drill_returned(d), "snapshot", positive_or_null(d->snapshot),
                                 "worst_outage_ms", (json_int_t)(worst_outage_ns / LEASE_NS_PER_MS),
                                 "untested_units", d->unprobed_units, "hosts", hosts));
}
