#include "cli/setup/floating_ip_setup.h"

#include <string.h>

#include "cli/config_path.h"
#include "cli/inspect/local_status.h"
#include "config/running.h"
#include "optional/address/neighbour.h"
#include "optional/address/owned.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/wait.h"
#include "util/wordlist.h"

#define PROBE_NS NS_PER_S
#define WAIT_NS  (2 * NS_PER_S) /* for each address */
#define POLL_NS  (20 * NS_PER_MS)

static int refuse(const struct problem *problem)
{
    return output_fail(CLI_FAILED, "%s. Nothing was changed\n%s", problem->text, problem->remedy);
}

static void warn(const struct problem *problem, const char *consequence)
{
    output_error("warning: %s. %s\n%s", problem->text, consequence, problem->remedy);
}

/* ---------------------------------------------------------------- enable */

/* Has a member published @wanted as its address? Host names and empty addresses are skipped. */
static bool is_published(const struct member_rows *members, const struct address *wanted)
{
    struct address address;

    for (size_t i = 0; i < members->count; i++)
        if (address_parse(members->list[i].address, &address) && address_equal(&address, wanted))
            return true;
    return false;
}

/* False: the holder has published no address that answers on @interface. */
static bool find_holder_mac(const struct floating_ip_setup *s, const struct member_rows *members,
                            const struct interface *interface, char ret[NEIGHBOUR_MAC_TEXT_SIZE])
{
    struct address address;

    for (size_t i = 0; i < members->count; i++)
        if (strcmp(members->list[i].member.name, s->lease->holder) == 0 &&
            address_parse(members->list[i].address, &address))
            return neighbour_probe(interface, &address, PROBE_NS, "", ret) > 0;
    return false;
}

/* Does the holder's sidecar say that @address moves with the lease? */
static bool holder_manages(const struct member_rows *members, const struct address *address)
{
    for (const struct rows_member *m = members->list; m < members->list + members->count; m++)
        if (m->held_last && member_detail_uses_address(&m->detail, ADDRESS_TEXT(address)))
            return true;
    return false;
}

/*
 * Refuses an address for which another machine answers. The leader may answer, because it may have the
 * floating IP already. That exception does not apply if a member has published the address as its own, unless
 * this host publishes it, too.
 */
static int refuse_if_in_use(const struct floating_ip_setup *s, struct session *reader,
                            const struct interface *interface, const struct address *address, bool is_new)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    char holder_mac[NEIGHBOUR_MAC_TEXT_SIZE] = "", mac[NEIGHBOUR_MAC_TEXT_SIZE];
    bool other_holds = membership_other_holds(s->lease, s->config);
    int code = other_holds ? session_read_members(reader, false, &members) : CLI_OK;

    if (code != CLI_OK)
        return code;
    bool holder_may_answer = other_holds && (!is_published(&members, address) ||
                                             strcmp(s->config->address, ADDRESS_TEXT(address)) == 0);
    bool holder_unknown = holder_may_answer && !find_holder_mac(s, &members, interface, holder_mac);
    int r = neighbour_probe(interface, address, PROBE_NS, holder_mac, mac);
    struct problem problem = {};

    if (r > 0 && !holder_unknown) {
        floating_ip_explain_conflict(address, mac, &problem);
        return refuse(&problem);
    }
    if (r == 0 && is_new && holder_mac[0] && !holder_manages(&members, address))
        r = neighbour_probe(interface, address, PROBE_NS, "", mac);
    if (r < 0)
        output_error("warning: cannot ask whether another machine has %s: %s", ADDRESS_TEXT(address),
                     strerror(-r));
    if (r > 0)
        output_error("warning: %s answers for %s. Unless that is the leader, two hosts have the address "
                     "after a handover\n"
                     "make sure that the leader, %s, shows it: galera-lease status --lease %s",
                     mac, ADDRESS_TEXT(address), s->lease->holder, s->config->name);
    return CLI_OK;
}

char *floating_ip_setup_find_other_lease(const struct config *c, const struct address *address)
{
    OTHER_LEASE_FOREACH (other, c->file) {
        const struct floating_ip_list taken = config_floating_ips(&other.config.floating_ip);

        if (strcmp(other.config.name, c->name) != 0 && floating_ip_find(&taken, address))
            return heap_format("%s", other.path);
    }
    return NULL;
}

static int refuse_if_of_other_lease(const struct config *c, const struct floating_ip_list *ips)
{
    for (const struct floating_ip *ip = ips->list; ip < ips->list + ips->count; ip++) {
        _cleanup_(freep) char *file = floating_ip_setup_find_other_lease(c, &ip->address);

        if (file)
            return output_fail(
                CLI_USAGE, "%s has the floating IP %s already: each lease needs its own. Nothing was changed",
                file, ADDRESS_TEXT(&ip->address));
    }
    return CLI_OK;
}

static int refuse_stray_neighbour(const struct config *c, const struct floating_ip_list *ips,
                                  const struct interfaces *host)
{
    const struct neighbour_list neighbours = config_neighbours(c);
    const struct address *stray =
        uplinks_find_stray_neighbour(&(struct uplink_facts){host, ips, &neighbours});

    if (!stray)
        return CLI_OK;
    return output_fail(
        CLI_FAILED,
        "the neighbour %s is no other machine on the link of a floating IP. Nothing was changed\n"
        "name a machine in that network, such as its router",
        ADDRESS_TEXT(stray));
}

static bool holds_lease(const struct floating_ip_setup *s)
{
    return s->service->running && s->lease->held && !membership_other_holds(s->lease, s->config);
}

/*
 * May the lease take over an address that this host already has? Not under a running sidecar of an earlier
 * version, or one without CAP_NET_ADMIN: that could never remove the address.
 */
static bool may_take_over(const struct floating_ip_setup *s)
{
    struct config_changes changes;

    if (!s->service->running)
        return !membership_other_holds(s->lease, s->config);
    return holds_lease(s) && config_running_compare(s->config, &changes) &&
           !service_lacks_network_rights(s->config);
}

static bool sidecar_has_them(const struct floating_ip_setup *s)
{
    struct config_changes changes;

    return s->service->running && config_running_compare(s->config, &changes) &&
           !wordlist_has(changes.need_setup, "floating_ip");
}

int floating_ip_setup_verify(struct floating_ip_setup *s, struct session *reader, bool is_new)
{
    const struct floating_ip_list ips = config_floating_ips(&s->config->floating_ip);
    _cleanup_(interfaces_deinit) struct interfaces host = {};

    if (ips.count == 0)
        return CLI_OK;
    int r = interfaces_read(&host);

    if (r < 0)
        return output_fail(CLI_FAILED, "this host's addresses cannot be read: %s", strerror(-r));
    r = refuse_if_of_other_lease(s->config, &ips) ?: refuse_stray_neighbour(s->config, &ips, &host);
    for (const struct floating_ip *ip = ips.list; r == CLI_OK && ip < ips.list + ips.count; ip++) {
        struct problem problem = {};
        const struct interface *interface = floating_ip_choose_interface(ip, &ips, &host, &problem);
        const struct interface_address *found = interfaces_find_address(&host, &ip->address);
        bool foreign = found && !owned_has(s->config->run_dir, &ip->address);

        r = session_require_readable_files(PLAN_UNKNOWN_TEXT);
        if (r != CLI_OK)
            break;
        if (geteuid() == 0 && !interfaces_may_change())
            problem_set(&problem, "root may not add a floating IP here\ngive this container CAP_NET_ADMIN");
        else if (s->service->unprivileged && !interfaces_may_change())
            problem_set(&problem,
                        "the sidecar's user may not add a floating IP\n"
                        "give its unit AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW, and restart it");
        else if (foreign && floating_ip_is_main_address(found, &ips, &host))
            floating_ip_explain_main_address(found, &problem);
        else if (foreign && interface && may_take_over(s))
            s->taken_over.list[s->taken_over.count++] = *ip;
        else if (foreign && interface)
            floating_ip_explain_foreign(found, &problem);
        /* An address that we did not add would stay on this host at a handover. */
        bool would_stay = foreign && !membership_other_holds(s->lease, s->config);

        if (problem.text[0] && (is_new || would_stay || (holds_lease(s) && !sidecar_has_them(s))))
            r = refuse(&problem);
        else if (problem.text[0])
            warn(&problem, "This member cannot be elected");
        else if (!sidecar_has_them(s))
            r = refuse_if_in_use(s, reader, interface, &ip->address, is_new);
    }
    return r;
}

static int take_over(void *context)
{
    const struct floating_ip_setup *s = context;
    const char *run_dir = s->config->run_dir;
    int r = fsio_mkdir_public(run_dir);

    for (size_t i = 0; r == 0 && i < s->taken_over.count; i++)
        r = owned_add(run_dir, &s->taken_over.list[i].address);
    if (r < 0)
        return output_fail(CLI_FAILED, "%s cannot be written: %s", run_dir, strerror(-r));
    output_error(
        "warning: if keepalived or this host's network configuration has added that address, remove it "
        "there. Otherwise it comes back while another member leads");
    return CLI_OK;
}

void floating_ip_setup_plan_takeover(struct plan *plan, struct floating_ip_setup *s)
{
    char list[FLOATING_IPS_TEXT_SIZE] = "";

    for (size_t i = 0; i < s->taken_over.count; i++)
        wordlist_add(list, sizeof list, ADDRESS_TEXT(&s->taken_over.list[i].address));
    if (list[0]) {
        plan_call(plan, take_over, s, "take over the address that this host already has: %s", list);
        plan_set_progress(plan, "taking over the address that this host already has");
    }
}

static bool leader_lacks_address(const struct config *c)
{
    const struct local_status status = local_status_fresh(c);
    size_t present = 0;

    for (size_t i = 0; i < status.floating_ips.count; i++)
        present += status.floating_ips.list[i].present;
    return strcmp(status.role, "leader") == 0 && present < c->floating_ip.count;
}

static int await_addresses(void *context)
{
    const struct floating_ip_setup *s = context;
    const struct wait wait = wait_for((s->config->floating_ip.count + 1) * WAIT_NS, POLL_NS);

    while (leader_lacks_address(s->config) && wait_again(&wait)) {
    }
    if (leader_lacks_address(s->config))
        output_error(
            "warning: this member leads, but lacks a floating IP. To see why: galera-lease status --lease %s",
            s->config->name);
    return CLI_OK;
}

void floating_ip_setup_plan_wait(struct plan *plan, struct floating_ip_setup *s)
{
    plan_call_quietly(plan, await_addresses, s);
}

/* ---------------------------------------------------------------- disable */

/* @ret stays empty on success. */
static void make_permanent(const struct config *c, const struct interface_address *place, bool present,
                           struct problem *ret)
{
    _cleanup_(closep) int fd = neighbour_open();
    char mac[NEIGHBOUR_MAC_TEXT_SIZE];

    if (!present && neighbour_probe(place->interface, &place->address, PROBE_NS, "", mac) > 0) {
        floating_ip_explain_conflict(&place->address, mac, ret);
        return;
    }
    int r = owned_add(c->run_dir, &place->address);

    if (r == 0)
        r = interfaces_set_address(place, INTERFACES_FOREVER);
    if (r == 0)
        neighbour_announce(fd, place->interface, &place->address);
    else
        problem_set(ret, "the floating IP %s cannot be kept: %s\nadd it to this host's network configuration",
                    ADDRESS_TEXT(&place->address), strerror(-r));
}

int floating_ip_setup_make_permanent(void *config)
{
    const struct config *c = config;
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);
    _cleanup_(interfaces_deinit) struct interfaces host = {};

    interfaces_read(&host);
    for (const struct floating_ip *ip = ips.list; ip < ips.list + ips.count; ip++) {
        struct problem problem = {};
        const struct interface_address place = {floating_ip_choose_interface(ip, &ips, &host, &problem),
                                                ip->address, ip->bits};
        const struct interface_address *found = interfaces_find_address(&host, &ip->address);

        if (place.interface && (!found || owned_has(c->run_dir, &ip->address)))
            make_permanent(c, found ? found : &place, found != NULL, &problem);
        if (problem.text[0])
            warn(&problem, "The controller runs without it");
    }
    return CLI_OK;
}

int floating_ip_setup_remove(void *config)
{
    const struct config *c = config;
    int r = owned_remove_from_host(c->run_dir);

    if (r < 0)
        output_error(
            "warning: a floating IP cannot be removed: %s. Remove it by hand. To find it: ip address show",
            strerror(-r));
    else
        owned_forget_all(c->run_dir);
    return CLI_OK;
}

void floating_ip_setup_print_kept(const struct config *c)
{
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);

    for (size_t i = 0; i < ips.count; i++)
        if (address_is_local(ADDRESS_TEXT(&ips.list[i].address)))
            printf("%s stays on this host until its next boot. To keep it longer, add it to the network "
                   "configuration\n",
                   ADDRESS_TEXT(&ips.list[i].address));
}
