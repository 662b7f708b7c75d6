#include "daemon/address/floating_ips.h"

#include <string.h>

#include "daemon/controller/guardian.h"
#include "optional/address/owned.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/hash.h"
#include "util/log.h"
#include "util/utf8.h"
#include "util/wordlist.h"

#define LOSS_TOLERANCE_NS (3 * NS_PER_S) /* a link may flap, and a network manager may restart */
/* During a hold (R12), each renewal gives the lease the same end time, within this tolerance. */
#define SAME_END_NS (100 * NS_PER_MS)

static void give_order(struct floating_ips *f, enum ip_keeper_task task)
{
    struct ip_keeper_order *o = &f->order;

    o->id++;
    o->task = task;
    o->ips = config_floating_ips(&f->ctx->config->floating_ip);
    o->neighbours = config_neighbours(f->ctx->config);
    o->refused = wordlist_has(f->refusal.options, "floating_ip");
    o->unused = o->reserved = 0;
    for (size_t i = 0; i < o->ips.count; i++) {
        o->unused |= (uint32_t)!used_ips_has(&f->used, &o->ips.list[i].address) << i;
        o->reserved |= (uint32_t)wordlist_has(f->refusal.reserved, ADDRESS_TEXT(&o->ips.list[i].address))
                       << i;
    }
    if (f->keeper)
        ip_keeper_set_order(f->keeper, &f->order);
}

static void take_report(void *userdata, const void *report);

static int start_keeper(struct floating_ips *f)
{
    const struct ip_keeper_config config = {f->ctx->config->name, f->ctx->config->run_dir,
                                            guardian_page(f->uses.guardian), take_report, f};

    return ip_keeper_new(f->ctx->loop, &config, &f->keeper);
}

static const struct ip_keeper_address *find_reported(const struct floating_ips *f, const struct address *a)
{
    for (size_t i = 0; i < f->report.count; i++)
        if (address_equal(&f->report.addresses[i].address, a))
            return &f->report.addresses[i];
    return NULL;
}

/* The member table's row of peer @i; NULL: it has none, or it is this member. */
static const struct rows_member *other_member(const struct floating_ips *f, size_t i)
{
    const char *name = f->ctx->lease->peers[i].member.name;

    return strcmp(name, f->ctx->config->member) == 0 ? NULL : client_member_info(f->ctx->client, name);
}

static bool is_in_use(const struct floating_ips *f, const struct address *a)
{
    const struct ip_keeper_address *reported = find_reported(f, a);

    if (used_ips_has(&f->used, a) || (reported && reported->present))
        return true;
    for (size_t i = 0; i < f->ctx->lease->peer_count; i++) {
        const struct rows_member *m = other_member(f, i);

        if (m && m->held_last && member_detail_uses_address(&m->detail, ADDRESS_TEXT(a)))
            return !wordlist_has(f->refusal.reserved, ADDRESS_TEXT(a));
    }
    return false;
}

void floating_ips_observe_use(struct floating_ips *f)
{
    const struct floating_ip_list ips = config_floating_ips(&f->ctx->config->floating_ip);
    char list[FLOATING_IPS_TEXT_SIZE] = "";

    for (size_t i = 0; i < ips.count; i++)
        if (is_in_use(f, &ips.list[i].address))
            wordlist_add(list, sizeof list, ADDRESS_TEXT(&ips.list[i].address));
    if (used_ips_set(&f->used, list))
        give_order(f, f->order.task);
}

bool floating_ips_is_decided(const struct floating_ips *f, const struct address *a)
{
    const struct ip_keeper_address *reported = find_reported(f, a);

    return used_ips_has(&f->used, a) || (reported && !reported->undecided);
}

bool floating_ips_seek_kept(struct floating_ips *f, const char *target)
{
    char theirs[FLOATING_IPS_TEXT_SIZE] = "";

    for (size_t i = 0; i < f->ctx->lease->peer_count; i++) {
        const struct rows_member *m = other_member(f, i);

        if (m &&
            (target[0] ? strcmp(target, m->member.name) == 0
                       : takeover_judge_peer(f->ctx->lease, m, OCCASION_STEP_DOWN, true) == TAKEOVER_READY))
            member_detail_list_addresses(&m->detail, theirs, sizeof theirs);
    }
    f->order.sought[0] = '\0';
    WORDLIST_FOREACH (address, theirs)
        if (!wordlist_has(f->used.list, address.word))
            wordlist_add(f->order.sought, sizeof f->order.sought, address.word);
    if (!f->order.sought[0])
        return false;
    if (!f->keeper)
        start_keeper(f); /* if this fails, the request times out */
    give_order(f, f->order.task);
    return true;
}

const struct problem *floating_ips_kept(const struct floating_ips *f)
{
    return f->report.order_id == f->order.id ? &f->report.kept : NULL;
}

int floating_ips_init(struct floating_ips *f, loop_fn on_report, void *userdata)
{
    struct address left[OWNED_MAX];
    int r = 0;

    used_ips_load(&f->used, f->ctx->loop, f->ctx->config, wordlist_has(f->refusal.options, "floating_ip"));
    f->on_report = (struct loop_post){.fn = on_report, .userdata = userdata};
    if (f->ctx->config->floating_ip.count > 0 || owned_list(f->ctx->config->run_dir, left) != 0)
        r = start_keeper(f);
    give_order(f, IP_KEEPER_KEEP);
    return r;
}

void floating_ips_reload(struct floating_ips *f)
{
    int r = f->keeper || f->ctx->config->floating_ip.count == 0 ? 0 : start_keeper(f);

    if (r < 0) {
        problem_set(&f->report.problem,
                    "the thread for the floating IPs cannot start: %s\n"
                    "check the limit on processes, and restart the sidecar",
                    strerror(-r));
        f->ctx->status_due = true;
        loop_post(f->ctx->loop, &f->on_report);
    }
    floating_ips_observe_use(f);
    give_order(f, f->order.task);
}

/*
 * Tells the thread that adds the addresses that this member leads. That cannot be tied to the promote hook,
 * which does not run if the sidecar takes over a running controller.
 */
void floating_ips_update(struct floating_ips *f)
{
    if (f->ctx->lease->role == LEASE_LEADER && f->order.task != IP_KEEPER_LEAD)
        give_order(f, IP_KEEPER_LEAD);
}

static void log_network(const struct floating_ips *f, const struct uplink_report *before)
{
    const struct uplink_report *now = &f->report.network;

    if (now->silent & ~before->silent)
        log_warning("network", "No neighbour answers in the network of a floating IP",
                    advise("{list} shows whether the other members are answered"), "lease=%s neighbours=%s",
                    f->ctx->config->name, LOG_QUOTE(now->neighbours));
    else if (before->silent != 0 && now->silent == 0)
        log_info("network", "No network of a floating IP is silent any more", NULL, "lease=%s",
                 f->ctx->config->name);
    if (now->conflict[0] && !before->conflict[0])
        log_error("network", "Another machine answers for a floating IP. This member keeps it",
                  "Remove the address from that machine", "lease=%s conflict=%s", f->ctx->config->name,
                  LOG_QUOTE(now->conflict));
}

/* R36.4: a member whose trial write of the lease has failed ranks after the others. */
static bool ranks_before(const struct lease_member *a, const struct lease_member *b)
{
    return a->cannot_claim != b->cannot_claim ? b->cannot_claim : a->priority > b->priority;
}

/*
 * Finds the best-ranked follower that can lead, and gets answers in a floating IP's network where we do not.
 * Returns NULL if no follower fits.
 */
static const struct rows_member *find_answered_follower(const struct floating_ips *f)
{
    const struct lease *l = f->ctx->lease;
    const struct rows_member *best = NULL;

    if (l->role != LEASE_LEADER || l->handover.active || f->report.network.silent == 0)
        return NULL;
    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++) {
        const struct rows_member *m = client_member_info(f->ctx->client, p->member.name);

        if (m && rows_member_has_role(m, "follower") &&
            takeover_judge_peer(l, m, OCCASION_AT_ONCE, true) == TAKEOVER_READY &&
            (!best || ranks_before(&m->member, &best->member)) && !(m->differs & 1U << SETTING_ADDRESSES) &&
            uplink_is_better(f->report.network.silent, m->detail.network.answered, m->detail.network.silent))
            best = m;
    }
    return best;
}

/*
 * Current member rows are needed for a handover to a better connected follower (R27). They are also needed
 * while we do not add an address because another machine answers for it: that machine may be the leader,
 * which has just added it.
 */
bool floating_ips_needs_members(const struct floating_ips *f)
{
    return find_answered_follower(f) != NULL || f->report.why_withheld.text[0];
}

void floating_ips_compare_networks(struct floating_ips *f)
{
    const struct rows_member *m = find_answered_follower(f);
    const struct uplink_comparison comparison = {.now_ns = clocks_boot_ns(),
                                                 .round = f->report.network.silent_rounds,
                                                 .follower = m ? hash_text(m->member.name) : 0,
                                                 .heartbeat = m ? m->member.heartbeat : 0,
                                                 .blocked = lease_hold_left_ns(f->ctx->lease) != 0 ||
                                                            lease_stalled(f->ctx->lease)};
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_ADDRESS}};

    if (!uplink_move_decide(&f->move, &comparison) || !m)
        return;
    log_warning("network", "The neighbours answer another member, but not this one. It hands over",
                "Check this host's switch and its uplink", "lease=%s neighbours=%s to=%s",
                f->ctx->config->name, LOG_QUOTE(f->report.network.neighbours), m->member.name);
    strcpy(e.request.target, m->member.name);
    event_queue_push(&f->ctx->events, &e);
}

static void take_report(void *userdata, const void *report)
{
    struct floating_ips *f = userdata;
    bool was_lost = f->report.lost && f->report.problem.text[0];
    const struct uplink_report network = f->report.network;
    const struct problem withheld = f->report.why_withheld;

    f->report = *(const struct ip_keeper_report *)report;
    f->ctx->status_due = true;
    log_network(f, &network);
    if (f->report.why_withheld.text[0] && strcmp(f->report.why_withheld.text, withheld.text) != 0)
        log_warning("floating-ip", "A new floating IP is withheld. This member checks it again by itself",
                    f->report.why_withheld.remedy, "lease=%s why=%s", f->ctx->config->name,
                    LOG_QUOTE(f->report.why_withheld.text));
    floating_ips_observe_use(f);
    if (f->report.network.silent == 0)
        f->move.first.follower = 0;
    if (!f->report.lost) {
        f->lost_since_ns = 0;
        f->lost_for_good = false;
    } else if (!was_lost && f->report.problem.text[0] && f->ctx->lease->role == LEASE_LEADER) {
        log_error("floating-ip",
                  "A floating IP cannot be restored. If that lasts, and another member can lead, "
                  "this member hands over",
                  f->report.problem.remedy, "lease=%s why=%s", f->ctx->config->name,
                  LOG_QUOTE(f->report.problem.text));
    }
    f->on_report.fn(f->on_report.userdata);
}

enum floating_ips_result floating_ips_add(struct floating_ips *f)
{
    if (f->order.task != IP_KEEPER_START)
        give_order(f, IP_KEEPER_START);
    if (!f->keeper)
        return f->order.ips.count == 0 ? FLOATING_IPS_DONE : FLOATING_IPS_FAILED;
    if (f->report.order_id != f->order.id)
        return FLOATING_IPS_PENDING;
    if (f->report.done)
        return FLOATING_IPS_DONE;
    return f->report.problem.text[0] ? FLOATING_IPS_FAILED : FLOATING_IPS_PENDING;
}

bool floating_ips_remove(struct floating_ips *f)
{
    if (f->order.task != IP_KEEPER_REMOVE)
        give_order(f, IP_KEEPER_REMOVE);
    return !f->keeper || (f->report.order_id == f->order.id && f->report.done);
}

bool floating_ips_unchecked(const struct floating_ips *f)
{
    return f->order.ips.count > 0 && f->report.order_id == 0;
}

/* Refuses only a write that shortens the lease: at the end of a hold, or with the first offer (R15.17). */
bool floating_ips_admit_write(struct floating_ips *f, const struct lease_row *wanted)
{
    uint64_t ttl_ms = wanted->offer.ttl_ms ?: wanted->ttl_ms;
    uint64_t end_ns = clocks_boot_ns() + ttl_ms * NS_PER_MS;

    if (f->keeper && end_ns + SAME_END_NS < f->lease_end_ns && end_ns < ip_keeper_gone_by_ns(f->keeper))
        return false;
    f->lease_end_ns = end_ns;
    return true;
}

void floating_ips_follow_earlier_deadline(struct floating_ips *f)
{
    if (f->keeper)
        ip_keeper_wake(f->keeper);
}

/*
 * Call for each confirmed write of the lease. Sets lost_for_good, which leads to a handover, once an address
 * has been missing for LOSS_TOLERANCE_NS while renewals commit. If the same broken link also cuts off the
 * database, no handover is needed: the lease runs out, and that stops the controller.
 */
void floating_ips_count_renewal(struct floating_ips *f)
{
    if (!f->report.lost)
        return;
    if (f->lost_since_ns == 0)
        f->lost_since_ns = clocks_boot_ns();
    f->lost_for_good = clocks_boot_ns() - f->lost_since_ns >= LOSS_TOLERANCE_NS;
}

void floating_ips_status(const struct floating_ips *f, struct view_floating_ips *ret)
{
    static_assert(FLOATING_IPS_MAX <= VIEW_FLOATING_IPS_MAX, "the view has room for all");
    const struct problem *problem = f->report.problem.text[0] ? &f->report.problem : &f->report.why_withheld;

    ret->count = f->report.count;
    for (size_t i = 0; i < ret->count; i++) {
        const struct ip_keeper_address *from = &f->report.addresses[i];

        address_format(&from->address, ret->list[i].address);
        utf8_copy(ret->list[i].interface, sizeof ret->list[i].interface, from->interface);
        ret->list[i].present = from->present;
    }
    ret->problem = problem_printable(problem);
}
