/* Tests the digests of compared files: which changes count, and how an unreadable file is reported. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "optional/web/monitor/drift.h"
#include "util/fsio.h"
#include "util/line_matcher.h"

static char directory[] = "/tmp/test_drift.XXXXXX";
static char path[64];

static int set_up(void **state)
{
    (void)state;
    if (!mkdtemp(directory))
        return -1;
    snprintf(path, sizeof path, "%s/cmon.cnf", directory);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    unlink(path);
    return rmdir(directory);
}

static void write_file(const char *text, size_t size)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_int_equal(fwrite(text, 1, size, f), size);
    assert_int_equal(fclose(f), 0);
}

/* Returns the digest that follows the path. */
static const char *file_hash(const char *const *patterns, size_t count)
{
    static char digest[DRIFT_DIGEST_MAX + 1];
    const char *paths[] = {path};
    struct drift *d = NULL;

    assert_int_equal(drift_new(paths, 1, patterns, count, &d), 0);
    drift_compute_digest(d, digest);
    drift_free(d);
    assert_memory_equal(digest, path, strlen(path));
    assert_int_equal(digest[strlen(path)], ':');
    return digest + strlen(path) + 1;
}

static void assert_hash_equality(const char *a, const char *b, const char *const *patterns, size_t count,
                                 int expected)
{
    char first[32];

    write_file(a, strlen(a));
    snprintf(first, sizeof first, "%s", file_hash(patterns, count));
    assert_int_equal(strlen(first), 12);
    write_file(b, strlen(b));
    assert_int_equal(strcmp(first, file_hash(patterns, count)) == 0, expected);
}

static void test_line_ends_and_ignored_lines_do_not_change_the_hash(void **state)
{
    static const char *const patterns[] = {"^[[:space:]]*#", "^(host|node)name *="};

    (void)state;
    assert_hash_equality("a = 1\nb = 2\n", "a = 1\nb = 3\n", NULL, 0, 0);
    assert_hash_equality("a = 1\nb = 2\n", "b = 2\na = 1\n", NULL, 0, 0);
    assert_hash_equality("a = 1\n", "a = 1\n\n", NULL, 0, 0);
    assert_hash_equality("ab\n", "a\nb\n", NULL, 0, 0);
    assert_hash_equality("a = 1\nb = 2\n", "a = 1\r\nb = 2", NULL, 0, 1); /* how lines end */
    assert_hash_equality("a = 1\n", "# a = 2\na = 1\n", NULL, 0, 0);
    assert_hash_equality("a = 1\n", "  # a = 2\na = 1\nhostname = x\nnodename=y", patterns, 2, 1);
    assert_hash_equality("a = 1\n", "a = 1 # but\n", patterns, 2, 0);
    assert_hash_equality("a = 1\nx hostname = y\n", "a = 1\n", patterns, 2, 0);
    assert_hash_equality("", "# nothing\n", patterns, 2, 1);
}

/* The hash is a prefix of the output of sha256sum. */
static void test_hash_matches_sha256sum(void **state)
{
    (void)state;
    write_file("abc\n", 4);
    assert_string_equal(file_hash(NULL, 0), "edeaaff3f177");
}

static void test_nul_bytes_are_hashed(void **state)
{
    static const char *const patterns[] = {"x$"};
    char first[32];

    (void)state;
    write_file("a\0b\n", 4);
    snprintf(first, sizeof first, "%s", file_hash(NULL, 0));
    write_file("a\0c\n", 4);
    assert_string_not_equal(file_hash(NULL, 0), first);
    write_file("a\0c\nb\0x\n", 8);
    snprintf(first, sizeof first, "%s", file_hash(patterns, 1));
    write_file("a\0c\n", 4);
    assert_string_equal(file_hash(patterns, 1), first);
}

static void test_unusable_file_gives_reason_instead_of_hash(void **state)
{
    char *big = calloc(1, DRIFT_FILE_SIZE_MAX + 1);

    (void)state;
    unlink(path);
    assert_string_equal(file_hash(NULL, 0), "missing");
    assert_int_equal(mkfifo(path, 0644), 0); /* it has no writer, and must not block */
    assert_string_equal(file_hash(NULL, 0), "unreadable");
    unlink(path);
    write_file(big, DRIFT_FILE_SIZE_MAX);
    assert_int_equal(strlen(file_hash(NULL, 0)), 12);
    write_file(big, DRIFT_FILE_SIZE_MAX + 1);
    assert_string_equal(file_hash(NULL, 0), "too-big");
    free(big);
}

static void write_named_file(const char *name, const char *text)
{
    char full_path[96];

    snprintf(full_path, sizeof full_path, "%s/%s", directory, name);
    assert_int_equal(fsio_replace(full_path, text, strlen(text), 0600, false), 0);
}

/* Returns the digest of directory/@pattern. */
static const char *pattern_hash(const char *pattern)
{
    static char digest[DRIFT_DIGEST_MAX + 1];
    char full_path[96];
    const char *paths[] = {full_path};
    struct drift *d = NULL;

    snprintf(full_path, sizeof full_path, "%s/%s", directory, pattern);
    assert_int_equal(drift_new(paths, 1, NULL, 0, &d), 0);
    drift_compute_digest(d, digest);
    drift_free(d);
    return digest + strlen(full_path) + 1;
}

/* One digest covers all files under a path. It changes with the name or content of any matching file. */
static void test_one_hash_covers_a_pattern_or_directory(void **state)
{
    static const char *const all[] = {"d/*.cnf", "d"};
    char before[32], inner[96];

    (void)state;
    assert_string_equal(pattern_hash("d/*.cnf"), "missing");
    snprintf(inner, sizeof inner, "%s/d/e", directory);
    assert_int_equal(fsio_mkdir_p(inner, 0755), 0);
    assert_string_equal(pattern_hash("d/*.cnf"), "missing");
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        write_named_file("d/a.cnf", "1\n");
        write_named_file("d/b.cnf", "2\n");
        snprintf(before, sizeof before, "%s", pattern_hash(all[i]));
        assert_int_equal(strlen(before), 12);
        write_named_file("d/b.cnf", "3\n");
        assert_string_not_equal(pattern_hash(all[i]), before);
        write_named_file("d/b.cnf", "2\r\n");
        assert_string_equal(pattern_hash(all[i]), before);
        write_named_file("d/c.cnf", "");
        assert_string_not_equal(pattern_hash(all[i]), before);
        unlink(strcat(strcpy(inner, directory), "/d/c.cnf"));
        assert_string_equal(pattern_hash(all[i]), before);
        write_named_file("d/e/x", "in a directory");
        assert_int_equal(strcmp(pattern_hash(all[i]), before) == 0, i == 0);
        unlink(strcat(strcpy(inner, directory), "/d/e/x"));
    }
    write_named_file("d/[a].cnf", "a name like a pattern");
    snprintf(before, sizeof before, "%s", pattern_hash("d/[a].cnf"));
    write_named_file("d/a.cnf", "which this would match");
    assert_string_equal(pattern_hash("d/[a].cnf"), before);
    for (const char *const *name = (const char *const[]){"a.cnf", "b.cnf", "[a].cnf", "e", "", NULL}; *name;
         name++) {
        snprintf(inner, sizeof inner, "%s/d/%s", directory, *name);
        assert_int_equal(remove(inner), 0);
    }
}

/* Returns what follows directory/@compared in the digest, while directory/s/state is synced. */
static const char *hash_beside_synced(const char *compared)
{
    static char digest[DRIFT_DIGEST_MAX + 1];
    const char *paths[] = {FSIO_PATH(directory, compared)};
    struct drift *d = NULL;

    assert_int_equal(drift_new(paths, 1, NULL, 0, &d), 0);
    assert_int_equal(drift_skip_synced(d, FSIO_PATH(directory, "s/state")), 0);
    drift_compute_digest(d, digest);
    drift_free(d);
    return digest[0] ? digest + strlen(paths[0]) : "";
}

static void test_only_the_synced_file_is_left_out(void **state)
{
    static const char *const all[] = {"s", "s/", "s/*"};
    char before[32];

    (void)state;
    assert_string_equal(hash_beside_synced("s"), ":~missing");
    assert_int_equal(fsio_mkdir_p(FSIO_PATH(directory, "s"), 0755), 0);
    write_named_file("s/state", "0");
    assert_string_equal(hash_beside_synced("s"), ":~missing");
    assert_string_equal(hash_beside_synced("s/state"), "");
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        write_named_file("s/state.conf", "1");
        snprintf(before, sizeof before, "%s", hash_beside_synced(all[i]));
        assert_int_equal(strlen(before), DRIFT_ENTRY_OVERHEAD - 1);
        write_named_file("s/state", all[i]);
        assert_string_equal(hash_beside_synced(all[i]), before);
        write_named_file("s/state.conf", "2");
        assert_string_not_equal(hash_beside_synced(all[i]), before);
    }
    fsio_empty_dir(FSIO_PATH(directory, "s"));
    assert_int_equal(rmdir(FSIO_PATH(directory, "s")), 0);
}

static void test_digest_is_sorted_by_path(void **state)
{
    const char *paths[] = {"/nowhere/b", "/nowhere/a", "/nowhere/c"};
    char digest[DRIFT_DIGEST_MAX + 1];
    struct drift *d = NULL;

    (void)state;
    assert_int_equal(drift_new(paths, 3, NULL, 0, &d), 0);
    drift_compute_digest(d, digest);
    drift_free(d);
    assert_string_equal(digest, "/nowhere/a:missing,/nowhere/b:missing,/nowhere/c:missing");
}

static void test_invalid_pattern_is_rejected(void **state)
{
    const char *bad[] = {"a("};
    char reason[128] = "";
    struct drift *d = NULL;

    (void)state;
    assert_int_equal(line_matcher_check_pattern("^(a|b)+$", reason, sizeof reason), 0);
    assert_int_equal(line_matcher_check_pattern("a(", reason, sizeof reason), 1);
    assert_true(reason[0] != '\0');
    assert_true(drift_new(NULL, 0, bad, 1, &d) < 0);
}

static void test_directory_named_like_a_pattern_is_hashed(void **state)
{
    static const char *const paths[] = {"e", "e/a[1]"};
    char before[32];

    (void)state;
    assert_int_equal(fsio_mkdir_p(FSIO_PATH(directory, "e/a[1]"), 0755), 0);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        write_named_file("e/a[1]/x", "1\n");
        snprintf(before, sizeof before, "%s", pattern_hash(paths[i]));
        write_named_file("e/a[1]/x", "2\n");
        assert_string_not_equal(pattern_hash(paths[i]), before);
    }
    assert_int_equal(remove(FSIO_PATH(directory, "e/a[1]/x")), 0);
    assert_int_equal(remove(FSIO_PATH(directory, "e/a[1]")), 0);
    assert_int_equal(remove(FSIO_PATH(directory, "e")), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_line_ends_and_ignored_lines_do_not_change_the_hash),
        cmocka_unit_test(test_hash_matches_sha256sum),
        cmocka_unit_test(test_nul_bytes_are_hashed),
        cmocka_unit_test(test_unusable_file_gives_reason_instead_of_hash),
        cmocka_unit_test(test_only_the_synced_file_is_left_out),
        cmocka_unit_test(test_digest_is_sorted_by_path),
        cmocka_unit_test(test_invalid_pattern_is_rejected),
        cmocka_unit_test(test_one_hash_covers_a_pattern_or_directory),
        cmocka_unit_test(test_directory_named_like_a_pattern_is_hashed),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
