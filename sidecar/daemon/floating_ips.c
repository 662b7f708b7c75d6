#include "daemon/floating_ips.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>

#include "daemon/node.h"
#include "net/owned.h"
#include "util/log.h"
#include "util/utf8.h"

#define LOSS_TOLERANCE_NS (3 * NS_PER_S)    /* a link may flap, and a network manager may restart */
#define SAME_END_NS       (100 * NS_PER_MS) /* the renewals of a hold name the same end, but for their delays */

static void give_order(struct node *n, enum ip_keeper_task task)
{
    struct floating_ips *f = &n->floating_ips;

    f->order = (struct ip_keeper_order){f->order.id + 1, task, config_floating_ips(&n->config->floating_ip)};
    if (f->keeper)
        ip_keeper_set_order(f->keeper, &f->order);
}

static int start_keeper(struct node *n)
{
    struct floating_ips *f = &n->floating_ips;

    return ip_keeper_new(n->config->name, n->config->run_dir, n->guardian.page, f->fd, &f->keeper);
}

int floating_ips_init(struct node *n)
{
    struct address left[OWNED_MAX];

    n->floating_ips.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = n->floating_ips.fd < 0 ? -errno : 0;

    if (r == 0 && (n->config->floating_ip.count > 0 || owned_list(n->config->run_dir, left) != 0))
        r = start_keeper(n);
    give_order(n, IP_KEEPER_KEEP);
    return r;
}

void floating_ips_reload(struct node *n)
{
    struct floating_ips *f = &n->floating_ips;
    int r = f->keeper ? 0 : start_keeper(n);

    if (r < 0) {
        start_problem_set(&f->report.problem,
                          "the thread for the floating IPs cannot start: %s\n"
                          "check the limit on processes, and restart the sidecar",
                          strerror(-r));
        eventfd_write(f->fd, 1);
    }
    give_order(n, f->order.task);
}

/* A resume and an adoption lead without a start. */
void floating_ips_update(struct node *n)
{
    if (n->lease.role == LEASE_LEADER && n->floating_ips.order.task != IP_KEEPER_LEAD)
        give_order(n, IP_KEEPER_LEAD);
}

void floating_ips_take_report(struct node *n)
{
    struct floating_ips *f = &n->floating_ips;
    bool was_lost = f->report.lost && f->report.problem.reason[0];
    eventfd_t count;

    eventfd_read(f->fd, &count);
    if (f->keeper)
        ip_keeper_get_report(f->keeper, &f->report);
    n->status_due = true;
    if (!f->report.lost) {
        f->lost_since_ns = 0;
        f->lost_for_good = false;
    } else if (!was_lost && f->report.problem.reason[0] && n->lease.role == LEASE_LEADER) {
        log_error("floating-ip",
                  "A floating IP cannot be restored. If that lasts, and another member can lead, "
                  "this member hands over",
                  f->report.problem.remedy, "lease=%s why=%s", n->config->name,
                  LOG_QUOTE(f->report.problem.reason));
    }
}

enum floating_ips_result floating_ips_add(struct node *n)
{
    const struct floating_ips *f = &n->floating_ips;

    if (f->order.task != IP_KEEPER_START)
        give_order(n, IP_KEEPER_START);
    if (!f->keeper)
        return f->order.ips.count == 0 ? FLOATING_IPS_DONE : FLOATING_IPS_FAILED;
    if (f->report.order_id != f->order.id)
        return FLOATING_IPS_PENDING;
    if (f->report.done)
        return FLOATING_IPS_DONE;
    return f->report.problem.reason[0] ? FLOATING_IPS_FAILED : FLOATING_IPS_PENDING;
}

bool floating_ips_remove(struct node *n)
{
    const struct floating_ips *f = &n->floating_ips;

    if (f->order.task != IP_KEEPER_REMOVE)
        give_order(n, IP_KEEPER_REMOVE);
    return !f->keeper || (f->report.order_id == f->order.id && f->report.done);
}

bool floating_ips_unchecked(const struct floating_ips *f)
{
    return f->order.ips.count > 0 && f->report.order_id == 0;
}

/* Only the end of a hold shortens a lease. A write that does not shorten it can only help. */
bool floating_ips_admit_write(struct floating_ips *f, uint32_t ttl_ms)
{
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

/* Only time with renewals counts. If the lost link is also the database's, the deadline decides. */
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
    _Static_assert(FLOATING_IPS_MAX <= VIEW_FLOATING_IPS_MAX, "the view has room for all");
    ret->count = f->report.count;
    for (size_t i = 0; i < ret->count; i++) {
        const struct ip_keeper_address *from = &f->report.addresses[i];

        address_format(&from->address, ret->list[i].address);
        utf8_copy(ret->list[i].interface, sizeof ret->list[i].interface, from->interface);
        ret->list[i].present = from->present;
    }
    utf8_copy(ret->problem, sizeof ret->problem, f->report.problem.reason);
    utf8_copy(ret->remedy, sizeof ret->remedy, f->report.problem.remedy);
}
