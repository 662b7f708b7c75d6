#pragma once
/*
 * A test whose name ends in _as_root needs root. The unit suite leaves it out. The integration suite runs
 * only these, with the option --as-root. Include cmocka.h first.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EXIT_SKIPPED 77 /* for meson */

static inline void as_root_require(void)
{
    if (geteuid() == 0)
        return;
    puts("not run: this test needs root");
    exit(EXIT_SKIPPED);
}

static inline void as_root_select_tests(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--as-root") == 0) {
        as_root_require();
        cmocka_set_test_filter("*_as_root");
    } else {
        cmocka_set_skip_filter("*_as_root");
    }
}
