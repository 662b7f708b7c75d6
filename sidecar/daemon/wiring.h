#pragma once
/*
 * The whole sidecar: the core, the context and all parts. Only the files that connect them include this:
 * daemon.c, sidecar.c, execute.c and notes.c.
 */
#include "daemon/address/floating_ips.h"
#include "daemon/address/tracking.h"
#include "daemon/command/key.h"
#include "daemon/command/known_nodes.h"
#include "daemon/command/once.h"
#include "daemon/command/turn.h"
#include "daemon/context.h"
#include "daemon/controller/controller_watch.h"
#include "daemon/controller/copy_watch.h"
#include "daemon/controller/crashes.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/force_stop.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/job_results.h"
#include "daemon/controller/late_fence.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/pid_directory_watch.h"
#include "daemon/controller/starts.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/controller/unit_watch.h"
#include "daemon/failback.h"
#include "daemon/files/pauses.h"
#include "daemon/files/sync_child.h"
#include "daemon/heartbeats.h"
#include "daemon/history.h"
#include "daemon/members.h"
#include "daemon/reload.h"
#include "daemon/requests/execution.h"
#include "daemon/requests/requests.h"
#include "daemon/requests/unfinished.h"
#include "daemon/runs.h"
#include "daemon/shutdown.h"
#include "daemon/status/detail.h"
#include "daemon/status/errors.h"
#include "daemon/status/fitness.h"
#include "daemon/status/lease_facts.h"
#include "daemon/status/own_address.h"
#include "daemon/status/quick_status.h"
#include "daemon/status/stall_status.h"
#include "daemon/status/status.h"
#include "daemon/status/warnings.h"
#include "daemon/status/why_not.h"
#include "daemon/tracing.h"
#include "daemon/web/announcements.h"
#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "daemon/web/notifications.h"
#include "lease/state/machine.h"
#include "lease/state/state.h"

struct sidecar {
    struct context ctx;
    struct lease lease;
    struct saver *saver;
    struct clocks_instant state_read_at; /* just before the state file was read */
    struct machine_fingerprint machine;  /* marks our claims of the lease as this machine's */
    bool schema_known;   /* a lease statement was answered, so this program knows the schema */
    bool schema_foreign; /* the schema version is unknown, so the sidecar ends */

    /* The parts. Each uses only parts above it. */
    struct stall_status stall_status;
    struct errors errors;
    struct guardian_link guardian;
    struct http_child http_child;
    struct announcements announcements;
    struct history history;
    struct notifications notifications;
    struct runs runs;
    struct key key;
    struct known_nodes known_nodes;
    struct once once;
    struct shutdown shutdown;
    struct tracing tracing;
    struct own_address own_address;
    struct floating_ips floating_ips;
    struct tracking tracking;
    struct pauses pauses;
    struct sync_child sync;
    struct controller_watch controller;
    struct crashes crashes;
    struct late_fence late_fence;
    struct packages packages;
    struct job_results job_results;
    struct timers timers;
    struct unit_watch unit_watch;
    struct monitors monitors;
    struct escapes escapes;
    struct starts starts;
    struct stops stops;
    struct copy_watch copy_watch;
    struct pid_directory_watch pid_directory;
    struct force_stop force_stop;
    struct members members;
    struct execution execution;
    struct requests requests;
    struct unfinished unfinished;
    struct hooks hooks;
    struct failback failback;
    struct reload reload;
    struct fitness fitness;
    struct quick_status quick_status;
    struct why_not_sources why_not;
    struct turn turn;
    struct detail detail;
    struct heartbeats heartbeats;
    struct known_facts facts;
    struct status status;
    struct warnings warnings;
};

/* Gives each part the context and the parts that it uses. Call it first. */
void wiring_connect(struct sidecar *sidecar);
