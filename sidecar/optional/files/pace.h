#pragma once
/* How often snapshots are taken, and the limit on the rate at which they are stored. Pure. */

#include <stdint.h>

struct sync_pace {
    uint64_t paid_until_ns; /* when the bytes so far would all have been sent at the allowed rate */
    uint64_t busy_until_ns; /* each snapshot adds a waiting time; this is when they have all passed */
};

/* The earliest time at which a snapshot that sends @bytes may be stored. */
uint64_t pace_allowed_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);
void pace_note_commit(struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);

/*
 * Adds the waiting time that follows a stored snapshot of @bytes, and returns the earliest time for the next
 * scan of the files. @scan_ns: when the first scan for that snapshot began. Not called for urgent snapshots,
 * for which an operator, or a start or stop of the controller, has waited.
 */
uint64_t pace_next_scan_ns(struct sync_pace *pace, uint64_t bytes, uint64_t scan_ns);
