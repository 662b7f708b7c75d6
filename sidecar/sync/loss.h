#pragma once
/*
 * Carries what an owner has not stored beyond the end of its worker: to its next worker, and to the next
 * start on another host (R18). Both learn it from the owner's report in the database. It performs no I/O.
 */

#include "sync/protocol.h"
#include "sync/store.h"

/* Begins as zero. */
struct sync_loss {
    bool has_read;
    uint64_t before_boot_ns; /* the part of an inherited age that the boot clock cannot count */

    /* The files of the start with this epoch are old; 0: no such start. */
    uint64_t epoch, snapshot;
    struct sync_member owner;
};

/* After each good read. */
void loss_note_read(struct sync_loss *loss, struct sync_protocol *protocol, const struct store *store);
void loss_amend_status(const struct sync_loss *loss, struct sync_status *status);

/* Returns the age of the files, once, when a start has got old ones. Otherwise 0. */
uint64_t loss_take_alarm(struct sync_loss *loss, const struct sync_protocol *protocol,
                         struct problem *ret_text);
