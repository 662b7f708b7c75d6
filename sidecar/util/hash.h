#pragma once
/* A quick hash for names. It is not cryptographic. */
#include <stdint.h>

/* FNV-1a. Never 0. */
static inline uint64_t hash_text(const char *text)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    for (; *text; text++)
        hash = (hash ^ (uint8_t)*text) * UINT64_C(1099511628211);
    return hash ? hash : 1;
}
