#pragma once
/* The status of this sidecar: for status.json, HTTP and the service manager. */
#include <stdbool.h>
#include <stdint.h>

#include "db/rows.h"

struct node;

struct status {
    char service_text[ROWS_TEXT_MAX + 64]; /* as last sent to the service manager */
    uint64_t stall_max_ns, stall_own_max_ns;
};

void status_write(struct node *node);
void status_measure(struct node *node); /* notes the longest stall of the loop */

/* Why this member does not lead. The result may point into @buf. */
const char *status_why_not(const struct node *node, char *buf, size_t size);
