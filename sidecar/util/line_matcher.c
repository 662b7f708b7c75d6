#include "util/line_matcher.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define REGEX_FLAGS (REG_EXTENDED | REG_NOSUB)

int line_matcher_check_pattern(const char *pattern, char *ret_reason, size_t size)
{
    regex_t compiled;
    int r = regcomp(&compiled, pattern, REGEX_FLAGS);

    if (r == 0)
        regfree(&compiled);
    else
        regerror(r, &compiled, ret_reason, size);
    return r != 0;
}

int line_matcher_init(struct line_matcher *m, const char *const *patterns, size_t count)
{
    *m = (struct line_matcher){};
    if (count == 0)
        return 0;
    m->patterns = calloc(count, sizeof *m->patterns);
    if (!m->patterns)
        return -ENOMEM;
    for (; m->count < count; m->count++)
        if (regcomp(&m->patterns[m->count], patterns[m->count], REGEX_FLAGS) != 0)
            return -EINVAL;
    return 0;
}

void line_matcher_deinit(struct line_matcher *m)
{
    for (size_t i = 0; i < m->count; i++)
        regfree(&m->patterns[i]);
    free(m->patterns);
    *m = (struct line_matcher){};
}

bool line_matcher_next(const struct line_matcher *m, const void *data, size_t size, size_t *at,
                       struct text_line *ret)
{
    if (*at >= size)
        return false;

    const char *text = (const char *)data + *at;
    const char *newline = memchr(text, '\n', size - *at);
    size_t whole = newline ? (size_t)(newline - text) + 1 : size - *at;
    size_t length = whole - (newline != NULL);

    length -= length > 0 && text[length - 1] == '\r';
    *ret = (struct text_line){
        .text = text, .length = length, .end_length = whole - length, .pattern = LINE_NO_PATTERN};
    *at += whole;
    for (size_t i = 0; i < m->count && ret->pattern == LINE_NO_PATTERN; i++) {
        regmatch_t all = {.rm_so = 0, .rm_eo = (regoff_t)length};

        if (regexec(&m->patterns[i], text, 1, &all, REG_STARTEND) == 0)
            ret->pattern = i;
    }
    return true;
}
