/*
 * The keeper thread gives each floating IP a lifetime that ends before the lease does. So the kernel removes
 * the address even if the sidecar hangs. It reads the deadline from the guardian's page.
 */
#include "daemon/address/ip_keeper.h"

#include <errno.h>
#include <string.h>

#include "controller/unit.h"
#include "optional/address/neighbour.h"
#include "optional/address/owned.h"
#include "optional/address/probe.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/wordlist.h"
#include "util/work.h"

#define PASS_NS          NS_PER_S
#define QUICK_PASS_NS    (200 * NS_PER_MS)
#define SHORT_LIFETIME_S 3               /* an address lifetime this short needs QUICK_PASS_NS */
#define REPEAT_NS        (10 * NS_PER_S) /* announce and renew an address at least this often */
#define CLOCK_NOISE_NS   (20 * NS_PER_MS)
#define UNKNOWN          UINT64_MAX

/* An address that belongs to the lease (optional/address/owned.h). The times are on CLOCK_BOOTTIME. */
struct owned_ip {
    struct address address;
    uint64_t renewed_ns, expires_ns; /* 0: this sidecar has not renewed the address */
    uint64_t gone_by_ns;             /* when the kernel will have removed the address; 0: it is gone */
    uint64_t announce_at_ns, announce_pause_ns;
};

struct ip_keeper {
    const char *lease, *run_dir;
    const struct page *page;
    struct work *work;

    pthread_mutex_t lock; /* for these two */
    struct ip_keeper_order next_order;
    uint64_t gone_by_ns;

    /* only the keeper thread uses these */
    struct ip_keeper_order order;
    struct ip_keeper_report report, last_report;
    struct page_clock clock;
    struct owned_ip owned[OWNED_MAX + FLOATING_IPS_MAX];
    size_t owned_count;
    struct probes probes;
    struct uplinks uplinks;
    int announce_fd;
    uint64_t pause_ns; /* until the next run_pass() */
};

/* ---------------------------------------------------------------- what is ours */

static struct owned_ip *find_owned(struct ip_keeper *k, const struct address *address)
{
    for (size_t i = 0; i < k->owned_count; i++)
        if (address_equal(&k->owned[i].address, address))
            return &k->owned[i];
    return NULL;
}

/* Returns NULL if the list is full, because too many old addresses could not be removed. */
static struct owned_ip *find_or_add_owned(struct ip_keeper *k, const struct address *address)
{
    if (!find_owned(k, address) && k->owned_count < ARRAY_SIZE(k->owned))
        k->owned[k->owned_count++] = (struct owned_ip){.address = *address, .gone_by_ns = UNKNOWN};
    return find_owned(k, address);
}

/* Adds the addresses recorded in run_dir to k->owned. An earlier sidecar or `enable` may have left some. */
static int read_records(struct ip_keeper *k)
{
    struct address list[OWNED_MAX];
    int count = owned_list(k->run_dir, list);

    for (int i = 0; i < count; i++)
        find_or_add_owned(k, &list[i]);
    return count < 0 ? count : 0;
}

/* Puts the error into the report. Always returns false. */
static bool fail(struct ip_keeper *k, const struct address *address, const char *what, int error)
{
    problem_set(&k->report.problem,
                "the floating IP %s cannot be %s: %s\nsee ip address show, and the kernel log",
                ADDRESS_TEXT(address), what, strerror(-error));
    return false;
}

/* Like fail(), for an address that cannot be recorded in run_dir. */
static bool fail_record(struct ip_keeper *k, const struct address *address, int error)
{
    problem_set(&k->report.problem, "the floating IP %s cannot be recorded in run_dir: %s\nrepair %s",
                ADDRESS_TEXT(address), strerror(-error), k->run_dir);
    return false;
}

static bool remove_from_host(struct ip_keeper *k, struct owned_ip *o)
{
    int r = interfaces_remove_address(&o->address);

    if (r < 0)
        return fail(k, &o->address, "removed", r);
    if (o->gone_by_ns != 0)
        log_info("floating-ip", "The floating IP is no longer on this host", NULL,
                 "lease=%s address=%s present=no", k->lease, ADDRESS_TEXT(&o->address));
    *o = (struct owned_ip){.address = o->address};
    return true;
}

static void remove_unwanted(struct ip_keeper *k)
{
    for (size_t i = k->owned_count; i-- > 0;) {
        struct owned_ip *o = &k->owned[i];
        bool wanted = k->order.task != IP_KEEPER_REMOVE && floating_ip_find(&k->order.ips, &o->address);

        if (wanted || !remove_from_host(k, o))
            continue;
        owned_forget(k->run_dir, &o->address);
        *o = k->owned[--k->owned_count];
    }
}

/* ---------------------------------------------------------------- the lifetime */

/* The time until the deadline in the guardian's page; 0 if the controller must not run now. */
static uint64_t lease_left_ns(struct ip_keeper *k)
{
    struct page_view view = page_read(k->page, &k->clock);

    return view.state == PAGE_STATE_ARMED ? view.left_ns : 0;
}

static bool outlasts_lease(struct ip_keeper *k, const struct owned_ip *o)
{
    uint64_t left_ns = lease_left_ns(k);

    return clocks_until_ns(o->gone_by_ns) > left_ns + CLOCK_NOISE_NS;
}

/*
 * Renews an address's kernel lifetime only when that gains a quarter of the lifetime, because each renewal
 * wakes all programs that watch addresses. Also renews after REPEAT_NS, or if the address would outlast the
 * lease.
 */
static bool renewal_is_due(struct ip_keeper *k, const struct owned_ip *o)
{
    uint64_t lifetime_ns = floating_ip_lifetime_s(lease_left_ns(k)) * NS_PER_S;

    return clocks_until_ns(o->expires_ns) <= lifetime_ns / 4 * 3 || outlasts_lease(k, o) ||
           clocks_until_ns(o->renewed_ns + REPEAT_NS) == 0;
}

/*
 * Computes a new lifetime, and records its end in gone_by_ns before the kernel gets it. The loop's thread
 * checks gone_by_ns before it shortens the lease, and may do so at any moment.
 */
static uint32_t reserve_lifetime_s(struct ip_keeper *k)
{
    pthread_mutex_lock(&k->lock);
    uint32_t lifetime_s = floating_ip_lifetime_s(lease_left_ns(k));

    k->gone_by_ns = max_u64(k->gone_by_ns, clocks_boot_ns() + floating_ip_gone_after_ns(lifetime_s));
    pthread_mutex_unlock(&k->lock);
    return lifetime_s;
}

/* Returns 1 if the lifetime was set, 0 if the lease has too little time left, or -errno. */
static int set_lifetime(struct ip_keeper *k, struct owned_ip *o, const struct interface_address *place)
{
    uint32_t lifetime_s = reserve_lifetime_s(k);
    int r = lifetime_s > 0 ? interfaces_set_address(place, lifetime_s) : 0;

    if (r < 0 || lifetime_s == 0)
        return r;
    o->renewed_ns = clocks_boot_ns();
    o->expires_ns = o->renewed_ns + lifetime_s * NS_PER_S;
    o->gone_by_ns = o->renewed_ns + floating_ip_gone_after_ns(lifetime_s);
    return 1;
}

/*
 * Adds the address, or extends its lifetime. This thread may be frozen between reading the deadline and
 * setting the lifetime, which would then end too late. So it checks the deadline again afterwards.
 */
static bool renew(struct ip_keeper *k, struct owned_ip *o, const struct interface_address *place)
{
    int r = owned_add(k->run_dir, &o->address);

    if (r < 0 && o->renewed_ns == 0)
        return fail_record(k, &o->address, r);
    do
        r = set_lifetime(k, o, place);
    while (r > 0 && outlasts_lease(k, o));
    if (outlasts_lease(k, o))
        remove_from_host(k, o);
    return r < 0 ? fail(k, &o->address, "added", r) : o->gone_by_ns != 0;
}

/* ---------------------------------------------------------------- one pass */

/*
 * Tells the network that the address is on this host. A packet may be lost, and a switch port may not forward
 * yet. So the announcement repeats, with growing pauses.
 */
static void announce_if_due(struct ip_keeper *k, struct owned_ip *o, const struct interface *interface)
{
    if (clocks_until_ns(o->announce_at_ns) == 0 && lease_left_ns(k) > 0) {
        int r = neighbour_announce(k->announce_fd, interface, &o->address);

        if (r < 0 && o->announce_pause_ns == 0)
            log_warning(
                "floating-ip", "The floating IP cannot be announced, retrying. Clients may find it late",
                NULL, "lease=%s address=%s error=\"%s\"", k->lease, ADDRESS_TEXT(&o->address), strerror(-r));
        o->announce_pause_ns = min_u64(max_u64(2 * o->announce_pause_ns, QUICK_PASS_NS), REPEAT_NS);
        o->announce_at_ns = clocks_boot_ns() + o->announce_pause_ns;
    }
    k->pause_ns = min_u64(k->pause_ns, clocks_until_ns(o->announce_at_ns));
}

/*
 * Is the sysctl promote_secondaries on? If not, removing a primary address also removes the secondary ones.
 * One of those may be the host's own address.
 */
static bool promotes_secondaries(const char *interface)
{
    char value[8];

    return fsio_read(FORMAT(96, "/proc/sys/net/ipv4/conf/%s/promote_secondaries", interface), value,
                     sizeof value, NULL) == 0 &&
           value[0] != '0';
}

/*
 * Has the floating IP become the primary address of its network? The host's own connections would then use it
 * as their source. Removing and adding it makes it a secondary address again.
 */
static bool must_be_added_anew(const struct ip_keeper *k, const struct interface_address *found,
                               const struct interfaces *host)
{
    return floating_ip_is_promoted(found, &k->order.ips, host) &&
           (promotes_secondaries("all") || promotes_secondaries(found->interface->name));
}

/*
 * Puts the address at @place, renews it and announces it. @found: where this host has the address; NULL:
 * nowhere. True: it is at @place now.
 */
static bool keep_in_place(struct ip_keeper *k, struct owned_ip *o, const struct interface_address *place,
                          const struct interface_address *found, const struct interfaces *host)
{
    /*
     * If the address is already there as a /32 or /128, keep that prefix. keepalived may have added it, and
     * would add it again without a lifetime if we replaced it.
     */
    if (found && found->interface == place->interface && found->bits == address_bits(&found->address))
        place = found;
    bool misplaced = found && (found->interface != place->interface || found->bits != place->bits ||
                               must_be_added_anew(k, found, host));

    if (misplaced && !remove_from_host(k, o))
        return false;
    if (!found && clocks_until_ns(o->expires_ns) > CLOCK_NOISE_NS)
        log_warning("floating-ip", "Something else has removed the floating IP. It is restored",
                    "If that repeats, tell the network manager to keep foreign addresses",
                    "lease=%s address=%s present=no", k->lease, ADDRESS_TEXT(&o->address));
    if (!found)
        *o = (struct owned_ip){.address = o->address};
    bool is_new = o->renewed_ns == 0;

    if (renewal_is_due(k, o) && !renew(k, o, place))
        return false;
    announce_if_due(k, o, place->interface);
    if (is_new)
        log_info("floating-ip", "The floating IP is on this host", NULL,
                 "lease=%s address=%s present=yes interface=%s", k->lease, ADDRESS_TEXT(&o->address),
                 place->interface->name);
    return true;
}

static bool is_free(struct ip_keeper *k, size_t i, const struct interface_address *place)
{
    const struct probe *p = probes_advance(&k->probes, i, place);
    struct ip_keeper_address *a = &k->report.addresses[i];

    k->pause_ns = min_u64(k->pause_ns, clocks_until_ns(p->next_ns));
    a->undecided = p->verdict == PROBE_UNDECIDED;
    if (p->verdict == PROBE_TAKEN)
        a->withheld = floating_ip_explain_conflict(&a->address, p->mac, &k->report.why_withheld);
    if (p->verdict == PROBE_FAILED)
        a->withheld = problem_set(&k->report.why_withheld,
                                  "it is unknown whether another machine has the floating IP %s: %s\n"
                                  "check its link, and the sidecar's limit on open files",
                                  ADDRESS_TEXT(&a->address), strerror(p->error));
    return p->verdict == PROBE_FREE;
}

static bool is_unused(struct ip_keeper *k, size_t i)
{
    return (k->order.unused >> i & 1) && !find_owned(k, &k->order.ips.list[i].address);
}

/* Handles the order's address @i. True: it is on this host, and ours. */
static bool update_address(struct ip_keeper *k, size_t i, const struct interfaces *host)
{
    const struct floating_ip *ip = &k->order.ips.list[i];
    const struct interface_address *found = interfaces_find_address(host, &ip->address);
    const struct interface_address place = {
        floating_ip_choose_interface(ip, &k->order.ips, host, &k->report.problem), ip->address, ip->bits};
    struct owned_ip *o = find_owned(k, &ip->address);

    if (!place.interface)
        return o && !remove_from_host(k, o) && found;
    strcpy(k->report.addresses[i].interface, place.interface->name);
    /*
     * A reload has configured an address that the leader's host already has. Take it over, because it would
     * otherwise stay on this host after a handover.
     */
    if (found && !o && k->order.task == IP_KEEPER_LEAD && lease_left_ns(k) > 0 &&
        !(k->order.refused && is_unused(k, i)) && !floating_ip_is_main_address(found, &k->order.ips, host))
        o = find_or_add_owned(k, &ip->address);
    if (found && !o) {
        floating_ip_explain_foreign(found, &k->report.problem);
        return false;
    }
    int r = o ? 0 : owned_check_add(k->run_dir, &ip->address);

    if (r < 0)
        return fail_record(k, &ip->address, r);
    if ((is_unused(k, i) || (!o && k->order.task == IP_KEEPER_LEAD)) && !is_free(k, i, &place))
        return false;
    if (k->order.task == IP_KEEPER_REMOVE || (k->order.task == IP_KEEPER_KEEP && !found) ||
        lease_left_ns(k) == 0)
        return found != NULL;
    o = find_or_add_owned(k, &ip->address);
    return o ? keep_in_place(k, o, &place, found, host) : fail(k, &ip->address, "added", -ENOSPC);
}

static bool has_rights(struct ip_keeper *k)
{
    if (k->announce_fd < 0)
        k->announce_fd = interfaces_may_change() ? neighbour_open() : -EPERM;
    if (k->announce_fd < 0)
        problem_set(&k->report.problem,
                    advise("the sidecar may not add and announce a floating IP: %s\n"
                           "it needs CAP_NET_ADMIN and CAP_NET_RAW: run {enable}, then restart it"),
                    strerror(-k->announce_fd));
    return k->announce_fd >= 0;
}

/* Fills in the report of address @i. True: the controller's start need not wait for it. */
static bool reconcile_address(struct ip_keeper *k, size_t i, const struct interfaces *host)
{
    struct ip_keeper_report *report = &k->report;
    struct ip_keeper_address *a = &report->addresses[i];
    const struct problem earlier = report->problem;

    report->problem = (struct problem){};
    if (is_unused(k, i) && (k->order.reserved >> i & 1))
        problem_set(&report->problem,
                    "another lease has the floating IP %s\n"
                    "give each lease its own address, and reload",
                    ADDRESS_TEXT(&a->address));
    else
        a->present = has_rights(k) && update_address(k, i, host);
    if (report->problem.text[0] && is_unused(k, i)) {
        a->withheld = true;
        report->why_withheld = report->problem;
    }
    if (report->problem.text[0] && !(a->withheld && k->order.refused))
        return a->present;
    report->problem = earlier;
    return a->present || a->withheld;
}

/*
 * Finds a floating IP of the next leader that this host has and would not remove. @host is NULL if this
 * host's addresses cannot be read.
 */
static void find_kept(struct ip_keeper *k, const struct interfaces *host)
{
    struct address a;

    WORDLIST_FOREACH (text, k->order.sought)
        if (address_parse(text.word, &a) && !find_owned(k, &a) &&
            (!host || interfaces_find_address(host, &a)))
            problem_set(&k->report.kept,
                        "the leader %s keep %s, which its successor has as a floating IP\n"
                        "Add it to floating_ip on the leader and reload, or remove it from that host",
                        host ? "would" : "may", text.word);
}

static void watch_networks(struct ip_keeper *k, const struct interfaces *host)
{
    struct uplink_facts facts = {host, &k->order.ips, &k->order.neighbours};

    for (size_t i = 0; i < k->report.count; i++)
        facts.held |= (uint32_t)k->report.addresses[i].present << i;
    uplinks_run_round_if_due(&k->uplinks, &facts);
    k->report.network = k->uplinks.report;
    k->pause_ns = min_u64(k->pause_ns, clocks_until_ns(k->uplinks.next_round_ns));
}

static void run_pass(struct ip_keeper *k)
{
    _cleanup_(interfaces_deinit) struct interfaces host = {};
    struct ip_keeper_report *report = &k->report;
    bool all_settled = true;

    probes_begin_pass(&k->probes);
    /*
     * If `disable` has left the units running without the lease, leave their addresses in place. See
     * cli/verbs/verb_disable.c.
     */
    if (unit_is_detached(k->run_dir)) {
        k->owned_count = 0;
        report->done = true;
        return;
    }
    int r = read_records(k);

    remove_unwanted(k);
    if (r == 0)
        r = interfaces_read(&host);
    if (r < 0)
        problem_set(&report->problem,
                    "this host's addresses cannot be read: %s\n"
                    "check the sidecar's limits on memory and open files",
                    strerror(-r));
    for (size_t i = 0; i < k->order.ips.count; i++) {
        struct ip_keeper_address *a = &report->addresses[report->count++];

        a->address = k->order.ips.list[i].address;
        a->undecided = r < 0;
        all_settled = r == 0 && reconcile_address(k, i, &host) && all_settled;
        report->lost = report->lost || (!a->present && find_owned(k, &a->address));
    }
    find_kept(k, r == 0 ? &host : NULL);
    watch_networks(k, &host);
    report->done = k->order.task == IP_KEEPER_REMOVE ? r == 0 && k->owned_count == 0 : all_settled;
    if (k->owned_count > 0 && (!report->done || floating_ip_lifetime_s(lease_left_ns(k)) <= SHORT_LIFETIME_S))
        k->pause_ns = min_u64(k->pause_ns, QUICK_PASS_NS);
}

/* False: there is none yet. */
static bool take_order(struct ip_keeper *k)
{
    pthread_mutex_lock(&k->lock);
    k->order = k->next_order;
    pthread_mutex_unlock(&k->lock);
    return k->order.id != 0;
}

/* Passes gone_by_ns to the loop, and the report if it has changed. */
static void publish(struct ip_keeper *k, struct work *work)
{
    pthread_mutex_lock(&k->lock);
    k->gone_by_ns = 0;
    for (size_t i = 0; i < k->owned_count; i++)
        k->gone_by_ns = max_u64(k->gone_by_ns, k->owned[i].gone_by_ns);
    pthread_mutex_unlock(&k->lock);
    // NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): both began as zeros
    if (memcmp(&k->last_report, &k->report, sizeof k->report) == 0)
        return;
    memcpy(&k->last_report, &k->report, sizeof k->report);
    work_report(work, &k->report);
}

static void run_keeper(struct work *work, void *task)
{
    struct ip_keeper *k = task;

    pthread_setname_np(pthread_self(), "floating-ip");
    do {
        k->pause_ns = PASS_NS;
        if (!take_order(k))
            continue;
        memset(&k->report, 0, sizeof k->report);
        k->report.order_id = k->order.id;
        run_pass(k);
        publish(k, work);
    } while (work_sleep(work, k->pause_ns));
}

/* ---------------------------------------------------------------- for the loop */

int ip_keeper_new(struct loop *loop, const struct ip_keeper_config *config, struct ip_keeper **ret)
{
    struct ip_keeper *k = malloc(sizeof *k); /* never freed: its thread may wait in the kernel */

    if (!k)
        return -ENOMEM;
    *k = (struct ip_keeper){.lease = config->lease,
                            .run_dir = config->run_dir,
                            .page = config->page,
                            .lock = PTHREAD_MUTEX_INITIALIZER,
                            .gone_by_ns = UNKNOWN,
                            .probes = PROBES_INIT,
                            .uplinks = UPLINKS_INIT,
                            .announce_fd = -1};
    int r = work_start(&k->work, loop,
                       &(struct work_spec){.run = run_keeper,
                                           .task = k,
                                           .on_report = config->on_report,
                                           .userdata = config->userdata,
                                           .report_size = sizeof k->report});

    if (r < 0)
        free(k);
    else
        *ret = k;
    return r;
}

void ip_keeper_wake(struct ip_keeper *k)
{
    work_wake(k->work);
}

void ip_keeper_set_order(struct ip_keeper *k, const struct ip_keeper_order *order)
{
    pthread_mutex_lock(&k->lock);
    k->next_order = *order;
    pthread_mutex_unlock(&k->lock);
    ip_keeper_wake(k);
}

uint64_t ip_keeper_gone_by_ns(struct ip_keeper *k)
{
    pthread_mutex_lock(&k->lock);
    uint64_t gone_by_ns = k->gone_by_ns;

    pthread_mutex_unlock(&k->lock);
    return gone_by_ns;
}
