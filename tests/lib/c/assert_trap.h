#pragma once
/*
 * A failed assertion in the core ends the step, not the test driver. Control jumps to assert_trap_escape, and
 * assert_trap_text names the assertion.
 */
#include <setjmp.h>

extern jmp_buf assert_trap_escape;
extern char assert_trap_text[256];
