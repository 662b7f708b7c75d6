#pragma once
/*
 * The contract of the core: one member's view of one lease. docs/internals/rules.md has the rules R1, R2, ...
 *
 * It promises that two controllers of one lease never act at the same time, if the shell (the code around the
 * core) meets the duties below. In the following cases only the guard protects:
 *  - A hypervisor freezes a whole guest, and so its clocks.
 *  - A hypervisor starts a guest twice during a hold. The second copy assumes that the first is dead.
 *  - The database loses commits, and no member can observe the loss.
 *  - Both sidecar and guardian are killed, or the controller cannot be killed.
 *
 * The core is pure: the same state and event give the same commands. It reads no clock, performs no I/O,
 * allocates nothing, keeps no pointers and cannot fail. `struct lease` may be copied, hashed and dumped.
 *
 * The shell must:
 *  - Put both clocks into every event (R4, "two clocks"), each monotonic and above zero. fast_ns sums the
 *    larger increments of CLOCK_BOOTTIME and CLOCK_MONOTONIC_RAW, for a holder's deadlines. slow_ns sums
 *    the smaller increments, for a challenger's waits.
 *  - Put 16 bytes with enough randomness into every event.
 *  - Perform commands in the listed order. Those for the guardian are listed first (R2).
 *  - If the outcome of a command matters, answer later with exactly one event.
 *  - If a LEASE_COMMAND_SAVE has durable=true, answer it only after fsync.
 *  - Send an event no later than lease_next_wakeup() says (LEASE_EVENT_TICK if there is no other).
 *  - Pass a WRITE on at once. Its send time is the time of the event that produced it, so the clock was
 *    read before the send (R1).
 *  - Send the claim that follows a READ on that read's connection. A new connection could lead to a server
 *    that has restarted since (R4).
 *
 * Thread: any, but one at a time.
 */
#include <stddef.h>
#include <stdint.h>

#include "lease/core/state.h"

/* Prepares @lease for its first event, which must be LEASE_EVENT_START. */
void lease_init(struct lease *lease, const struct lease_config *config);

/*
 * Takes the event's time, applies the event, decides, and checks the invariants. Fills @ret_commands (at most
 * LEASE_COMMANDS_MAX).
 */
void lease_step(struct lease *lease, const struct lease_event *event, struct lease_commands *ret_commands);

/* When the next event is due at the latest, one time per clock (LEASE_NEVER: none). Always after now. */
struct lease_now lease_next_wakeup(const struct lease *lease);

/* Is this change of role in the table of legal ones? */
bool lease_role_change_legal(enum lease_role from, enum lease_role to);

/* Why this member is not the leader. names.c has the texts. */
enum lease_status {
    LEASE_STATUS_LEADER,
    LEASE_STATUS_ADOPTING,
    LEASE_STATUS_BOOTING,
    LEASE_STATUS_ACQUIRING,
    LEASE_STATUS_PROMOTING,
    LEASE_STATUS_DEMOTING,
    LEASE_STATUS_FENCED,
    /* A follower reports the first of these that applies. */
    LEASE_STATUS_DUPLICATE,
    LEASE_STATUS_SHUTTING_DOWN,
    LEASE_STATUS_PRIORITY_ZERO,
    LEASE_STATUS_DRIFTED,
    LEASE_STATUS_NO_GUARDIAN,
    LEASE_STATUS_NO_ROW,
    LEASE_STATUS_ROW_UNREAD,
    LEASE_STATUS_DATABASE_SILENT,
    LEASE_STATUS_NO_SYNC,
    LEASE_STATUS_STOPPED,
    LEASE_STATUS_RETIRED,
    LEASE_STATUS_UNFIT,
    LEASE_STATUS_NAME_UNKNOWN,
    LEASE_STATUS_BACKOFF,
    LEASE_STATUS_CANNOT_CLAIM,
    LEASE_STATUS_MAY_LACK_COMMITS,
    LEASE_STATUS_FREE,
    LEASE_STATUS_PULSE_UNREADABLE,
    LEASE_STATUS_HELD,
    LEASE_STATUSES
};
enum lease_status lease_status(const struct lease *lease);

/* One sentence for operators; "" for a leader. */
const char *lease_status_text(enum lease_status status);

/*
 * Is this member a follower whose holder has stopped renewing? In any case, sets how long the row has been
 * unchanged, and the time left until it may be taken (R4). Both are on the slow clock.
 */
bool lease_waits_for_holder(const struct lease *lease, uint64_t *ret_unchanged_ns, uint64_t *ret_left_ns);

/*
 * For a member that has just begun its claim: for how long no earlier holder can have acted, on the slow
 * clock. That allows for holds, pulses and lost commits (R4, R15).
 */
uint64_t lease_vacant_ns(const struct lease *lease);

/* Has the heartbeat of @peer changed recently, on our own clock? */
bool lease_peer_alive(const struct lease *lease, const struct lease_peer *peer);

/*
 * Our rank among the live members if the lease were free now; 0 is first (R11). Members whose files or
 * settings differ from the last leader's rank later.
 */
unsigned lease_rank(const struct lease *lease);

/*
 * The priority to write into our row of the member table. It is 0 while this member cannot take a free lease
 * (it backs off, has no guardian, is not fit to lead, or shuts down). Otherwise the other members would wait
 * for its turn in vain.
 */
uint32_t lease_effective_priority(const struct lease *lease);

/*
 * How much longer this member leaves a free lease to the others after a failure or a step-down (R9, R11). On
 * the fast clock; 0: no such back-off.
 */
uint64_t lease_backoff_left_ns(const struct lease *lease);

/*
 * How soon this member could claim the lease if the leader were lost now, or released it (R17). The wait for
 * better-ranked members is not included. LEASE_NEVER: it could not, and lease_status() says why.
 */
uint64_t lease_takeover_ns(const struct lease *lease);

/*
 * R20: may this follower ask the leader to hand the lease over (a failback)? The follower must be ready and
 * have the higher priority, and the leader's renewals must commit.
 *
 * A leader that is not fit to be elected publishes priority 0. We then compare with @listed_priority, the
 * leader's priority according to our option `prefer`. Pass 0 if that is unknown, too.
 */
bool lease_failback_possible(const struct lease *lease, uint32_t listed_priority);

/*
 * R20: how long lease_failback_possible() must stay true before the failback is requested. @failures counts
 * the earlier failbacks that did not last. Each doubles the wait, up to 64 times @failback_after_ns.
 */
uint64_t lease_failback_wait_ns(uint64_t failback_after_ns, uint64_t failures);

/* What the next heartbeat may do to the row of our name in the member table (R10). */
enum lease_heartbeat_mode {
    LEASE_HEARTBEAT_WAIT,      /* no heartbeat yet */
    LEASE_HEARTBEAT_IF_OURS,   /* write only if the row has the id of this sidecar's start */
    LEASE_HEARTBEAT_OVERWRITE, /* write in any case */
};
enum lease_heartbeat_mode lease_heartbeat_mode(const struct lease *lease);

/*
 * R10.7: would a read of the member table begin or end the test of our name? If so, read it after each good
 * read of the lease. Waiting twice for the next heartbeat would exceed the promised time of a failover.
 */
bool lease_name_test_is_due(const struct lease *lease);

/*
 * R9.12: the controller has ended, and the core waits to learn whether the host shuts down. Answer with
 * LEASE_EVENT_SHUTDOWN or LEASE_EVENT_HOST_STAYS.
 */
bool lease_awaits_host(const struct lease *lease);

/* Does this member lead, with a controller that has not been healthy since its start? */
bool lease_controller_starting(const struct lease *lease);

/* R4.3: our database node may have lost commits, so this member could not take a released lease at once. */
bool lease_must_watch_free_row(const struct lease *lease);

/*
 * Should the controller get time to stop by itself? True for a planned stop, and for the stop after a refused
 * request to take over a running controller, if that request had adopt_graceful set (R14.7).
 */
bool lease_stop_is_graceful(const struct lease *lease);

/*
 * R25: a package upgrade (apt, for example) may stop the controller. True while this member keeps the lease,
 * and waits for the upgrade before it starts the controller again.
 */
bool lease_awaits_package(const struct lease *lease);

/* The core's order to the worker that syncs files (R18). Pass it on after each step that changes it. */
struct lease_sync_order lease_sync_order(const struct lease *lease);

/* What is left of a hold (R12), on the fast clock; 0: none. */
uint64_t lease_hold_left_ns(const struct lease *lease);

/*
 * Do pulses extend the lease now (R15)? A holder knows from its own pulses, any other member from its reads.
 */
bool lease_stalled(const struct lease *lease);

/* For how long writes have been stalled; 0 unless lease_stalled(). */
uint64_t lease_stall_ns(const struct lease *lease);

/* Would this member keep leading through a write stall that began now? */
enum lease_stall_cover {
    LEASE_COVER_READY,
    LEASE_COVER_OFF,           /* stall_timeout is 0, or the server is standalone */
    LEASE_COVER_NEEDS_UPGRADE, /* a member cannot read the pulse: it lacks the table or its grant */
    LEASE_COVER_NEEDS_NODES,   /* some node is not reached, or does not accept pulses */
    LEASE_COVER_NOT_HOLDER,    /* unknown: only the holder keeps a list of the nodes to pulse on */
};
enum lease_stall_cover lease_stall_cover(const struct lease *lease);

/* Why this member does not use its quick ttl (R15.17), as a holder or as a challenger. */
enum lease_quick_cause {
    LEASE_QUICK_USED, /* it does, or has no reason to: it has no quick ttl, or no lease to keep or to take */
    LEASE_QUICK_NO_PULSES,    /* stall_timeout is shorter than the ttl, or the server is standalone */
    LEASE_QUICK_OLD_MEMBER,   /* a member cannot read the pulse: it lacks the table or its grant */
    LEASE_QUICK_NO_NODE_LIST, /* holder: some member of the cluster takes no pulses from it */
    LEASE_QUICK_FEW_NODES,    /* holder: the cluster has fewer than three nodes */
    LEASE_QUICK_NOT_SERVED,   /* holder: a node cannot serve an offer, or has denied one */
    LEASE_QUICK_NOT_OFFERED,  /* challenger: the row has no offer */
    LEASE_QUICK_UNREAD_NODES, /* challenger: it has read too few of the offer's nodes */
};
enum lease_quick_cause lease_quick_cause(const struct lease *lease);

/* How long a sidecar may wait to claim the lease for a controller that already runs (adoption, R14). */
uint64_t lease_adoption_timeout_ns(const struct lease_timing *timing);

/* How long an adoption must still see the free row unchanged before its claim (R4), on the slow clock. */
uint64_t lease_adoption_watch_left_ns(const struct lease *lease);

/* Why the adoption has failed, as a clause for operators; NULL: it has not. */
const char *lease_adoption_refusal(const struct lease *lease);

/* Each list is in the order of its enum, and ends with NULL. The functions give "?" for an invalid value. */
extern const char *const lease_role_names[], *const lease_reason_names[], *const lease_note_names[];
extern const char *const lease_write_names[], *const lease_result_names[];
const char *lease_role_name(enum lease_role role);
const char *lease_reason_name(enum lease_reason reason);
const char *lease_note_name(enum lease_note note);
const char *lease_write_name(enum lease_write kind);
const char *lease_result_name(enum lease_result result);

/* Supplied by the program: an invariant of the core does not hold. Must not return. */
[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line);
