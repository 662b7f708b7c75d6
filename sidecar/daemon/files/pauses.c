#include "daemon/files/pauses.h"

#include <errno.h>
#include <sys/socket.h>

#include "controller/freezer.h"
#include "daemon/controller/guardian.h"
#include "daemon/sidecar.h"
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

static void count_pause(struct sidecar *sc)
{
    const struct sync_pause *last = &sc->pauses.last;

    sc->counters.pauses.count++;
    sc->counters.pauses.timeouts += last->length_ns >= OWN_LIMIT_NS;
    sc->counters.pauses.total_ns += last->length_ns;
    sc->counters.pauses.max_ns = max_u64(sc->counters.pauses.max_ns, last->length_ns);
    sc->status_due = true;
}

static void end_pause(void *userdata)
{
    struct sidecar *sc = userdata;
    struct pauses *p = &sc->pauses;

    if (p->began_ns == 0)
        return;
    p->last.result = SYNC_PAUSE_MISSED;
    if (!freezer_end(sc->config->run_dir)) {
        if (!errors_throttle(sc, "a pause of the controller cannot be ended"))
            log_error("sync", "A pause of the controller cannot be ended, retrying. This member still leads",
                      "Check the limit on open files", "lease=%s", sc->config->name);
        loop_set_timer(sc->loop, TIMER_PAUSE, THAW_RETRY_NS, end_pause, sc);
        return;
    }
    atomic_store(&guardian_page(&sc->guardian)->thaw_due_ns, 0);
    uint64_t by_guardian_ns = atomic_load(&guardian_page(&sc->guardian)->thawed_ns);
    uint64_t ended_ns = by_guardian_ns > p->began_ns ? by_guardian_ns : clocks_boot_ns();

    p->last.length_ns = ended_ns - p->began_ns;
    p->allowed_ns = ended_ns + sync_pause_interval_ns(p->last.length_ns);
    p->began_ns = 0;
    count_pause(sc);
}

/*
 * May the controller be frozen now? Not while it starts or stops. The guardian must run, too, because it
 * thaws the controller if the sidecar hangs.
 */
static bool may_pause(const struct sidecar *sc)
{
    return sc->lease.role == LEASE_LEADER && !sc->lease.handover.active && guardian_pid(&sc->guardian) != 0 &&
           !guardian_is_fencing(&sc->guardian);
}

static enum sync_pause_result begin_pause(struct sidecar *sc)
{
    uint64_t now_ns = clocks_boot_ns();

    if (!sc->config->sync_pause || sc->lease.controller.stopped)
        return SYNC_PAUSE_IMPOSSIBLE;
    if (!may_pause(sc) || sc->pauses.began_ns != 0 || now_ns < sc->pauses.allowed_ns)
        return SYNC_PAUSE_NONE;
    atomic_store(&guardian_page(&sc->guardian)->thaw_due_ns, now_ns + GUARDIAN_LIMIT_NS);
    guardian_wake(&sc->guardian);
    int r = loop_set_timer(sc->loop, TIMER_PAUSE, clocks_until_ns(now_ns + OWN_LIMIT_NS), end_pause, sc);

    if (r >= 0)
        r = freezer_freeze(sc->config->run_dir, sc->cgroups.controller);
    if (r > 0) {
        sc->pauses.began_ns = now_ns;
        return SYNC_PAUSE_HELD;
    }
    atomic_store(&guardian_page(&sc->guardian)->thaw_due_ns, 0);
    if (r < 0 &&
        !errors_throttle(sc, FORMAT(ERRORS_TEXT_SIZE, "a pause of the controller: %s", strerror(-r))))
        log_warning("sync", "The controller cannot be paused, so files that keep changing are not stored",
                    "Check run_dir", "lease=%s error=\"%s\"", sc->config->name, strerror(-r));
    return r < 0 ? SYNC_PAUSE_MISSED : SYNC_PAUSE_IMPOSSIBLE;
}

static void on_request(void *userdata)
{
    struct sidecar *sc = userdata;
    struct pauses *p = &sc->pauses;
    char request;
    ssize_t size = recv(p->socket_fd, &request, 1, MSG_DONTWAIT);

    if (size <= 0) {
        if (size == 0 || errno != EAGAIN)
            pauses_disconnect(sc);
        return;
    }
    if (request == SYNC_PAUSE_BEGIN) {
        p->last.length_ns = 0;
        p->last.result = begin_pause(sc);
    } else if (p->began_ns != 0) {
        bool in_time = p->last.result == SYNC_PAUSE_HELD && clocks_boot_ns() - p->began_ns < OWN_LIMIT_NS;

        end_pause(sc);
        p->last.result = in_time ? SYNC_PAUSE_HELD : SYNC_PAUSE_MISSED;
    }
    if (send(p->socket_fd, &p->last, sizeof p->last, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        pauses_disconnect(sc);
}

int pauses_connect(struct sidecar *sc)
{
    int ends[2];

    pauses_disconnect(sc);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    _cleanup_(closep) int ours = ends[0], theirs = ends[1];
    int r = loop_watch(sc->loop, ours, on_request, sc);

    if (r < 0)
        return r;
    sc->pauses.socket_fd = steal_fd(&ours);
    return steal_fd(&theirs);
}

void pauses_disconnect(struct sidecar *sc)
{
    end_pause(sc);
    if (sc->pauses.socket_fd >= 0)
        loop_unwatch(sc->loop, sc->pauses.socket_fd);
    closep(&sc->pauses.socket_fd);
}

void pauses_update(struct sidecar *sc)
{
    if (sc->pauses.began_ns != 0 && !may_pause(sc))
        end_pause(sc);
}
