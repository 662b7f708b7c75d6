#pragma once
/*
 * The checkers: rules seen from outside, in true time, on what really runs and really is committed.
 *
 *   S1  never two controllers of one lease act; clones of a leading guest have two renewals to notice
 *   S2  epochs strictly rise from start to start
 *   S3  no guarded write of an old epoch commits after a takeover
 *   S4  never released while the controller is not stopped
 *   S5  no hook twice for one start
 *   L1  after healing no outage lasts longer than a failover (outage.c)
 *   L2  no leader change without a cause; a clone is never seen where there is none
 *   L3  a leader that cannot write ends its pulses after stall_timeout, or at once if its writes are denied
 *   L4  a lost leader is replaced in the promised time
 *   L5  no regression alarm unless the row went back
 *   L6  after healing a stop gets confirmed in time
 *   L7  the first candidate replaces at least 99 % of the lost leaders
 *   F1  no controller starts on half-applied files, and none are applied under a controller
 *   F2  a start finds the final head, a requested snapshot, or its host's own files if it may keep them
 *   F3  a planned handover loses no file; nor do lost commits, while the owner lives
 *   F4  a replaced file is in a snapshot or a backup
 *   F5  no snapshot lacks a chunk, and the proven one stays
 *   F6  a start that was never healthy stores nothing, unless its stop is planned; nor does a package
 *   F7  after healing all files get stored, and then nothing is written; the worker does not spin
 *   F8  a member stores only under its own epoch, while that is the newest
 *   F9  after failed starts a correction runs soon, on the newest state; no good start has the typo
 *   CORE an assertion inside the core
 *
 * The limit of L1 and L6 is the promised time of a failover, plus the delays of R17. No limit uses the state
 * of a core. Every seed ends with the loss of the leader's host, and L4 then allows no delay.
 *
 * The exceptions:
 *
 *   S1  counts only controllers that a sidecar has started or adopted. A clone also gets the time of a fence.
 *   S2  allows an old epoch if the later ones were lost, and this member never saw them. After healing it
 *       allows none that another running member has used. A controller that a person restarts under a retired
 *       lease keeps its epoch (R14).
 *   F2  skips a start during which the database was edited or lost commits.
 *   F4  assumes that a host notices when the database loses its snapshot. It cannot if the loss comes after
 *       its last read or before it has saved its record, takes a whole synced path, or is hidden by an old
 *       head that is written again.
 *   L1  has no limit while a damaged head has a higher epoch than the lease: that needs `init --restored`.
 */
#include "profile.h"
#include "world.h"

enum rule {
    RULE_S1,
    RULE_S2,
    RULE_S3,
    RULE_S4,
    RULE_S5,
    RULE_L1,
    RULE_L2,
    RULE_L3,
    RULE_L4,
    RULE_L5,
    RULE_L6,
    RULE_L7,
    RULE_F1,
    RULE_F2,
    RULE_F3,
    RULE_F4,
    RULE_F5,
    RULE_F6,
    RULE_F7,
    RULE_F8,
    RULE_F9,
    RULE_CORE,
    RULES
};
#define PROMOTED_MAX 64
#define RULE(r)      (1u << RULE_##r)

struct check {
    uint32_t off; /* rules that this profile cannot promise */
    bool failed;
    enum rule rule;
    int host;
    char text[256];
    uint32_t fired; /* also those that are off */

    uint64_t highest_started;
    struct {
        uint64_t epoch, at;
    } last_start[HOSTS_MAX];
    uint64_t epoch_seen[HOSTS_MAX];          /* the highest epoch that this host has seen and not lost */
    uint64_t epoch_seen_at_claim[HOSTS_MAX]; /* ... when it last chose an epoch */
    struct {
        uint64_t epoch;
        struct lease_nonce nonce;
    } promoted[PROMOTED_MAX];
    unsigned promoted_count;
    bool cloned;           /* there has been a clone */
    uint64_t clones_until; /* two clones may act until then: they have not noticed each other yet */
    uint64_t healed_at;
    uint64_t pulses_until[HOSTS_MAX]; /* no round may extend its lease after this */
    uint64_t leader_lost_at;          /* 0: no failover is timed */
    uint64_t failover_ns;             /* the time that is promised for it */
    const struct host *first_candidate;
    uint64_t demoted_epoch[HOSTS_MAX];
    uint32_t demoted_by[HOSTS_MAX];
    uint64_t demote_budget_ns[HOSTS_MAX];
};

void check_init(struct check *c, const struct profile *profile);
/* @host: the host whose core is suspected. */
[[gnu::format(printf, 4, 5)]] void check_fail(struct check *c, enum rule rule, int host, const char *format,
                                              ...);
const char *check_rule_name(enum rule rule);

void check_start(struct world *w, struct host *h);
void check_epoch_is_unique(struct world *w);
void check_acting(struct world *w);
void check_event(struct world *w, struct host *h, const struct lease_event *e);
void check_hook(struct world *w, struct host *h, const struct lease_command *c);
void check_write(struct world *w, struct host *h, const struct lease_command *c);
/* @from was cloned to @to. Both now remember the same epochs. */
void check_cloned(struct world *w, const struct host *from, const struct host *to);
void check_role(struct world *w, struct host *h, enum lease_role from, enum lease_role to,
                enum lease_reason reason);
void check_guarded_commit(struct world *w, const struct statement *s);
void check_stall_timeout(struct world *w, const struct host *h);
/* How long @ns on the slowest clock may really take while NTP slews it. */
uint64_t check_slewed_ns(const struct world *w, uint64_t ns);
void check_leader_lost(struct world *w, const struct host *leader);
void check_failover(struct world *w);
/* Over all seeds of a run. */
void check_priority(struct check *c);
void check_regression_alarm(struct world *w, const struct host *h);
/* NULL: no member leads with a running controller. */
struct host *check_leader(struct world *w);
/* Called when the time for a leader, or for the confirmation of a stop, is over. */
void check_liveness(struct world *w);
void check_stop_confirmed(struct world *w);
void check_end_on_failure(struct world *w);

/* Names the host whose core runs next, for the report of a failed assertion. */
void check_stepping(struct world *w, struct host *h);
/* An assertion of that core ended the step (assert_trap.h). */
void check_asserted(void);
/* Calls @step; an assertion of the core comes back here. */
void check_step(void (*step)(struct world *, struct host *, struct lease_event *), struct world *w,
                struct host *h, struct lease_event *e);
[[noreturn]] void check_sim_bug(const char *what);

/* Tests that each checker fires. Returns the number of failures. */
unsigned selftest_run(void);
