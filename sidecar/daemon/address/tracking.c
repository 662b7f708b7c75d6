#include "daemon/address/tracking.h"

#include <errno.h>
#include <sys/socket.h>

#include "daemon/status/condition.h"
#include "util/format.h"
#include "util/log.h"
#include "util/thread.h"

#define STACK_SIZE ((size_t)512 * 1024)

static void *track_thread(void *userdata)
{
    const struct tracking *t = userdata;

    track_units(t->ctx->config->track_unit, t->fds[1]);
    return NULL;
}

static void log_change(const struct tracking *t)
{
    if (t->down)
        log_warning(
            "tracked-unit",
            "A tracked unit is down. This member is not eligible, and hands over if another one is ready",
            t->problem.remedy, "lease=%s why=%s", t->ctx->config->name, LOG_QUOTE(t->problem.text));
    else
        log_info("tracked-unit", "The tracked units run", NULL, "lease=%s", t->ctx->config->name);
}

static void take_report(void *userdata)
{
    struct tracking *t = userdata;
    const struct track_report *r = &t->report;
    bool was_down = t->down;

    while (recv(t->fds[0], &t->report, sizeof t->report, MSG_DONTWAIT) > 0) {
        t->unchecked = false;
        if (r->state == TRACK_UP)
            t->since_ns = 0;
        else if (t->since_ns == 0)
            t->since_ns = clocks_boot_ns();
    }
    uint64_t grace_ns =
        r->state == TRACK_DOWN ? 0 : clocks_until_ns(t->since_ns + t->ctx->config->track_grace_ns);

    t->down = r->state != TRACK_UP && grace_ns == 0;
    if (r->state != TRACK_UP && !t->down)
        loop_set_timer(t->ctx->loop, TIMER_TRACKING, grace_ns, take_report, t);
    t->problem = (struct problem){};
    if (t->down || r->state == TRACK_RESTARTING) /* a unit that reloads still serves */
        problem_set(&t->problem, "the tracked unit %s %s\n%s", r->unit, r->how,
                    r->leased
                        ? "to lead here, move the lease of that unit to this host"
                        : FORMAT(PROBLEM_TEXT_SIZE,
                                 "see systemctl status %s, and start it: galera-lease never does", r->unit));
    if (t->down != was_down)
        log_change(t);
    condition_set_each(t->ctx, CONDITION_TRACKED_UNIT, &t->problem, !r->leased);
    condition_set_each(t->ctx, CONDITION_OTHER_LEASE, &t->problem, r->leased);
}

int tracking_start(struct tracking *t)
{
    if (!t->ctx->config->track_unit[0])
        return 0;
    t->unchecked = true;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, t->fds) < 0)
        return -errno;
    int r = loop_watch(t->ctx->loop, t->fds[0], take_report, t);

    return r < 0 ? r : thread_start_detached(track_thread, t, STACK_SIZE);
}
