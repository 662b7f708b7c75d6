#pragma once
/*
 * The floating IPs that the lease already uses. Any other address is new: before it is added, a probe must
 * show that no other machine has it (R19). The list is kept in state_dir. A lost write only costs a probe, so
 * there is no fsync.
 */
#include "config/config.h"
#include "util/work.h"

struct used_ips {
    const struct config *config;
    struct loop *loop;
    char list[FLOATING_IPS_TEXT_SIZE];
    struct work *save;
    bool is_save_due; /* no save with this list has started yet */
};

/*
 * Reads the list from state_dir. The file is missing after `enable` or an upgrade. All configured addresses
 * then count as used, unless the checks of a reload have rejected the option floating_ip (@refused).
 */
void used_ips_load(struct used_ips *used, struct loop *loop, const struct config *config, bool refused);

bool used_ips_has(const struct used_ips *used, const struct address *address);

/* Replaces the list with @list (see util/wordlist.h), and saves it in a thread. False: it is unchanged. */
bool used_ips_set(struct used_ips *used, const char *list);
