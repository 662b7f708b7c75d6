#pragma once
/*
 * The leader's part of `drill --force-stop`, which tests the fence (R33). The leader waits until the synced
 * files are in the database. Then it asks the core for a restart with a fence. The guardian's first attempt
 * decides the result.
 */
#include "daemon/context.h"
#include "database/sql/rows.h"

struct force_stop {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
        const struct sync_child *sync;
    } uses;

    const struct rows_request *request;
    enum { FORCE_STOP_NONE, FORCE_STOP_STORING, FORCE_STOP_ASKED, FORCE_STOP_FENCING } phase;
    uint64_t since_ns; /* when storing the files began; later, when the stop began. CLOCK_BOOTTIME */
    uint64_t snapshot; /* the number of the snapshot stored before the kill; 0: no files are synced */
    uint64_t fences;   /* the guardian's count of fences before the stop */
};

/* @request must stay valid until the forced stop has ended. */
void force_stop_begin(struct force_stop *force_stop, const struct rows_request *request);

/*
 * Moves on to the next phase if possible. Call after each step of the core, and each callback of the event
 * loop. True: the forced stop has ended, with @ret_outcome.
 */
bool force_stop_advance(struct force_stop *force_stop, char ret_outcome[ROWS_TEXT_MAX + 1]);
