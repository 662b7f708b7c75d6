#pragma once
/*
 * Keeps the last steps in memory, so they can be saved if the core reaches an invalid state.
 *
 * The ring has two halves. Each is a segment that starts with a full state. When one half is full, the other
 * is overwritten. So at least half of the ring can always be replayed. No allocation; only ring_save() does
 * I/O. Thread: the loop's.
 */
#include "lease/trace/format.h"

#define RING_HALF_SIZE 65536
#define RING_MIN_FREE  16384 /* a half with less free space counts as full, so the next step should fit */

struct ring {
    char lease[LEASE_NAME_MAX + 1];
    struct {
        size_t length;
        char text[RING_HALF_SIZE];
    } halves[2];
    unsigned newest_half;
};

/* @state is the core's state before its first step. */
void ring_init(struct ring *ring, const char *lease, const struct lease *state);

/* Appends a step's text. @after is the state after that step, in case a new segment must begin. */
void ring_put(struct ring *ring, const char *text, size_t length, const struct lease *after);

/* Records that a step is missing because its text was too long. Begins a new segment with @after. */
void ring_put_gap(struct ring *ring, const struct lease *after);

/* A line of the ring, without its newline. */
struct ring_line {
    const char *text;
    size_t length;
};

/* Gets up to @count last lines, oldest first. Returns their number. */
unsigned ring_last_lines(const struct ring *ring, unsigned count, struct ring_line *ret_lines);

/* The assertion that has failed in the core. */
struct ring_assertion {
    const struct lease_event *event; /* the current step; NULL: outside a step */
    const char *expression, *file;
    int line;
};

/* Writes both halves, oldest first, and the assertion at the end. 0 or negative errno. */
int ring_save(const struct ring *ring, const struct ring_assertion *assertion, const char *path);
