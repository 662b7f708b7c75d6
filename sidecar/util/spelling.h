#pragma once
/* Finds what a misspelt word may mean. Pure. */
#include <stddef.h>

/* The edit distance between @a and @b. SIZE_MAX if @b is longer than a file name can be. */
size_t spelling_distance(const char *a, const char *b);
