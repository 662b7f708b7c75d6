/* How hooks/process starts a controller: its cgroup and its log. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/proc/cgroup.h"
#include "lib/c/process_hook.h"
#include "util/fsio.h"

/* Empty cgroups were removed. They are created again, and the controller runs in its own. */
static void test_removed_cgroup_is_created_again(void **state)
{
    char base[CGROUP_PATH_MAX], slot[CGROUP_PATH_MAX];

    (void)state;
    if (cgroup_create_base(lease_names[0], base) < 0 || cgroup_create_slot(base, "controller", slot) < 0)
        skip();
    cgroup_remove(base);
    assert_int_equal(access(base, F_OK), -1);
    next_hook.cgroup = slot;
    set_command("sleep 600");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_true(cgroup_populated(slot));
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    cgroup_remove(base);
}

/* If LOG cannot be written, nothing starts, because a failed start would be invisible. */
static void test_unwritable_log_blocks_start(void **state)
{
    char path[256], text[64];

    (void)state;
    write_file("process.conf", 0600,
               "COMMAND='sh -c \"echo started; echo $$ >$GALERA_LEASE_RUNDIR/pid; exec sleep "
               "600\"'\nLOG=$GALERA_LEASE_STATEDIR/own.log\n");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    wait_pid_file("pid");
    snprintf(path, sizeof path, "%s/own.log", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "started\n");
    snprintf(path, sizeof path, "%s/controller.log", base_dir);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    write_file("process.conf", 0600, "COMMAND='sleep 600'\nLOG=/nonexistent/own.log\n");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_FAILED);
    assert_non_null(strstr(last_output, "LOG: /nonexistent/own.log cannot be written"));
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* The hook's reader is gone while the command prints, as after the death of a sidecar. */
static void test_output_is_private_and_bounded(void **state)
{
    const char *log = FSIO_PATH(base_dir, "controller.log");
    struct stat st;

    (void)state;
    write_file("controller.log", 0644, "of an earlier version\n");
    set_command("seq 1000000");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_string_equal(last_output, "");
    for (int i = 0; i < 2000 && run_hook(HOOK_CHECK, 5 * S) != HOOK_STOPPED; i++)
        usleep(10000);
    assert_non_null(strstr(last_output, "controller.log: 1000000|"));
    assert_int_equal(stat(log, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_in_range(st.st_size, 1, 1 << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_removed_cgroup_is_created_again),
        TEST(test_output_is_private_and_bounded),
        TEST(test_unwritable_log_blocks_start),
    };

    return cmocka_run_group_tests(tests, process_hook_group_setup, process_hook_group_teardown);
}
