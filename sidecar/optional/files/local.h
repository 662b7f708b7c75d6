#pragma once
/* What file sync keeps on this host: the key, and in state_dir the record and the seed. All calls block. */

#include <limits.h>

#include "optional/files/head.h"
#include "optional/files/seal.h"

#define SYNC_DIRECTORY "files" /* in state_dir */

/*
 * The command line tool writes one of these bytes to RUN_SYNC_FIFO. The worker then stores the files now, or
 * loads a new seed. The result of a push appears in status.json. Any other byte only wakes the worker;
 * controller/libexec/unit_hold.c uses that.
 */
#define SYNC_FIFO_PUSH 'p'
#define SYNC_FIFO_SEED 's'

enum sync_result local_load_key(const char *path, const char *lease, struct seal_key *ret,
                                struct problem *ret_problem);

/*
 * Reads the record. A missing or damaged file gives an empty record. A record that was copied from another
 * machine gets a new host id, so that this host is not mistaken for the one that stored the files.
 */
enum sync_result local_load_record(const char *state_dir, struct sync_record *ret,
                                   struct problem *ret_problem);
enum sync_result local_save_record(const char *state_dir, const struct sync_record *record,
                                   struct problem *ret_problem);

/* Fails for a damaged or unreadable seed, and leaves ret->present false. */
enum sync_result local_load_seed(const char *state_dir, struct sync_seed *ret, struct problem *ret_problem);

/* Saves @seed durably, with a new id. */
enum sync_result local_save_seed(const char *state_dir, const struct sync_seed *seed,
                                 struct problem *ret_problem);

/* Removes the seed @id. A seed that was written since stays. */
enum sync_result local_drop_seed(const char *state_dir, uint64_t id, struct problem *ret_problem);

/* Writes @command to the worker's FIFO. False: no worker runs. */
bool local_notify_worker(const char *run_dir, char command);
