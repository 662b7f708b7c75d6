/* What a daemon has inherited, beside what a start under the lease gets (R32). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/setup/start_context.h"
#include "util/fsio.h"

#define SERVICE "LimitNOFILE=4096\nLimitNOFILESoft=50\nUMask=0022\n"

static struct start_context context;
static struct config config = {.name = "app"};

static void read_daemon(const char *const environment[])
{
    int status;
    pid_t pid = fork();

    if (pid == 0) {
        umask(027);
        if (chdir("/usr") == 0 && setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 200}) == 0)
            execle("/bin/sh", "sh", "-c", "kill -STOP $$", (char *)NULL, environment);
        _exit(1);
    }
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    int r = start_context_read(pid, &context);

    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    assert_int_equal(r, 0);
}

static bool says(const char *service, const char *wanted)
{
    char text[16384] = "";
    FILE *out = fmemopen(text, sizeof text, "w");

    start_context_compare(&context, &config, service, out);
    fclose(out);
    return strstr(text, wanted);
}

static void test_differences_are_named_without_values(void **state)
{
    (void)state;
    read_daemon(
        (const char *[]){"TOKEN=secret\nsecret=1", "TERM=xterm", "PATH=/secret:/bin", "HOME=/secret", NULL});
    assert_true(says(SERVICE, ": TOKEN, PATH, HOME\n"));
    assert_false(says(SERVICE, "secret"));
    assert_true(says(SERVICE, "cd /usr &&"));
    assert_true(says(SERVICE, "umask 0027;"));
    assert_true(says(SERVICE, "LimitNOFILE=100:200"));
    assert_true(says("", "unknown which umask and limits"));
}

static void test_harmless_differences_are_left_out(void **state)
{
    (void)state;
    read_daemon((const char *[]){"PATH=/bin:/usr/games", "LANG=C.UTF-8", "SUDO_USER=a", "PWD=/", NULL});
    assert_false(says(SERVICE, "environment"));
    assert_false(says(SERVICE, "directory"));
    assert_false(says("UMask=0027\n", "umask"));
    assert_false(says("UMask=0027\nLimitNOFILESoft=infinity\n", "NOFILE"));
}

static void test_overwritten_environment_is_unknown(void **state)
{
    (void)state;
    read_daemon((const char *[]){"master process", "secret==", NULL});
    assert_true(says(SERVICE, "environment cannot be read"));
    assert_false(says(SERVICE, "secret"));
}

static void test_record_is_private_and_only_for_its_user(void **state)
{
    char dir[] = "/tmp/galera-lease-context-XXXXXX";
    struct stat st;

    (void)state;
    const char *path = FSIO_PATH(mkdtemp(dir), "start-as-before");

    context.uid = 4711;
    assert_int_equal(start_context_save(dir, &context), 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 077, 0);
    assert_true(start_context_load(dir, 4711, &context));
    assert_false(start_context_load(dir, 0, &context));
    if (chown(path, getuid() + 1, (gid_t)-1) == 0) /* only root can */
        assert_false(start_context_load(dir, 4711, &context));
    start_context_forget(dir);
    assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_differences_are_named_without_values),
        cmocka_unit_test(test_harmless_differences_are_left_out),
        cmocka_unit_test(test_overwritten_environment_is_unknown),
        cmocka_unit_test(test_record_is_private_and_only_for_its_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
