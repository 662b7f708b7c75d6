/* Reads and replaces small files. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>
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

/* Judges a file with @mode. With a @tag, its ACL gives all rights to that entry, and none to the others. */
static int judge(unsigned mode, unsigned tag, uint32_t id)
{
    static const uint16_t tags[] = {ACL_USER_OBJ, ACL_USER, ACL_GROUP_OBJ, ACL_GROUP, ACL_MASK, ACL_OTHER};
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[6];
    } acl = {{htole32(POSIX_ACL_XATTR_VERSION)}};
    int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    for (size_t i = 0; i < 6; i++)
        acl.entries[i] =
            (struct posix_acl_xattr_entry){htole16(tags[i]), htole16(tags[i] == tag ? 7 : 0), htole32(id)};
    if (tag != 0)
        assert_int_equal(fsetxattr(fd, "system.posix_acl_access", &acl, sizeof acl, 0), 0);
    assert_int_equal(fchmod(fd, mode), 0);
    int r = fsio_is_private(fd);

    close(fd);
    return r;
}

static void test_file_is_private_if_no_other_user_has_access(void **state)
{
    const uint32_t us = geteuid(), other = us + 1;

    (void)state;
    assert_int_equal(judge(0600, 0, 0), 1);
    assert_int_equal(judge(0640, 0, 0), 0);
    assert_int_equal(judge(0602, 0, 0), 0);
    assert_int_equal(judge(0440, ACL_USER, us), 1); /* a credential of systemd */
    assert_int_equal(judge(0444, ACL_USER, us), 0);
    assert_int_equal(judge(0440, ACL_USER, other), 0);
    assert_int_equal(judge(0420, ACL_USER, other), 0);
    assert_int_equal(judge(0400, ACL_USER, other), 1); /* the mask takes the rights away */
    assert_int_equal(judge(0440, ACL_GROUP, us), 0);
    assert_int_equal(judge(0440, ACL_GROUP_OBJ, us), 0);
    assert_int_equal(fsio_is_private(-1), -EBADF);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replaced_file_is_read_back),
        cmocka_unit_test(test_failed_replace_keeps_old_content),
        cmocka_unit_test(test_mkdir_p_creates_parents),
        cmocka_unit_test(test_file_is_private_if_no_other_user_has_access),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
