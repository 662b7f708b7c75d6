#pragma once
/* What enable and disable do about the floating IPs (R19). */
#include "cli/membership.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/setup/plan.h"

/* The caller sets the first block. The rest begins as zero. */
struct floating_ip_setup {
    const struct config *config;
    const struct membership *lease;
    const struct service *service;

    struct floating_ip_list taken_over; /* this host has them already */
};

/*
 * Refuses an address that another machine answers for. One that does not work on this host is refused if it
 * @is_new to the configuration or to the leader, and else gives a warning. CLI_OK, or an exit code after a
 * message on stderr.
 */
int floating_ip_setup_verify(struct floating_ip_setup *setup, struct session *reader, bool is_new);

/* The file of another lease on this host that has @address. The caller frees it. NULL: none. */
char *floating_ip_setup_find_other_lease(const struct config *config, const struct address *address);

/* Plan this after the sidecar's reload, and before its start. */
void floating_ip_setup_plan_takeover(struct plan *plan, struct floating_ip_setup *setup);

/* If this host leads, waits for the addresses. */
void floating_ip_setup_plan_wait(struct plan *plan, struct floating_ip_setup *setup);

/* Steps of disable, with the configuration as their context. They only warn. */
int floating_ip_setup_make_permanent(void *config);
/* Removes the addresses that an unfinished disable has made permanent. */
int floating_ip_setup_remove(void *config);

void floating_ip_setup_print_kept(const struct config *config);
