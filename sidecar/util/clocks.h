#pragma once
/*
 * Builds two monotonic clocks from two imperfect kernel clocks.
 *
 * Time services may slew CLOCK_MONOTONIC and CLOCK_BOOTTIME by up to 8 %. CLOCK_MONOTONIC_RAW is never
 * slewed, but stops during suspend. So `fast` adds the larger of both increments, and `slow` the smaller. A
 * holder uses fast, and never trusts its lease too long. A challenger uses slow, and always waits long
 * enough.
 *
 * No decision uses wall time. Units: nanoseconds. Not thread-safe: use one struct per thread.
 */
#include <stdint.h>
#include <time.h>

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S  UINT64_C(1000000000)

#define CLOCKS_BOOT_ID_SIZE 37 /* with the NUL */

struct clocks {
    uint64_t boot_ns, raw_ns; /* the last readings */
    uint64_t fast_ns, slow_ns;
};

/* Starts both at one second: zero is never a valid time. */
void clocks_init(struct clocks *c);

/* Reads both kernel clocks, and advances fast and slow. */
void clocks_sample(struct clocks *c);

/* Advances fast and slow from the given readings. A reading that goes back counts as unchanged. */
void clocks_advance(struct clocks *c, uint64_t boot_ns, uint64_t raw_ns);

/*
 * Mixes a reading of the clock into random bytes. Two clones of a running guest may draw the same random
 * numbers for a while, but not in the same nanosecond.
 */
void clocks_mix_into_random(uint64_t boot_ns, uint8_t random[8]);

/* Plain CLOCK_BOOTTIME, for budgets and time limits, but not for the lease. Any thread. */
uint64_t clocks_boot_ns(void);

/* CLOCK_MONOTONIC_RAW is never slewed and stops during suspend, so it never counts too much. Any thread. */
uint64_t clocks_raw_ns(void);

/* The time until @deadline_ns on CLOCK_BOOTTIME; 0 if it has passed. */
uint64_t clocks_until_ns(uint64_t deadline_ns);

static inline struct timespec clocks_timespec(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / NS_PER_S), .tv_nsec = (long)(ns % NS_PER_S)};
}

/* A handled signal ends the sleep early. */
void clocks_sleep(uint64_t ns);

/* Wall time since 1970, only for time stamps. */
uint64_t clocks_wall_ms(void);
uint64_t clocks_wall_us(void);

/* One instant in terms that another process of the same boot understands. */
struct clocks_instant {
    uint64_t boot_ns, raw_ns, mono_ns;
};

void clocks_instant_now(struct clocks_instant *ret);

/*
 * The most time that can have passed between two instants of one boot: awake time by the faster of RAW and
 * MONOTONIC, plus the time asleep (BOOTTIME - MONOTONIC).
 */
uint64_t clocks_elapsed_fast_ns(const struct clocks_instant *from, const struct clocks_instant *to);

/* The time left at @to, if @left_ns was left at @from. */
uint64_t clocks_left_ns(uint64_t left_ns, const struct clocks_instant *from, const struct clocks_instant *to);

/* The kernel's id of this boot; 0 or negative errno. */
int clocks_boot_id(char ret_id[CLOCKS_BOOT_ID_SIZE]);

/* If @text begins with that id, returns what follows it. Else NULL. */
const char *clocks_skip_boot_id(const char *text);
