#pragma once
/* What the core's files share. Nothing outside sidecar/core includes this. */
#include <string.h>

#include "core/lease.h"

#define lease_assert(cond) ((cond) ? (void)0 : lease_assert_failed(#cond, __FILE__, __LINE__))

#define FAILED_STOP_NS      (3 * LEASE_NS_PER_S)    /* to stop a failed controller, which may hang */
#define LEAST_STOP_NS       (1 * LEASE_NS_PER_S)    /* a shell script needs this long on a busy host */
#define RANK_STEP_NS        (100 * LEASE_NS_PER_MS) /* R11: rank r waits r * 0.1 s */
#define QUICK_POLL_NS       (10 * LEASE_NS_PER_MS)  /* while a handover is under way */
#define RELEASE_POLL_NS     (2 * LEASE_NS_PER_MS)   /* ... and its release is expected at any moment */
#define ANNOUNCE_SLACK_NS   (50 * LEASE_NS_PER_MS)
#define GUARDIAN_DEATHS_MAX 2

static inline bool nonce_is_zero(const struct lease_nonce *n)
{
    static const struct lease_nonce zero;

    return memcmp(n, &zero, sizeof zero) == 0;
}

static inline bool nonce_equal(const struct lease_nonce *a, const struct lease_nonce *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static inline bool version_equal(const struct lease_version *a, const struct lease_version *b)
{
    return a->epoch == b->epoch && a->counter == b->counter && nonce_equal(&a->nonce, &b->nonce);
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* a + b, saturating just below LEASE_NEVER. */
static inline uint64_t add_ns(uint64_t a, uint64_t b)
{
    return a > LEASE_NEVER - 1 - b ? LEASE_NEVER - 1 : a + b;
}

/* a - b, saturating at zero. A time of zero is due now. */
static inline uint64_t sub_ns(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* A claim was sent, and is neither answered nor out of time. */
static inline bool claim_under_way(const struct lease *l)
{
    return l->op.id != 0 && l->op.is_write && l->claim_open;
}

/* lease.c */
struct lease_command *emit(struct lease_commands *out, enum lease_command_type type);
void emit_note(struct lease *l, struct lease_commands *out, enum lease_note note, enum lease_reason reason);
uint32_t next_id(struct lease *l);
void become(struct lease *l, struct lease_commands *out, enum lease_role role, enum lease_reason reason);

/* absorb.c: what an event says goes into the state; nothing is decided. */
void absorb(struct lease *l, const struct lease_event *event, struct lease_commands *out);

/* identity.c: does another sidecar use our name (R10)? */
void absorb_identity(struct lease *l, const struct lease_event *event, struct lease_commands *out);

/* send.c: statements, and saves of the state file. */
bool may_send(const struct lease *l);
void send_read(struct lease *l, struct lease_commands *out, bool causal, bool controller_endpoint);
void send_write(struct lease *l, struct lease_commands *out, enum lease_write kind);
void save(struct lease *l, struct lease_commands *out, bool durable, bool erase);
bool shorten_saved(struct lease *l, struct lease_commands *out);
uint64_t demote_point(const struct lease *l);
bool outlasts_ttl(const struct lease *l);

/* settle.c: what the answers mean for our lease. */
void settle_answer(struct lease *l, struct lease_commands *out, const struct lease_op *op,
                   enum lease_answer answer, const struct lease_row *row);
void expire_op(struct lease *l, struct lease_commands *out);
void forget_lease(struct lease *l);
void publish_deadline(struct lease *l, struct lease_commands *out, bool must_save);

/* decide.c */
void decide(struct lease *l, struct lease_commands *out);
bool drive_renewal(struct lease *l, struct lease_commands *out);
bool out_of_time(const struct lease *l);
uint64_t unguarded_from(const struct lease *l);
bool unguarded(const struct lease *l);
void arm(struct lease *l, struct lease_commands *out, uint64_t epoch, const struct lease_nonce *nonce);
void begin_leading(struct lease *l, struct lease_commands *out, enum lease_reason reason);

/* resume.c: booting, and resuming the lease of the previous sidecar (R7). */
void decide_boot(struct lease *l, struct lease_commands *out);
void resume_check(struct lease *l, struct lease_commands *out);
void resume_handover(struct lease *l);
bool left_to_us(struct lease *l, const struct lease_nonce *seen);

/* adopt.c: taking the lease for a controller that already runs (R14). */
void adoption_begin(struct lease *l, const struct lease_memory *memory);
bool decide_adoption(struct lease *l, struct lease_commands *out);
void adoption_lead(struct lease *l, struct lease_commands *out);
void adoption_settle(struct lease *l, struct lease_commands *out);

/* leave.c: stopping the controller, and giving the lease back. */
void start_hook(struct lease *l, struct lease_commands *out, enum lease_hook hook, uint64_t budget_ns);
void kill_hook(struct lease *l, struct lease_commands *out);
void begin_stop(struct lease *l, struct lease_commands *out);
void begin_fence(struct lease *l, struct lease_commands *out);
void drive_stop(struct lease *l, struct lease_commands *out);
void stop_seen(struct lease *l);
bool stop_is_fresh(const struct lease *l);
void leave(struct lease *l, struct lease_commands *out, enum lease_reason reason);
void fence(struct lease *l, struct lease_commands *out, enum lease_reason reason);
void decide_demoting(struct lease *l, struct lease_commands *out);
void decide_fenced(struct lease *l, struct lease_commands *out);
void to_follower(struct lease *l, struct lease_commands *out);
bool keeps_saved(const struct lease *l);
uint64_t fence_over(const struct lease *l);
bool ends_unstopped(const struct lease *l);
void exit_now(struct lease *l, struct lease_commands *out);

/* follow.c: watching, ranking, competing. */
void watch_row(struct lease *l, const struct lease_event *event, const struct lease_row *row);
void forget_held_ttl(struct lease *l);
void decide_follower(struct lease *l, struct lease_commands *out);
uint64_t distrust_ns(const struct lease *l);
uint64_t trusted_slow_ns(const struct lease *l);
uint64_t takeable_slow_ns(const struct lease *l);
uint64_t attempt_slow_ns(const struct lease *l);
bool stop_unproven(struct lease *l, struct lease_commands *out, bool *ret_runs);
bool electable(const struct lease *l);
void open_claim(struct lease *l, struct lease_commands *out);
bool may_compete(const struct lease *l);

/* bar.c: a stopped or retired lease (R16). */
bool barred(const struct lease *l);
bool only_we_may_claim(const struct lease *l);
void watch_bar(struct lease *l, const struct lease_row *row);
uint64_t turn_after_bar_slow_ns(const struct lease *l, unsigned rank);

/* roster.c: probes, and the roster that surveys find (R15). */
void send_probe(struct lease *l, struct lease_commands *out, uint32_t endpoints, bool pulse);
void absorb_probe(struct lease *l, const struct lease_event *event, struct lease_commands *out);
uint64_t probe_timeout_fast_ns(const struct lease *l);
void expire_probe(struct lease *l);
void drive_survey(struct lease *l, struct lease_commands *out);
uint64_t survey_wait_fast_ns(const struct lease *l);
bool roster_marks(const struct lease *l);
void roster_confirmed(struct lease *l, const struct lease_op *op);
void roster_drop(struct lease *l);
void roster_denied(struct lease *l);
bool roster_delays_start(struct lease *l, struct lease_commands *out);

/* stall.c: the holder's rounds of pulses (R15). */
void drive_probes(struct lease *l, struct lease_commands *out);
uint64_t round_fast_ns(const struct lease *l);
void round_answer(struct lease *l, const struct lease_event *event, struct lease_commands *out);
void stall_confirmed(struct lease *l, struct lease_commands *out, const struct lease_op *op);
bool stall_excuses(const struct lease *l);
bool stall_suspected(const struct lease *l);

/* pulse.c: a challenger's watch of the pulse (R15). */
void pulse_read(struct lease *l, const struct lease_event *event, const struct lease_op *op);
uint64_t pulse_expiry_slow_ns(const struct lease *l);
bool pulse_expired(const struct lease *l, uint64_t ended_slow_ns);
bool pulse_seen(const struct lease *l);

/* invariant.c */
void check_invariants(const struct lease *l, const struct lease_commands *out);
