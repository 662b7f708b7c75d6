#pragma once
/*
 * The state of a running sidecar. sidecar.c is the only caller of lease_step().
 *
 * Calls go one way: sidecar.c calls the parts, and calls among the parts form no cycle. A part passes an
 * event to the core through the event queue. After each callback of the loop, sidecar.c steps the core for
 * each queued event, has execute.c perform the commands, and sets the timer for the core's next wake-up.
 */
#include <pthread.h>

#include "config/config.h"
#include "config/refusal.h"
#include "daemon/address/floating_ips.h"
#include "daemon/address/tracking.h"
#include "daemon/controller/cgroups.h"
#include "daemon/controller/controller_watch.h"
#include "daemon/controller/copy_watch.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/controller/crashes.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/force_stop.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/late_fence.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/starts.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/controller/unit_watch.h"
#include "daemon/event_queue.h"
#include "daemon/failback.h"
#include "daemon/files/pauses.h"
#include "daemon/files/sync_child.h"
#include "daemon/history.h"
#include "daemon/members.h"
#include "daemon/notes.h"
#include "daemon/reload.h"
#include "daemon/requests.h"
#include "daemon/shutdown.h"
#include "daemon/status/condition.h"
#include "daemon/status/detail.h"
#include "daemon/status/errors.h"
#include "daemon/status/fitness.h"
#include "daemon/status/lease_facts.h"
#include "daemon/status/own_address.h"
#include "daemon/status/quick_status.h"
#include "daemon/status/stall_status.h"
#include "daemon/status/status.h"
#include "daemon/status/warnings.h"
#include "daemon/tracing.h"
#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "daemon/web/notifications.h"
#include "database/client/client.h"
#include "lease/core/lease.h"
#include "lease/state/machine.h"
#include "lease/state/state.h"
#include "report/counters.h"
#include "util/clocks.h"
#include "util/loop.h"

enum sidecar_timer {
    TIMER_WAKE,
    TIMER_HEARTBEAT,
    TIMER_MAIN_PROCESS,
    TIMER_REQUESTS,
    TIMER_TICK,
    TIMER_GUARDIAN,
    TIMER_PAUSE,
    TIMER_HANDOVER,
    TIMER_TRACKING,
    TIMER_JOBS,
    TIMER_LEFTOVERS
};
static_assert(TIMER_LEFTOVERS < LOOP_TIMERS, "the loop has a timer for each");

struct sidecar {
    const struct config *config;
    pthread_mutex_t config_lock; /* other threads hold it while they copy a reloadable option */
    struct loop *loop;
    struct lease lease;
    struct clocks clocks;
    struct clocks_instant state_read_at; /* just before the state file was read */
    struct lease_nonce incarnation;
    struct machine_fingerprint machine; /* marks our claims of the lease as this machine's */

    bool heartbeat_due, status_due; /* any part may set these; they are acted on after the queued events */
    bool exiting;
    bool wants_restart;            /* restart the sidecar in a new sandbox once it is a follower */
    bool restarts;                 /* the sidecar is ending, so that systemd restarts it */
    struct config_refusal refusal; /* the options that a reload has refused (R28) */
    bool schema_known;             /* a lease statement was answered, so this program knows the schema */
    bool schema_foreign;           /* the schema version is unknown, so the sidecar ends */

    int lock_fd;
    char guardian_path[CONFIG_PATH_MAX + 32], launcher_path[CONFIG_PATH_MAX + 32];
    struct cgroups cgroups; /* constant after the start */

    /* Shared by all parts. */
    struct client *client;
    struct saver *saver;
    struct conditions conditions; /* changed only through status/condition.h */
    struct counters counters;

    /* The parts. Only a part's own files touch its fields; all others call the functions of its header. */
    struct event_queue events;
    struct reload *reload;
    struct shutdown shutdown;
    struct guardian_link guardian;
    struct controller_watch controller;
    struct hooks hooks;
    struct escapes escapes;
    struct copy_watch *copy_watch; /* NULL: the controller has no scripts, and is no command */
    struct floating_ips floating_ips;
    struct unit_watch unit_watch;
    struct timers *timers; /* NULL: the controller has no timer */
    struct packages packages;
    struct tracking tracking;
    struct members members;
    struct requests requests;
    struct force_stop force_stop;
    struct failback failback;
    struct history history;
    struct crashes crashes;
    struct starts starts;
    struct stops stops;
    struct late_fence late_fence;
    struct lost_holder lost_holder;
    struct detail detail;
    struct known_facts facts;
    struct status status;
    struct stall_status stall_status;
    struct quick_status quick_status;
    struct errors errors;
    struct warnings warnings;
    struct notifications notifications;
    struct monitors monitors;
    struct fitness fitness;
    struct own_address own_address;
    struct http_child http_child;
    struct sync_child sync;
    struct pauses pauses;
    struct tracing tracing;
};

/* Connects the parts to the loop and sends the first event. Returns 0 or -errno. */
int sidecar_start(struct sidecar *sidecar, const struct lease_saved_state *saved);

/* Performs the commands of one step (execute.c). */
void execute_commands(struct sidecar *sidecar, const struct lease_commands *commands);
