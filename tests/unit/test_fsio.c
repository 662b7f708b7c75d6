/* Reads and replaces small files. */
#include <errno.h>
#include <sys/stat.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/fsio.h"

static char dir[] = "/tmp/galera-lease-fsio-XXXXXX";
static char path[128], tmp[136];

static int set_up(void **state)
{
    (void)state;
    if (!mkdtemp(dir))
        return -1;
    snprintf(path, sizeof path, "%s/file", dir);
    snprintf(tmp, sizeof tmp, "%s.tmp", path);
    return 0;
}

static int tear_down(void **state)
{
    char inner[160];

    (void)state;
    unlink(path);
    snprintf(inner, sizeof inner, "%s/a/b", dir);
    rmdir(inner);
    snprintf(inner, sizeof inner, "%s/a", dir);
    rmdir(inner);
    return rmdir(dir);
}

static void test_replaced_file_is_read_back(void **state)
{
    char buf[6];
    size_t length = 99;
    struct stat st;

    (void)state;
    assert_int_equal(fsio_read(path, buf, sizeof buf, &length), -ENOENT);
    assert_int_equal(length, 99);
    assert_int_equal(fsio_replace(path, "12345", 5, 0600, true), 0);
    assert_int_equal(fsio_read(path, buf, sizeof buf, &length), 0);
    assert_string_equal(buf, "12345");
    assert_int_equal(length, 5);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(fsio_replace(path, "ab", 2, 0600, false), 0);
    assert_int_equal(fsio_read(path, buf, sizeof buf, &length), 0);
    assert_string_equal(buf, "ab");
    assert_int_equal(access(tmp, F_OK), -1);
    assert_int_equal(fsio_replace(path, "123456", 6, 0600, false), 0);
    assert_int_equal(fsio_read(path, buf, sizeof buf, NULL), -EFBIG);
}

/* A failed replacement leaves the old content. */
static void test_failed_replace_keeps_old_content(void **state)
{
    char buf[16];

    (void)state;
    assert_int_equal(fsio_replace(path, "old", 3, 0600, false), 0);
    assert_int_equal(symlink("/dev/null", tmp), 0); /* a symlink is in the place of our file */
    assert_int_equal(fsio_replace(path, "new", 3, 0600, true), -ELOOP);
    unlink(tmp);
    assert_int_equal(fsio_read(path, buf, sizeof buf, NULL), 0);
    assert_string_equal(buf, "old");
}

static void test_mkdir_p_creates_parents(void **state)
{
    char inner[160];
    struct stat st;

    (void)state;
    snprintf(inner, sizeof inner, "%s/a/b", dir);
    assert_int_equal(fsio_mkdir_p(inner, 0700), 0);
    assert_int_equal(fsio_mkdir_p(inner, 0700), 0);
    assert_int_equal(stat(inner, &st), 0);
    assert_true(S_ISDIR(st.st_mode));
    snprintf(inner, sizeof inner, "%s/below", path);
    assert_int_equal(fsio_mkdir_p(inner, 0700), -ENOTDIR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replaced_file_is_read_back),
        cmocka_unit_test(test_failed_replace_keeps_old_content),
        cmocka_unit_test(test_mkdir_p_creates_parents),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
