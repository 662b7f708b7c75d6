#pragma once
/*
 * The simulated world: true time, a queue of events, random numbers, hosts and the database.
 *
 * One seed decides everything: same program, same seed, same run. Time is true time in nanoseconds. A
 * simulated process sees only the clocks of its host (clock.c). The checkers (check.c) observe the world
 * from outside.
 */
#include <inttypes.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "lease/core/lease.h"
#include "database.h"
#include "fault.h"
#include "controller/guardian/page.h"
#include "role_coverage.h"
#include "util/clocks.h"
#include "util/macro.h"

#define MS LEASE_NS_PER_MS
#define S  LEASE_NS_PER_S
#define US UINT64_C(1000)

enum event_kind {
    EV_TIMER,      /* host, timer */
    EV_SIDECAR_UP, /* host */
    EV_HOST_UP,
    EV_WATCHDOG, /* host: its guardian polls the page */
    EV_RESET,    /* host: by its watchdog */
    EV_THAW,     /* host: frozen or suspended until now */
    EV_PARENT_DEAD,
    EV_GUARDIAN,       /* host: woken */
    EV_GUARDIAN_GONE,  /* host: its sidecar is notified */
    EV_GUARDIAN_EVENT, /* host: the guardian's eventfd */
    EV_SAVED,
    EV_CONTROLLER_ENDED, /* host: a part of the controller has ended */
    EV_HEALTH,           /* host: its health URL answers */
    EV_STMT,             /* statement: arrives at its node */
    EV_STMT_ORDER,       /* statement: its place in the total order */
    EV_STMT_ANSWER,      /* statement: the client gets its answer */
    EV_PROBE,            /* host, endpoint, statement */
    EV_PROBE_ANSWER,
    EV_HEARTBEAT, /* host: heartbeat and members at the node */
    EV_HEARTBEAT_ANSWER,
    EV_HOOK_RUN, /* host, slot: the launcher has come to its last step */
    EV_HOOK_ACT,
    EV_HOOK_END,
    EV_CONTROLLER_UP, /* host: the promote hook has started the controller */
    EV_CONTROLLER_DIES,
    EV_CONTROLLER_WRITES,
    EV_VIEW,         /* the cluster has agreed on its members */
    EV_VIEW_APPLIED, /* ... and each node acts on that when it can */
    EV_NODE_UP,
    EV_NODE_THAW,
    EV_FAULT, /* arg: it is aimed at the host, and schedules no successor */
    EV_UNDO,  /* a fault of some length is over */
    EV_REQUEST,
    EV_HEAL,
    EV_RECREATE_ROW, /* a deleted row is recreated */
    EV_CLONES,       /* two clones have had time to notice each other */
    EV_ENDING,       /* the next look at a healed world */
    /* file sync: these come last */
    EV_WORKER,    /* host: its worker for files continues */
    EV_WORKER_UP, /* host */
    EV_FILES_STMT,
    EV_FILES_ORDER,
    EV_FILES_ANSWER, /* host, statement */
    EV_FILES_REPORT, /* host: its sidecar hears from the worker */
    EV_FILES_WRITE   /* host: its controller changes a file */
};

struct event {
    uint64_t at;
    uint64_t order; /* equal times keep the order in which they were scheduled */
    uint16_t kind;
    uint8_t a, b;
    uint32_t gen;
    uint64_t arg;
};

enum timer { TIMER_WAKE, TIMER_HEARTBEAT, TIMER_GUARDIAN_RESTART, TIMER_GUARDIAN_WAKE, TIMERS };

struct sim_timer {
    bool set;
    uint64_t boot_ns; /* due at this reading of the host's BOOTTIME */
    uint64_t queued;  /* an event for it is in the queue at this time; 0: none */
    uint32_t gen;
};

/* BOOTTIME, MONOTONIC and MONOTONIC_RAW of a host: piecewise linear in true time. */
struct host_clock {
    uint64_t since, mono_ns, raw_ns, asleep_ns;
    int32_t mono_ppm, raw_ppm;
    bool asleep;  /* suspended: only BOOTTIME advances */
    bool stopped; /* by a hypervisor: no clock advances */
};

struct state_file {
    bool exists;
    uint32_t boot;
    unsigned machine; /* the host that drew the nonce */
    uint64_t epoch_seen, epoch, remaining_ns;
    struct lease_nonce nonce, next;
    struct clocks_instant at;
    uint64_t epoch_started; /* the file "started" ... */
    unsigned started_by;    /* ... and the name in it */
};

enum slot { SLOT_SIDECAR, SLOT_GUARDIAN, SLOTS };
enum hook_mode { HOOKS_OK, HOOKS_SLOW, HOOKS_FAIL, HOOKS_HANG, HOOKS_LIE, HOOKS_BROKEN };

/* A running hook, as its parent process sees it. */
struct sim_hook {
    bool active;
    uint32_t gen, id;
    int kind; /* enum lease_hook, or HOOK_IS_FENCE */
    uint64_t epoch;
    uint64_t budget_ns; /* 0 for the guardian's hooks */
    enum lease_hook_result result;
};
#define HOOK_KINDS    (LEASE_HOOK_CHECK + 1)
#define HOOK_IS_FENCE 100

struct sim_sidecar {
    bool alive;
    bool old_version; /* a version without R15: it sees no mark, and writes none */
    uint32_t gen;
    struct lease lease;
    struct clocks clocks;
    struct lease_nonce incarnation;
    unsigned machine; /* read at the start; a cloned process keeps the old value */
    uint64_t paused_until, saved_at;
    uint64_t armed_deadline_ns, guardian_started, heartbeat;
    unsigned endpoint, heartbeat_endpoint; /* nodes */
    uint64_t upgrade_until_ns;
    uint64_t preferred_at;
    uint64_t connected[NODES_MAX]; /* instance that the connection was made to; 0: none */
    uint64_t connected_age[NODES_MAX], connected_raw_ns[NODES_MAX]; /* the server's age then, and when */
    int stmt;                                                       /* of the statement under way; -1: none */
};

enum guardian_phase { GUARDIAN_WATCH, GUARDIAN_FENCE, GUARDIAN_CHECK, GUARDIAN_RETRY };

struct sim_guardian {
    bool alive, started, parent_dead;
    uint32_t gen;
    struct page_clock clock;
    struct page_view view; /* as it was when the fence under way began */
    enum guardian_phase phase;
    uint64_t paused_until;
    bool late; /* it was delayed when its fence was due */
};

struct sim_watchdog {
    bool runs, open;
    bool stop_confirmed; /* may be stopped even if an earlier process started it */
    uint32_t timeout_s;
    uint32_t countdown_gen, poll_gen; /* only the last of each counts */
    struct page_clock clock;
};

struct sim_controller {
    bool alive, ours, stopping, unkillable;
    bool dead;           /* its main process has died; the rest still acts, and passes the check */
    bool supervised;     /* it lives below the supervisors of its promote */
    bool escaped;        /* it has left its session and cgroup: no hook finds it to stop it */
    bool record_removed; /* ... and a demote hook has removed the record that the check hook reads */
    uint32_t gen;
    uint64_t epoch;
    uint64_t healthy_at;      /* it acts at once, and is healthy from this time */
    bool adoptable;           /* for adoption (enable.c) ... */
    struct lease_nonce claim; /* ... and the nonce that was sent for it */
};

/* A promote hook's process: it outlives a sidecar that dies. */
struct sim_promote {
    bool alive, admitted;
    uint32_t gen;
    uint64_t epoch;
};

struct host {
    unsigned index;
    unsigned name; /* its member name: its own, a duplicate, or the name of the clone's original */
    bool up;
    uint32_t boot, gen;
    struct host_clock clock;
    struct sim_timer timers[TIMERS];
    uint64_t frozen_until;
    struct page page;
    struct sim_sidecar sidecar;
    struct sim_guardian guardian;
    struct sim_hook hooks[SLOTS];
    struct sim_promote promote;
    struct sim_controller controller;
    struct sim_watchdog watchdog;
    struct state_file cache, disk; /* as a process reads it; as a power cut leaves it */
    struct lease_nonce run_incarnation;
    enum hook_mode hook_mode[HOOK_KINDS]; /* the fence hook has the check's mode */
    uint64_t disk_bad_until;
    bool disk_fails;
    bool no_restart;
    bool adoption_requested;
    uint64_t fault_until[FAULTS];         /* see fault_active() */
    uint8_t proxied[LEASE_ENDPOINTS_MAX]; /* the node behind each endpoint */
    uint64_t revived_epoch;               /* of the retired lease that it last revived as its holder */
    uint64_t last_row, last_row_at;       /* the write set that it last wrote or read, and when */
    uint64_t clone_random;       /* the kernel of a clone draws the same numbers as its original's ... */
    uint64_t clone_random_until; /* ... until it mixes in something new */
    uint64_t next_delay_at;      /* guardian and host are not delayed again before this time */
};

struct options {
    uint64_t seed;
    const struct profile *profile;
    unsigned members, nodes;
    struct lease_timing timing;
    uint32_t priority[HOSTS_MAX], max_restarts, max_check_failures;
    uint64_t restart_window_ns;
    uint64_t stop_timeout_ns, stop_ns; /* the limit of a planned stop; a controller's longest stop */
    uint32_t drift_ppm;                /* how far MONOTONIC_RAW may be from the truth */
    uint32_t slew_ppm;                 /* ... and how much further BOOTTIME and MONOTONIC may be slewed */
    bool supervised; /* the controllers live below their supervisors; else in a unit of the service manager */
    bool escaped;    /* ... and have left their session and cgroup */
    bool own_nodes;  /* the first hosts run a database node each, which dies and is cut off with them */
    bool duplicate_name; /* the last two members have the same name */
    uint64_t stall_min_ns, stall_max_ns;
    uint64_t network_ns, hook_ns;
    uint64_t answer_ns, start_timeout_ns; /* a controller's longest time until healthy; the limit for that */
    bool address_only;                    /* R26.5, R26.6 */
    uint64_t chaos_ns, fault_gap_ns;
    unsigned aim_percent; /* of the claims, releases and changes of role draw a fault */
    uint64_t stall_timeout_ns;
    unsigned endpoints; /* that are probed */
    bool proxy, arbitrator;
    bool local_only;        /* each member has only its own node as an endpoint */
    uint32_t downgraded;    /* hosts that may start a sidecar from before R15, one bit each */
    uint32_t without_sync;  /* hosts that lack the option sync, one bit each */
    uint32_t without_quick; /* hosts that may start a sidecar that pulses, but knows no offers */
    bool mixed_ttl; /* some members have a shorter one; no commit or row is lost then (docs/limits.md) */
};

enum ending_step { ENDING_HEALTHY, ENDING_STOP, ENDING_LEADER, ENDING_FILES, ENDING_UNHOLD, ENDING_FAILOVER };

/* What is tried after all faults have ended (heal.c). */
struct ending {
    enum ending_step step;
    uint64_t unhold_at;   /* since then the leader is asked to end its hold */
    uint64_t loss_at;     /* of the leader's host */
    bool operator_called; /* to repair the files */
};

/* Why an outage may last longer than a failover (outage.c). */
enum delay {
    DELAY_NONE,
    DELAY_HOOK,
    DELAY_STATEMENT,
    DELAY_SIDECAR,
    DELAY_BACKOFF,
    DELAY_APPLY,
    DELAY_HOLD,
    DELAY_LOST_HOLD,
    DELAY_LATE_RELEASE,
    DELAY_OPERATOR,
    DELAYS
};

struct outage_member {
    uint64_t watches_from; /* a hold counts from then ... */
    uint64_t from;         /* ... and the time of a failover */
    enum delay delay;      /* the last one */
    bool told_to_end, stalled, saw_duplicate;
    uint64_t sent_at, confirmed_at, promoted_at, hook_until, stop_until, backoff_until, unfit_until;
    unsigned failed_starts;
    struct lease_row written;     /* its last write */
    struct lease_version version; /* the last that it saw */
    uint64_t hold_ns;             /* what a hold adds to the ttl, until it sees the end of that hold */
};

struct outage {
    uint64_t healthy_at; /* the last fault has ended, and the cluster commits */
    uint64_t began_at;
    unsigned starts; /* that no fault has disturbed */
    bool reboot_ends_hold;
    uint32_t counted; /* the delays of this run, one bit each */
    struct outage_member members[HOSTS_MAX];
};

struct retirement {
    struct host *host; /* NULL: the lease is not retired */
    bool detached;     /* its controller runs, and its sidecar does not know */
    uint64_t epoch;    /* of that controller */
};

struct world {
    struct options options;
    uint64_t now, order, random[2];
    struct event *heap;
    size_t heap_count, heap_size;
    bool ended, healed, logging;
    bool verbose;   /* print each log line at once */
    bool recording; /* for scenario_export */
    struct host hosts[HOSTS_MAX];
    struct database db;
    bool to_node[HOSTS_MAX][NODES_MAX], from_node[HOSTS_MAX][NODES_MAX]; /* the link is up */
    bool drop_answers[HOSTS_MAX];                                        /* per host */
    bool delay_answers[HOSTS_MAX];
    uint64_t refuse_until;
    uint64_t recovered_at; /* from the last FAULT_LEADER_LOST */
    struct ending ending;
    struct outage outage;
    struct retirement retirement;
    uint64_t next_id, request_id;
    unsigned faults_done;
    struct host *target; /* of the fault that is being injected; NULL: any */
    struct check *check;
    struct files *files; /* NULL: no member syncs files */
    struct lease_commands commands;
};

/* Totals over all seeds. */
struct stats {
    uint64_t seeds, simulated_ns, events, steps, starts, guarded, refused_guarded, takeovers, heal_ns_max;
    uint64_t faults[FAULTS];
    struct role_coverage coverage; /* changes of role */
    uint64_t answers[LEASE_RESULT_UNKNOWN + 1], late_commits, non_primary, lost_commits;
    uint64_t pulses, stalls, stalls_survived, stall_timeouts, marked_refusals;
    uint64_t offers, early_claims; /* writes with an offer; claims after the quick ttl */
    uint64_t failovers, failover_ns,
        upsets; /* lost leaders; those that the first candidate did not replace */
    uint64_t confirmed_stops, heads;
    uint64_t delays[DELAYS];    /* runs in which an outage outlasted the time of a failover */
    uint64_t without_successor; /* runs that could not end with a failover */
};
extern struct stats stats;

static inline bool nonces_equal(const struct lease_nonce *a, const struct lease_nonce *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static inline bool nonce_is_zero(const struct lease_nonce *nonce)
{
    return nonces_equal(nonce, &(struct lease_nonce){{0}});
}

/* world.c */
void world_init(struct world *w, const struct options *o, bool logging);
void world_deinit(struct world *w);
void world_run(struct world *w);
void world_schedule(struct world *w, uint64_t delay, enum event_kind kind, unsigned a, unsigned b,
                    uint32_t gen, uint64_t arg);

/* random.c */
uint64_t random_splitmix(uint64_t *state);
uint64_t random_u64(struct world *w);
uint64_t random_below(struct world *w, uint64_t n);
uint64_t random_between(struct world *w, uint64_t low, uint64_t high);
bool random_chance(struct world *w, unsigned percent);

/* simlog.c. Logging is on only for --verbose and for the rerun of a failing seed, so other runs stay fast. */
#define simlog(w, ...) ((w)->logging ? simlog_line((w), __VA_ARGS__) : (void)0)
[[gnu::format(printf, 3, 4)]] void simlog_line(struct world *w, const char *source, const char *format, ...);
void simlog_reset(void);
void simlog_print(unsigned last);

/* host.c */
const char *host_name(unsigned host);
void host_crash(struct world *w, struct host *h, bool disk_lost);
void host_freeze(struct world *w, struct host *h, uint64_t duration_ns);
void host_thaw(struct world *w, struct host *h);
void host_repair_hooks(struct host *h);

/* clock.c */
void clock_draw_rates(struct world *w, struct host *h);
struct clocks_instant clock_read(const struct host *h, uint64_t now);
void clock_rebase(struct host *h, uint64_t now);
void clock_sample(const struct host *h, uint64_t now, struct clocks *c);
void clock_select(const struct host *h, uint64_t now);
void clock_arm_timer(struct world *w, struct host *h, enum timer timer, uint64_t delay_ns);
void clock_rearm_timers(struct world *w, struct host *h);
bool clock_timer_due(struct world *w, struct host *h, const struct event *e);

/* database.c */
void database_init(struct world *w);
const struct write_set *database_applied(struct world *w, unsigned node);
void database_write_locally(struct world *w, unsigned node, const struct lease_row *row);
struct lease_row database_row(struct world *w, unsigned node, const struct write_set *view);
const struct write_set *database_head(const struct world *w);
bool database_caught_up(struct world *w, unsigned node);
void database_append(struct world *w, const struct lease_row *row, bool exists, bool is_takeover);
void database_lose_commits(struct world *w, uint64_t entries);
void database_members_changed(struct world *w, uint64_t stall_ns);
void database_on_view(struct world *w, const struct event *e);
void database_on_view_applied(struct world *w, uint32_t view_gen);
uint64_t database_wait_ns(const struct world *w, unsigned node);
void database_node_down(struct world *w, unsigned node, bool graceful);
void database_node_up(struct world *w, unsigned node);
uint64_t database_stall_ns(struct world *w);
void database_recreate_row(struct world *w);

/* statement.c, statement_node.c */
uint64_t statement_hop_ns(struct world *w);
uint64_t statement_delay_ns(struct world *w, const struct host *h);
int statement_new(struct world *w);
void statement_free(struct world *w, unsigned id);
void statement_send(struct world *w, struct host *h, const struct lease_command *c);
void statement_send_guarded(struct world *w, struct host *h);
void statement_on_arrival(struct world *w, unsigned id);
void statement_on_order(struct world *w, unsigned id);
void statement_on_answer(struct world *w, unsigned id);
void statement_cancel(struct world *w, struct host *h);

/* probe.c */
void pulse_sender_send(struct world *w, struct host *h, const struct lease_command *c);
void probe_on_arrival(struct world *w, const struct event *e);
void probe_on_answer(struct world *w, const struct event *e);

/* fault_stall.c */
bool fault_stall_inject(struct world *w, struct host *h, enum fault fault);
bool fault_active(const struct world *w, const struct host *h, enum fault fault);
bool fault_stall_blocks_controller(const struct world *w, uint64_t tolerance_ns);

/* heartbeat.c */
void heartbeat_send(struct world *w, struct host *h);
void heartbeat_on_arrival(struct world *w, const struct event *e);
void heartbeat_on_answer(struct world *w, const struct event *e);

/* sidecar.c */
void sidecar_start(struct world *w, struct host *h);
void sidecar_kill(struct world *w, struct host *h);
void sidecar_feed(struct world *w, struct host *h, struct lease_event *e);
void sidecar_on_health(struct world *w, const struct event *e);
void sidecar_on_controller_ended(struct world *w, const struct event *e);
void sidecar_report_death(struct world *w, const struct host *h);
void sidecar_on_timer(struct world *w, struct host *h, enum timer timer);
void sidecar_on_guardian_gone(struct world *w, struct host *h);
void sidecar_on_guardian_event(struct world *w, struct host *h);
uint64_t sidecar_blocked_until(const struct host *h, uint64_t now);

/* state.c */
void state_save(struct world *w, struct host *h, const struct lease_command *c);
void state_on_saved(struct world *w, const struct event *e);
void state_load(struct world *w, struct host *h, struct lease_saved_state *ret);

/* guardian.c */
void guardian_start(struct world *w, struct host *h);
void guardian_kill(struct world *w, struct host *h);
void guardian_wake(struct world *w, struct host *h);
void guardian_run(struct world *w, struct host *h);
void guardian_on_hook_end(struct world *w, struct host *h, enum lease_hook_result result);

/* watchdog.c */
void watchdog_wake(struct world *w, struct host *h);
void watchdog_on_poll(struct world *w, const struct event *e);
void watchdog_on_close(struct world *w, struct host *h);
void watchdog_on_stop_confirmed(struct world *w, struct host *h);
bool watchdog_ready(const struct world *w, const struct host *h);
void watchdog_on_expiry(struct world *w, const struct event *e);

/* hook.c */
bool hook_url_healthy(struct world *w, const struct host *h);
void hook_start(struct world *w, struct host *h, enum slot slot, int kind, uint32_t id, uint64_t epoch);
void hook_cancel(struct world *w, struct host *h, enum slot slot);
void hook_on_run(struct world *w, const struct event *e);
void hook_on_act(struct world *w, const struct event *e);
void hook_on_end(struct world *w, const struct event *e);
void hook_kill_promote(struct world *w, struct host *h);

/* controller.c */
void controller_start(struct world *w, struct host *h, uint64_t epoch, bool ours);
void controller_stop(struct world *w, struct host *h, uint64_t delay);
void controller_exit(struct world *w, struct host *h);
void controller_kill(struct world *w, struct host *h);
bool controller_acts(const struct host *h, uint64_t now);
void controller_on_write(struct world *w, const struct event *e);

/* fault.c */
const char *fault_name(enum fault fault);
void fault_inject_random(struct world *w, struct host *target);
bool fault_inject(struct world *w, enum fault fault);
void fault_undo_later(struct world *w, uint64_t delay, enum fault fault, unsigned target, uint64_t arg);
void fault_undo(struct world *w, const struct event *e);

/* fault_database.c */
bool fault_database_inject(struct world *w, enum fault fault);
void fault_database_undo(struct world *w, const struct event *e);
void fault_database_crash_cluster(struct world *w, uint64_t lost, bool stale);

/* request.c */
bool request_schedule(struct world *w, enum fault fault);
void request_deliver(struct world *w, const struct event *e);
void request_unhold(struct world *w);

/* heal.c */
void heal_all(struct world *w);
void heal_step(struct world *w);
bool heal_competes(const struct world *w, const struct host *h);
bool heal_hold_lasts(const struct world *w);

/* outage.c */
const char *outage_delay_name(enum delay delay);
void outage_on_event(struct world *w, const struct host *h, const struct lease_event *e);
void outage_on_command(struct world *w, const struct host *h, const struct lease_command *c);
void outage_on_failed_backup(struct world *w, const struct host *h);
void outage_on_failed_apply(struct world *w, const struct host *h, uint64_t began_at);
void outage_restart(struct world *w);
bool outage_overdue(struct world *w);
void outage_count(struct world *w, enum delay delay);

/* aim.c */
void aim_at(struct world *w, const struct host *h, unsigned percent);
struct host *aim_pick_host(struct world *w);
bool aim_isolate(struct world *w, struct host *h);
void aim_end_isolation(struct world *w, struct host *h);
bool aim_rewind(struct world *w);

/* enable.c */
bool enable_prepare(struct world *w, const struct host *h);
void enable_host(struct world *w, struct host *h, bool with_controller);
void enable_claim_sent(struct world *w, struct host *h, const struct lease_row *wanted);
void enable_claim_committed(struct world *w, const struct lease_row *row);

/* clone.c */
bool clone_host(struct world *w, struct host *from);
bool clone_disk(struct world *w, struct host *from);

/* block.c */
bool block_rejects(const struct statement *s, const struct lease_row *seen);
void block_carry_over(struct lease_row *wanted, const struct lease_row *seen);
void block_on_commit(struct world *w, const struct lease_row *row);
bool block_stop(struct world *w);
void block_start(struct world *w);
bool block_retire(struct world *w, struct host *h);
void block_revive(struct world *w, struct host *h);
bool block_retired_controller_runs(const struct world *w);

/* files_*.c. All but the events do nothing in a world without files. */
void files_init(struct world *w);
bool files_host_syncs(const struct world *w, unsigned host);
void files_on_event(struct world *w, const struct event *e);
void files_on_sidecar_start(struct world *w, struct host *h);
void files_on_core_step(struct world *w, struct host *h, const struct lease_event *e);
void files_end_slow_step(struct world *w, struct host *h);
void files_amend_saved_state(const struct world *w, const struct host *h, struct lease_saved_state *saved);
bool files_refuse_handover(const struct world *w, const struct host *h);
void files_on_controller_start(struct world *w, struct host *h);
void files_on_controller_write(struct world *w, const struct event *e);
void files_on_controller_exit(struct world *w, struct host *h);
void files_on_lost_commits(struct world *w);
bool files_inject(struct world *w, struct host *h, enum fault fault);
bool files_head_is_ahead(const struct world *w);
bool files_need_operator(const struct world *w);
bool files_block_host(const struct world *w, const struct host *h);
void files_repair(struct world *w);
bool files_drill(struct world *w);
bool edits_drill(struct world *w);
bool edits_cause_outage(const struct world *w);
bool edits_fail_start(struct world *w, struct host *h);
void files_check_event(struct world *w, struct host *h, const struct lease_event *e);
void files_check_start(struct world *w, struct host *h);
void files_check_release(struct world *w, struct host *h);
