/*
 * Hooks as real processes. A test writes them as shell scripts into a directory that all tests share, and
 * runs them as the sidecar does, through the launcher that was built ($LAUNCHER). Their output is collected.
 */
#ifndef TEST_HOOK_FIXTURE_H
#define TEST_HOOK_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/controller.h"
#include "controller/hook/hook.h"

#define S UINT64_C(1000000000)

extern char base_dir[256];         /* the directory of the scripts; their run_dir too */
extern const char *role;           /* of the next hook */
extern char output[8192];          /* the last run's output, a "|" after each line */
extern unsigned output_line_count; /* ... and the number of lines */
extern struct hook_run last_run;   /* of the last run_as_last_run() */

/* Once for all tests. */
int set_up(void **state);
int tear_down(void **state);

/* Kills the controller, and returns the state of its records. */
enum tree_state kill_trees(void);

/* Makes base_dir/NAME (its directory too) an executable shell script. */
void write_hook(const char *name, const char *body);

/* Runs base_dir/NAME to its end, a file or a directory of them. */
enum hook_outcome run_hook(enum hook_kind kind, const char *name, uint64_t budget_ns);
/* Like run_hook(), but prefixes each line with its script's name. The caller must call hook_deinit(). */
enum hook_outcome run_as_last_run(enum hook_kind kind, const char *name);
/* Runs the hook to its end. With @running, only starts it. */
enum hook_outcome start_or_run(enum hook_kind kind, const char *name, uint64_t budget_ns,
                               struct hook_run *running, hook_line_fn line_fn);
/* For start_or_run(): puts the line into output. */
void append_output(void *userdata, const char *line);

/* One function per test file. Each returns the number of failed tests. */
int contract_tests(void);
int directory_tests(void);
int backup_tests(void);
int termination_tests(void);
int tree_tests(void);

#endif
