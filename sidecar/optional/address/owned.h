#pragma once
/*
 * The addresses of this host that belong to the lease. Each has an empty file in run_dir, which is made
 * before the address is added. No other address is ever changed or removed (R19).
 */
#include "optional/address/floating_ip.h"

#define OWNED_MAX ((size_t)2 * FLOATING_IPS_MAX) /* room for an old and a new configuration */

int owned_add(const char *run_dir, const struct address *address);       /* 0 or -errno */
int owned_check_add(const char *run_dir, const struct address *address); /* would owned_add() work? */
bool owned_has(const char *run_dir, const struct address *address);
void owned_forget(const char *run_dir, const struct address *address);
void owned_forget_all(const char *run_dir);

/* Lists the owned addresses. Returns their number, or -errno. */
int owned_list(const char *run_dir, struct address ret[OWNED_MAX]);

/*
 * Removes the owned addresses from this host's interfaces. Their files in run_dir stay, because a sidecar may
 * be adding one of the addresses right now. 0 or -errno.
 */
int owned_remove_from_host(const char *run_dir);
