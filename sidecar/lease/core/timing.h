#pragma once
/*
 * The timing arithmetic. The default times are derived from the ttl. lease_timing_check() finds a set of
 * times that would break a rule.
 *
 * galera-lease.conf(5), TIMES, has a diagram.
 *
 * Units are nanoseconds. Pure: no clock, no allocation.
 *
 * R, D, K and M stand for the fields of struct lease_timing that are labelled so.
 */
#include <stdint.h>

#define LEASE_NS_PER_MS UINT64_C(1000000)
#define LEASE_NS_PER_S  UINT64_C(1000000000)

/* Epsilon, the clock error that we allow for, is 1/100. It covers clock slewing and oscillator drift (R4). */
#define LEASE_EPSILON_DIVISOR 100

struct lease_timing {
    uint64_t ttl_ns;            /* how long one renewal lasts */
    uint64_t quick_ttl_ns;      /* how long it lasts if it has an offer (R15.17); 0: no offers */
    uint64_t renew_ns;          /* R: the time from sending one renewal to sending the next */
    uint64_t demote_budget_ns;  /* D: demote hook and its confirming check */
    uint64_t kill_budget_ns;    /* K: killing the controller, and the check that confirms it */
    uint64_t margin_ns;         /* M: scheduling delay and rounding */
    uint64_t promote_budget_ns; /* promote hook */
    uint64_t poll_ns;           /* a follower reads the row this often */
    uint64_t check_interval_ns; /* the check hook runs this often */
    uint64_t check_budget_ns;   /* one check hook */
};

enum lease_timing_problem {
    LEASE_TIMING_OK = 0,
    LEASE_TIMING_TTL_RANGE,         /* ttl outside 1 s .. 1 h */
    LEASE_TIMING_QUICK_TTL_RANGE,   /* a quick ttl below 1 s, or not below the ttl */
    LEASE_TIMING_DURATION_RANGE,    /* some duration is zero or above a day */
    LEASE_TIMING_RENEW_TOO_SLOW,    /* R > ttl/3: fewer than two tries before the leader must demote */
    LEASE_TIMING_SILENCE_TOO_SHORT, /* ttl*(1-epsilon) - (D+K+M) - R is less than one renewal interval */
    LEASE_TIMING_POLL_TOO_SLOW,     /* poll > ttl/4: fail-over would be dominated by polling */
    LEASE_TIMING_MARGIN_TOO_SMALL,  /* M < 2 % of the ttl */
    LEASE_TIMING_CHECK_TOO_LONG,    /* check budget > K and > ttl/5: a hung check is noticed late */
    LEASE_TIMING_PROBLEMS
};

/* Fills @ret_t from the ttl alone. A ttl of 10 s survives Galera's 6.5 s write stall when a node dies. */
void lease_timing_defaults(uint64_t ttl_ns, struct lease_timing *ret_t);

/* Gives @t a quick ttl, unless that is 0. R, D, K, M and poll then get the defaults of that shorter time. */
void lease_timing_set_quick(uint64_t quick_ttl_ns, struct lease_timing *t);

/* @t with its quick ttl, if it has one, in place of the ttl. R, D, K, M and poll must fit these times. */
struct lease_timing lease_timing_shortest(const struct lease_timing *t);

/* How often to expect a renewal of another member, which may lack our quick ttl. */
uint64_t lease_timing_slowest_renew_ns(const struct lease_timing *t);

/* Does @t break the rule behind @problem? */
bool lease_timing_violates(const struct lease_timing *t, enum lease_timing_problem problem);

/* The first rule that @t breaks, or LEASE_TIMING_OK. */
enum lease_timing_problem lease_timing_check(const struct lease_timing *t);

/* A sentence for an operator that names the rule behind @problem; never NULL. */
const char *lease_timing_problem_text(enum lease_timing_problem problem);

/* How long a holder may count on a renewal: ttl*(1-epsilon), from the moment before sending (R1). */
uint64_t lease_timing_valid_ns(uint64_t ttl_ns);

/* The inverse of lease_timing_valid_ns(), apart from rounding: the ttl that is valid for @valid_ns. */
uint64_t lease_timing_ttl_for_ns(uint64_t valid_ns);

/*
 * How long a follower must see the row unchanged before it may take the lease: ttl*(1+epsilon), rounded up.
 * The time counts from the answer that first showed this row (R4).
 */
uint64_t lease_timing_watch_ns(uint64_t ttl_ns);

/*
 * How long before the deadline the controller's stop begins (R5). The guardian fences it kill_budget + margin
 * before. The sidecar runs the demote hook another demote_budget earlier.
 */
uint64_t lease_timing_fence_lead_ns(const struct lease_timing *t);
uint64_t lease_timing_demote_lead_ns(const struct lease_timing *t);

/*
 * The promised failover time (R17): from the loss of the leader until the next promote hook begins. It
 * covers:
 * - one poll, until a follower reads the last renewal;
 * - 1.02 ttl to see the row unchanged, if the follower's clock runs slow;
 * - two polls and half a second, to let better candidates go first;
 * - ttl/20 to find the cluster's nodes.
 * The rest is for the statements and the disk.
 */
uint64_t lease_timing_failover_ns(const struct lease_timing *t);

/*
 * The same promise while the holder offers the quick ttl (R15.17). It adds a third of that ttl, because a
 * challenger reads the other nodes less often than its own.
 */
uint64_t lease_timing_quick_failover_ns(const struct lease_timing *t);

/*
 * How often a member writes its row in the member table, to show that it is alive. All members do that, so
 * the interval is never shorter than that of the renewals, which only the holder writes.
 */
uint64_t lease_timing_heartbeat_ns(const struct lease_timing *t);

/*
 * A member without a heartbeat for this long counts as gone. Allows for the write stall when a node dies,
 * which also stops the heartbeats of live members.
 */
uint64_t lease_timing_peer_timeout_ns(const struct lease_timing *t);

/* The longest database silence that a leader survives: ttl*(1-epsilon)-(D+K+M)-R, at least 0. */
uint64_t lease_timing_silence_ns(const struct lease_timing *t);

/* A renewal is overdue this long after the last confirmed one was sent: 0.2 ttl with the default times. */
uint64_t lease_timing_overdue_ns(const struct lease_timing *t);

/*
 * How long we wait for an answer before we switch to the next endpoint; at most 0.4 ttl. The next endpoint
 * needs time to answer before the leader must demote. So a part of lease_timing_silence_ns() is left for it:
 * one half, or ttl*9/100 if that is less.
 */
uint64_t lease_timing_endpoint_timeout_ns(const struct lease_timing *t);
