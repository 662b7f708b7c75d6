#include "util/wait.h"

struct wait wait_for(uint64_t limit_ns, uint64_t step_ns)
{
    return wait_until(clocks_boot_ns() + limit_ns, step_ns);
}

struct wait wait_until(uint64_t until_ns, uint64_t step_ns)
{
    return (struct wait){.until_ns = until_ns, .step_ns = step_ns};
}

struct wait wait_within(uint64_t limit_ns, uint64_t step_ns)
{
    return (struct wait){.until_ns = clocks_boot_ns() + limit_ns, .step_ns = step_ns, .strict = true};
}

bool wait_again(const struct wait *w)
{
    if (wait_is_over(w))
        return false;
    wait_pause(w->step_ns);
    return !w->strict || !wait_is_over(w);
}

bool wait_is_over(const struct wait *w)
{
    return clocks_boot_ns() >= w->until_ns;
}

void wait_pause(uint64_t ns)
{
    clocks_sleep(ns);
}
