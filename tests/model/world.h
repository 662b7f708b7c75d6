#pragma once
/*
 * A small world; the model explores all its interleavings. It has two or three members, one database, and a
 * budget of faults. The members use the daemon's real core and guardian page.
 *
 * Time is counted in ticks of one second, and a ttl is five ticks. R, D, K, M, poll and check budget are one
 * tick each, which is close to the minimum that the validator accepts. Within a tick, events happen in every
 * order. A tick comes only when every due statement, hook, save and wake-up has been served. So only a fault
 * can delay something, and the world stays finite.
 *
 * There is no slack. A tick lasts 0.991 s on the slowest holder's clock, and 1.010 s on the fastest
 * challenger's. The guardian may begin a fence M late, and kill K later. So the controller may act until the
 * last tick before the deadline. An error of ttl/100 in a holder's deadline, or of ttl/5 in a challenger's
 * watch, gives two controllers at once.
 *
 * The limits of an exhaustive search:
 * - Only the worlds silence* have a long database silence. It begins with one write, and lasts until that
 *   member has given up its lease or its claim. At most one abandoned write is still under way (LATE_MAX).
 *   In all other worlds, the answer after a lost one arrives.
 * - Three members meet no fault (calm3). With faults, the search ends only for two members.
 * - S3 is not checked: the world has no controller transactions.
 * - R15 is on only in the worlds stall* and quick*, and some of them have a longer ttl. They have no
 *   stall_timeout, no proxy and no arbitrator.
 * - In the worlds quick*, the quick ttl is five ticks. The nodes answer a probe at once and in their order,
 *   unless a fault holds one up. With two faults, only m1 is paused.
 * - A loss takes back one write.
 * - A lease can be stopped, but not retired.
 * - No ttl changes and there are no holds, so R12 and the shorter ttl of R1 are not covered.
 *
 * Other tests cover:
 * - parts of a tick; quorum; certification beyond "the first one wins" (sim, system)
 * - the member table, and so ranks, names and the epochs of other members (sim, scenario)
 * - holds; rows edited by hand; the guard of a controller's own writes (system)
 * - a guardian that dies while it fences; when the watchdog is fed (unit, sim). Here the watchdog resets the
 *   host at any tick before the deadline.
 */
#include <inttypes.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "lease/core/lease.h"

#define HOSTS_MAX 3
#define NODES_MAX 5
#define LATE_MAX  1
#define TICK_NS   LEASE_NS_PER_S
#define TTL_TICKS 5

#define FIRST_PULSE 1

/* What the world's budget is spent on; in brackets the variants. */
enum fault {
    /*
     * After this write, a host gets no answers until it gives up:
     * [UNKNOWN and applied, not applied, perhaps later; applied, and the answer takes any time]
     */
    FAULT_SILENCE,
    FAULT_UNKNOWN,         /* a write's answer is UNKNOWN: [applied, not applied, perhaps later] */
    FAULT_REFUSED,         /* a statement is refused */
    FAULT_LAG,             /* a node is one write behind: an old row is read, a good write meets MISMATCH */
    FAULT_LOSS,            /* all servers restart, and the last acknowledged write is gone */
    FAULT_KILL,            /* the sidecar is killed */
    FAULT_BOTH,            /* sidecar and guardian are killed, and started again at once */
    FAULT_BOTH_PERMANENT,  /* ... and not started again: only the watchdog is left */
    FAULT_GUARDIAN,        /* the guardian is killed */
    FAULT_PAUSE,           /* the sidecar is paused for any time */
    FAULT_REBOOT,          /* the host loses its power */
    FAULT_DISK_LOST,       /* ... and the state file too */
    FAULT_HOST_LOST,       /* ... and never returns */
    FAULT_DISK,            /* a save fails */
    FAULT_PROMOTE,         /* [launched late, hangs, fails with a controller left, fails] */
    FAULT_DEMOTE,          /* [hangs, fails, claims to have stopped it] */
    FAULT_CHECK,           /* [hangs, fails] */
    FAULT_CONTROLLER_DIES, /* [its sidecar is notified at once, sees it only by a check] */
    FAULT_ROGUE,           /* a rogue controller starts on a follower */
    FAULT_STEP_DOWN,       /* an operator asks */
    FAULT_SWITCHOVER,      /* ... and names the next host */
    FAULT_STOP,            /* SIGTERM */
    FAULT_STOP_LEASE,      /* an operator stops the lease (R16) */
    FAULT_STALL,           /* no write commits and no causal read returns, for any time */
    FAULT_MIGRATION,       /* ... because of a starting controller, whose promote hook waits as long */
    FAULT_BLOCK,           /* the applier of a node is blocked for any time: [node] */
    FAULT_LEAVE,           /* a node leaves the cluster, and does not notice: [node] */
    FAULT_JOIN,            /* a node joins, and a follower moves to it; at most once */
    FAULT_NODE_RESTART,    /* a node returns at once as a new instance, with its first pulse: [node] */
    FAULT_CUT,             /* a host's probes to a node are held up for any time: [node] */
    FAULT_SLOW_PULSE,      /* a node pulses, and its answer takes any time: [node] */
    FAULT_SLOW_READ,       /* the answer to a follower's read takes any time */
    FAULTS
};

/* Moves that cost no fault budget. The fault-free run for L1 tries them in this order, the tick last. */
enum move {
    MOVE_GUARDIAN_EVENT,   /* the sidecar reads its guardian's page */
    MOVE_GUARDIAN_POLL,    /* the guardian reads its page, and fences or exits */
    MOVE_GUARDIAN_KILL,    /* its fence has killed, and its check has confirmed it */
    MOVE_GUARDIAN_RESTART, /* the sidecar notices that its guardian died, and starts another */
    MOVE_SAVED,
    MOVE_HOOK,             /* a hook succeeds */
    MOVE_LAUNCH,           /* a promote hook that outlived its sidecar comes to its last step */
    MOVE_CONTROLLER_START, /* a hanging promote hook starts the controller */
    MOVE_EXECUTE, /* the database executes a statement; its answer comes at once, unless a fault delays it */
    MOVE_DELIVER,
    MOVE_PROBE, /* a node answers a probe: [node] */
    MOVE_WAKE,
    MOVE_HEAL, /* the database answers again */
    MOVE_UNSTALL,
    MOVE_UNBLOCK, /* [node] */
    MOVE_RECONNECT,
    MOVE_MEMBERS,      /* a sidecar sees the old one in the member table */
    MOVE_STOP_REQUEST, /* the leader gets the step-down that its renewal of a stopped lease has filed */
    MOVE_START_LEASE,  /* the operator starts the lease, once the stop is confirmed */
    MOVE_UNPAUSE,
    MOVE_START,       /* of a sidecar */
    MOVE_RESET,       /* the watchdog resets the host */
    MOVE_LATE_COMMIT, /* a write that was given up commits, if ever */
    MOVE_TICK,
    MOVE_FAULT, /* + enum fault */
    MOVES = MOVE_FAULT + FAULTS
};

struct action {
    uint8_t move, host, variant;
};
#define VARIANTS NODES_MAX

enum statement_state { STATEMENT_NONE, STATEMENT_SENT, STATEMENT_ANSWERED };

struct statement {
    enum statement_state state;
    uint32_t op;
    bool is_write, causal, own_node, slow;
    enum lease_write kind;
    enum lease_result answer;
    struct lease_version expected;
    struct lease_row row; /* wanted, or read */
};

struct view {
    uint8_t id, size;
};

struct probe_part {
    uint8_t state; /* enum statement_state */
    bool ok;
    uint8_t instance;
    struct view view;
    uint64_t pulse; /* these two: in a survey with a quick ttl */
    struct lease_version version;
};

struct probe {
    uint32_t id;
    bool pulse;
    struct lease_nonce nonce;
    struct probe_part parts[NODES_MAX];
};

enum node_state { NODE_ABSENT, NODE_SYNCED, NODE_BLOCKED, NODE_LEFT };

struct cluster_node {
    enum node_state state;
    struct view view;     /* while it is blocked or has left */
    struct lease_row row; /* likewise */
    uint64_t pulse;
    bool restarted;
};

struct cluster {
    bool stalled;
    struct view view;
    struct cluster_node nodes[NODES_MAX];
};

struct late_write {
    bool used, orphan; /* its sidecar is gone */
    uint8_t host;
    enum lease_write kind;
    struct lease_version expected;
    struct lease_row wanted;
};

struct hook {
    bool active, slow; /* slow: may end at any time */
    bool migrates;     /* ends with the stall */
    int kind;
    uint32_t id;
};

enum promote_state { PROMOTE_NONE, PROMOTE_LAUNCHED, PROMOTE_RUNNING };

struct promote {
    enum promote_state state;
    bool began;
    uint64_t epoch;
};

struct controller {
    bool alive, ours;
    uint64_t epoch;
};

struct guardian {
    bool alive, gone, parent_dead, fences, event_pending;
    uint64_t view_word, started_fast_ns;
};

/* The changing part of the guardian's page. Bits 0 and 1 of the word are its state, the deadline in us begins
 * at bit 10 (controller/guardian/page.c). */
struct page_words {
    uint64_t word, epoch, promote, anchor_seq;
};

static inline uint64_t page_deadline_ns(uint64_t word)
{
    return (word >> 10) * 1000;
}

struct state_file {
    uint64_t epoch_seen, epoch, deadline_ns; /* on the host's fast clock */
    struct lease_nonce nonce, next;
};

struct host {
    uint64_t fast_ns, slow_ns;                    /* at this tick */
    uint64_t instant_ns;                          /* ... and this much into it */
    bool alive, paused, silent, restarts_at_once; /* restarts_at_once: before the next tick */
    bool unattended;                              /* only its watchdog is left */
    bool lost;                                    /* for good */
    uint8_t node;                                 /* that its statements use */
    uint8_t cut;                                  /* one bit for each node */
    struct statement statement;
    struct probe probe;
    struct {
        bool pending;
        uint32_t id;
        struct state_file record;
    } save;
    struct state_file file;
    uint64_t disk_epoch_seen; /* what a power cut leaves */
    struct hook hook;
    struct promote promote;
    struct controller controller;
    struct guardian guardian;
    struct page_words page;
    /* the checkers' state */
    bool demoted, demoted_slowly;
    uint64_t shown_epoch, epoch_seen, epoch_seen_at_claim;
};

struct world {
    /* the state: canon_fingerprint() sees all of it */
    struct lease_row head, before; /* the row, and as it was one write ago */
    uint64_t instance, lost_epoch, highest_started, highest_promoted;
    struct late_write late[LATE_MAX];
    struct cluster cluster;
    unsigned row_age; /* ticks since the last commit, up to a ttl; 0 without nodes */
    uint8_t budget[FAULTS], budget_total;
    struct host hosts[HOSTS_MAX];
    /* not part of it */
    uint64_t draws, ticks;
    struct lease leases[HOSTS_MAX]; /* last: see world_copy() */
};

/* The specification of a world: which faults may happen, and how often. */
struct spec {
    const char *name, *description;
    bool deep; /* not part of the short run */
    unsigned hosts;
    uint8_t budget[FAULTS], budget_total;
    uint32_t max_restarts, max_check_failures;
    bool slow_demotes;                         /* they may take their whole budget */
    unsigned stop_ticks;                       /* ... which for planned stops is this, if more than D */
    bool adopts;                               /* m1 begins with a running controller (R14) */
    bool checks;                               /* interval checks, every tick */
    unsigned nodes;                            /* at the start; 0: R15 is off */
    unsigned extra_ticks;                      /* added to the ttl */
    bool starts_with_leader;                   /* the search begins when m1 leads */
    bool stalled;                              /* ... in a stall; all faults end when m1 has stopped */
    bool has_old_sidecar;                      /* m2 is a sidecar from before R15 */
    bool quick;                                /* the members have a quick ttl (R15.17) */
    bool downgrades;                           /* ... but a sidecar that starts again knows none */
    bool one_endpoint;                         /* ... and m2 can probe only one node */
    bool takes_early;                          /* ... and some run must claim before the ttl is over */
    bool survives;                             /* no fault may stop a leader (L2) */
    uint16_t fast[HOSTS_MAX], slow[HOSTS_MAX]; /* what a tick is on each host's clocks, in thousandths */
};
extern const struct spec world_specs[];
extern const unsigned world_spec_count;
extern const struct spec *spec; /* the selected world */

static inline unsigned ttl_ticks(void)
{
    return TTL_TICKS + spec->extra_ticks;
}

static inline bool is_old_sidecar(unsigned host)
{
    return spec->has_old_sidecar && host == 1;
}

enum rule {
    RULE_S1,
    RULE_S2,
    RULE_S4,
    RULE_S5,
    RULE_R3,
    RULE_R9,
    RULE_L1,
    RULE_L2,
    RULE_L6,
    RULE_REACH,
    RULE_STUCK,
    RULE_CORE,
    RULES
};

struct verdict {
    bool failed;
    enum rule rule;
    unsigned host;
    char text[320];
};
extern struct verdict verdict;

/* check.c */
[[gnu::format(printf, 3, 4)]] void check_fail(enum rule rule, unsigned host, const char *format, ...);
const char *check_rule_name(enum rule rule);
const char *host_name(unsigned host);
void check_start(struct world *w, unsigned host);
void check_command(struct world *w, unsigned host, const struct lease_command *c);
void check_event(struct world *w, unsigned host, const struct lease_event *e);
bool check_has_leader(const struct world *w);
bool check_reached_goal(const struct world *w);
bool check_excuses_tick(const struct world *w);
bool check_leads_by_pulses(const struct world *w);
bool check_claims_early(const struct world *w);

/* world.c */
void world_init(struct world *w);
void world_copy(struct world *to, const struct world *from);
/* Performs the action and returns true. If it is not possible now, changes nothing and returns false. */
bool world_act(struct world *w, struct action a);
unsigned world_variants(const struct world *w, unsigned move); /* that are worth trying */
/* Performs the first possible move that is no fault. False: there is none. */
bool world_act_fault_free(struct world *w, struct action *ret_action);
bool world_spend_fault(struct world *w, enum fault fault);

/* member.c: the sidecar around the core */
struct lease_timing member_timing(void);
void member_start(struct world *w, unsigned host, bool adopt);
void member_feed(struct world *w, unsigned host, struct lease_event *e);
bool member_due(const struct world *w, unsigned host);
void member_exit(struct world *w, unsigned host);
bool member_act(struct world *w, struct action a);

/* database.c */
void database_send(struct world *w, unsigned host, const struct lease_command *c);
void database_abandon(struct world *w, unsigned host);
bool database_act(struct world *w, struct action a);

/* cluster.c */
void cluster_init(struct world *w);
uint64_t cluster_instance(const struct world *w, unsigned node);
struct lease_row cluster_row(const struct world *w, unsigned node);
bool cluster_delays(const struct world *w, unsigned host); /* its statement must wait */
void cluster_send_probe(struct world *w, unsigned host, const struct lease_command *c);
unsigned cluster_pending_probes(const struct host *h); /* one bit for each node */
bool cluster_allows_move(const struct world *w, struct action a);
bool cluster_allows_tick(const struct world *w);
bool cluster_act(struct world *w, struct action a);

/* machine.c: guardian, hooks, controller */
void machine_clear_page(struct world *w, unsigned host);
bool machine_is_fencing(struct world *w, unsigned host);
bool machine_has_stopped(struct world *w, unsigned host, uint64_t *ret_epoch);
bool machine_arm(struct world *w, unsigned host, const struct lease_command *c); /* true: it is fencing */
bool machine_extend(struct world *w, unsigned host, const struct lease_command *c);
bool machine_disarm(struct world *w, unsigned host);
void machine_fence(struct world *w, unsigned host, uint64_t epoch);
void machine_start_hook(struct world *w, unsigned host, const struct lease_command *c);
void machine_kill_hook(struct world *w, unsigned host);
bool machine_has_watchdog(struct world *w, unsigned host); /* that runs now */
bool machine_allows_tick(struct world *w, unsigned host);
bool machine_act(struct world *w, struct action a);

/* canon.c */
struct fingerprint {
    uint64_t a, b;
};
struct fingerprint canon_fingerprint(const struct world *w);

/* pack.c */
size_t pack_world(const struct world *w, const struct world *base, uint8_t *buf); /* bytes */
void pack_restore_world(struct world *w, const struct world *base, const uint8_t *buf, size_t bytes);
#define PACKED_MAX (sizeof(struct world))

/* report.c: prints the path to a violation, as steps and as a scenario */
extern bool report_enabled;
void report_event(const struct world *w, unsigned host, const struct lease_event *e);
void report_command(const struct lease_command *c);
void report_violation(const struct action *path, size_t count, const char *program);
