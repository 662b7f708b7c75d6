#include "cli/setup/enable_result.h"

#include <string.h>

#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "cli/setup/plan.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wait.h"
#include "util/wordlist.h"

#define LEADER_TIMEOUT_NS (2 * LEASE_NS_PER_S)
#define POLL_NS           (50 * NS_PER_MS)

static bool leads(const struct local_status *status)
{
    return wordlist_has("promoting leader", status->role);
}

static bool follows(const struct local_status *status, const struct config *c)
{
    return !leads(status) && status->holder[0] && strcmp(status->holder, c->member) != 0;
}

/* A new sidecar needs a moment to read the lease, or to claim it. */
static struct local_status await_leader(const struct enable_result *r)
{
    const struct wait wait =
        wait_for(r->started_sidecar && !r->lease->stopped ? LEADER_TIMEOUT_NS : 0, POLL_NS);

    for (;;) {
        const struct local_status status = local_status_fresh(r->config);

        if (leads(&status) || follows(&status, r->config) || !wait_again(&wait))
            return status;
    }
}

static void print_role(const struct local_status *status, const struct config *c)
{
    if (leads(status))
        printf("It is the leader.\n");
    else if (follows(status, c))
        printf("It follows the leader, %s.\n", status->holder);
    else
        printf("It sees no leader yet. To see why: galera-lease status --lease %s\n", c->name);
}

static bool has_other_leases(void)
{
    _cleanup_(globfree) glob_t found = {};

    return fsio_glob(SERVICE_CONFIG_DIR, "*.conf", 0, &found) != 0 || found.gl_pathc > 1;
}

static bool is_in_config_dir(const char *path)
{
    return starts_with(path, SERVICE_CONFIG_DIR) && !strchr(path + strlen(SERVICE_CONFIG_DIR), '/');
}

static void print_if_in_config_dir(const char *path)
{
    if (path && is_in_config_dir(path))
        printf(" %s", SHELL_PATH(path));
}

/* A copy of the whole directory would overwrite the other host's settings for its other leases. */
static void print_copy_of_one_lease(const struct enable_result *r)
{
    const struct config *c = r->config;

    if (r->is_first_host)
        printf("    ssh HOST mkdir -p /etc/galera-lease\n");
    printf("    scp -p %s", SHELL_PATH(c->file));
    print_if_in_config_dir(r->key_file);
    print_if_in_config_dir(c->extra_hooks);
    if (r->is_first_host) {
        print_if_in_config_dir(c->password_file);
        print_if_in_config_dir(c->tls_ca);
    }
    printf(" HOST:" SERVICE_CONFIG_DIR "\n");
}

static void print_commands_for_other_host(const struct enable_result *r)
{
    printf("Run this here, with that host's name as HOST:\n");
    if (has_other_leases())
        print_copy_of_one_lease(r);
    else
        printf("    scp -rp /etc/galera-lease HOST:/etc/\n");
    if (r->key_file && !is_in_config_dir(r->key_file))
        printf("    scp -p %s HOST:%s\n", SHELL_PATH(r->key_file), SHELL_PATH(r->key_file));
    printf("    ssh HOST galera-lease enable --lease %s\n", r->config->name);
}

/* False: the other hosts need nothing. */
static bool print_task_for_other_hosts(const struct enable_result *r)
{
    const struct config *c = r->config;

    if (r->is_first_host && config_is_address_only(c))
        printf("\nNext, add each other host that runs %s.\n", c->track_unit);
    else if (r->is_first_host)
        printf("\nNext, add each other host. First stop the controller there, and switch off its own high "
               "availability, if it has one. %s\n",
               c->sync.count > 0
                   ? "Copy any files that it needs outside the synced paths."
                   : "Copy any files that it needs, or let them move with the lease (--sync PATH).");
    else if (r->key_file)
        printf("\nNext, update each other member. Until then it cannot take over. If it has a configuration "
               "of its own, copy only %s, and give it the same --sync and --sync-exclude.\n",
               r->key_file);
    else if (r->added[0] && !wordlist_has("endpoints quick_ttl tls_proof_for", r->added) &&
             r->lease->has_other_members && !membership_other_holds(r->lease, c))
        printf("\nNext, update each other member. Until then it takes over without %s.\n", r->added);
    else
        return false;
    return true;
}

void enable_result_print(const struct enable_result *r)
{
    const struct config *c = r->config;
    const struct local_status status = await_leader(r);

    if (r->is_first_host && config_is_address_only(c))
        printf("Note: while Galera has no quorum, no host has the address\n");
    plan_begin_result();
    printf("This host competes for the lease %s from now on, and after each boot.\n", c->name);
    print_role(&status, c);
    if (print_task_for_other_hosts(r))
        print_commands_for_other_host(r);
    else if (strcmp(r->added, "endpoints") == 0)
        printf("\nNext, repeat this command on each other member that lacks the node.\n");
    else if (strcmp(r->added, "tls_proof_for") == 0)
        printf("\nNext, run this on each other member: galera-lease enable --lease %s\n", c->name);
    else if (strcmp(r->added, "quick_ttl") == 0)
        printf("\nNext, repeat this command on each other member. Then let the leader's sidecar restart:\n"
               "    galera-lease switchover --lease %s\n",
               c->name);
    else if (follows(&status, c) && c->priority > 0)
        printf("\nNext, once all hosts have joined, prove that each can take over:\n"
               "    galera-lease drill --lease %s\n",
               c->name);
    else
        printf("\nNext, look at all members: galera-lease list --lease %s\n", c->name);
}

void enable_result_print_unchanged(const struct config *c)
{
    const struct local_status status = local_status_fresh(c);

    printf("Nothing to change: this host competes for the lease %s\n", c->name);
    if (status.exists)
        print_role(&status, c);
}
