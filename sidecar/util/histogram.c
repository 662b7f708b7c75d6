#include "util/histogram.h"

#include "util/clocks.h"

#define US UINT64_C(1000)
#define S  UINT64_C(1000000000)

const uint64_t histogram_bounds_ns[HISTOGRAM_BOUNDS] = {
    100 * US,
    250 * US,
    500 * US,
    NS_PER_MS,
    5 * NS_PER_MS / 2,
    5 * NS_PER_MS,
    10 * NS_PER_MS,
    25 * NS_PER_MS,
    50 * NS_PER_MS,
    100 * NS_PER_MS,
    250 * NS_PER_MS,
    500 * NS_PER_MS,
    S,
    5 * S / 2,
    5 * S,
    10 * S,
    25 * S,
    50 * S,
    100 * S,
};

void histogram_add(struct histogram *h, uint64_t ns)
{
    unsigned i = 0;

    while (i < HISTOGRAM_BOUNDS && ns > histogram_bounds_ns[i])
        i++;
    h->counts[i]++;
    h->sum_ns += ns;
}
