#pragma once
/* Something that keeps the controller from starting on this host (R11), in words for an operator. */
#include <stdbool.h>

#define START_PROBLEM_TEXT_SIZE 500

struct start_problem {
    char reason[START_PROBLEM_TEXT_SIZE]; /* empty: there is no problem */
    char remedy[START_PROBLEM_TEXT_SIZE];
};

/* @format has two lines: the reason and the remedy. Returns true. */
__attribute__((format(printf, 2, 3))) bool start_problem_set(struct start_problem *start_problem,
                                                             const char *format, ...);
