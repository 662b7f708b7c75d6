#pragma once
/* The history in the database: adds events, and removes old ones. */
#include <stdbool.h>
#include <stdint.h>

#include "http/dashboard.h"

struct node;

struct history {
    uint64_t last_number; /* numbered so far */
    unsigned prune_ticks; /* counts while this member leads */
    struct dashboard_events recent;
};

void history_add(struct node *node, struct statement_event *event); /* sets its number */
void history_log_if_refused(struct node *node, const struct client_answer *answer);
void history_prune_if_due(struct node *node); /* once a second */
void history_continue_pruning(struct node *node, const struct client_answer *answer);
