#include "daemon/controller/force_stop.h"

#include "daemon/controller/guardian.h"
#include "daemon/files/sync_child.h"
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

static bool syncs(const struct force_stop *fs)
{
    return fs->ctx->config->sync.count > 0 && sync_child_status(fs->uses.sync)->state != SYNC_STATE_OFF;
}

void force_stop_begin(struct force_stop *fs, const struct rows_request *request)
{
    fs->request = request;
    fs->phase = FORCE_STOP_STORING;
    fs->since_ns = clocks_boot_ns();
    fs->snapshot = 0;
    if (syncs(fs))
        local_notify_worker(fs->ctx->config->run_dir,
                            SYNC_FIFO_PUSH); /* if no worker runs, the drill times out */
}

static bool refuse(char outcome[TEXT_SIZE], const char *why, const char *detail)
{
    utf8_copy(outcome, TEXT_SIZE, FORMAT(512, "refused: nothing was killed, because %s%s", why, detail));
    return true;
}

static bool leads_undisturbed(const struct force_stop *fs)
{
    const struct lease *l = fs->ctx->lease;
    const struct rows_request *q = fs->request;

    return l->role == LEASE_LEADER && l->own.epoch == q->epoch &&
           strcmp(q->target, fs->ctx->config->member) == 0 && !l->handover.active && l->election.fit &&
           l->guardian.up && !lease_stalled(l);
}

static bool stop_once_stored(struct force_stop *fs, char outcome[TEXT_SIZE])
{
    static const char no_snapshot[] = "no whole snapshot was stored. ";
    const struct sync_status *files = sync_child_status(fs->uses.sync);
    const struct lease_event e = {
        .type = LEASE_EVENT_REQUEST,
        .request = {.id = fs->request->id, .kind = LEASE_REQUEST_RESTART, .forced = true}};
    bool answered = files->request_ns >= fs->since_ns;

    if (!leads_undisturbed(fs))
        return refuse(outcome, "the controller might not start here again. ", advise("See {check}"));
    if (syncs(fs)) {
        if (!answered && clocks_boot_ns() - fs->since_ns < LEASE_FLUSH_NS)
            return false;
        if (!answered || !files->request_ok)
            return refuse(outcome, no_snapshot,
                          files->problem.text[0] ? files->problem.text : advise("See {files}"));
        if (files->torn)
            return refuse(outcome, no_snapshot, advise("The files keep changing: see {files}"));
        fs->snapshot = files->snapshot;
    }
    fs->phase = FORCE_STOP_ASKED;
    fs->since_ns = clocks_boot_ns();
    fs->fences = atomic_load(&guardian_page(fs->uses.guardian)->fences);
    event_queue_push(&fs->ctx->events, &e);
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

static void report_verdict(const struct force_stop *fs, char outcome[TEXT_SIZE])
{
    const struct page_fence *f = &guardian_page(fs->uses.guardian)->last_fence;
    uint64_t took_ns = sub_u64(f->ended_ns, fs->since_ns);
    uint64_t budget_ns = guardian_page(fs->uses.guardian)->config.kill_budget_ns;
    struct drill_answer a = {.verdict = classify_fence(f, took_ns <= budget_ns),
                             .snapshot = fs->snapshot,
                             .hooks = config_fence_digest(fs->ctx->config)};
    const struct page_hook *blamed = a.verdict == VERDICT_CHECK_FAILED ? &f->check : &f->fence;
    const char *line = blamed->outcome != HOOK_OK || blamed->script_error ? blamed->line : "";
    char fence[TEXT_SIZE], check[TEXT_SIZE];

    format_text(a.text, sizeof a.text, "%" PRIu64 " ms of kill_budget %s (fence: %s; check: %s)%s%s",
                took_ns / NS_PER_MS, FORMAT_DURATION(budget_ns), describe_hook(&f->fence, fence),
                describe_hook(&f->check, check), line[0] ? ": " : "", line);
    drill_answer_encode(&a, outcome);
    log_emit(a.verdict == VERDICT_PASSED ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, "request",
             "A drill has tested the fence", NULL, "lease=%s outcome=%s", fs->ctx->config->name,
             LOG_QUOTE(outcome));
}

static bool advance(struct force_stop *fs, char outcome[TEXT_SIZE])
{
    if (fs->phase == FORCE_STOP_STORING)
        return stop_once_stored(fs, outcome);
    if (fs->phase == FORCE_STOP_ASKED && fs->ctx->lease->role != LEASE_LEADER) {
        if (!fs->ctx->lease->restart.forced)
            return refuse(outcome, "another stop came first. ", advise("See {history}"));
        fs->phase = FORCE_STOP_FENCING;
    }
    if (fs->phase != FORCE_STOP_FENCING ||
        atomic_load(&guardian_page(fs->uses.guardian)->fences) == fs->fences)
        return false;
    report_verdict(fs, outcome);
    return true;
}

bool force_stop_advance(struct force_stop *fs, char ret_outcome[ROWS_TEXT_MAX + 1])
{
    bool ended = advance(fs, ret_outcome);

    if (ended)
        fs->phase = FORCE_STOP_NONE;
    return ended;
}
