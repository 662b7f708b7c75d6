/*
 * Hooks as real processes. A test writes them as shell scripts into a folder that all tests share, and runs
 * them as the sidecar does, through the launcher that was built ($LAUNCHER). What they say is kept.
 */
#ifndef TEST_HOOK_KIT_H
#define TEST_HOOK_KIT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/controller.h"
#include "hook/hook.h"

#define S UINT64_C(1000000000)

extern char home[256];       /* the folder of the scripts; their run_dir too */
extern const char *role;     /* of the next hook */
extern char output[8192];    /* what the last run said, a "|" after each line */
extern unsigned lines;       /* ... and how many they were */
extern struct hook_run kept; /* of the last run_kept() */

/* Once for all tests. */
int set_up(void **state);
int tear_down(void **state);

/* Kills the controller, and returns what the records say then. */
enum tree_state kill_trees(void);

/* Makes home/NAME (its folder too) an executable shell script. */
void script(const char *name, const char *body);

/* Runs home/NAME to its end, a file or a folder of them. */
enum hook_outcome run(enum hook_kind kind, const char *name, uint64_t budget_ns);
/* Like run(), but prefixes each line with its script's name. The caller must call hook_deinit(). */
enum hook_outcome run_kept(enum hook_kind kind, const char *name);
/* Runs the hook to its end. With @running, only starts it. */
enum hook_outcome go(enum hook_kind kind, const char *name, uint64_t budget_ns, struct hook_run *running,
                     hook_line_fn line_fn);
/* For go(): puts the line into output. */
void remember(void *userdata, const char *line);

/* One function per test file. Each returns the number of failed tests. */
int hook_contract(void);
int hook_folder(void);
int hook_backup(void);
int hook_end(void);
int hook_tree(void);

#endif
