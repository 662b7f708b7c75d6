#include "assert_trap.h"

#include <stdio.h>

#include "lease/core/lease.h"

jmp_buf assert_trap_escape;
char assert_trap_text[256];

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    snprintf(assert_trap_text, sizeof assert_trap_text, "%s:%d: %s", file, line, expression);
    longjmp(assert_trap_escape, 1);
}
