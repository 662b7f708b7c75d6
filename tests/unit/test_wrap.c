/* How long lines are broken for a terminal. */
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/wrap.h"
#include "util/macro.h"

static char *wrapped(const char *line, size_t width)
{
    char *text;
    size_t size;
    FILE *file = open_memstream(&text, &size);

    wrap_line(file, line, width);
    fclose(file);
    return text;
}

static void test_lines_of_forty_columns(void **state)
{
    static const char *const cases[][2] = {
        {"a short line   keeps its spaces ", "a short line   keeps its spaces "},
        {"WARN  a finding continues below its text, not its level",
         "WARN  a finding continues below its\n      text, not its level"},
        {"\033[1;33mWARN\033[0m  colours take no room in this line.",
         "\033[1;33mWARN\033[0m  colours take no room in this line."},
        {"äöü äöü äöü äöü äöü äöü äöü äöü äöü äöü 日本", "äöü äöü äöü äöü äöü äöü äöü äöü äöü äöü\n  日本"},
        {"      do: then run galera-lease files seed",
         "      do: then run\n          galera-lease files seed"},
        {"do: galera-lease hold --for 30m --reason 'it'\\''s new: a disk' --no-wait",
         "do: galera-lease hold --for 30m \\\n      --reason 'it'\\''s new: a disk' \\\n      --no-wait"},
        {"galera-lease list shows who leads, and prose gets no backslash",
         "galera-lease list shows who leads, and\n  prose gets no backslash"},
        {"see /a/path/that/is/longer/than/the/whole/line now",
         "see\n  /a/path/that/is/longer/than/the/whole/line\n  now"},
        {"a-table-with  very-wide-cells  has its last one below",
         "a-table-with  very-wide-cells  has its\n    last one below"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char *text = wrapped(cases[i][0], 40);

        assert_string_equal(text, cases[i][1]);
        free(text);
    }
}

static void remove_breaks(char *text)
{
    char *kept = text;

    for (; *text; text++)
        if (!strchr(" \n\\", *text))
            *kept++ = *text;
    *kept = '\0';
}

static void test_nothing_is_lost(void **state)
{
    static const char *const pieces[] = {" ",    "  ",   "'",      "\"",   "\\",  "(",
                                         ": ",   ".",    "--flag", "word", "ip ", "galera-lease ",
                                         "\033", "\xc3", "日"};
    unsigned seed = 1;

    (void)state;
    for (size_t run = 0; run < 20000; run++) {
        char line[512] = "";

        for (size_t i = 0; i < run % 30; i++)
            strcat(line, pieces[(size_t)rand_r(&seed) % ARRAY_SIZE(pieces)]);
        char *exact = strdup(line), *text = wrapped(exact, 1 + run % 61); /* a sanitizer sees past its end */

        remove_breaks(line);
        remove_breaks(text);
        assert_string_equal(text, line);
        free(exact);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_of_forty_columns),
        cmocka_unit_test(test_nothing_is_lost),
    };

    setlocale(LC_CTYPE, "C.UTF-8");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
