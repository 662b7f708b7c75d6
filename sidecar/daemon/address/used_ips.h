#pragma once
/*
 * The floating IPs that the lease already uses. Any other address is new, and needs a probe (R19). The list
 * is kept in state_dir. A lost write only costs a probe, so there is no fsync.
 */
#include <pthread.h>

#include "config/config.h"

struct used_ips {
    const struct config *config;
    pthread_mutex_t lock; /* the loop's thread needs it only to write */
    char list[FLOATING_IPS_TEXT_SIZE];
    bool saving, changed;
};

/*
 * Reads the disk. Without a record, as after enable or an upgrade, all configured addresses count as used,
 * unless @refused.
 */
void used_ips_load(struct used_ips *used, const struct config *config, bool refused);

bool used_ips_has(const struct used_ips *used, const struct address *address);

/* @list: as in util/wordlist.h. A thread saves it. False: nothing has changed. */
bool used_ips_set(struct used_ips *used, const char *list);
