/* Times and hashes that are stored, or read by other programs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "util/format.h"
#include "util/hash.h"

static void test_time_is_utc_with_milliseconds(void **state)
{
    char text[FORMAT_TIME_SIZE];

    (void)state;
    assert_string_equal(format_utc_ms(1769860800025, ' ', text), "2026-01-31 12:00:00.025");
    assert_string_equal(format_utc_ms(0, 'T', text), "1970-01-01T00:00:00.000");
}

static void test_duration_has_largest_exact_unit(void **state)
{
    static const struct {
        uint64_t ns;
        const char *text;
    } rows[] = {{1500, "0.001500ms"}, {90000000000, "90s"}, {5400000000000, "90m"}, {86400000000000, "24h"}};
    char text[32];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        format_duration(rows[i].ns, text, sizeof text);
        assert_string_equal(text, rows[i].text);
    }
}

static void test_hash_is_fnv_1a(void **state)
{
    (void)state;
    assert_int_equal(hash_text("foobar"), UINT64_C(0x85944171f73967e8));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_time_is_utc_with_milliseconds),
        cmocka_unit_test(test_duration_has_largest_exact_unit),
        cmocka_unit_test(test_hash_is_fnv_1a),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
