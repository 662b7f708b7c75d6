#pragma once
/* Writes this member's heartbeat into the member table. */
#include "daemon/context.h"

struct heartbeats {
    struct context *ctx;
    struct {
        struct detail *detail;
        const struct http_child *http_child;
        struct members *members;
        const struct monitors *monitors;
        const struct packages *packages;
        const struct turn *turn;
        const struct why_not_sources *why_not;
    } uses;

    uint64_t count;
    uint32_t priority; /* in the last heartbeat */
    bool ready;        /* the last heartbeat said that we could take over within the failover limit */
    /* The last heartbeat said that this member waits for an upgrade of the controller's package (R25). */
    bool awaits_package;
    /* The last heartbeat said that this member must wait before it may take a free lease (R4.3). */
    bool watches;
    uint64_t exchanged_ns; /* the last routine heartbeat and read */
};

/* Sends our heartbeat, and reads the member table. Call once in each heartbeat interval. */
void heartbeats_exchange(struct heartbeats *heartbeats);
void heartbeats_send(struct heartbeats *heartbeats);
/* Asks for a heartbeat now if our priority or readiness has changed. Call after lease_step(). */
void heartbeats_announce_priority(struct heartbeats *heartbeats);
