/* The controller's log: its file, and its stream to a stand-in for the journal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "controller/controller_log.h"
#include "util/fsio.h"
#include "util/macro.h"

static char directory[64], text[2 * CONTROLLER_LOG_MAX_BYTES];
static struct sockaddr_un journal = {.sun_family = AF_UNIX};
static struct controller_log out;
static int listener;

#define LOG_PATH FSIO_PATH(directory, "controller.log")

static int set_up(void **state)
{
    (void)state;
    if (!mkdtemp(strcpy(directory, "/tmp/galera-lease-log-XXXXXX")))
        return -1;
    snprintf(journal.sun_path, sizeof journal.sun_path, "%s/journal", directory);
    out = (struct controller_log){directory, "app", journal.sun_path, .journal_fd = -1};
    listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    return bind(listener, (struct sockaddr *)&journal, sizeof journal) || listen(listener, 4);
}

static int tear_down(void **state)
{
    (void)state;
    close(listener);
    umount(directory);
    fsio_empty_dir(directory);
    return rmdir(directory);
}

static void print(const char *line)
{
    controller_log_write(&out, line, strlen(line));
}

static void flood(size_t chunks)
{
    memset(text, 'x', 60000);
    for (size_t i = 0; i < chunks; i++)
        controller_log_write(&out, text, 60000);
}

static const char *receive(int stream)
{
    ssize_t n = recv(stream, text, sizeof text - 1, MSG_DONTWAIT);

    text[n > 0 ? n : 0] = '\0';
    return text;
}

static void assert_private_with_end(off_t max_bytes, const char *end)
{
    struct stat st;

    assert_int_equal(stat(LOG_PATH, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_in_range(st.st_size, max_bytes / 4, max_bytes);
    fsio_read_end(LOG_PATH, text, strlen(end) + 1);
    assert_string_equal(text, end);
}

/* The journal never reads here, and must not block the writer. */
static void test_file_is_private_and_bounded(void **state)
{
    (void)state;
    umask(0);
    flood(400);
    print("the end\n");
    assert_private_with_end(CONTROLLER_LOG_MAX_BYTES, "xthe end\n");
}

static void test_old_public_file_is_restricted(void **state)
{
    (void)state;
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = '!';
    assert_int_equal(fsio_replace(LOG_PATH, text, sizeof text, 0644, false), 0);
    controller_log_restrict(directory);
    assert_private_with_end(CONTROLLER_LOG_MAX_BYTES, "x!");
}

static void test_small_run_dir_is_not_filled(void **state)
{
    (void)state;
    if (mount("tmpfs", directory, "tmpfs", 0, "size=256k") < 0)
        skip();
    flood(40);
    print("the end\n");
    assert_private_with_end(64 << 10, "the end\n");
}

static void test_journal_gets_output_also_after_its_restart(void **state)
{
    (void)state;
    for (int run = 0; run < 2; run++) {
        print("one\ntw");
        print("o\n");
        int stream = accept(listener, NULL, NULL);

        assert_true(starts_with(receive(stream), "app\n"));
        assert_string_equal(strstr(text, "\n6\n"), "\n6\n1\n0\n0\n0\none\ntwo\n");
        close(stream);
    }
}

static void test_journal_has_a_rate_limit(void **state)
{
    (void)state;
    print("first\n");
    int stream = accept(listener, NULL, NULL);

    receive(stream);
    memset(text, '\n', CONTROLLER_LOG_JOURNAL_LINES);
    controller_log_write(&out, text, CONTROLLER_LOG_JOURNAL_LINES - 2);
    print("last\ntoo much\n");
    assert_non_null(strstr(receive(stream), "last\n\ngalera-lease: the controller prints too fast"));
    print("still too much\n");
    assert_string_equal(receive(stream), "");
    out.window_end_ns = 0;
    print("again\n");
    assert_string_equal(receive(stream), "again\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_file_is_private_and_bounded, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_old_public_file_is_restricted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_small_run_dir_is_not_filled, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_journal_gets_output_also_after_its_restart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_journal_has_a_rate_limit, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
