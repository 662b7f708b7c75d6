#pragma once
/* The limit on the rate at which snapshots are stored. Pure. */

#include <stdint.h>

struct sync_pace {
    uint64_t paid_until_ns; /* the rate is used up until then */
};

/* From when a snapshot that sends @bytes may be stored. */
uint64_t pace_allowed_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);
void pace_note_commit(struct sync_pace *pace, uint64_t bytes, uint64_t now_ns);
