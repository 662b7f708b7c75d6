/* enable adds to the lists of a configuration, and keeps every other byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/setup/config_edit.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"

static const struct config_list added = {1, {"/new"}};

static void test_entries_are_appended(void **state)
{
    static const char *const cases[][2] = {
        {"", "sync = (\"/new\");\n"},
        {"a = 1; # no line end", "a = 1; # no line end\nsync = (\"/new\");\n"},
        {"sync = \"/a\";", "sync = (\"/a\", \"/new\");"},
        {"sync = \"\";", "sync = (\"/new\");"},
        {"sync = ();\n", "sync = (\"/new\");\n"},
        {"sync : [ \"/a\" ] ; b = 2;", "sync : [ \"/a\", \"/new\" ] ; b = 2;"},
        {"sync = (\r\n \"/a)\" # one )\r\n);\r\n", "sync = (\r\n \"/a)\", \"/new\" # one )\r\n);\r\n"},
        {"sync = (\"/a\",);", "sync = (\"/a\",\"/new\");"},
        {"\xef\xbb\xbfsync=(\"/a\");", "\xef\xbb\xbfsync=(\"/a\", \"/new\");"},
        {"# sync = ();\n/* sync = (); */ a = \"sync = ()\"; sync_exclude = (); b = ({sync = ();});\n",
         "# sync = ();\n/* sync = (); */ a = \"sync = ()\"; sync_exclude = (); b = ({sync = ();});\n"
         "sync = (\"/new\");\n"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        _cleanup_(freep) char *text = config_edit_append(cases[i][0], "sync", &added);

        assert_string_equal(text, cases[i][1]);
    }
    assert_null(config_edit_append("sync = 1;", "sync", &added));
}

static void test_only_the_option_is_removed(void **state)
{
    static const char *const cases[][2] = {
        {"a = 1;\nquick_ttl = \"3s\";\r\nb = 2;\n", "a = 1;\nb = 2;\n"},
        {"a = 1; quick_ttl : \"3s\" # why\n", "a = 1;  # why\n"},
        {"# quick_ttl = \"3s\";\ng = {quick_ttl = 1;};\n", "# quick_ttl = \"3s\";\ng = {quick_ttl = 1;};\n"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char *edited = config_edit_remove(cases[i][0], "quick_ttl");

        assert_string_equal(edited, cases[i][1]);
        free(edited);
    }
}

static void test_edited_file_loads_with_its_includes(void **state)
{
    static const struct config_list odd = {2, {"/a \"b\"", "/c\\d"}};
    static const char rest[] = "name = \"a\"; member = \"m\"; user = \"u\"; endpoints = (\"unix:/none\");\n"
                               "controller_command = \"/bin/true\";\n";
    static struct config config;
    static struct config_errors errors;
    char directory[] = "/tmp/galera-lease-edit-XXXXXX", saved[256];
    struct stat st;

    (void)state;
    assert_non_null(mkdtemp(directory));
    const char *link = FSIO_PATH(directory, "a.conf"), *file = FSIO_PATH(directory, "file");
    _cleanup_(freep) char *text = config_edit_append("@include \"rest\"\n", "sync", &odd);

    assert_int_equal(fsio_replace(FSIO_PATH(directory, "rest"), rest, strlen(rest), 0600, false), 0);
    assert_int_equal(config_edit_load(text, link, &config, &errors), 0);
    assert_memory_equal(&config.sync, &odd, sizeof odd);
    assert_string_equal(config.file, link);

    assert_int_equal(fsio_replace(file, "", 0, 0600, false), 0);
    assert_int_equal(chmod(file, 0660), 0);
    assert_int_equal(symlink("file", link), 0);
    assert_int_equal(config_edit_save(link, text), 0);
    assert_int_equal(fsio_read(file, saved, sizeof saved, NULL), 0);
    assert_string_equal(saved, text);
    assert_int_equal(stat(file, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0660);
    fsio_empty_dir(directory);
    rmdir(directory);
}

/* The ACL lets one user read, and not the group. The mode alone would let the group read. */
static void test_saved_file_keeps_its_acl(void **state)
{
    static const char name[] = "system.posix_acl_access";
    static const char acl[] = "\2\0\0\0"                  /* the version; then tag, rights and id */
                              "\1\0\6\0\377\377\377\377"  /* the owner */
                              "\2\0\4\0\1\0\0\0"          /* user 1 */
                              "\4\0\0\0\377\377\377\377"  /* the group */
                              "\20\0\4\0\377\377\377\377" /* the mask */
                              "\40\0\0\0\377\377\377\377";
    char file[] = "/tmp/config-edit-XXXXXX", saved[sizeof acl];

    (void)state;
    close(mkstemp(file));
    assert_int_equal(setxattr(file, name, acl, sizeof acl - 1, 0), 0);
    assert_int_equal(config_edit_save(file, "a = 1;\n"), 0);
    assert_int_equal(getxattr(file, name, saved, sizeof saved), sizeof acl - 1);
    assert_memory_equal(saved, acl, sizeof acl - 1);
    unlink(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_entries_are_appended),
        cmocka_unit_test(test_only_the_option_is_removed),
        cmocka_unit_test(test_edited_file_loads_with_its_includes),
        cmocka_unit_test(test_saved_file_keeps_its_acl),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
