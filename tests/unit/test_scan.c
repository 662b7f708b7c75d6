/* Which processes count as tagged: real ones, each with an environment of its own. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/scan.h"

#define CONTROLLER "GALERA_LEASE_CONTROLLER=1"
#define STATE_DIR  "GALERA_LEASE_STATEDIR=/var/lib/galera-lease/cmon"

static char name[64], similar_name[64],
    large_variables[3][60000]; /* the name is only ours: other tests run beside this one */
static const char *const tags[] = {CONTROLLER, name, NULL};
static const struct scan scan = {.env_tags = tags, .optional_env_tag = STATE_DIR};

static bool has_environment(pid_t pid)
{
    char path[64], first;

    snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool has = fd >= 0 && read(fd, &first, 1) == 1;

    close(fd);
    return has;
}

static pid_t start_process(const char *const environment[])
{
    char *argv[] = {(char *)"sleep", (char *)"600", NULL}, none;
    int started[2];

    assert_int_equal(pipe2(started, O_CLOEXEC), 0);
    pid_t pid = fork();

    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* even if the test crashes */
        execve("/bin/sleep", argv, (char *const *)environment);
        _exit(127);
    }
    close(started[1]);
    assert_int_equal(read(started[0], &none, 1), 0); /* until it has left our environment */
    close(started[0]);
    for (int i = 0; i < 5000 && !has_environment(pid); i++)
        poll(NULL, 0, 1);
    return pid;
}

static void kill_process(pid_t pid)
{
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

static void test_process_matches_only_with_all_tags(void **state)
{
    const struct {
        const char *what;
        bool found;
        const char *environment[8];
    } cases[] = {
        {"all tags", true, {"PATH=/bin", CONTROLLER, name, STATE_DIR}},
        {"no directory", true, {name, CONTROLLER}},
        {"another directory", false, {CONTROLLER, name, STATE_DIR "2"}},
        {"a directory with a similar name", true, {CONTROLLER, name, "GALERA_LEASE_STATEDIR2=/x"}},
        {"not a controller", false, {name, STATE_DIR}},
        {"another lease", false, {CONTROLLER, similar_name, STATE_DIR}},
        {"one tag twice", false, {CONTROLLER, CONTROLLER, STATE_DIR}},
        {"after much else",
         true,
         {large_variables[0], large_variables[1], large_variables[2], CONTROLLER, name, STATE_DIR}},
    };
    char found[4096];

    (void)state;
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        pid_t pid = start_process(cases[i].environment);

        char expected[16] = "";

        if (cases[i].found)
            snprintf(expected, sizeof expected, "%d", (int)pid);
        assert_int_equal(scan_format_pids(&scan, found, sizeof found), 0);
        kill_process(pid);
        if (strcmp(found, expected) != 0)
            fail_msg("%s: \"%s\" instead of \"%s\"", cases[i].what, found, expected);
    }
}

static void test_list_has_all_matches_or_fails(void **state)
{
    const char *const environment[] = {CONTROLLER, name, NULL};
    pid_t one = start_process(environment), two = start_process(environment);
    char found[64], expected[64];

    (void)state;
    snprintf(expected, sizeof expected, "%d %d", (int)(one < two ? one : two), (int)(one < two ? two : one));
    assert_int_equal(scan_format_pids(&scan, found, sizeof found), 0);
    int r = scan_format_pids(&scan, found, strlen(expected)); /* too small: no partial result */

    kill_process(one);
    kill_process(two);
    assert_int_equal(r, -E2BIG);
}

/* A failed search must not report "nothing found". */
static void test_incomplete_scan_is_an_error(void **state)
{
    struct rlimit before, low_limit;
    char found[64];
    int r[2], free_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)state;
    close(free_fd);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    for (unsigned i = 0; i < 2; i++) { /* cannot open /proc, then cannot open a process in it */
        low_limit = (struct rlimit){.rlim_cur = (rlim_t)free_fd + i, .rlim_max = before.rlim_max};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &low_limit), 0);
        r[i] = scan_format_pids(&scan, found, sizeof found);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    }
    assert_int_equal(r[0], -EMFILE);
    assert_int_equal(r[1], -EMFILE);
}

static int set_up(void **state)
{
    (void)state;
    snprintf(name, sizeof name, "GALERA_LEASE_NAME=unit-%d", (int)getpid());
    snprintf(similar_name, sizeof similar_name, "%s0", name);
    for (unsigned i = 0; i < 3; i++) {
        memset(large_variables[i], 'x', sizeof large_variables[i] - 1);
        large_variables[i][1] = '=';
    }
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_process_matches_only_with_all_tags),
        cmocka_unit_test(test_list_has_all_matches_or_fails),
        cmocka_unit_test(test_incomplete_scan_is_an_error),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}
