/* How hooks/process stops a controller: one that ends on SIGTERM, and one that ignores it. */
#include <stdio.h>
#include <string.h>

#include "lib/c/process_hook.h"
#include "util/fsio.h"

static void test_demote_stops_controller_with_sigterm(void **state)
{
    (void)state;
    write_file("c", 0755,
               "#!/bin/sh\ntrap 'echo \"bye $GALERA_LEASE_EPOCH\"; kill $! 2>/dev/null; exit' TERM\n"
               "echo $$ >$GALERA_LEASE_RUNDIR/pid\nsleep 600 &\nwait\n");
    set_command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = wait_pid_file("pid");

    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_DEMOTE, 5 * S), HOOK_OK);
    assert_false(is_alive(pid));
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    char path[256], text[64];

    snprintf(path, sizeof path, "%s/controller.log", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "bye 42\n");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);     /* and again */
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_FAILED); /* never two */
    assert_non_null(strstr(last_output, "runs already"));
}

static void test_demote_kills_if_sigterm_is_ignored(void **state)
{
    (void)state;
    assert_stopped_despite_ignored_sigterm(HOOK_DEMOTE);
}

static void test_fence_kills_at_once(void **state)
{
    (void)state;
    assert_stopped_despite_ignored_sigterm(HOOK_FENCE);
}

/* The controller is found by session, environment and maybe cgroup, but is signalled only once. */
static void test_sigterm_is_sent_once(void **state)
{
    char path[256], text[64];

    (void)state;
    write_file(
        "c", 0755,
        "#!/bin/sh\ntrap 'echo term >>$GALERA_LEASE_RUNDIR/terms' TERM\necho $$ >$GALERA_LEASE_RUNDIR/pid\n"
        "while [ ! -e $GALERA_LEASE_RUNDIR/terms ]; do sleep 0.05; done\nsleep 0.3\n");
    set_command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = wait_pid_file("pid");

    assert_int_equal(run_hook(HOOK_DEMOTE, 5 * S), HOOK_OK);
    assert_false(is_alive(pid));
    snprintf(path, sizeof path, "%s/terms", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "term\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_demote_stops_controller_with_sigterm),
        TEST(test_demote_kills_if_sigterm_is_ignored),
        TEST(test_fence_kills_at_once),
        TEST(test_sigterm_is_sent_once),
    };

    return cmocka_run_group_tests(tests, process_hook_group_setup, process_hook_group_teardown);
}
