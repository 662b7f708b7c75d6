#pragma once
/*
 * The one snapshot of a sidecar's status. The loop fills it (daemon/status/status.c) and passes it to the
 * HTTP process. status.json, the HTTP responses, the metrics and the dashboard are printed from it.
 *
 * It contains times on the loop's clocks, not conclusions from them. The reader adds the time since `at` from
 * its own clock readings. So the view of a hung loop expires in time, and its report
 * with it. All functions are pure.
 */
#include <sys/types.h>

#include "database/client/client.h"
#include "database/facts/freshness.h"
#include "database/facts/sync_summary.h"
#include "optional/files/status.h"
#include "report/counters.h"
#include "report/findings.h"
#include "report/member_status.h"
#include "util/clocks.h"

#define VIEW_RECEIVERS_MAX    9
#define VIEW_FLOATING_IPS_MAX 16
#define VIEW_TEXT_MAX         256
#define VIEW_LONG_TEXT_MAX    1024
#define VIEW_UNITS_MAX        4096

/* The loop posts a view at least once a second. After this time without one, it counts as hung. */
#define VIEW_STALE_NS (3 * LEASE_NS_PER_S)

/* The last result of health_url for the controller that leads here. */
enum view_health { VIEW_HEALTH_UNKNOWN, VIEW_HEALTHY, VIEW_UNHEALTHY };

/* Changes only with a reload. */
struct view_constants {
    pid_t pid;
    bool tls; /* this server and those of the other members use https */
    bool has_cgroups, has_health_url;
    char lease[LEASE_NAME_MAX + 1], member[LEASE_NAME_MAX + 1], version[VIEW_TEXT_MAX];
    char listen[VIEW_TEXT_MAX];
    char redirect_template[VIEW_TEXT_MAX]; /* has passed redirect_check_template() */
    char units[VIEW_UNITS_MAX];
};

struct view_watchdog {
    bool configured, armed;
    char device[VIEW_TEXT_MAX];
    char fault_name[16];  /* one word; empty: none */
    struct problem fault; /* its remedy names the times or the driver that would fit */
};

struct view_reload {
    int64_t at_s;                               /* 0: never */
    char error[VIEW_LONG_TEXT_MAX];             /* the first one; empty: none */
    char waits_for_restart[VIEW_LONG_TEXT_MAX]; /* names of options, each followed by a space */
};

struct view_failback {
    enum {
        VIEW_FAILBACK_OFF,
        VIEW_FAILBACK_IDLE,
        VIEW_FAILBACK_WAITING,
        VIEW_FAILBACK_PAUSED,
        VIEW_FAILBACK_OVERRULED
    } state;
    uint64_t left_ns, failures;
};

/* The last change of leader to this member that nobody had asked for. */
struct view_failover {
    uint64_t at_boot_ns; /* 0: none since the sidecar began */
    char from[LEASE_NAME_MAX + 1];
};

struct view_floating_ips {
    size_t count;
    struct view_floating_ip {
        char address[48], interface[16]; /* the interface is empty if none fits */
        bool present;
    } list[VIEW_FLOATING_IPS_MAX];
    struct problem problem;
};

struct view_receiver {
    char name[32], error[VIEW_TEXT_MAX];
    uint64_t put, delivered, failed, dropped, retries, waiting;
};

/* Only for display. It is collected less often than the rest: see daemon/status/status.h. */
struct view_details {
    int64_t written_s; /* wall time; 0: not collected yet */
    bool starting, name_confirmed;
    struct member_start last_start; /* in this run of the sidecar */
    uint32_t rank;
    uint64_t takeover_ns; /* see lease_takeover_ns() */
    pid_t guardian_pid;
    struct problem why_not; /* see daemon/status/why_not.h */
    char conditions[CONDITIONS_JSON_SIZE];
    char health_text[VIEW_LONG_TEXT_MAX], drift[VIEW_TEXT_MAX], last_error[VIEW_TEXT_MAX];
    int64_t last_error_at_s;
    struct {
        enum lease_adoption_state state;
        char refusal[VIEW_TEXT_MAX]; /* empty: none */
        uint64_t watch_left_ns;
        /* A refused adoption and a restart both stop the controller. True: that stop is confirmed. */
        bool stopped;
    } adoption;
    char forced_stop[VIEW_TEXT_MAX]; /* why the last stop needed force, although it was planned */
    struct view_watchdog watchdog;
    struct view_reload reload;
    struct view_failback failback;
    struct view_failover failover;
    struct view_floating_ips floating_ips;
    struct sync_status sync;
    struct sync_member unstored; /* the member with unstored files, as read from the database */
    struct sync_usage sync_usage;
    bool missed_flush; /* a planned stop has left files unstored */
    struct crash_loop crash_loop;
    bool crash_loop_reported;  /* keeps its last value while the database does not answer */
    struct open_alarms alarms; /* of the whole lease, as last read */
    bool alarms_known;         /* the alarms were read recently */
    struct client_status database;
    uint64_t loop_stall_max_ns, loop_stall_own_max_ns;
    struct histogram lateness; /* of the loop's timers */
    size_t receiver_count;
    struct view_receiver receivers[VIEW_RECEIVERS_MAX];
};

struct view {
    struct clocks at; /* when the loop posted this */
    struct lease_timing timing;

    enum lease_role role;
    enum lease_reason reason;
    bool leads;                  /* leads and is not giving up the lease; valid until ... */
    uint64_t lead_until_fast_ns; /* ... the point where the controller must be stopped at the latest (R5) */
    uint64_t deadline_fast_ns, hold_left_ns; /* 0: none */
    uint64_t epoch, epoch_seen;
    bool guardian_up, regression, drifted;
    bool stop_unconfirmed; /* the controller must be stopped, and its check hook does not confirm it */
    enum view_health health;
    uint64_t db_answered_fast_ns; /* when the database last answered; 0: never */

    /* the lease row as last read, and where its holder is, as the member table says */
    struct lease_row row;
    uint64_t holder_seen_slow_ns;       /* the holder's last sign of life */
    bool row_known;                     /* it was read */
    bool holder_leads;                  /* the holder reports the role leader */
    char leader_address[VIEW_TEXT_MAX]; /* the holder's address; our own if we lead */
    uint16_t leader_port;

    /* write stalls (R15) */
    struct freshness write_stall; /* readers use view_write_stall() */
    /* The holder may extend the lease by pulses, but this member reads none. So it cannot take over. */
    bool pulse_unreadable;
    uint64_t stall_timeout_ns;
    enum lease_stall_cover stall_cover;

    struct counters counters;
    struct view_constants constants;
    struct view_details details;
    struct jobs jobs;           /* none if they were not read lately */
    struct lease_report report; /* made with the details. It is last: see view_size() */
};

/* The number of bytes of @view that are in use: the free slots at the end of the report are left out. */
static inline size_t view_size(const struct view *view)
{
    return offsetof(struct view, report.list) + view->report.count * sizeof view->report.list[0];
}

/* What the HTTP process adds for each request. */
struct view_now {
    struct clocks clocks;                    /* the view's clocks, advanced to now */
    bool fencing;                            /* the guardian has begun to stop the controller */
    bool old_build;                          /* the program was replaced since it was started */
    int64_t wall_s;                          /* for display */
    uint64_t requests, connections, dropped; /* of the server itself */
    const char *page_url; /* of another member's page, with "{address}". NULL: it is at its own port */
};

bool view_is_leader(const struct view *view, const struct view_now *now);
bool view_is_stale(const struct view *view, const struct view_now *now); /* the loop hangs */
/* Has the database been silent for so long that a leader would have to stop? */
bool view_database_is_silent(const struct view *view, const struct view_now *now);

struct view_fault {
    const char *code, *text;
};

/* Why the sidecar is unhealthy; NULL if it is healthy. The second function returns only the text. */
const struct view_fault *view_fault(const struct view *view, const struct view_now *now);
const char *view_unhealthy_reason(const struct view *view, const struct view_now *now);

/* The lease row is unchanged for so long that, but for a hold, the holder's controller is about to be
 * stopped. */
bool view_holder_is_silent(const struct view *view, const struct view_now *now);

/* As far as this host can know, another member leads. */
bool view_other_member_leads(const struct view *view, const struct view_now *now);

/* The current write stall. A stale view reports none. */
struct freshness view_write_stall(const struct view *view, const struct view_now *now);

/* For how long this host has had changes that are not stored; 0: it has none. */
uint64_t view_unstored_ns(const struct view *view, const struct view_now *now);

/* The age of the newest snapshot, by the wall clocks of two hosts. */
uint64_t view_snapshot_age_ns(const struct view *view, const struct view_now *now);

/* Does the lease go through the endpoint with this index? */
bool view_endpoint_in_use(const struct view *view, size_t index);

/* The view's report, or an empty report if the view is stale. */
const struct lease_report *view_report(const struct view *view, const struct view_now *now);

/*
 * Gives this member's row its current state, which is newer than the database's. @members must have room for
 * one more. Returns the context in which to judge them.
 */
struct member_context view_update_members(const struct view *view, const struct view_now *now,
                                          struct rows_member *members, size_t *count);

/* Summarises file sync from the sync worker's last report, without a query. False: nothing is known. */
bool view_summarise_sync(const struct view *view, const struct view_now *now, struct sync_summary *ret);
