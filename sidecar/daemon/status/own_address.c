#include "daemon/status/own_address.h"

#include <string.h>

#include "config/local.h"
#include "daemon/status/condition.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"

#define LOOK_EVERY_NS (10 * LEASE_NS_PER_S)

void own_address_reset(struct own_address *own, struct config *config)
{
    own->active = config->address;
    strcpy(own->found, config->address);
}

void own_address_find(struct own_address *own)
{
    const struct config *c = own->ctx->config;
    char network[CONFIG_TEXT_MAX], address[CONFIG_TEXT_MAX];

    if (clocks_boot_ns() < own->due_ns)
        return;
    pthread_mutex_lock(&own->ctx->config_lock);
    const struct floating_ip_list floating = config_floating_ips(&c->floating_ip);

    strcpy(network, c->address_network);
    strcpy(address, c->address);
    pthread_mutex_unlock(&own->ctx->config_lock);
    config_find_address(network, &floating, c->run_dir, address);
    own->due_ns = network[0] && !address[0] ? 0 : clocks_boot_ns() + LOOK_EVERY_NS;
    pthread_mutex_lock(&own->ctx->config_lock);
    if (network[0] && strcmp(network, c->address_network) == 0) /* a reload may have changed it */
        strcpy(own->found, address);
    pthread_mutex_unlock(&own->ctx->config_lock);
}

/*
 * Logs a new address, or reports a lost one as a problem (condition) of this member. A host that never had an
 * address in that network gets no condition, because it may be at another site.
 */
static void report_change(struct own_address *own)
{
    const struct config *c = own->ctx->config;

    own->ctx->heartbeat_due = own->ctx->status_due = true;
    if (c->address[0])
        log_info("address", "This host has a new address", NULL, "lease=%s network=%s address=%s", c->name,
                 c->address_network, c->address);
    else
        condition_set(own->ctx, CONDITION_ADDRESS_GONE, c->address_network,
                      "repair that host's network, or correct the option address and reload");
}

void own_address_update(struct own_address *own)
{
    const struct config *c = own->ctx->config;

    pthread_mutex_lock(&own->ctx->config_lock);
    bool changed = strcmp(c->address, own->found) != 0;

    strcpy(own->active, own->found);
    pthread_mutex_unlock(&own->ctx->config_lock);
    if (changed)
        report_change(own);
    if (c->address[0] || !c->address_network[0])
        condition_clear(own->ctx, CONDITION_ADDRESS_GONE);
    if (own->hooks_got_it && own->ctx->lease->role == LEASE_LEADER && c->address_network[0] &&
        c->address[0] && strcmp(own->promoted, c->address) != 0)
        condition_set(own->ctx, CONDITION_ADDRESS_STALE, c->address, advise("to run them again: {restart}"));
    else
        condition_clear(own->ctx, CONDITION_ADDRESS_STALE);
}

const char *own_address_for_promote(struct own_address *own)
{
    own->hooks_got_it = own->ctx->config->extra_hooks[0] || !own->ctx->config->is_shipped[SCRIPT_PROMOTE];
    return strcpy(own->promoted, own->ctx->config->address);
}
