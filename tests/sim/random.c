/* The random numbers of a run. The seed decides them all. */
#include "world.h"

uint64_t random_splitmix(uint64_t *state)
{
    uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

/* xoroshiro128+ */
uint64_t random_u64(struct world *w)
{
    uint64_t a = w->random[0], b = w->random[1], result = a + b;

    b ^= a;
    w->random[0] = (a << 24 | a >> 40) ^ b ^ b << 16;
    w->random[1] = b << 37 | b >> 27;
    return result;
}

uint64_t random_below(struct world *w, uint64_t n)
{
    return n == 0 ? 0 : (uint64_t)(((unsigned __int128)random_u64(w) * n) >> 64);
}

uint64_t random_between(struct world *w, uint64_t low, uint64_t high)
{
    return high <= low ? low : low + random_below(w, high - low + 1);
}

bool random_chance(struct world *w, unsigned percent)
{
    return random_below(w, 100) < percent;
}
