#pragma once
/* FNV-1a: quick, and not cryptographic. Its values are stored, so it must not change. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define HASH_INIT UINT64_C(14695981039346656037)

/* Continues @hash, which begins as HASH_INIT. */
static inline uint64_t hash_bytes(uint64_t hash, const void *data, size_t length)
{
    for (size_t i = 0; i < length; i++)
        /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): it cannot split an integer */
        hash = (hash ^ ((const uint8_t *)data)[i]) * UINT64_C(1099511628211);
    return hash;
}

/* Never 0. */
static inline uint64_t hash_text(const char *text)
{
    uint64_t hash = hash_bytes(HASH_INIT, text, strlen(text));

    return hash ? hash : 1;
}
