#pragma once
/* Searches all states of the selected world for a violation. */
#include "world.h"

struct search_result {
    uint64_t states, moves, ticks, memory;
    uint64_t led_by_pulses, early_claims; /* states */
    unsigned ticks_to_goal;               /* the most that any state needs without a fault */
    unsigned depth;
    bool verbose;        /* prints progress to stderr */
    bool out_of_memory;  /* the memory was used up: nothing is proven */
    struct action *path; /* path to the violation; the caller frees it */
    size_t path_length;
};

/* From @first on. */
void search_run(const struct world *first, uint64_t bytes_max, bool verbose, struct search_result *ret);

/* selftest.c: tests that each checker fires. Returns the number of failures. */
unsigned selftest_run(void);
