/* Packs a queued world as its difference from another world, to save memory. */
#include "world.h"

static size_t list_regions(struct world *w, uint8_t *at[HOSTS_MAX + 1], size_t size[HOSTS_MAX + 1])
{
    at[0] = (uint8_t *)w;
    size[0] = offsetof(struct world, leases);
    for (unsigned i = 0; i < spec->hosts; i++) {
        at[i + 1] = (uint8_t *)&w->leases[i];
        size[i + 1] = offsetof(struct lease, peers);
    }
    return spec->hosts + 1;
}

/* For each group of eight bytes that differs from @base, writes a skip count and the group. */
size_t pack_world(const struct world *w, const struct world *base, uint8_t *buf)
{
    uint8_t *at[HOSTS_MAX + 1], *base_at[HOSTS_MAX + 1], *out = buf;
    size_t size[HOSTS_MAX + 1], skipped = 0;
    size_t n = list_regions((struct world *)w, at, size);

    list_regions((struct world *)base, base_at, size);
    for (size_t p = 0; p < n; p++)
        for (size_t i = 0; i < size[p]; i += 8) {
            uint64_t a, b;

            memcpy(&a, at[p] + i, 8);
            memcpy(&b, base_at[p] + i, 8);
            if (a == b && skipped < 255) {
                skipped++;
                continue;
            }
            *out++ = (uint8_t)skipped;
            memcpy(out, &a, 8);
            out += 8;
            skipped = 0;
        }
    return (size_t)(out - buf);
}

void pack_restore_world(struct world *w, const struct world *base, const uint8_t *buf, size_t bytes)
{
    uint8_t *at[HOSTS_MAX + 1];
    size_t size[HOSTS_MAX + 1] = {}, p = 0, i = 0;
    const uint8_t *end = buf + bytes;

    world_copy(w, base);
    list_regions(w, at, size);
    while (buf < end) {
        i += (size_t)*buf++ * 8;
        while (i >= size[p]) {
            i -= size[p];
            p++;
        }
        memcpy(at[p] + i, buf, 8);
        buf += 8;
        i += 8;
    }
}
