#include "daemon/files/pauses.h"

#include <errno.h>
#include <sys/socket.h>

#include "controller/freezer.h"
#include "daemon/controller/guardian.h"
#include "daemon/files/sync_messages.h"
#include "daemon/status/errors.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

/*
 * The controller may be frozen for SYNC_PAUSE_MAX_NS at most. The sidecar thaws it, or else the guardian
 * does. Both set their timers earlier, because they may have to wait for a CPU.
 */
#define OWN_LIMIT_NS      (SYNC_PAUSE_MAX_NS - 50 * NS_PER_MS)
#define GUARDIAN_LIMIT_NS (SYNC_PAUSE_MAX_NS - 30 * NS_PER_MS)
#define THAW_RETRY_NS     (10 * NS_PER_MS)

static void count_pause(struct pauses *p)
{
    const struct sync_pause *last = &p->last;

    p->ctx->counters.pauses.count++;
    p->ctx->counters.pauses.timeouts += last->length_ns >= OWN_LIMIT_NS;
    p->ctx->counters.pauses.total_ns += last->length_ns;
    p->ctx->counters.pauses.max_ns = max_u64(p->ctx->counters.pauses.max_ns, last->length_ns);
    p->ctx->status_due = true;
}

static void end_pause(void *userdata)
{
    struct pauses *p = userdata;

    if (p->began_ns == 0)
        return;
    p->last.result = SYNC_PAUSE_MISSED;
    if (!freezer_end(p->ctx->config->run_dir)) {
        if (!errors_throttle(p->uses.errors, "a pause of the controller cannot be ended"))
            log_error("sync", "A pause of the controller cannot be ended, retrying. This member still leads",
                      "Check the limit on open files", "lease=%s", p->ctx->config->name);
        loop_set_timer(p->ctx->loop, TIMER_PAUSE, THAW_RETRY_NS, end_pause, p);
        return;
    }
    atomic_store(&guardian_page(p->uses.guardian)->thaw_due_ns, 0);
    uint64_t by_guardian_ns = atomic_load(&guardian_page(p->uses.guardian)->thawed_ns);
    uint64_t ended_ns = by_guardian_ns > p->began_ns ? by_guardian_ns : clocks_boot_ns();

    p->last.length_ns = ended_ns - p->began_ns;
    p->allowed_ns = ended_ns + sync_pause_interval_ns(p->last.length_ns);
    p->began_ns = 0;
    count_pause(p);
}

/*
 * May the controller be frozen now? Not while it starts or stops. The guardian must run, too, because it
 * thaws the controller if the sidecar hangs.
 */
static bool may_pause(const struct pauses *p)
{
    return p->ctx->lease->role == LEASE_LEADER && !p->ctx->lease->handover.active &&
           guardian_pid(p->uses.guardian) != 0 && !guardian_is_fencing(p->uses.guardian);
}

static enum sync_pause_result begin_pause(struct pauses *p)
{
    uint64_t now_ns = clocks_boot_ns();

    if (!p->ctx->config->sync_pause || p->ctx->lease->controller.stopped)
        return SYNC_PAUSE_IMPOSSIBLE;
    if (!may_pause(p) || p->began_ns != 0 || now_ns < p->allowed_ns)
        return SYNC_PAUSE_NONE;
    atomic_store(&guardian_page(p->uses.guardian)->thaw_due_ns, now_ns + GUARDIAN_LIMIT_NS);
    guardian_wake(p->uses.guardian);
    int r = loop_set_timer(p->ctx->loop, TIMER_PAUSE, clocks_until_ns(now_ns + OWN_LIMIT_NS), end_pause, p);

    if (r >= 0)
        r = freezer_freeze(p->ctx->config->run_dir, p->ctx->cgroups.controller);
    if (r > 0) {
        p->began_ns = now_ns;
        return SYNC_PAUSE_HELD;
    }
    atomic_store(&guardian_page(p->uses.guardian)->thaw_due_ns, 0);
    if (r < 0 && !errors_throttle(p->uses.errors,
                                  FORMAT(ERRORS_TEXT_SIZE, "a pause of the controller: %s", strerror(-r))))
        log_warning("sync", "The controller cannot be paused, so files that keep changing are not stored",
                    "Check run_dir", "lease=%s error=\"%s\"", p->ctx->config->name, strerror(-r));
    return r < 0 ? SYNC_PAUSE_MISSED : SYNC_PAUSE_IMPOSSIBLE;
}

static void on_request(void *userdata)
{
    struct pauses *p = userdata;
    char request;
    ssize_t size = recv(p->socket_fd, &request, 1, MSG_DONTWAIT);

    if (size <= 0) {
        if (size == 0 || errno != EAGAIN)
            pauses_disconnect(p);
        return;
    }
    if (request == SYNC_PAUSE_BEGIN) {
        p->last.length_ns = 0;
        p->last.result = begin_pause(p);
    } else if (p->began_ns != 0) {
        bool in_time = p->last.result == SYNC_PAUSE_HELD && clocks_boot_ns() - p->began_ns < OWN_LIMIT_NS;

        end_pause(p);
        p->last.result = in_time ? SYNC_PAUSE_HELD : SYNC_PAUSE_MISSED;
    }
    if (send(p->socket_fd, &p->last, sizeof p->last, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        pauses_disconnect(p);
}

int pauses_connect(struct pauses *p)
{
    int ends[2];

    pauses_disconnect(p);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    _cleanup_(closep) int ours = ends[0], theirs = ends[1];
    int r = loop_watch(p->ctx->loop, ours, on_request, p);

    if (r < 0)
        return r;
    p->socket_fd = steal_fd(&ours);
    return steal_fd(&theirs);
}

void pauses_disconnect(struct pauses *p)
{
    end_pause(p);
    if (p->socket_fd >= 0)
        loop_unwatch(p->ctx->loop, p->socket_fd);
    closep(&p->socket_fd);
}

void pauses_update(struct pauses *p)
{
    if (p->began_ns != 0 && !may_pause(p))
        end_pause(p);
}
