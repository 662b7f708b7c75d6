/* Which text is shown unchanged, and where it may be cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "util/log.h"
#include "util/utf8.h"

static const struct {
    const char *text, *shown;
} texts[] = {
    {"Wartung f\xc3\xbcr Jos\xc3\xa9 \xe2\x80\x93 \xe4\xbf\x9d\xe5\xae\x88 \xf0\x9f\x94\xa7", NULL},
    {"a\tb\nc\x1b[31m\x7f", "a?b?c?[31m?"},
    {"f\xfcr", "f?r"},                                     /* Latin-1 */
    {"cut \xe2\x80", "cut ??"},                            /* in the middle */
    {"\xc0\xaf\xed\xa0\x80\xf4\x90\x80\x80", "?????????"}, /* overlong, surrogate, too large */
    {"\xc2\x9b"
     "31m",
     "??31m"}, /* a terminal may obey this one, too */
    {"a\xe2\x80\x8f"
     "b\xe2\x80\x8b\xef\xbb\xbf",
     "a???b??????"}, /* bidirectional mark; invisible */
};

static void test_unprintable_bytes_are_replaced(void **state)
{
    char text[64], copy[64], quoted[128];

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const char *shown = texts[i].shown ? texts[i].shown : texts[i].text;

        strcpy(text, texts[i].text);
        utf8_sanitise(text);
        assert_string_equal(text, shown);
        assert_int_equal(utf8_copy(copy, sizeof copy, texts[i].text), strlen(shown));
        assert_string_equal(copy, shown);
        log_quote(texts[i].text, quoted, sizeof quoted);
        assert_memory_equal(quoted + 1, shown, strlen(shown));
    }
}

/* The cut never splits a character, and the result fits the buffer. */
static void test_truncation_keeps_characters_whole(void **state)
{
    static const char text[] = "a\xc3\xbc\xe2\x80\x93\xf0\x9f\x94\xa7";
    static const size_t whole[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 10};
    char copy[16], quoted[16];

    (void)state;
    for (size_t max = 0; max < sizeof whole / sizeof whole[0]; max++) {
        assert_int_equal(utf8_fit_length(text, max), whole[max]);
        assert_int_equal(utf8_copy(copy, max + 1, text), whole[max]);
        if (max >= 1) {
            log_quote(text, quoted, max + 4);
            assert_int_equal(strlen(quoted), whole[max] + 2);
        }
    }
    assert_int_equal(utf8_fit_length("\x80\x80\x80\x80\x80\x80", 5), 5); /* no UTF-8: anywhere */
}

static void test_joiners_stay_only_between_characters(void **)
{
    char used[] = "\u06cc\u200c\u062e \U0001f469\u200d\U0001f4bb", hiding[] = "a\u200db \u200c\u200c";
    const size_t length = strlen(used);

    utf8_sanitise(used);
    assert_true(strlen(used) == length && !strchr(used, '?'));
    utf8_sanitise(hiding);
    assert_string_equal(hiding, "a???b ??????");
}

static void test_cut_is_marked(void **)
{
    char copy[8];

    utf8_copy_or_mark(copy, sizeof copy, "1234567");
    assert_string_equal(copy, "1234567");
    utf8_copy_or_mark(copy, sizeof copy, "123\u00fc678");
    assert_string_equal(copy, "123\u2026");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_unprintable_bytes_are_replaced),
                                       cmocka_unit_test(test_truncation_keeps_characters_whole),
                                       cmocka_unit_test(test_joiners_stay_only_between_characters),
                                       cmocka_unit_test(test_cut_is_marked)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
