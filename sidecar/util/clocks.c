#include "util/clocks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/macro.h"

#define START_NS        NS_PER_S
#define PAIR_GAP_MAX_NS UINT64_C(100000)
#define PAIR_TRIES      3

static uint64_t read_clock(clockid_t id)
{
    struct timespec t;

    if (clock_gettime(id, &t) < 0)
        abort(); /* the lease is not safe without these clocks */
    return (uint64_t)t.tv_sec * NS_PER_S + (uint64_t)t.tv_nsec;
}

uint64_t clocks_boot_ns(void)
{
    return read_clock(CLOCK_BOOTTIME);
}

uint64_t clocks_raw_ns(void)
{
    return read_clock(CLOCK_MONOTONIC_RAW);
}

uint64_t clocks_wall_us(void)
{
    return read_clock(CLOCK_REALTIME) / 1000;
}

uint64_t clocks_wall_ms(void)
{
    return clocks_wall_us() / 1000;
}

uint64_t clocks_until_ns(uint64_t deadline_ns)
{
    return sub_u64(deadline_ns, clocks_boot_ns());
}

void clocks_sleep(uint64_t ns)
{
    struct timespec duration = clocks_timespec(ns);

    nanosleep(&duration, NULL);
}

/* Reads RAW between two readings of BOOTTIME. A large gap means that we were interrupted: try again. */
static void read_pair(uint64_t *ret_boot, uint64_t *ret_raw)
{
    for (unsigned i = 0; i < PAIR_TRIES; i++) {
        uint64_t before = read_clock(CLOCK_BOOTTIME);
        uint64_t raw = read_clock(CLOCK_MONOTONIC_RAW);
        uint64_t after = read_clock(CLOCK_BOOTTIME);

        *ret_boot = after;
        *ret_raw = raw;
        if (after - before <= PAIR_GAP_MAX_NS)
            break;
    }
}

void clocks_init(struct clocks *c)
{
    *c = (struct clocks){.fast_ns = START_NS, .slow_ns = START_NS};
    read_pair(&c->boot_ns, &c->raw_ns);
}

void clocks_advance(struct clocks *c, uint64_t boot_ns, uint64_t raw_ns)
{
    uint64_t boot = sub_u64(boot_ns, c->boot_ns);
    uint64_t raw = sub_u64(raw_ns, c->raw_ns);

    c->fast_ns += boot > raw ? boot : raw;
    c->slow_ns += boot > raw ? raw : boot;
    c->boot_ns += boot;
    c->raw_ns += raw;
}

void clocks_sample(struct clocks *c)
{
    uint64_t boot, raw;

    read_pair(&boot, &raw);
    clocks_advance(c, boot, raw);
}

void clocks_mix_into_random(uint64_t boot_ns, uint8_t random[8])
{
    for (unsigned i = 0; i < 8; i++)
        random[i] ^= (uint8_t)(boot_ns >> 8 * i);
}

void clocks_instant_now(struct clocks_instant *ret)
{
    ret->boot_ns = read_clock(CLOCK_BOOTTIME);
    ret->raw_ns = read_clock(CLOCK_MONOTONIC_RAW);
    ret->mono_ns = read_clock(CLOCK_MONOTONIC);
}

uint64_t clocks_elapsed_fast_ns(const struct clocks_instant *from, const struct clocks_instant *to)
{
    uint64_t boot = sub_u64(to->boot_ns, from->boot_ns);
    uint64_t raw = sub_u64(to->raw_ns, from->raw_ns);
    uint64_t mono = sub_u64(to->mono_ns, from->mono_ns);
    uint64_t asleep = sub_u64(boot, mono);

    return max_u64(raw, mono) + asleep;
}

uint64_t clocks_left_ns(uint64_t left_ns, const struct clocks_instant *from, const struct clocks_instant *to)
{
    return sub_u64(left_ns, clocks_elapsed_fast_ns(from, to));
}

/* No process outlives its boot, so the first thread that has read the id keeps it for all. */
int clocks_boot_id(char ret_id[CLOCKS_BOOT_ID_SIZE])
{
    static char kept[CLOCKS_BOOT_ID_SIZE];
    static atomic_bool is_taken, is_kept;

    if (is_kept) {
        memcpy(ret_id, kept, sizeof kept);
        return 0;
    }
    _cleanup_(closep) int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    char id[CLOCKS_BOOT_ID_SIZE] = "";

    if (fd < 0)
        return -errno;
    if (read(fd, id, sizeof id - 1) != (ssize_t)sizeof id - 1)
        return -EIO;
    if (!atomic_exchange(&is_taken, true)) {
        memcpy(kept, id, sizeof id);
        is_kept = true;
    }
    memcpy(ret_id, id, sizeof id);
    return 0;
}

const char *clocks_skip_boot_id(const char *text)
{
    char id[CLOCKS_BOOT_ID_SIZE];

    return clocks_boot_id(id) == 0 && starts_with(text, id) ? text + strlen(id) : NULL;
}
