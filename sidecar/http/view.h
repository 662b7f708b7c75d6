#pragma once
/*
 * A snapshot of the sidecar that the loop passes to the HTTP process. It contains times on the loop's clocks,
 * not conclusions from them. The reader adds the time since `at` from its own clock readings. So the view of
 * a hung loop expires in time.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/lease.h"
#include "http/counters.h"
#include "util/clocks.h"

#define VIEW_ENDPOINTS_MAX 16
#define VIEW_RECEIVERS_MAX 9
#define VIEW_TEXT_MAX      256
#define VIEW_STATUS_MAX    32768

/* What the health URL says of the controller that leads here. */
enum view_health { VIEW_HEALTH_UNKNOWN, VIEW_HEALTHY, VIEW_UNHEALTHY };

struct view {
    struct clocks at; /* when the loop posted this */
    struct lease_timing timing;

    enum lease_role role;
    bool leads;                  /* leads and is not giving up the lease; valid until ... */
    uint64_t lead_until_fast_ns; /* ... the point where the controller must be stopped at the latest (R5) */
    uint64_t deadline_fast_ns, hold_left_ns; /* 0: none */
    uint64_t epoch, epoch_seen;
    bool guardian_up, watchdog_armed, regression, drifted;
    bool unstopped;          /* the controller must be stopped, and its check hook does not confirm it */
    char watchdog_fault[16]; /* one word; empty: none */
    enum view_health health;
    uint64_t answered_fast_ns; /* when the database last answered; 0: never */

    /* the lease row as last read, and where its holder is, as the member table says */
    uint64_t row_read_fast_ns, row_ttl_ns;
    uint64_t row_since_slow_ns;         /* the holder's last sign of life */
    bool row_held;                      /* held, and not being handed over */
    bool holder_leads;                  /* the holder reports the role leader */
    struct lease_row row;               /* the whole row, for display */
    char leader_address[VIEW_TEXT_MAX]; /* the holder's address; our own if we lead */
    uint16_t leader_port;

    /* write stalls (R15); valid only while the loop does not hang */
    uint64_t write_stall_ns; /* for how long writes have not arrived; 0: they do */
    bool pulsing;            /* ... and the holder keeps leading */
    bool pulse_unreadable;   /* the row is marked, so this member cannot take it */
    uint64_t stall_timeout_ns;
    enum lease_stall_cover stall_cover;

    /* for metrics: not every step brings these up to date */
    struct counters counters;
    bool crash_loop;
    char crash_member[LEASE_NAME_MAX + 1], crash_reason[VIEW_TEXT_MAX]; /* of its last crash */
    uint64_t stall_max_ns;
    struct histogram lateness; /* of the loop's timers */
    size_t endpoint_count;
    struct {
        char text[VIEW_TEXT_MAX];
        bool in_use;
        uint64_t failures;
    } endpoints[VIEW_ENDPOINTS_MAX];
    uint64_t statements, switches, dropped;
    size_t receiver_count;
    struct {
        char name[VIEW_TEXT_MAX];
        uint64_t delivered, failed, dropped, retries;
        unsigned waiting;
    } receivers[VIEW_RECEIVERS_MAX];

    size_t status_size;           /* 0: none yet */
    char status[VIEW_STATUS_MAX]; /* JSON; must be last: only what is used is copied */
};
