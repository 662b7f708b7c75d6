#include "util/wait.h"

#include "util/macro.h"

struct wait wait_for(uint64_t limit_ns, uint64_t step_ns)
{
    return wait_until(clocks_boot_ns() + limit_ns, step_ns);
}

struct wait wait_until(uint64_t until_ns, uint64_t step_ns)
{
    return (struct wait){.until_ns = until_ns, .step_ns = step_ns};
}

bool wait_again(const struct wait *w)
{
    if (wait_is_over(w))
        return false;
    wait_pause(min_u64(w->step_ns, clocks_until_ns(w->until_ns)));
    return true;
}

bool wait_is_over(const struct wait *w)
{
    return clocks_boot_ns() >= w->until_ns;
}

void wait_pause(uint64_t ns)
{
    clocks_sleep(ns);
}
