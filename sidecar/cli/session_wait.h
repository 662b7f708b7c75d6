#pragma once
/*
 * How a verb waits for a condition in the database. Each pass of the loop is a *look*:
 *
 *     SESSION_WAIT (wait, s, until_ns, POLL_NS)
 *         if (blocking_read_members(s->db, false, lease, &members) == BLOCKING_OK && is_done(&members))
 *             return CLI_OK;
 *     return session_require_reads(s, "cannot read the members") ?: CLI_TIMEOUT;
 *
 * After a failed read, the next look has a new connection, if possible to another endpoint. The wait ends at
 * its deadline, after a failed write or a refused login, or once reads have failed for the session's whole
 * time limit. The failure of its last look stays kept.
 *
 * Each look has a time limit of its own, so that a silent node leaves time for another one. The first looks
 * follow each other quickly. After the loop, the connection has its earlier deadline again, or a short time
 * for a last read.
 */
#include "cli/session.h"
#include "util/wait.h"

struct session_wait {
    uint64_t until_ns; /* on clocks_boot_ns(). A look may move it */
    uint64_t step_ns;  /* the longest pause */
    uint64_t watch_ns; /* 0: this is no watch */
    bool is_first;     /* this look is the first, or follows a failed one: forget what was seen before */
    unsigned failures; /* of earlier looks */

    /* For session_wait.c. */
    struct session *session;
    uint64_t began_ns, looked_ns, well_ns, outer_until_ns;
};

// NOLINTBEGIN(bugprone-macro-parentheses): they declare @wait
#define SESSION_WAIT(wait, s, until, step)                                                                   \
    for (_cleanup_(session_wait_end) struct session_wait wait = {until, step, .session = s};                 \
         session_wait_next(&wait);)

/*
 * A watch proves that nothing has happened. Its last look begins @length after its first one has ended, and
 * a failed look begins it anew. It gives up once each endpoint could have failed. To begin it anew yourself,
 * set is_first.
 */
#define SESSION_WATCH(wait, s, length, step)                                                                 \
    for (_cleanup_(session_wait_end) struct session_wait wait = {0, step, length, .session = s};             \
         session_wait_next(&wait);)
// NOLINTEND(bugprone-macro-parentheses)

/* For those macros. */
bool session_wait_next(struct session_wait *wait);
void session_wait_end(struct session_wait *wait);
