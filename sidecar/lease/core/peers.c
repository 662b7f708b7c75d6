/*
 * The member table: which members are alive, our rank among them (R11), and who owns our name (R10).
 *
 * Candidates try to take the lease in the order of their rank, from 0.
 */
#include "lease/core/internal.h"

/*
 * How long a start that seemed good may take to fail and release the lease. It covers an early crash (R22.3),
 * the checks that find the crash, the stop, and storing the files.
 */
#define LATE_FAILURE_NS (180 * LEASE_NS_PER_S)

/* ------------------------------------------------------------------ our name */

static const struct lease_member *find_own_row(const struct lease *l, const struct lease_event *e)
{
    for (size_t i = 0; i < e->members.count; i++)
        if (is_our_name(l, e->members.list[i].name))
            return &e->members.list[i];
    return NULL;
}

static void accept_name(struct lease *l, bool overwrite)
{
    l->name.state = LEASE_NAME_OURS;
    l->name.overwrite = overwrite;
    l->name.other_since_slow_ns = 0;
}

static void handle_duplicate_name(struct lease *l, struct lease_commands *out)
{
    lease_emit_note(l, out, LEASE_NOTE_DUPLICATE, LEASE_REASON_DUPLICATE);
    if (l->holding) { /* the holder keeps the name; the other sidecar sees this and exits */
        accept_name(l, true);
        return;
    }
    l->name.state = LEASE_NAME_DUPLICATE;
    l->name.overwrite = false;
    l->shutting_down = true;
}

static bool other_sidecar_may_be_silent(const struct lease *l)
{
    return sub_ns(l->now.slow_ns, l->name.other_since_slow_ns) >
           lease_timing_peer_timeout_ns(&l->config.timing);
}

/*
 * Decides whether another live sidecar uses our name. If so, the newer sidecar exits (R10): hosts with a
 * cloned configuration must not look like one member. Who holds the lease depends on a random id in the lease
 * row, not on the name.
 *
 * Our row in the member table has the incarnation (the id) of the sidecar that wrote it. We may take the row
 * if it has no writer, or if the writer exited cleanly or was the previous sidecar on this host. We may also
 * take it if its heartbeat has stopped for long enough. A heartbeat counter that rises proves that another
 * sidecar is alive. One that falls does not: lost commits or a lagging node can cause that.
 */
static void update_name_state(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    const struct lease_member *m = find_own_row(l, e);

    if (nonce_is_zero(&l->config.incarnation) || l->name.state == LEASE_NAME_DUPLICATE)
        return;
    if (!m || nonce_is_zero(&m->incarnation) || nonce_equal(&m->incarnation, &l->name.previous)) {
        accept_name(l, true);
    } else if (nonce_equal(&m->incarnation, &l->config.incarnation)) {
        accept_name(l, false);
    } else if (l->name.other_since_slow_ns == 0) {
        l->name.overwrite = false;
        l->name.other_incarnation = m->incarnation;
        l->name.other_heartbeat = m->heartbeat;
        l->name.other_since_slow_ns = l->now.slow_ns;
    } else if (l->name.other_heartbeat < m->heartbeat ||
               !nonce_equal(&l->name.other_incarnation, &m->incarnation)) {
        handle_duplicate_name(l, out);
    } else if (other_sidecar_may_be_silent(l)) {
        accept_name(l, true);
    }
}

bool lease_name_test_is_due(const struct lease *l)
{
    return l->name.state == LEASE_NAME_UNKNOWN &&
           (l->name.other_since_slow_ns == 0 || other_sidecar_may_be_silent(l));
}

enum lease_heartbeat_mode lease_heartbeat_mode(const struct lease *l)
{
    if (nonce_is_zero(&l->config.incarnation))
        return LEASE_HEARTBEAT_OVERWRITE;
    if (l->name.state == LEASE_NAME_UNKNOWN)
        return LEASE_HEARTBEAT_WAIT;
    return l->name.overwrite ? LEASE_HEARTBEAT_OVERWRITE : LEASE_HEARTBEAT_IF_OURS;
}

/* ------------------------------------------------------------------ the other members */

static bool event_has_member(const struct lease_event *e, const char *name)
{
    for (size_t i = 0; i < e->members.count; i++)
        if (strncmp(e->members.list[i].name, name, sizeof e->members.list[i].name) == 0)
            return true;
    return false;
}

/* If the table is full, reuses the slot of a member that this event does not list. */
static struct lease_peer *take_peer_slot(struct lease *l, const struct lease_event *e)
{
    if (l->peer_count < LEASE_MEMBERS_MAX)
        return &l->peers[l->peer_count++];
    for (uint32_t i = 0; i < l->peer_count; i++)
        if (!event_has_member(e, l->peers[i].member.name))
            return &l->peers[i];
    return NULL;
}

static struct lease_peer *find_or_add_peer(struct lease *l, const struct lease_event *e,
                                           const struct lease_member *m)
{
    for (uint32_t i = 0; i < l->peer_count; i++)
        if (strncmp(l->peers[i].member.name, m->name, sizeof m->name) == 0)
            return &l->peers[i];
    struct lease_peer *p = take_peer_slot(l, e);

    if (!p)
        return NULL;
    memset(p, 0, sizeof *p);
    p->member = *m;
    return p;
}

static bool heartbeat_is_late(const struct lease *l, uint64_t last_slow_ns)
{
    return last_slow_ns != 0 &&
           sub_ns(l->now.slow_ns, last_slow_ns) > lease_timing_heartbeat_ns(&l->config.timing) * 7 / 4;
}

/*
 * R11: copies the member rows, and notes on our own clock when each heartbeat changed. Only a change shows
 * that a member is alive, so the first value that we read proves nothing.
 */
static void record_members(struct lease *l, const struct lease_event *e)
{
    for (size_t i = 0; i < e->members.count; i++) {
        const struct lease_member *m = &e->members.list[i];
        struct lease_peer *p = find_or_add_peer(l, e, m);

        if (is_our_name(l, m->name) && nonce_equal(&m->incarnation, &l->config.incarnation)) {
            l->election.drifted = m->drifted;
            l->election.differs = m->differs;
        }
        if (!p)
            continue;
        if (p->member.heartbeat != m->heartbeat && is_our_name(l, m->name))
            l->election.heartbeat_was_late = heartbeat_is_late(l, p->heartbeat_slow_ns);
        if (p->member.heartbeat != m->heartbeat || !nonce_equal(&p->member.incarnation, &m->incarnation))
            p->heartbeat_slow_ns = l->now.slow_ns;
        p->member = *m;
        p->member.name[LEASE_NAME_MAX] = '\0';
    }
}

/*
 * R15: do all other members read pulses? If not, we must not mark the lease row as one that pulses may
 * extend, because a member that does not read them cannot take such a row.
 */
static bool all_read_pulse(const struct lease *l, const struct lease_event *e)
{
    for (size_t i = 0; i < e->members.count; i++) {
        const struct lease_member *m = &e->members.list[i];

        if (!m->reads_pulse && !is_our_name(l, m->name))
            return false;
    }
    return true;
}

void peers_update(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    l->all_read_pulse = all_read_pulse(l, e);
    record_members(l, e);
    update_name_state(l, e, out);
}

bool lease_peer_alive(const struct lease *l, const struct lease_peer *p)
{
    return p->heartbeat_slow_ns != 0 &&
           sub_ns(l->now.slow_ns, p->heartbeat_slow_ns) <= lease_timing_peer_timeout_ns(&l->config.timing);
}

static bool ranks_before_us(const struct lease *l, const struct lease_member *m)
{
    if (lease_backoff_left_ns(l) != 0)
        return true;
    if (sync_rank(l, m->name) != sync_rank(l, l->config.member))
        return sync_rank(l, m->name) < sync_rank(l, l->config.member);
    if (m->cannot_claim != l->election.cannot_claim)
        return l->election.cannot_claim;
    if ((m->drifted || m->differs) != (l->election.drifted || l->election.differs))
        return l->election.drifted || l->election.differs;
    if (m->priority != l->config.settings.priority)
        return m->priority > l->config.settings.priority;
    return strcmp(m->name, l->config.member) < 0;
}

/*
 * R11: does @p still count as a candidate when we compute our rank? While the database is stalled or
 * overloaded, all heartbeats are late. If the others then counted as dead, every member would rank itself
 * first. So we measure the silence of @p only up to the last time that we saw our own heartbeat arrive.
 */
static bool keeps_rank(const struct lease *l, const struct lease_peer *p, uint64_t own_heartbeat_slow_ns)
{
    const struct lease_timing *t = &l->config.timing;

    return lease_peer_alive(l, p) ||
           (p->heartbeat_slow_ns != 0 && own_heartbeat_slow_ns != 0 &&
            sub_ns(own_heartbeat_slow_ns, p->heartbeat_slow_ns) + lease_timing_heartbeat_ns(t) <=
                lease_timing_peer_timeout_ns(t));
}

static uint64_t own_heartbeat_seen_slow_ns(const struct lease *l)
{
    for (uint32_t i = 0; i < l->peer_count; i++)
        if (is_our_name(l, l->peers[i].member.name))
            return l->peers[i].heartbeat_slow_ns;
    return 0;
}

unsigned lease_rank(const struct lease *l)
{
    uint64_t own_heartbeat_slow_ns = own_heartbeat_seen_slow_ns(l);
    unsigned rank = 0;

    if (l->row.target[0] != '\0' && is_our_name(l, l->row.target))
        return 0;
    if (l->config.takes_turns)
        return l->election.ahead;
    for (uint32_t i = 0; i < l->peer_count; i++) {
        const struct lease_peer *p = &l->peers[i];
        /*
         * Skip the last holder: it has failed or wants to leave. It stays a candidate if it released only
         * because an operator stopped the lease, or if it has the newest files (R18.20).
         */
        bool last_holder = strcmp(p->member.name, l->row.holder) == 0 && l->watch.unblocked_slow_ns == 0 &&
                           sync_rank(l, p->member.name) == LEASE_PREFERRED_MAX;
        bool other = !is_our_name(l, p->member.name) && !last_holder;

        if (other && p->member.priority != 0 && keeps_rank(l, p, own_heartbeat_slow_ns) &&
            ranks_before_us(l, &p->member))
            rank++;
    }
    return rank;
}

static bool is_other_candidate(const struct lease *l, const struct lease_peer *p)
{
    return !is_our_name(l, p->member.name) && p->member.priority != 0 && lease_peer_alive(l, p);
}

bool peers_other_can_lead(const struct lease *l)
{
    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        if (is_other_candidate(l, p))
            return true;
    return false;
}

/* Does the lease row name another member as its next holder, and is that member possibly alive? */
bool peers_other_is_target(const struct lease *l)
{
    if (l->row.target[0] == '\0' || is_our_name(l, l->row.target))
        return false;
    for (uint32_t i = 0; i < l->peer_count; i++)
        if (strcmp(l->peers[i].member.name, l->row.target) == 0)
            /* We may have just started, and not have seen the target's heartbeat change yet. */
            return l->peers[i].heartbeat_slow_ns == 0 || lease_peer_alive(l, &l->peers[i]);
    return false;
}

/* ------------------------------------------------------------------ turns after a failed start (R11.10) */

static bool yields(const struct lease *l)
{
    return l->now.fast_ns < l->election.yield_until_fast_ns;
}

/*
 * Lets other candidates go first for as long as one start may take to fail. promote_budget counts twice: once
 * for preparing the synced files, and once for the promote hook.
 */
static void extend_yield(struct lease *l)
{
    uint64_t start_ns = 2 * l->config.timing.promote_budget_ns + l->config.settings.start_timeout_ns;

    l->election.yield_until_fast_ns = from_now(l, start_ns + LATE_FAILURE_NS);
}

void peers_begin_yield(struct lease *l)
{
    for (struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        p->had_turn = false;
    extend_yield(l);
}

/*
 * After our failed start, we let each other member try once. If @row has a new epoch, records that its holder
 * has had its try. Call before @row replaces l->row.
 */
void peers_record_turn(struct lease *l, const struct lease_row *row)
{
    if (!yields(l) || row->version.epoch <= l->row.version.epoch)
        return;
    for (struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        p->had_turn = p->had_turn || strcmp(p->member.name, row->holder) == 0;
    extend_yield(l);
}

bool peers_other_awaits_turn(const struct lease *l)
{
    bool preferred = is_our_name(l, l->row.target) || sync_rank(l, l->config.member) < LEASE_PREFERRED_MAX;

    if (!yields(l) || preferred || watch_only_we_may_claim(l))
        return false;
    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        if (!p->had_turn && is_other_candidate(l, p))
            return true;
    return false;
}

/* ------------------------------------------------------------------ overload */

bool peers_reads_are_slow(const struct lease *l)
{
    return l->election.slow_read_pause_ns != 0;
}

bool peers_among_first_candidates(const struct lease *l)
{
    return lease_rank(l) < LEASE_FIRST_CANDIDATES;
}

/*
 * R11: our pause between polls after a slow read. Only later ranks pause, so that the overloaded database can
 * answer the first candidates.
 */
uint64_t peers_poll_pause_ns(const struct lease *l)
{
    return peers_reads_are_slow(l) && !peers_among_first_candidates(l) ? l->election.slow_read_pause_ns : 0;
}

/*
 * Measures how long the read @op took. A slow read means an overloaded database, so later ranks delay their
 * next poll. Call it also after a timeout, but not for a causal read, which first waits for its node to catch
 * up.
 */
void peers_record_read_time(struct lease *l, const struct lease_op *op)
{
    uint64_t took_ns = l->now.fast_ns - op->sent_fast_ns, ttl_ns = l->config.timing.ttl_ns;

    l->election.slow_read_pause_ns = took_ns > ttl_ns / 40 ? min_u64(10 * took_ns, ttl_ns * 2 / 5) : 0;
    if (peers_poll_pause_ns(l) != 0)
        l->election.next_poll_fast_ns =
            max_u64(l->election.next_poll_fast_ns, from_now(l, peers_poll_pause_ns(l)));
}

/* R11: taking the lease is slower while reads are slow or heartbeats are late, so each rank waits longer. */
uint64_t peers_overload_delay_ns(const struct lease *l, unsigned rank)
{
    bool writes_late =
        rank >= LEASE_FIRST_CANDIDATES &&
        (l->election.heartbeat_was_late || heartbeat_is_late(l, own_heartbeat_seen_slow_ns(l)));

    return rank * max_u64(l->election.slow_read_pause_ns, writes_late ? l->config.timing.ttl_ns / 10 : 0);
}
