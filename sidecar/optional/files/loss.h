#pragma once
/*
 * Tracks the changes that an owner had not stored when its worker ended (R18). Its next worker, and the next
 * start on another host, learn of them from the owner's row in the table file_member. Performs no I/O.
 */

#include "optional/files/protocol.h"
#include "optional/files/store.h"

/* Begins as zero. */
struct sync_loss {
    bool has_read;
    uint64_t before_boot_ns; /* how long the unstored changes had waited before this boot */

    /* The epoch of a start that applies an outdated snapshot, and that snapshot. Epoch 0: no such start. */
    uint64_t epoch, snapshot;
    struct sync_member owner;
};

/* Call after each successful store_read(). */
void loss_note_read(struct sync_loss *loss, struct sync_protocol *protocol, const struct store *store);
void loss_amend_status(const struct sync_loss *loss, struct sync_status *status);

/* After a start on outdated files, returns their age in ms, once. Otherwise returns 0. */
uint64_t loss_take_alarm(struct sync_loss *loss, const struct sync_protocol *protocol,
                         struct problem *ret_text);
