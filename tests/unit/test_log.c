/* A log without a reader: pipes, sockets and a journal that are full. Nothing may wait for them, and what
 * was lost is counted. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/c/as_root.h"
#include "util/log.h"

#define FLOOD 3000 /* lines: more than any of the buffers takes */

static int saved_stderr = -1, fds[2] = {-1, -1};

/* A log that blocks would end the test here, not let it hang. */
static void set_time_limit(unsigned seconds)
{
    alarm(seconds);
}

static int set_up(void **state)
{
    (void)state;
    set_time_limit(20);
    saved_stderr = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 10);
    return saved_stderr < 0 ? -1 : 0;
}

static int tear_down(void **state)
{
    (void)state;
    dup2(saved_stderr, STDERR_FILENO);
    close(saved_stderr);
    for (int i = 0; i < 2; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    fds[0] = fds[1] = -1;
    log_set_backend(NULL);
    log_set_nonblocking();
    set_time_limit(0);
    return 0;
}

static void flood(void)
{
    for (int i = 0; i < FLOOD; i++)
        log_info("flood", "Text", NULL, "line=%d filler=%0200d", i, 0);
}

/* Reads all lines. Together with the "lines=N" counts of lost lines, they must add up to FLOOD. */
static void assert_lines_read_or_counted_as_lost(int fd, unsigned elsewhere, unsigned lost)
{
    char *text = calloc(FLOOD, 400);
    size_t length = 0;
    ssize_t n;
    unsigned complete = 0;

    assert_non_null(text);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    while ((n = read(fd, text + length, 4096)) > 0)
        length += (size_t)n;
    log_info("after", "Text", NULL, "the reader is back");
    while ((n = read(fd, text + length, 4096)) > 0)
        length += (size_t)n;
    text[length] = '\0';
    for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
        assert_int_equal(strncmp(line, "ts=", 3), 0); /* no line is torn */
        complete += strstr(line, " event=flood ") && strlen(line) > 200;
        if (strstr(line, " level=warning event=log-lost lines="))
            lost += (unsigned)atoi(strstr(line, "lines=") + 6);
    }
    free(text);
    assert_true(complete > 0 && lost > 0);
    assert_int_equal(elsewhere + complete + lost, FLOOD);
}

static void test_full_pipe_does_not_block(void **state)
{
    (void)state;
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    dup2(fds[1], STDERR_FILENO);
    log_set_nonblocking();
    flood();
    assert_int_equal(fcntl(fds[1], F_GETFL) & O_NONBLOCK, 0); /* others may share it */
    assert_lines_read_or_counted_as_lost(fds[0], 0, 0);
}

static void test_full_socket_does_not_block(void **state)
{
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    dup2(fds[1], STDERR_FILENO);
    log_set_nonblocking();
    flood();
    assert_int_equal(fcntl(fds[1], F_GETFL) & O_NONBLOCK, 0);
    assert_lines_read_or_counted_as_lost(fds[0], 0, 0);
}

/* Another user's pipe cannot be reopened, so the log checks for space before it writes. */
static void test_full_pipe_of_another_user_does_not_block_as_root(void **state)
{
    (void)state;
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    dup2(fds[1], STDERR_FILENO);
    assert_int_equal(seteuid(65534), 0);
    assert_int_equal(open("/proc/self/fd/2", O_WRONLY), -1);
    log_set_nonblocking();
    flood();
    assert_int_equal(seteuid(0), 0);
    assert_lines_read_or_counted_as_lost(fds[0], 0, 0);
}

/* A file is written in order, whatever else writes to it. */
static void test_file_is_written_in_order(void **state)
{
    char path[] = "/tmp/galera-lease-log-XXXXXX", text[512] = "";

    (void)state;
    fds[0] = mkstemp(path);
    assert_true(fds[0] >= 0);
    dup2(fds[0], STDERR_FILENO);
    log_set_nonblocking();
    log_info("one", "Text", NULL, "a=1");
    assert_int_equal(dprintf(STDERR_FILENO, "between\n"), 8);
    log_info("two", "Text", NULL, "b=2");
    assert_true(pread(fds[0], text, sizeof text - 1, 0) > 0);
    char *one = strstr(text, "event=one a=1 msg=\"Text\"\n"), *between = strstr(text, "between\n"),
         *two = strstr(text, "event=two b=2 msg=\"Text\"\n");

    assert_true(one && between && two && one < between && between < two);
    unlink(path);
}

static void test_full_journal_does_not_block(void **state)
{
    char path[] = "/tmp/galera-lease-journal-XXXXXX", name[64], entry[8192] = "";
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    unsigned complete = 0, lost = 0;
    struct stat st;
    int stream[2];
    ssize_t n;

    (void)state;
    assert_non_null(mkdtemp(path));
    snprintf(name, sizeof name, "%s/socket", path);
    strcpy(address.sun_path, name);
    fds[0] = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fds[0], (struct sockaddr *)&address, sizeof address), 0);

    assert_int_equal(pipe2(stream, O_CLOEXEC | O_NONBLOCK), 0);
    fds[1] = stream[0];
    dup2(stream[1], STDERR_FILENO);
    close(stream[1]);
    log_set_nonblocking();
    setenv("JOURNAL_STREAM", "1:1", 1); /* the stderr of another process */
    journal_init("cmon", name);
    assert_int_equal(fstat(STDERR_FILENO, &st), 0);
    snprintf(entry, sizeof entry, "%llu:%llu", (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
    setenv("JOURNAL_STREAM", entry, 1);
    journal_init("cmon", name);
    flood();
    n = recv(fds[0], entry, sizeof entry - 1, 0);
    assert_true(n > 0);
    entry[n] = '\0';
    complete++;
    entry[strcspn(entry, "\n")] = '\0';
    assert_int_equal(strncmp(entry, "MESSAGE=flood line=0 filler=", 28), 0);
    assert_string_equal(entry + strlen(entry) + 1,
                        "PRIORITY=6\nSYSLOG_IDENTIFIER=galera-lease\nGALERA_LEASE_NAME=cmon\n"
                        "GALERA_LEASE_EVENT=flood\n");
    while ((n = recv(fds[0], entry, sizeof entry - 1, 0)) > 0) {
        entry[n] = '\0';
        complete += strncmp(entry, "MESSAGE=flood ", 14) == 0;
        if (strncmp(entry, "MESSAGE=log-lost lines=", 23) == 0)
            lost += (unsigned)atoi(entry + 23);
    }
    log_info("after", "Text", NULL, "the journal is back");
    while ((n = recv(fds[0], entry, sizeof entry - 1, 0)) > 0) {
        entry[n] = '\0';
        if (strncmp(entry, "MESSAGE=log-lost lines=", 23) == 0)
            lost += (unsigned)atoi(entry + 23);
    }
    assert_true(lost > 0);
    assert_lines_read_or_counted_as_lost(fds[1], complete, lost);
    unsetenv("JOURNAL_STREAM");
    unlink(name);
    rmdir(path);
}

int main(int argc, char **argv)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_full_pipe_does_not_block),
        TEST(test_full_socket_does_not_block),
        TEST(test_file_is_written_in_order),
        TEST(test_full_journal_does_not_block),
        TEST(test_full_pipe_of_another_user_does_not_block_as_root),
    };

    signal(SIGPIPE, SIG_IGN);
    as_root_select_tests(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
