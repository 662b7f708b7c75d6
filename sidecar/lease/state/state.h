#pragma once
/*
 * The state file (R7, R8) and the flock: one sidecar per lease and host.
 *
 * The file stores the highest epoch seen. It also stores what a resume needs: the nonce, its epoch, and the
 * deadline on this boot's clocks. It is text with a checksum. state_save() replaces it atomically and syncs
 * it. Without the sync, the rename could reach the disk before the content, and a power cut would lose the
 * epoch. A file is valid only if encoding it again gives the same bytes. Any other file is ignored, and the
 * caller reports that.
 */
#include <stddef.h>
#include <stdint.h>

#include "lease/core/lease.h"
#include "util/clocks.h"

#define STATE_TEXT_MAX 512 /* of the whole file */

enum state_result {
    STATE_OK = 0,
    STATE_ABSENT,
    STATE_DAMAGED,
    STATE_OTHER_VERSION,
    STATE_OTHER_BOOT, /* the epoch is valid, the deadline is not; the nonce only if this host made it */
    STATE_LOCKED,     /* another sidecar or guardian of this lease is alive on this host */
};

struct state_record {
    uint64_t epoch_seen;
    struct lease_nonce nonce;
    struct lease_nonce next; /* nonce of a resume under way; zero: none, and the file is version 1 */
    uint64_t epoch;
    uint64_t remaining_ns; /* the time from @at until the deadline; 0: the deadline is erased */
    struct clocks_instant at;
};

/* STATE_OK with the fd that holds the lock (close it to let go), STATE_LOCKED, or negative errno. */
int state_lock(const char *dir, int *ret_fd);

/* The file's text, always shorter than STATE_TEXT_MAX; returns its length. */
size_t state_encode(const struct state_record *record, const char boot[CLOCKS_BOOT_ID_SIZE],
                    char ret_text[STATE_TEXT_MAX]);

/* STATE_OK, STATE_DAMAGED or STATE_OTHER_VERSION. */
int state_decode(const char *text, size_t length, struct state_record *ret_record,
                 char ret_boot[CLOCKS_BOOT_ID_SIZE]);

/*
 * Fills @ret_saved; unknown fields are zero. remaining_ns counts from this call, so it is too long by any
 * delay before the core gets it. Returns enum state_result or a negative errno.
 */
int state_load(const char *dir, struct lease_saved_state *ret_saved);

/* Describes what a result of state_load() means. */
const char *state_result_text(int result);

/* On disk when this returns. 0 or negative errno. */
int state_save(const char *dir, const struct state_record *record);

/*
 * Saves a record that differs only in its deadline from @saved, the last record on disk. A deadline matters
 * only in this boot, so this does not sync. Fails if another field has changed.
 */
int state_save_deadline(const char *dir, const struct state_record *saved, const struct state_record *record);

/*
 * The file "started" has the epoch of the last start, and the member's name (R8). It is ignored if the name
 * is not @member: the directory was copied, or the member was renamed. It is a separate file, because earlier
 * versions would ignore a state file with more fields.
 */
int state_save_started(const char *dir, const char *member, uint64_t epoch);
uint64_t state_load_started(const char *dir, const char *member); /* 0: not known */

/*
 * The thread that saves, so that a slow disk never blocks the loop. Saves run in order. A newer save replaces
 * a queued save that is not awaited.
 */
struct loop;
struct saver;
/* Called in the loop for each save that was awaited, or that has failed. @error is 0 or -errno. */
typedef void (*saver_fn)(void *userdata, uint32_t id, int error);

int saver_new(struct loop *loop, const char *dir, const char *member, saver_fn on_saved, void *userdata,
              struct saver **ret);
struct saver *saver_free(struct saver *saver); /* finishes what is queued, without callbacks */
int saver_submit(struct saver *saver, uint32_t id, const struct state_record *record, bool awaited);
