/* The search for copies of a daemon (R13.5), and the authors of a pid file (R32.11). It needs root. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "controller/copies.h"
#include "controller/hook/pid_directory.h"
#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

/* The daemon is a copy of sh with a script. The script says when it runs, and then waits without a child. */
#define DAEMON  "$PWD/sh $PWD/appd --password secret"
#define AS_USER "setpriv --reuid daemon "

static char dir[64];
static pid_t started[16];
static size_t started_count;
static struct copy_search search;
static int ready_fd; /* also open for writing: the late close of an earlier writer must not look like EOF */

static void shell(const char *line)
{
    assert_int_equal(system(line), 0);
}

static void wait_ready(const char *what)
{
    char byte;

    if (poll(&(struct pollfd){.fd = ready_fd, .events = POLLIN}, 1, 20000) != 1 ||
        read(ready_fd, &byte, 1) != 1)
        fail_msg("no sign of life from %s", what);
}

static pid_t start(const char *line)
{
    pid_t pid = started[started_count++] = fork();

    if (pid == 0 && setsid() > 0)
        _exit(execl("/bin/bash", "bash", "-c", line, (char *)NULL));
    wait_ready(line);
    return pid;
}

static void stop(pid_t pid)
{
    kill(pid, SIGKILL); /* it may not have called setsid() yet */
    kill(-pid, SIGKILL);
    waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT);
}

static int set_up(void **state)
{
    (void)state;
    assert_true(mkdtemp(strcpy(dir, "/tmp/galera-lease-copies-XXXXXX")) && chdir(dir) == 0);
    shell("chmod 755 .; mkfifo -m 666 ready go never; cp /bin/sh .; "
          "echo 'eval \"$FIRST\"; echo >ready; read _ <never' >appd");
    ready_fd = open("ready", O_RDWR | O_CLOEXEC);
    pid_t pid = start("exec " AS_USER DAEMON);

    identity_record(dir, pidref_from_pid(pid), IDENTITY_MIN_AGE_MS, IDENTITY_WRITER_USER);
    stop(pid);
    search = (struct copy_search){dir, "pid", ""};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    while (started_count > 0)
        stop(started[--started_count]);
    copies_deinit(&search);
    close(ready_fd);
    return chdir("/") || system(FORMAT(128, "rm -r %s", dir));
}

static size_t count_copies(void)
{
    pid_t last = fork();

    if (last == 0)
        _exit(0);
    waitpid(last, NULL, 0);
    assert_int_equal(copies_search(&search, last), 0);
    return search.found.count;
}

static void finish_full_passes(void)
{
    for (int i = 0; i <= COPIES_RECENT_PASSES; i++)
        assert_int_equal(count_copies(), 0);
}

static void test_copy_is_found_however_it_was_called(void **state)
{
    static const char *const lines[] = {
        "exec " DAEMON,
        "exec " AS_USER DAEMON,
        "exec -a other ./sh ./appd --password secret",
        "FIRST='printf other >/proc/$$/comm' exec " DAEMON,
        "FIRST='read _ <never & read _ <never &' exec " DAEMON, /* two workers */
        "FIRST='cp sh new; mv new sh' exec " DAEMON,
        "exec unshare --mount --propagation unchanged " DAEMON,
    };

    (void)state;
    shell("! grep secret " RUN_IDENTITY);
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        finish_full_passes();
        pid_t pid = start(lines[i]);

        assert_int_equal(count_copies(), 1);
        assert_int_equal(pidref_pid(search.found.list[0].process), pid);
        stop(pid);
        for (int tries = 0; count_copies() > 0 && tries < 500; tries++)
            usleep(10000); /* a worker ends a moment later */
    }
}

static void test_bystanders_are_no_copies(void **state)
{
    (void)state;
    start("exec $PWD/sh $PWD/appd --password other");
    start("exec " DAEMON " --more");
    start("mkdir other; cp sh other; exec other/sh $PWD/appd --password secret");
    start("cp sh galera-lease-launch; exec ./galera-lease-launch -c '" DAEMON "; true'"); /* another lease */
    assert_int_equal(count_copies(), 0);
}

static void test_containers_do_not_count(void **state)
{
    (void)state;
    start("exec unshare --pid --fork " DAEMON);
    assert_int_equal(count_copies(), 0);
}

static void test_old_process_that_becomes_a_copy_is_found(void **state)
{
    (void)state;
    start("echo >ready; read _ <go; exec " DAEMON);
    finish_full_passes();
    shell("echo >go");
    wait_ready("the new copy");
    for (int passes = 0; count_copies() == 0; passes++)
        assert_true(passes < 1000);
}

static void test_process_in_the_pid_file_needs_only_the_executable(void **state)
{
    (void)state;
    start("echo $$ >pid; exec " DAEMON " --more");
    assert_int_equal(count_copies(), 1);
}

static void test_adopted_daemon_is_no_copy(void **state)
{
    (void)state;
    search.may_be_untracked = true;
    start("echo $$ >pid; FIRST='read _ <never &' exec " AS_USER DAEMON);
    assert_int_equal(count_copies(), 0);
    start("exec " AS_USER DAEMON);
    assert_int_equal(count_copies(), 1);
}

static void test_user_cannot_have_a_foreign_process_signalled(void **state)
{
    static const struct {
        const char *change;
        enum pid_owner with_scripts_of_root, with_scripts_of_user;
    } rows[] = {
        {"true", PID_COPY, PID_COPY},
        {"ln -sf ../pid run/pid", PID_COPY, PID_COPY},
        {"ln -sf $PWD/pid run/pid; chown -h daemon run/pid", PID_UNKNOWN, PID_PROBABLE},
        {"rm -r run; ln -s . run; chown -h daemon run", PID_UNKNOWN, PID_PROBABLE},
        {"chown daemon run/pid", PID_UNKNOWN, PID_PROBABLE},
        {"chown nobody run/pid", PID_UNKNOWN, PID_UNKNOWN},
        {"chmod o+w run/pid", PID_UNKNOWN, PID_UNKNOWN},
        {"chgrp daemon run/pid; chmod g+w run/pid", PID_UNKNOWN, PID_UNKNOWN},
        {"ln -f pid run/pid", PID_UNKNOWN, PID_UNKNOWN},
        {"ln -sf pid run/pid", PID_UNKNOWN, PID_UNKNOWN},
    };

    (void)state;
    start("echo $$ >pid; exec " DAEMON);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        shell(FORMAT(256, "rm -rf run; mkdir run; cp pid run; %s", rows[i].change));
        assert_int_equal(pid_file_probe("run/pid", "", dir, "").owner, rows[i].with_scripts_of_root);
        assert_int_equal(pid_file_probe("run/pid", "daemon", dir, "").owner, rows[i].with_scripts_of_user);
    }
}

static void test_user_cannot_have_a_foreign_file_changed(void **state)
{
    (void)state;
    shell("echo 7 >pid; ln -s . run; ln -s pid link; chown -h daemon run link");
    assert_int_equal(pid_file_remove(FSIO_PATH(dir, "run/pid")), -EPERM);
    assert_int_equal(pid_file_remove(FSIO_PATH(dir, "link")), 0);
    shell("test -s pid && ! test -L link");
}

static void test_identity_of_0_5_0_still_proves_a_copy(void **state)
{
    (void)state;
    start("rm " RUN_IDENTITY "; echo $$ >pid; exec " AS_USER DAEMON);
    assert_int_equal(pid_file_probe("pid", "", dir, "daemon sh sh").owner, PID_COPY);
}

static void test_shell_of_a_failed_start_hides_no_copy(void **state)
{
    uint64_t shell_process = pidref_from_pid(start("echo >ready; read _ <never"));

    (void)state;
    start("echo $$ >pid; exec " AS_USER DAEMON);
    identity_record(dir, shell_process, 0, IDENTITY_WRITER_USER);
    assert_int_equal(pid_file_probe("pid", "", dir, "").owner, PID_COPY);
    shell("rm " RUN_IDENTITY);
    identity_record(dir, shell_process, 0, IDENTITY_WRITER_USER);
    assert_int_equal(pid_file_probe("pid", "", dir, "").owner, PID_PROBABLE);
    assert_int_equal(identity_load_known(dir, "").list[0].writer, IDENTITY_WRITER_USER);
}

static int owner_after_making(const char *directory, const char *run_as, const char *state_dir, bool start)
{
    struct hook_scripts scripts = {};
    struct stat st;

    format_text(scripts.pid_file, sizeof scripts.pid_file, "%.200s/pid", directory);
    strcpy(scripts.run_as, run_as);
    pid_directory_provide(&scripts, state_dir, start);
    return stat(directory, &st) == 0 && rmdir(directory) == 0 ? (int)st.st_uid : -1;
}

static void test_only_this_host_names_the_owner_of_the_directory(void **state)
{
    const char *directory = FSIO_PATH("/run", basename(dir));

    (void)state;
    assert_int_equal(owner_after_making(directory, "root", dir, false), -1); /* the identity names daemon */
    assert_int_equal(mkdir(directory, 0755) + chown(directory, 3, 3), 0);
    assert_int_equal(owner_after_making(directory, "root", dir, false), 3);
    assert_int_equal(owner_after_making(directory, "root", dir, false), 3); /* as after a boot */
    assert_int_equal(owner_after_making(FORMAT(PATH_MAX, "%s-2", directory), "root", dir, false), -1);
    assert_int_equal(owner_after_making(directory, "bin", dir, false), 2);
    assert_int_equal(owner_after_making(directory, "root", "/nonexistent", false), -1);
    assert_int_equal(owner_after_making(directory, "root", "/nonexistent", true), 0);
    assert_int_equal(owner_after_making(directory, "root", "/dev/null", true), -1); /* a failed read */
    assert_int_equal(owner_after_making(FSIO_PATH(dir, "run"), "bin", dir, true), -1);
    assert_int_equal(mkdir(directory, 0755), 0);
    assert_int_equal(owner_after_making(FSIO_PATH(directory, "below"), "bin", dir, true), -1);
    assert_int_equal(owner_after_making(directory, "bin", dir, true), 0);
}

static void test_numeric_owner_gets_its_group_as_root(void **state)
{
    static const unsigned rows[][2] = {{4, 65534} /* the user sync */, {54321, 54321}};
    const char *directory = FSIO_PATH("/run", basename(dir));
    struct hook_scripts scripts = {};
    struct stat st;

    (void)state;
    format_text(scripts.pid_file, sizeof scripts.pid_file, "%.200s/pid", directory);
    rmdir(directory);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        format_text(scripts.pid_dir_owner, sizeof scripts.pid_dir_owner, "%u", rows[i][0]);
        assert_true(pid_directory_provide(&scripts, dir, false));
        assert_int_equal(stat(directory, &st) + rmdir(directory), 0);
        assert_int_equal(st.st_uid, rows[i][0]);
        assert_int_equal(st.st_gid, rows[i][1]);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_copy_is_found_however_it_was_called),
        TEST(test_bystanders_are_no_copies),
        TEST(test_containers_do_not_count),
        TEST(test_old_process_that_becomes_a_copy_is_found),
        TEST(test_process_in_the_pid_file_needs_only_the_executable),
        TEST(test_adopted_daemon_is_no_copy),
        TEST(test_user_cannot_have_a_foreign_process_signalled),
        TEST(test_user_cannot_have_a_foreign_file_changed),
        TEST(test_identity_of_0_5_0_still_proves_a_copy),
        TEST(test_shell_of_a_failed_start_hides_no_copy),
        TEST(test_only_this_host_names_the_owner_of_the_directory),
        TEST(test_numeric_owner_gets_its_group_as_root),
    };

    umask(022);
    return geteuid() == 0 ? cmocka_run_group_tests(tests, NULL, NULL) : 77; /* skipped */
}
