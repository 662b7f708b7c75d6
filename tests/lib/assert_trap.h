#pragma once
/*
 * An assertion of the core ends a step, not the driver: it comes back to where assert_trap_escape was set,
 * and assert_trap_text says which one it was.
 */
#include <setjmp.h>

extern jmp_buf assert_trap_escape;
extern char assert_trap_text[256];
