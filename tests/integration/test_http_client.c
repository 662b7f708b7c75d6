/* Requests while the lookup of a name hangs. In this test's own mounts, /etc/hosts is a pipe. */
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/c/as_root.h"
#include "optional/web/http/client.h"
#include "util/clocks.h"
#include "util/fsio.h"

#define MS UINT64_C(1000000)

static int block_lookups(void **state)
{
    static const char only_files[] = "hosts: files\n";

    (void)state;
    if (unshare(CLONE_NEWNS | CLONE_NEWNET) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0 || mount("tmpfs", "/etc", "tmpfs", 0, NULL) < 0 ||
        mkfifo("/etc/hosts", 0600) < 0 ||
        fsio_replace("/etc/nsswitch.conf", only_files, strlen(only_files), 0600, false) < 0)
        return -1;
    return http_client_init();
}

static void unblock_lookups(void)
{
    int fd = open("/etc/hosts", O_RDWR);

    assert_int_equal(unlink("/etc/hosts"), 0);
    close(fd);
}

static unsigned count_entries(const char *directory)
{
    DIR *d = opendir(directory);
    unsigned count = 0;

    while (readdir(d))
        count++;
    closedir(d);
    return count;
}

static void expect_request_error(uint64_t timeout_ns, const char *error)
{
    const struct http_client_request request = {.url = "http://hangs.invalid/", .timeout_ns = timeout_ns};
    struct http_client_response response;
    uint64_t started = clocks_boot_ns();

    assert_int_equal(http_client_send(&request, &response), HTTP_CLIENT_FAILED);
    assert_true(clocks_boot_ns() - started < timeout_ns + 2000 * MS);
    if (!strstr(response.error, error))
        fail_msg("%s", response.error);
    http_client_response_deinit(&response);
}

static void test_lookups_do_not_pile_up(void **state)
{
    unsigned threads = count_entries("/proc/self/task"), files = count_entries("/proc/self/fd");

    (void)state;
    for (unsigned i = 0; i < 5; i++)
        expect_request_error(500 * MS, "Resolving timed out");
    assert_in_range(count_entries("/proc/self/task"), threads + 1, threads + 2);
    assert_in_range(count_entries("/proc/self/fd"), files, files + 6);
    unblock_lookups();
    expect_request_error(10000 * MS, "Could not resolve host");
    for (unsigned i = 0; i < 500 && count_entries("/proc/self/task") > threads; i++)
        poll(NULL, 0, 10); /* the kernel lists a joined thread for a moment */
    assert_int_equal(count_entries("/proc/self/task"), threads);
    assert_int_equal(count_entries("/proc/self/fd"), files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lookups_do_not_pile_up)};

    as_root_require();
    return cmocka_run_group_tests(tests, block_lookups, NULL);
}
