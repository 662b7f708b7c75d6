#pragma once
/*
 * Reads and writes the binary formats. Numbers are big-endian. After an overrun, writes are dropped and reads
 * give zeros, so a caller checks once, at the end. Pure.
 */

#include "optional/files/types.h"

struct wire {
    uint8_t *data;
    size_t size, at;
    bool overrun;
};

/* Takes the next @size bytes. NULL: there are fewer. */
static inline uint8_t *wire_take(struct wire *w, size_t size)
{
    w->overrun = w->overrun || size > w->size - w->at;
    if (w->overrun)
        return NULL;
    w->at += size;
    return w->data + w->at - size;
}

static inline void wire_put_bytes(struct wire *w, const void *bytes, size_t size)
{
    uint8_t *to = wire_take(w, size);

    if (to && size > 0)
        memcpy(to, bytes, size);
}

static inline void wire_get_bytes(struct wire *w, void *ret, size_t size)
{
    const uint8_t *from = wire_take(w, size);

    if (from)
        memcpy(ret, from, size);
    else
        memset(ret, 0, size);
}

static inline void wire_put(struct wire *w, uint64_t value, size_t size)
{
    uint8_t *to = wire_take(w, size);

    for (size_t i = size; to && i > 0; i--, value >>= 8)
        to[i - 1] = (uint8_t)value;
}

static inline uint64_t wire_get(struct wire *w, size_t size)
{
    const uint8_t *from = wire_take(w, size);
    uint64_t value = 0;

    for (size_t i = 0; from && i < size; i++)
        value = value << 8 | from[i];
    return value;
}

/* Was the whole buffer read, without an overrun? */
static inline bool wire_done(const struct wire *w)
{
    return !w->overrun && w->at == w->size;
}
