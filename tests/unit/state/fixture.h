/*
 * Helpers for the state file, the flock, and the saver thread. Files, locks and threads are real. The linker
 * wraps fsync and rename, so tests can see their order and simulate a slow or failing disk.
 */
#ifndef TEST_STATE_FIXTURE_H
#define TEST_STATE_FIXTURE_H

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lease/state/state.h"

#define S UINT64_C(1000000000)

extern char dir[], path[]; /* the state_dir of all tests, and the state file in it */

/* What reached the disk since a test last emptied it: "sync-file rename sync-dir ". */
extern char disk_calls[256];
extern atomic_bool disk_failing; /* every fsync */
/* While @disk_slow is set, the fsync of a file posts @fsync_entered and waits for @fsync_may_continue. */
extern atomic_bool disk_slow;
extern sem_t fsync_entered, fsync_may_continue;

extern const struct state_record example;
/* The example, saved now. */
struct state_record example_saved_now(uint64_t remaining_ns);

/* Once for all tests. */
int group_set_up(void **state);
int group_tear_down(void **state);

/* One function per test file. Each returns the number of failed tests. */
int text_tests(void);
int disk_tests(void);
int saver_tests(void);
int machine_tests(void);

#endif
