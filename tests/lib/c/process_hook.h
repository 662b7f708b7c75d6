#pragma once
/*
 * Runs hooks/process with real controllers. $HOOK is the script, $LAUNCHER the launcher, and $LIBEXEC the
 * directory of the hook's program.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <cmocka.h>

#include "controller/hook/hook.h"

#define S       UINT64_C(1000000000)
#define TEST(f) cmocka_unit_test_setup_teardown(f, process_hook_setup, process_hook_teardown)

struct next_hook {
    const char *lease, *cgroup, *role, *reason;
};

extern struct next_hook next_hook; /* what run_hook() passes to the hook */
extern char base_dir[];            /* both run_dir and state_dir */
extern char last_output[4096];     /* of the last hook; "|" ends each line */
extern char lease_names[3][48];    /* unique, so that parallel runs do not fence each other */

int process_hook_group_setup(void **state);
int process_hook_group_teardown(void **state);
int process_hook_setup(void **state);
int process_hook_teardown(void **state);

/* For HOOK_CHECK it also asserts that the built-in check agrees. */
enum hook_outcome run_hook(enum hook_kind kind, uint64_t budget_ns);
/* Writes base_dir/NAME. */
void write_file(const char *name, unsigned mode, const char *text);
/* Writes process.conf with this COMMAND. */
void set_command(const char *text);
/* Waits until the controller has written base_dir/NAME, and returns the pid in it. */
pid_t wait_pid_file(const char *name);
int is_alive(pid_t pid);
/* Starts a controller that ignores SIGTERM. The hook @kind must end it and its grandchild in time. */
void assert_stopped_despite_ignored_sigterm(enum hook_kind kind);
