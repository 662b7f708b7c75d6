#pragma once
/* Runs one fuzzer input. libFuzzer calls this, or replay.c does for each corpus file. Returns 0. */
#include <stddef.h>
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* If the condition is false, prints the source line and ends the program. */
#define FUZZ_ASSERT(cond) ((cond) ? (void)0 : fuzz_assert_failed(#cond, __FILE__, __LINE__))

#include <stdio.h>
#include <stdlib.h>

[[noreturn]] static inline void fuzz_assert_failed(const char *what, const char *file, int line)
{
    fprintf(stderr, "%s:%d: does not hold: %s\n", file, line, what);
    abort();
}
