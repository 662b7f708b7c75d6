#pragma once
/* Something that keeps the controller from starting on this host (R11), in words for an operator. */
#include <stdbool.h>

#define OBSTACLE_TEXT_SIZE 500

struct obstacle {
    char reason[OBSTACLE_TEXT_SIZE]; /* empty: there is no obstacle */
    char remedy[OBSTACLE_TEXT_SIZE];
};

/* @format has two lines: the reason and the remedy. Returns true. */
__attribute__((format(printf, 2, 3))) bool obstacle_set(struct obstacle *obstacle, const char *format, ...);
