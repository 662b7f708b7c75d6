#pragma once
/* Small general helpers. The core has its own copies, because it must not depend on util. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define ARRAY_SIZE(a) (sizeof(a) / sizeof((a)[0]))

#define SWAP(a, b)                                                                                           \
    do {                                                                                                     \
        typeof(a) swapped_ = (a);                                                                            \
        (a) = (b);                                                                                           \
        (b) = swapped_;                                                                                      \
    } while (0)

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Saturates at 0. */
static inline uint64_t sub_u64(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static inline bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static inline const char *getenv_or_empty(const char *name)
{
    const char *value = getenv(name);

    return value ? value : "";
}
