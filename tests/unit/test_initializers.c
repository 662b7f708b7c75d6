/* What an initializer leaves out is zero. GCC needs a flag of meson.build for that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const unsigned char zeros[64];

[[gnu::noinline]] static void soil_stack(void)
{
    unsigned char area[1024];

    memset(area, 0xff, sizeof area);
    __asm__ volatile("" : : "r"(area) : "memory"); /* keeps the memset */
}

[[gnu::noinline]] static void check_union(void)
{
    union {
        char small;
        unsigned char large[sizeof zeros];
    } value = {.small = 0};

    assert_memory_equal(value.large, zeros, sizeof zeros);
}

/* The core's events and commands are unions. */
static void test_rest_of_union_is_zero(void **)
{
    soil_stack();
    check_union();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rest_of_union_is_zero),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
