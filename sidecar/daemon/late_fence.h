#pragma once
/* The alarm for a stop that was not confirmed before the lease ended (R5.14). */
#include <stdbool.h>
#include <stdint.h>

struct node;

struct late_fence {
    uint64_t epoch;            /* of the controller that may run; 0: none */
    uint64_t overdue_since_ns; /* when we first saw its lease ended; 0: it has not */
    bool overdue_reported;
};

void late_fence_update(struct node *node);        /* after each step of the core */
void late_fence_report_record(struct node *node); /* at the start: what a guardian has left */
