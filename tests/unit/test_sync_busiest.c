/* The count of the busiest file, and its sealed form. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "optional/files/busiest.h"
#include "util/format.h"

static void count(struct busiest *b, const char *path, uint64_t size, uint64_t hour)
{
    struct sync_id id = {{1}};
    struct manifest_entry file = {.path = (char *)path, .size = size, .chunks = &id, .chunk_count = 1};

    busiest_count(b, &(struct manifest){.entries = &file, .entry_count = 1}, &(struct chunks){}, hour * 3600);
}

static void test_small_writes_add_up_among_many_files(void **state)
{
    struct busiest b = {};

    (void)state;
    count(&b, "/large", 30000, 0);
    for (int i = 0; i < 1000; i++)
        count(&b, FORMAT(32, "/once%d", i), 1000, 0);
    assert_string_equal(b.first.path, "/large");
    for (int i = 0; i < 100; i++) {
        count(&b, "/log", 500, 0);
        count(&b, FORMAT(32, "/later%d", i), 1000, 0);
    }
    assert_string_equal(b.first.path, "/log");
    count(&b, "/next-week", 500, 170);
    assert_string_equal(b.first.path, "/next-week");
}

static void test_sealed_name_keeps_its_end_and_is_authentic(void **state)
{
    struct busiest b = {}, opened;
    uint8_t sealed[BUSIEST_SEALED_MAX];
    struct seal_key key;

    (void)state;
    assert_true(seal_derive_key("0123456789abcdef0123456789abcdef", "app", &key));
    assert_int_equal(busiest_seal(&b, &key, sealed), 0);
    count(&b, FORMAT(1024, "/%0900d/a\nb.log", 0), 7, 5);
    size_t size = busiest_seal(&b, &key, sealed);

    busiest_open(&key, sealed, size, &opened);
    assert_true(opened.hour == 5 && opened.first.bytes == 7);
    assert_true(strstr(opened.first.path, "b.log") && !strchr(opened.first.path, '\n'));
    while (size-- > 0) {
        busiest_open(&key, sealed, size, &opened);
        assert_string_equal(opened.first.path, "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_writes_add_up_among_many_files),
        cmocka_unit_test(test_sealed_name_keeps_its_end_and_is_authentic),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
