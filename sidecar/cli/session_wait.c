#include "cli/session_wait.h"

#include "database/link/answer.h"
#include "util/macro.h"

#define PAUSE_MIN_NS  (10 * NS_PER_MS)
#define PAUSE_DIVISOR 8        /* a pause adds at most this part to the time that was waited */
#define RETRY_MAX_NS  NS_PER_S /* the pause grows with each failure */
#define LOOK_DIVISOR  3        /* a look gets this part of the time left */
#define LOOK_MIN_NS   NS_PER_S
#define LOOK_MAX_NS   (10 * NS_PER_S)
#define GRACE_MIN_NS  (500 * NS_PER_MS)

/* The time left, and a little more, so that a read at the deadline can succeed. */
static uint64_t time_left_ns(const struct session_wait *w, uint64_t until_ns)
{
    return clocks_until_ns(until_ns) + max_u64(w->session->limit_ns / 10, GRACE_MIN_NS);
}

static void begin_look(struct session_wait *w)
{
    struct session *s = w->session;
    /* A short wait inside a longer verb must not give up on a slow node sooner than the verb would. */
    uint64_t left_ns =
        max_u64(time_left_ns(w, min_u64(w->until_ns, UINT64_MAX / 2)), clocks_until_ns(w->outer_until_ns));
    uint64_t share_ns = max_u64(LOOK_MIN_NS, min_u64(left_ns / LOOK_DIVISOR, LOOK_MAX_NS));

    if (w->watch_ns != 0) /* a look that times out would cost the whole watch */
        session_resume(s, s->limit_ns, s->limit_ns);
    else
        session_resume(s, min_u64(left_ns, s->limit_ns), min_u64(left_ns, share_ns));
    w->looked_ns = clocks_boot_ns();
}

static bool may_retry(const struct session_wait *w, uint64_t now_ns)
{
    const struct session *s = w->session;

    if (s->use == SESSION_ADMIN || blocking_error(s->db)->of_write)
        return false;
    if (answer_login_refused(blocking_error(s->db)->error)) /* more tries could block the sidecars' account */
        return false;
    if (w->watch_ns != 0)
        return w->failures < s->config->endpoint_count;
    return now_ns < w->until_ns && now_ns - w->well_ns < s->limit_ns;
}

bool session_wait_next(struct session_wait *w)
{
    struct session *s = w->session;
    uint64_t now_ns = clocks_boot_ns();

    if (w->began_ns == 0) {
        w->began_ns = w->well_ns = now_ns;
        w->outer_until_ns = now_ns + blocking_time_left_ns(s->db);
        w->is_first = true;
        if (blocking_has_failed(s->db)) /* from before the wait, so no look can make up for it */
            return false;
        begin_look(w);
        return true;
    }
    uint64_t pause_ns = min_u64(w->step_ns, max_u64(PAUSE_MIN_NS, (now_ns - w->began_ns) / PAUSE_DIVISOR));

    blocking_keep_error(s->db, blocking_error(s->db)); /* in a look, a missing table is a failure, too */
    if (blocking_has_failed(s->db)) {
        if (!may_retry(w, now_ns))
            return false;
        session_abandon(s);
        blocking_take_error(s->db);
        w->failures++;
        w->is_first = true;
        if (w->watch_ns != 0)
            w->until_ns = UINT64_MAX;
        pause_ns = min_u64(w->failures * w->step_ns, RETRY_MAX_NS);
    } else {
        if (w->watch_ns != 0 && w->is_first)
            w->until_ns = now_ns + w->watch_ns;
        if ((w->watch_ns != 0 ? w->looked_ns : now_ns) >= w->until_ns)
            return false;
        w->well_ns = now_ns;
        w->is_first = false;
    }
    wait_pause(min_u64(pause_ns, clocks_until_ns(w->until_ns)));
    begin_look(w);
    return true;
}

void session_wait_end(struct session_wait *w)
{
    struct session *s = w->session;

    blocking_set_timeout(s->db, w->watch_ns != 0
                                    ? s->limit_ns
                                    : max_u64(clocks_until_ns(w->outer_until_ns), time_left_ns(w, 0)));
}
