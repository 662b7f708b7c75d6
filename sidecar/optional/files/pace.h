#pragma once
/* How often snapshots are taken, and the limit on the rate at which they are stored. Pure. */

#include <stdint.h>

struct sync_pace {
    uint64_t paid_until_ns; /* when the bytes sent so far are paid for, at the allowed rate */
    uint64_t busy_until_ns; /* when the delays after the recent snapshots end, added up */
};

/* The earliest time at which a snapshot that sends @bytes may be stored. */
uint64_t pace_allowed_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);
void pace_note_commit(struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);

/* A routine snapshot of @bytes, first scanned at @scan_ns, is stored. Returns when the next may begin. */
uint64_t pace_next_scan_ns(struct sync_pace *pace, uint64_t bytes, uint64_t scan_ns);
