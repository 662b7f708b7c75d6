#pragma once
/* Searches all states of the selected world for a violation. */
#include "world.h"

struct search_result {
    uint64_t states, moves, ticks, memory;
    uint64_t led_by_pulses; /* states */
    unsigned depth;
    bool each_level;    /* prints progress to stderr */
    bool cut_short;     /* the memory was used up: nothing is proven */
    struct action *way; /* path to the violation; the caller frees it */
    size_t way_count;
};

/* From @first on. */
void search(const struct world *first, uint64_t bytes_max, bool verbose, struct search_result *ret);

/* selftest.c: tests that each checker fires. Returns the number of failures. */
unsigned selftest(void);
