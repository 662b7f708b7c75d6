#pragma once
/*
 * Tracks file changes that were not in the database yet when the owner's worker ended (R18). The owner's sync
 * report has the changes. So a restarted worker knows their age, and a start on another host can warn that
 * its files are outdated. Performs no I/O.
 */

#include "optional/files/protocol.h"
#include "optional/files/store.h"

/* Begins as zero. */
struct sync_loss {
    bool has_read;
    uint64_t before_boot_ns; /* how long the unstored changes had waited before this boot */

    /*
     * If the controller starts here on an outdated snapshot: its epoch, and that snapshot. Else epoch is 0.
     */
    uint64_t epoch, snapshot;
    struct sync_member owner;
};

/*
 * Reads the owner's report of unstored changes from @store. The first call tells @protocol of the changes
 * that this host's previous worker has reported. Before the controller starts here, notes whether the
 * snapshot that it gets is outdated. Call after each successful store_read().
 */
void loss_note_read(struct sync_loss *loss, struct sync_protocol *protocol, const struct store *store);
void loss_amend_status(const struct sync_loss *loss, struct sync_status *status);

/* After a start on outdated files, returns their age in ms, once. Otherwise returns 0. */
uint64_t loss_take_alarm(struct sync_loss *loss, const struct sync_protocol *protocol,
                         struct problem *ret_text);
