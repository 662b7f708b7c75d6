/* Tests the double buffer that passes data from the sidecar to its HTTP process. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "optional/web/http/double_buffer.h"
#include "util/clocks.h"

#define S UINT64_C(1000000000)

static struct double_buffer *double_buffer;
static const struct double_buffer *reader_buffer;

static void create_buffer(void)
{
    int fd;

    assert_int_equal(double_buffer_create(&double_buffer, &fd), 0);
    assert_int_equal(double_buffer_map(fd, &reader_buffer), 0);
    assert_ptr_equal(mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0), MAP_FAILED);
    close(fd);
}

static void test_double_buffer_gives_the_newest_copy_once(void **state)
{
    uint64_t version = 0;
    char seen[8] = "";

    (void)state;
    create_buffer();
    assert_false(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
    double_buffer_write(double_buffer, BUFFER_VIEW, "first", 6);
    double_buffer_write(double_buffer, BUFFER_VIEW, "second", 7);
    double_buffer_write(double_buffer, BUFFER_EVENTS, "other", 6);
    assert_true(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
    assert_string_equal(seen, "second");
    assert_false(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
}

/* Each post is one byte repeated. */
[[noreturn]] static void write_forever(char *data, size_t size)
{
    for (unsigned i = 0;; i++) {
        memset(data, (int)(i % 256), size);
        double_buffer_write(double_buffer, BUFFER_VIEW, data, size);
    }
}

static void test_double_buffer_gives_whole_copies(void **state)
{
    static char data[65536];
    uint64_t version = 0;
    unsigned mixed = 0;

    (void)state;
    create_buffer();
    pid_t writer = fork();

    assert_true(writer >= 0);
    if (writer == 0)
        write_forever(data, sizeof data);
    for (uint64_t end = clocks_boot_ns() + S / 2; version == 0 || clocks_boot_ns() < end;) {
        double_buffer_read(reader_buffer, BUFFER_VIEW, &(uint64_t){0}, data, sizeof data);
        mixed += memcmp(data, data + 1, sizeof data - 1) != 0;
        double_buffer_read(reader_buffer, BUFFER_VIEW, &version, data, 0);
    }
    kill(writer, SIGKILL);
    waitpid(writer, NULL, 0);
    assert_int_equal(mixed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_double_buffer_gives_the_newest_copy_once),
        cmocka_unit_test(test_double_buffer_gives_whole_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
