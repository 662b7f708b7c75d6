#pragma once
/*
 * Splits a text into lines, and matches them with the patterns of ignore_lines. Such lines may differ between
 * hosts. The comparison of files (drift) and file sync both use this code, so that they skip the same lines.
 * Its results must not change between versions, because members compare digests of the other lines.
 */
#include <regex.h>
#include <stddef.h>
#include <stdint.h>

#define LINE_NO_PATTERN SIZE_MAX

/* Zero-initialise it. */
struct line_matcher {
    regex_t *patterns;
    size_t count;
};

struct text_line {
    const char *text;
    /* length excludes the line end. end_length is the length of that end: LF, CR LF, or a final CR. */
    size_t length, end_length;
    size_t pattern; /* the index of the first pattern that matches, or LINE_NO_PATTERN */
};

/* Returns 0 for a valid POSIX extended regular expression. Otherwise 1, with a reason. */
int line_matcher_check_pattern(const char *pattern, char *ret_reason, size_t size);

/* 0, -ENOMEM, or -EINVAL if patterns[matcher->count] is invalid. It needs a deinit after a failure, too. */
int line_matcher_init(struct line_matcher *matcher, const char *const *patterns, size_t count);
void line_matcher_deinit(struct line_matcher *matcher);

/* Reads the line of @data at *@at, and moves on. False: the end. */
bool line_matcher_next(const struct line_matcher *matcher, const void *data, size_t size, size_t *at,
                       struct text_line *ret);
