#include "daemon/controller/late_fence.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/controller/guardian.h"
#include "daemon/history.h"
#include "daemon/web/notifications.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define TENTH_NS (NS_PER_S / 10)

static void raise_alarm(struct late_fence *f, uint64_t epoch, uint64_t at_ms, const char *text)
{
    struct statement_event event = {
        .at_ms = at_ms, .epoch = epoch, .what = "late-fence", .reason = text, .alarm = true};

    log_error("late-fence", "The fence has outlasted the lease, so two controllers may have run",
              advise("Check the controller's data, and make the fence hook kill at once. Then run {alarm "
                     "ack} --reason TEXT"),
              "lease=%s member=%s epoch=%" PRIu64 " reason=%s", f->ctx->config->name, f->ctx->config->member,
              epoch, LOG_QUOTE(text));
    f->ctx->counters.late_fences++;
    history_add(f->uses.history, &event);
    notifications_queue_alarm(f->uses.notifications, &event);
}

static void report_late_stop(struct late_fence *f, uint64_t epoch, uint64_t at_ms, uint64_t late_ns)
{
    uint64_t tenths = late_ns / TENTH_NS + 1;

    raise_alarm(f, epoch, at_ms,
                FORMAT(ROWS_TEXT_MAX,
                       "the fence outlasted the lease, so two controllers may have run for up to %" PRIu64
                       ".%" PRIu64 " s",
                       tenths / 10, tenths % 10));
}

/*
 * Raises the alarm if the stop is still unconfirmed one ttl after the lease has ended. The confirmation may
 * never come. Without that delay, a slow stop would raise both this alarm and that of report_late_stop().
 */
static void report_if_overdue(struct late_fence *f, bool overdue)
{
    if (!overdue || f->stop.overdue_since_ns == 0)
        f->stop.overdue_since_ns = overdue ? f->ctx->clocks.boot_ns : 0;
    if (!overdue || f->stop.overdue_reported ||
        f->ctx->clocks.boot_ns - f->stop.overdue_since_ns < f->ctx->config->timing.ttl_ns)
        return;
    f->stop.overdue_reported = true;
    raise_alarm(f, f->stop.epoch, clocks_wall_ms(),
                "the lease has ended, and the stop is still not confirmed, so two controllers may run");
}

/*
 * R7.8: handles a stop that the previous sidecar left unconfirmed. That sidecar's guardian still tries to
 * kill the controller, and measures how long the controller outlives the lease. We may still renew the lease,
 * so we pass each new deadline to that guardian in a file.
 */
static void follow_inherited_fence(struct late_fence *f)
{
    const struct lease *l = f->ctx->lease;

    if (guardian_predecessor(f->uses.guardian) != 0 && l->holding &&
        l->deadline_ns > f->stop.kept_deadline_ns) {
        f->stop.kept_deadline_ns = l->deadline_ns;
        fsio_replace_printf(FSIO_PATH(f->ctx->config->run_dir, RUN_KEPT_UNTIL), 0600, "%" PRIu64 "\n",
                            f->ctx->clocks.boot_ns + l->deadline_ns - f->ctx->clocks.fast_ns);
    }
    f->stop.epoch = l->epoch_started ?: l->guardian.epoch;
    report_if_overdue(f, l->now.fast_ns >= max_u64(l->deadline_ns, l->holding ? 0 : l->disk.deadline_ns));
}

static void log_if_exit_waits(struct late_fence *f)
{
    const struct lease *l = f->ctx->lease;

    if (!l->shutting_down || !l->holding || l->stop.phase != LEASE_STOP_FENCE || f->stop.exit_logged)
        return;
    f->stop.exit_logged = true;
    log_warning("stopping",
                "The sidecar keeps the lease until the stop is confirmed, or until it is killed. After a "
                "restart, the next sidecar keeps it. Otherwise another host starts a second controller",
                "If this lasts, stop the controller by hand", "lease=%s", f->ctx->config->name);
}

/*
 * Writes the lease's end into the memory shared with the guardian, and raises the alarm if the controller
 * stops after that time. This function uses only a deadline that the database has confirmed. A deadline saved
 * in state_dir would cause false alarms: it is earlier than the lease's real end, and the controller has
 * usually stopped already.
 */
void late_fence_update(struct late_fence *f)
{
    const struct lease *l = f->ctx->lease;
    struct page *page = guardian_page(f->uses.guardian);

    log_if_exit_waits(f);
    if (l->stop.required && l->stop.phase == LEASE_STOP_FENCE &&
        (l->role == LEASE_BOOT || l->reason == LEASE_REASON_RESUME)) {
        follow_inherited_fence(f);
        return;
    }
    if (l->holding && l->deadline_ns != 0 && l->guardian.armed && !l->controller.stopped) {
        if (f->stop.epoch == 0)
            atomic_store(&page->found_stopped_ns, 0);
        f->stop.epoch = l->guardian.epoch;
        atomic_store(&page->lease_end_ns, f->ctx->clocks.boot_ns + l->deadline_ns - f->ctx->clocks.fast_ns);
    }
    uint64_t late_ns = page_late_ns(page);

    if (!l->controller.stopped) {
        report_if_overdue(f, late_ns != 0);
        return;
    }
    if (late_ns != 0)
        report_late_stop(f, f->stop.epoch, clocks_wall_ms(), late_ns);
    atomic_store(&page->lease_end_ns, 0);
    f->stop = (struct watched_stop){};
}

void late_fence_report_record(struct late_fence *f)
{
    const char *path = FSIO_PATH(f->ctx->config->state_dir, PAGE_LATE_FILE);
    uint64_t epoch, at_ms, late_ns;
    char text[128];

    if (guardian_predecessor(f->uses.guardian) != 0)
        return;
    unlink(FSIO_PATH(f->ctx->config->run_dir, RUN_KEPT_UNTIL));
    if (fsio_read(path, text, sizeof text, NULL) < 0)
        return;
    unlink(path);
    if (sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64, &epoch, &at_ms, &late_ns) == 3)
        report_late_stop(f, epoch, at_ms, late_ns);
}

void late_fence_note_takeover(struct late_fence *f)
{
    strcpy(f->lost_holder.name, f->ctx->lease->claim.previous);
    f->lost_holder.epoch = f->ctx->lease->claim.expected.epoch;
}

/*
 * R5.15: raises the alarm for the previous holder if its heartbeats have stopped, and the last one shows an
 * unconfirmed stop. A holder that is alive raises the alarm itself.
 */
void late_fence_observe_members(struct late_fence *f)
{
    const struct lease *l = f->ctx->lease;
    struct lost_holder *lost = &f->lost_holder;

    if (!lost->name[0] || l->role == LEASE_ACQUIRING)
        return;
    const struct rows_member *m = client_member_info(f->ctx->client, lost->name);

    if (m && l->epoch_started > lost->epoch && rows_member_reason(m) == ROWS_REASON_UNSTOPPED) {
        if (!rows_member_silent(m, f->ctx->config->timing.ttl_ns / LEASE_NS_PER_MS, &l->row))
            return;
        raise_alarm(f, lost->epoch, clocks_wall_ms(),
                    FORMAT(ROWS_TEXT_MAX,
                           "the controller may still run on %s: its sidecar is gone, and its stop is still "
                           "not confirmed",
                           lost->name));
    }
    lost->name[0] = '\0';
}
