/*
 * A member that takes steps, a trace writer, and a replay of the trace. Tests control the disk: every write()
 * of this program goes through the fixture (the linker's --wrap).
 */
#pragma once
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "member.h"
#include "lease/trace/replay.h"
#include "lease/trace/writer.h"

#define END_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define LARGE_SIZE     (64u << 20) /* a bound that is not reached */

extern char path[96], old_path[100]; /* the trace, and its rotated predecessor; each test has its own */

/* Around each test. */
int setup(void **state);
int teardown(void **state);

/* The disk. */
extern pthread_mutex_t disk_lock; /* held: writing hangs */
void set_disk_room(int room);     /* bytes until it is full; -1: unlimited */

/* The steps. */
extern struct member member;
extern char text[TRACE_STEP_MAX]; /* of the last step */
size_t step(struct member *m);    /* the length of its text */
struct trace_writer *open_writer(uint64_t max_size);
void put_steps(struct trace_writer *writer, unsigned steps);

/* The replay. */
extern struct replay replay;
extern struct replay_error error;
char *read_file(const char *from);               /* a whole file; free() it */
enum replay_result replay_lines(char *contents); /* after replay_init(); cuts @contents into lines */
void assert_replay_matches(void);                /* both files, from beginning to end */

/* One function per test file. Each returns the number of failed tests. */
int trace_file_ring(void);
int trace_file_writer(void);
int trace_file_replay(void);
