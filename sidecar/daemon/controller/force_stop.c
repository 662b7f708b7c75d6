#include "daemon/controller/force_stop.h"

#include "daemon/controller/guardian.h"
#include "daemon/event_queue.h"
#include "daemon/files/sync_child.h"
#include "daemon/requests.h"
#include "daemon/sidecar.h"
#include "database/sql/drill.h"
#include "optional/files/local.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/utf8.h"

#define TEXT_SIZE (ROWS_TEXT_MAX + 1)

#define EXIT_SYNTAX  2   /* a shell's exit code for a syntax error */
#define EXIT_TIMEOUT 124 /* from timeout(1). Higher codes: the command could not be run, or was killed */

static bool syncs(const struct sidecar *sc)
{
    return sc->config->sync.count > 0 && sync_child_status(&sc->sync)->state != SYNC_STATE_OFF;
}

void force_stop_begin(struct sidecar *sc)
{
    sc->force_stop = (struct force_stop){.phase = FORCE_STOP_STORING, .since_ns = clocks_boot_ns()};
    if (syncs(sc))
        local_notify_worker(sc->config->run_dir, SYNC_FIFO_PUSH); /* if no worker runs, the drill times out */
}

static bool refuse(char outcome[TEXT_SIZE], const char *why, const char *detail)
{
    utf8_copy(outcome, TEXT_SIZE, FORMAT(512, "refused: nothing was killed, because %s%s", why, detail));
    return true;
}

static bool leads_undisturbed(const struct sidecar *sc)
{
    const struct lease *l = &sc->lease;
    const struct rows_request *q = requests_current(&sc->requests);

    return l->role == LEASE_LEADER && l->own.epoch == q->epoch &&
           strcmp(q->target, sc->config->member) == 0 && !l->handover.active && l->election.fit &&
           l->guardian.up && !lease_stalled(l);
}

static bool stop_once_stored(struct sidecar *sc, char outcome[TEXT_SIZE])
{
    static const char no_snapshot[] = "no whole snapshot was stored. ";
    const struct sync_status *files = sync_child_status(&sc->sync);
    const struct lease_event e = {
        .type = LEASE_EVENT_REQUEST,
        .request = {.id = requests_current_id(&sc->requests), .kind = LEASE_REQUEST_RESTART, .forced = true}};
    struct force_stop *f = &sc->force_stop;
    bool answered = files->request_ns >= f->since_ns;

    if (!leads_undisturbed(sc))
        return refuse(outcome, "the controller might not start here again. ", advise("See {check}"));
    if (syncs(sc)) {
        if (!answered && clocks_boot_ns() - f->since_ns < LEASE_FLUSH_NS)
            return false;
        if (!answered || !files->request_ok)
            return refuse(outcome, no_snapshot,
                          files->problem.text[0] ? files->problem.text : advise("See {files}"));
        if (files->torn)
            return refuse(outcome, no_snapshot, advise("The files keep changing: see {files}"));
        f->snapshot = files->snapshot;
    }
    f->phase = FORCE_STOP_ASKED;
    f->since_ns = clocks_boot_ns();
    f->fences = atomic_load(&guardian_page(&sc->guardian)->fences);
    event_queue_push(&sc->events, &e);
    return false;
}

/* ---- the verdict ---- */

/*
 * Is the fence hook itself faulty? An ordinary failure does not count. The guardian kills the controller
 * before the hook runs, so a correct hook may find nothing to kill, and fail, as pkill does.
 */
static bool is_broken(const struct page_hook *fence)
{
    return fence->outcome == HOOK_NOT_RUN || fence->script_error || fence->code == EXIT_SYNTAX ||
           fence->code >= EXIT_TIMEOUT;
}

static enum drill_verdict classify_fence(const struct page_fence *f, bool in_time)
{
    if (f->fence.outcome == HOOK_TIMED_OUT)
        return VERDICT_FENCE_SLOW;
    if (is_broken(&f->fence))
        return VERDICT_FENCE_BROKEN;
    if (f->check.outcome == HOOK_TIMED_OUT)
        return VERDICT_CHECK_SLOW;
    if (f->check.outcome != HOOK_STOPPED)
        return f->check.outcome == HOOK_OK ? VERDICT_RUNNING : VERDICT_CHECK_FAILED;
    if (!f->confirmed)
        return VERDICT_LEFTOVER;
    return in_time ? VERDICT_PASSED : VERDICT_LATE;
}

static const char *describe_hook(const struct page_hook *h, char ret[TEXT_SIZE])
{
    if (h->outcome == HOOK_NOT_RUN)
        return "could not be run";
    return format_text(ret, TEXT_SIZE, "%s after %" PRIu64 " ms",
                       h->outcome == HOOK_TIMED_OUT ? "timed out" : FORMAT(16, "exit %d", h->code),
                       h->took_ns / NS_PER_MS);
}

static void report_verdict(const struct sidecar *sc, char outcome[TEXT_SIZE])
{
    const struct page_fence *f = &guardian_page(&sc->guardian)->last_fence;
    uint64_t took_ns = sub_u64(f->ended_ns, sc->force_stop.since_ns);
    uint64_t budget_ns = guardian_page(&sc->guardian)->config.kill_budget_ns;
    struct drill_answer a = {.verdict = classify_fence(f, took_ns <= budget_ns),
                             .snapshot = sc->force_stop.snapshot,
                             .hooks = config_fence_digest(sc->config)};
    const struct page_hook *blamed = a.verdict == VERDICT_CHECK_FAILED ? &f->check : &f->fence;
    const char *line = blamed->outcome != HOOK_OK || blamed->script_error ? blamed->line : "";
    char fence[TEXT_SIZE], check[TEXT_SIZE];

    format_text(a.text, sizeof a.text, "%" PRIu64 " ms of kill_budget %s (fence: %s; check: %s)%s%s",
                took_ns / NS_PER_MS, FORMAT_DURATION(budget_ns), describe_hook(&f->fence, fence),
                describe_hook(&f->check, check), line[0] ? ": " : "", line);
    drill_answer_encode(&a, outcome);
    log_emit(a.verdict == VERDICT_PASSED ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, "request",
             "A drill has tested the fence", NULL, "lease=%s outcome=%s", sc->config->name,
             LOG_QUOTE(outcome));
}

static bool advance(struct sidecar *sc, char outcome[TEXT_SIZE])
{
    struct force_stop *f = &sc->force_stop;

    if (f->phase == FORCE_STOP_STORING)
        return stop_once_stored(sc, outcome);
    if (f->phase == FORCE_STOP_ASKED && sc->lease.role != LEASE_LEADER) {
        if (!sc->lease.restart.forced)
            return refuse(outcome, "another stop came first. ", advise("See {history}"));
        f->phase = FORCE_STOP_FENCING;
    }
    if (f->phase != FORCE_STOP_FENCING || atomic_load(&guardian_page(&sc->guardian)->fences) == f->fences)
        return false;
    report_verdict(sc, outcome);
    return true;
}

bool force_stop_advance(struct sidecar *sc, char ret_outcome[ROWS_TEXT_MAX + 1])
{
    bool ended = advance(sc, ret_outcome);

    if (ended)
        sc->force_stop.phase = FORCE_STOP_NONE;
    return ended;
}
