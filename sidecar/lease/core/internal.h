#pragma once
/* What the files of the core share. Nothing outside sidecar/lease/core includes this. */
#include <string.h>

#include "lease/core/lease.h"

#define lease_assert(cond) ((cond) ? (void)0 : lease_assert_failed(#cond, __FILE__, __LINE__))

#define QUICK_POLL_NS         (10 * LEASE_NS_PER_MS) /* the poll interval during a handover */
#define ANNOUNCE_SLACK_NS     (50 * LEASE_NS_PER_MS)
#define BACKOFF_DOUBLINGS_MAX 4
#define GUARDIAN_DEATHS_MAX   2

#define NO_NONCE ((struct lease_nonce){{0}})

static inline bool nonce_is_zero(const struct lease_nonce *n)
{
    return memcmp(n, &NO_NONCE, sizeof *n) == 0;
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

/* The time @duration_ns from now, on the fast clock. */
static inline uint64_t from_now(const struct lease *l, uint64_t duration_ns)
{
    return add_ns(l->now.fast_ns, duration_ns);
}

/*
 * When the current role stops waiting for the database or the disk: one ttl after the role began. If a start
 * prepares synced files, that ttl counts from the end of the time allowed for the files.
 */
static inline uint64_t give_up_fast_ns(const struct lease *l)
{
    uint64_t since_ns = l->sync.task == LEASE_SYNC_PREPARE ? l->sync.until_fast_ns : l->role_since_fast_ns;

    return add_ns(since_ns, l->config.timing.ttl_ns);
}

/*
 * R12.3: has an operator asked for a hold with the SQL procedure start_with_hold? Until that hold ends, the
 * controller's start has no time limits.
 */
static inline bool in_start_hold(const struct lease *l)
{
    return l->hold.for_start && lease_hold_left_ns(l) != 0;
}

static inline bool is_our_name(const struct lease *l, const char *name)
{
    return strncmp(name, l->config.member, sizeof l->config.member) == 0;
}

static inline bool is_claim(enum lease_write kind)
{
    return kind == LEASE_WRITE_ACQUIRE || kind == LEASE_WRITE_RESUME;
}

static inline bool write_under_way(const struct lease *l)
{
    return l->op.id != 0 && l->op.is_write;
}

/* We have sent the write that takes the lease, and it has neither been answered nor timed out. */
static inline bool claim_under_way(const struct lease *l)
{
    return write_under_way(l) && l->claim.open;
}

/* May the current stop take longer than demote_budget? It is cut short if the lease may end (R5.6). */
static inline bool stop_is_long(const struct lease *l)
{
    return l->stop.phase == LEASE_STOP_LONG_DEMOTE || l->stop.phase == LEASE_STOP_WAIT;
}

/* Is @id that of the command @first, or of a later one? Ids wrap around. */
static inline bool id_is_since(uint32_t id, uint32_t first)
{
    return first != 0 && id - first < UINT32_MAX / 2;
}

static inline unsigned count_bits(uint32_t bits)
{
    unsigned count = 0;

    for (; bits != 0; bits >>= 1)
        count += bits & 1;
    return count;
}

/* These take the instances of a node list or of an offer. */
static inline unsigned count_nodes(const uint64_t instance[LEASE_ENDPOINTS_MAX])
{
    unsigned count = 0;

    for (unsigned i = 0; i < LEASE_ENDPOINTS_MAX; i++)
        count += instance[i] != 0;
    return count;
}

/* The place of @wanted; LEASE_ENDPOINTS_MAX: it is not listed. */
static inline unsigned find_node(const uint64_t instance[LEASE_ENDPOINTS_MAX], uint64_t wanted)
{
    unsigned i = 0;

    while (i < LEASE_ENDPOINTS_MAX && (wanted == 0 || instance[i] != wanted))
        i++;
    return i;
}

static inline unsigned majority_of(const uint64_t instance[LEASE_ENDPOINTS_MAX])
{
    return count_nodes(instance) / 2 + 1;
}

/* lease.c */
struct lease_command *lease_emit(struct lease_commands *out, enum lease_command_type type);
void lease_emit_note(struct lease *l, struct lease_commands *out, enum lease_note note,
                     enum lease_reason reason);
uint32_t lease_next_id(struct lease *l);
void lease_set_role(struct lease *l, struct lease_commands *out, enum lease_role role,
                    enum lease_reason reason);
void lease_clear_holding(struct lease *l);
void lease_start_hook(struct lease *l, struct lease_commands *out, enum lease_hook hook, uint64_t budget_ns);
void lease_start_check(struct lease *l, struct lease_commands *out);
void lease_start_check_if_due(struct lease *l, struct lease_commands *out);
void lease_kill_hook(struct lease *l, struct lease_commands *out);
bool lease_reap_hook(struct lease *l, struct lease_commands *out);

/* apply.c */
void apply_event(struct lease *l, const struct lease_event *e, struct lease_commands *out);

/* peers.c */
void peers_update(struct lease *l, const struct lease_event *e, struct lease_commands *out);
bool peers_other_can_lead(const struct lease *l);
bool peers_other_is_target(const struct lease *l);
void peers_begin_yield(struct lease *l);
void peers_record_turn(struct lease *l, const struct lease_row *row);
bool peers_other_awaits_turn(const struct lease *l);
bool peers_reads_are_slow(const struct lease *l);
bool peers_among_first_candidates(const struct lease *l);
uint64_t peers_poll_pause_ns(const struct lease *l);
uint64_t peers_overload_delay_ns(const struct lease *l, unsigned rank);
void peers_record_read_time(struct lease *l, const struct lease_op *op);

/* send.c */
enum read_kind { READ_PLAIN, READ_CAUSAL, READ_ON_CONTROLLER_NODE /* implies READ_CAUSAL */ };
enum save_kind { SAVE_LAZY, SAVE_DURABLE, SAVE_ERASE /* erases the saved deadline, with fsync */ };
bool send_allowed(const struct lease *l);
void send_read(struct lease *l, struct lease_commands *out, enum read_kind kind);
void send_write(struct lease *l, struct lease_commands *out, enum lease_write kind);
bool send_renewal_if_due(struct lease *l, struct lease_commands *out);
void send_save(struct lease *l, struct lease_commands *out, enum save_kind kind);

/* deadline.c */
uint64_t deadline_demote_fast_ns(const struct lease *l);
bool deadline_demote_due(const struct lease *l);
bool deadline_outlasts_ttl(const struct lease *l);
uint64_t deadline_unenforced_fast_ns(const struct lease *l);
bool deadline_unenforced(const struct lease *l);
void deadline_arm(struct lease *l, struct lease_commands *out, uint64_t epoch,
                  const struct lease_nonce *nonce);
void deadline_disarm(struct lease *l, struct lease_commands *out);
void deadline_lower(struct lease *l, struct lease_commands *out, uint64_t until_ns);
void deadline_publish(struct lease *l, struct lease_commands *out, bool must_save);

/* resolve.c */
void resolve_result(struct lease *l, struct lease_commands *out, const struct lease_op *op,
                    enum lease_result result, const struct lease_row *row);
uint64_t resolve_op_timeout_fast_ns(const struct lease *l);
void resolve_expire_op(struct lease *l, struct lease_commands *out);

/* resume.c */
void resume_handover(struct lease *l);
bool resume_try_nonce(struct lease *l, const struct lease_nonce *seen);
void resume_decide_boot(struct lease *l, struct lease_commands *out);
void resume_drive_check(struct lease *l, struct lease_commands *out);

/* adoption.c */
void adoption_begin(struct lease *l, const struct lease_saved_state *saved);
bool adoption_decide(struct lease *l, struct lease_commands *out);
void adoption_begin_leading(struct lease *l, struct lease_commands *out);
void adoption_detect_failure(struct lease *l, struct lease_commands *out);

/* follow.c */
uint64_t follow_claim_due_slow_ns(const struct lease *l);
uint64_t follow_poll_ns(const struct lease *l);
bool follow_electable(const struct lease *l);
bool follow_may_compete(const struct lease *l);
void follow_open_claim(struct lease *l, struct lease_commands *out);
void follow_align_polls(struct lease *l, const struct lease_row *row);
void follow_decide(struct lease *l, struct lease_commands *out);

/* watch.c */
bool watch_demands_sync(const struct lease *l);
bool watch_stepped_down(const struct lease *l);
bool watch_blocked(const struct lease *l);
bool watch_only_we_may_claim(const struct lease *l);
uint64_t watch_lost_commit_wait_ns(const struct lease *l);
void watch_set_held_ttl(struct lease *l, uint64_t ttl_ns);
void watch_apply_read(struct lease *l, const struct lease_event *e, const struct lease_op *op);
uint64_t watch_trusted_slow_ns(const struct lease *l);
uint64_t watch_takeable_slow_ns(const struct lease *l);
uint64_t watch_expiry_slow_ns(const struct lease *l);
bool watch_pulse_expired(const struct lease *l, uint64_t ended_slow_ns);
bool watch_pulse_seen_recently(const struct lease *l);

/* acquire.c */
void acquire_decide(struct lease *l, struct lease_commands *out);

/* sync.c */
void sync_apply_event(struct lease *l, const struct lease_event *e);
bool sync_drive_prepare(struct lease *l);
bool sync_prepare_failed(const struct lease *l);
bool sync_drive_flush(struct lease *l);
bool sync_drive_restart(struct lease *l);
void sync_end_backoff_if_corrected(struct lease *l);
bool sync_flush_pending(const struct lease *l);
void sync_pause_flush(struct lease *l, uint64_t pause_ns);
bool sync_forbid_handover(const struct lease *l);
unsigned sync_rank(const struct lease *l, const char *member);

/* lead.c */
void lead_begin_handover(struct lease *l, enum lease_reason reason);
void lead_decide_leader(struct lease *l, struct lease_commands *out);
void lead_begin(struct lease *l, struct lease_commands *out, enum lease_reason reason);
void lead_decide_promoting(struct lease *l, struct lease_commands *out);

/* stop.c */
bool stop_is_planned(const struct lease *l);
void stop_begin_demote(struct lease *l, struct lease_commands *out);
void stop_begin_fence(struct lease *l, struct lease_commands *out);
uint64_t stop_fence_end_fast_ns(const struct lease *l);
void stop_set_confirmed(struct lease *l);
void stop_drive(struct lease *l, struct lease_commands *out);
enum lease_reason stop_recheck(struct lease *l, struct lease_commands *out);
bool stop_confirmed_recently(const struct lease *l);

/* leave.c */
void leave_demote(struct lease *l, struct lease_commands *out, enum lease_reason reason);
void leave_fence(struct lease *l, struct lease_commands *out, enum lease_reason reason);
bool leave_keeps_saved_state(const struct lease *l);
void leave_to_follower(struct lease *l, struct lease_commands *out);
bool leave_may_exit_unconfirmed(const struct lease *l);
void leave_exit(struct lease *l, struct lease_commands *out);
bool leave_start_to_others(const struct lease *l);
void leave_note_lapse(struct lease *l);
void leave_decide_demoting(struct lease *l, struct lease_commands *out);
void leave_decide_fenced(struct lease *l, struct lease_commands *out);

/* node_list.c */
bool node_list_should_mark(const struct lease *l);
void node_list_apply_confirmed_write(struct lease *l, const struct lease_op *op);
void node_list_apply_endpoints(struct lease *l, const struct lease_event *e);
void node_list_drop(struct lease *l);
void node_list_drop_with_survey(struct lease *l);
uint32_t node_list_emit_probe(struct lease *l, struct lease_commands *out, uint32_t endpoints, bool pulse);
void node_list_survey_anew(struct lease *l);
void node_list_send_probe(struct lease *l, struct lease_commands *out, uint32_t endpoints, bool pulse);
void node_list_apply_probe(struct lease *l, const struct lease_event *e, struct lease_commands *out);
uint64_t node_list_probe_timeout_fast_ns(const struct lease *l);
void node_list_expire_probe(struct lease *l);
void node_list_drive_survey(struct lease *l, struct lease_commands *out);
uint64_t node_list_wait_until_fast_ns(const struct lease *l);
bool node_list_wait_before_start(struct lease *l, struct lease_commands *out);

/* stall.c */
bool stall_may_pulse(const struct lease *l);
uint64_t stall_next_round_fast_ns(const struct lease *l);
void stall_apply_round_result(struct lease *l, const struct lease_event *e, struct lease_commands *out);
void stall_apply_confirmed_write(struct lease *l, struct lease_commands *out, const struct lease_op *op);
void stall_drive_probes(struct lease *l, struct lease_commands *out);
bool stall_in_grace(const struct lease *l);
bool stall_suspected(const struct lease *l);

/* quick_hold.c */
enum lease_quick_cause quick_pulse_obstacle(const struct lease *l);
enum lease_quick_cause quick_offer_obstacle(const struct lease *l);
bool quick_is_bound(const struct lease *l);
void quick_bind_if_possible(struct lease *l, struct lease_commands *out);
bool quick_may_offer(const struct lease *l);
void quick_fill_offer(const struct lease *l, struct lease_row *wanted);
void quick_limit_deadline(struct lease *l);
void quick_apply_confirmed_write(struct lease *l, const struct lease_op *op, bool is_retry);
void quick_apply_denied_write(struct lease *l, const struct lease_op *op);
void quick_open_count(struct lease *l, uint32_t round_id);
void quick_count_pulse(struct lease *l, const struct lease_event *e, struct lease_commands *out);

/* quick_watch.c */
bool quick_watch_is_offered(const struct lease *l);
bool quick_watch_is_wanted(const struct lease *l);
bool quick_watch_is_ready(const struct lease *l);
void quick_watch_restart(struct lease *l);
void quick_watch_track_read(struct lease *l, const struct lease_event *e);
void quick_watch_apply_causal_read(struct lease *l);
void quick_watch_apply_survey(struct lease *l, const struct lease_event *e);
uint64_t quick_watch_expected_slow_ns(const struct lease *l);
uint64_t quick_watch_survey_due_slow_ns(const struct lease *l);
bool quick_watch_awaits_commits(const struct lease *l);
uint64_t quick_watch_expiry_slow_ns(const struct lease *l);

/* invariant.c */
void invariant_check(const struct lease *l, const struct lease_commands *out);
