#pragma once
/* Tracks whether the lease row is marked, and whether all nodes reject our writes (R15). Pure. */
#include "database/client/client.h"

struct pulse_mark {
    bool ever_marked;            /* the row has had a mark, so writes must set or clear it */
    bool held;                   /* the last successful lease statement read a row that is not free */
    bool marked;                 /* that statement read a marked row ... */
    uint64_t counter;            /* ... with this version counter, which each write raises ... */
    uint64_t counter_changed_ns; /* ... which was first seen at this time */
    uint64_t last_accepted_ns;   /* when a statement last succeeded, or failed only because of a stall */
};

void pulse_mark_record_answer(struct pulse_mark *mark, const struct client_answer *answer, uint64_t now_ns);

/*
 * True if a marked row has not changed for silence_ns / 2, so that its holder may be dead. The client then
 * avoids a change of server, which would restart the wait for the lease's expiry.
 */
bool pulse_mark_is_stagnant(const struct pulse_mark *mark, uint64_t now_ns, uint64_t silence_ns);

/*
 * True if our lease statements have only been rejected for a while, as after a change of the password. The
 * client then sends no pulses. Pulses would still work on old connections, but they are meant to extend the
 * lease only in a write stall.
 */
bool pulse_mark_locked_out(const struct pulse_mark *mark, uint64_t now_ns, uint64_t silence_ns);
