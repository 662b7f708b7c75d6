#pragma once
/*
 * Splits a text into lines, and matches them with the patterns of ignore_lines. Drift and file sync must
 * agree on a host's own lines. So must all versions, because members compare their digests.
 */
#include <regex.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LINE_NO_PATTERN SIZE_MAX

/* Begins as zero. */
struct line_matcher {
    regex_t *patterns;
    size_t count;
};

struct text_line {
    const char *text;
    size_t length, end_length; /* without the line end; of the line end, which includes a last CR */
    size_t pattern;            /* the first that matches */
};

/* Returns 0 for a valid POSIX extended regular expression. Otherwise 1, with a reason. */
int line_matcher_check_pattern(const char *pattern, char *ret_reason, size_t size);

/* 0, -ENOMEM, or -EINVAL if patterns[matcher->count] is invalid. It needs a deinit after a failure, too. */
int line_matcher_init(struct line_matcher *matcher, const char *const *patterns, size_t count);
void line_matcher_deinit(struct line_matcher *matcher);

/* Reads the line of @data at *@at, and moves on. False: the end. */
bool line_matcher_next(const struct line_matcher *matcher, const void *data, size_t size, size_t *at,
                       struct text_line *ret);
