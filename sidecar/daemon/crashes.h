#pragma once
/* Writes each crash of the controller into the history, and reads those of all members for the metrics. */
#include <stdint.h>

#include "db/client/client.h"
#include "db/report/crash_loop.h"

struct node;

struct crashes {
    uint64_t failed_epoch; /* of a failed controller whose stop is not confirmed yet; 0: none */
    enum lease_reason failed_reason;

    struct crash_loop loop;              /* as last read */
    uint64_t queried_epoch, known_epoch; /* the highest epoch at the last query, and at the last good one */
    unsigned ticks;
};

/* Call it for each note of the core. @at_ms is the note's wall time. */
void crashes_detect_and_report(struct node *node, const struct lease_command *note, uint64_t at_ms);
void crashes_query_if_due(struct node *node); /* once a second */
void crashes_store_crash_loop(struct node *node, const struct client_answer *answer);
