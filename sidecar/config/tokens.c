#include "config/tokens.h"

#include <string.h>

#include "util/macro.h"
#include "util/utf8.h"

static const char punctuation[] = "=:,;()[]{}";

/* The length in bytes of the white space at @text; 0: none. A no-break space is \xa0 in Latin-1. */
static size_t blank_length(const char *text)
{
    if (*text && strchr(" \t\n\r\f\v\xa0", *text))
        return 1;
    return starts_with(text, "\xc2\xa0") ? 2 : (size_t)(utf8_skip_bom(text) - text);
}

static bool begins_comment(const char *text)
{
    return text[0] == '#' || (text[0] == '/' && (text[1] == '/' || text[1] == '*'));
}

/* Skips the comment at @text. An unclosed comment runs to the end; @ret_unclosed is then its start. */
static const char *skip_comment(const char *text, const char **ret_unclosed)
{
    bool block = text[0] == '/' && text[1] == '*';
    const char *end = block ? strstr(text + 2, "*/") : strchr(text, '\n');

    if (end)
        return block ? end + 2 : end;
    if (block)
        *ret_unclosed = text;
    return text + strlen(text);
}

static struct token string_at(const char *text)
{
    const char *end = text + 1;

    while (*end && *end != '"' && *end != '\n')
        end += end[0] == '\\' && end[1] && end[1] != '\n' ? 2 : 1;
    bool closed = *end == '"';

    return (struct token){closed ? TOKEN_STRING : TOKEN_UNCLOSED_STRING, text, (size_t)(end - text) + closed,
                          NULL};
}

struct token token_next(const char *text)
{
    const char *unclosed = NULL, *end;
    size_t step;

    while ((step = blank_length(text)) > 0 || begins_comment(text))
        text = step > 0 ? text + step : skip_comment(text, &unclosed);
    if (*text == '\0')
        return (struct token){TOKEN_END, text, 0, unclosed};
    if (*text == '"')
        return string_at(text);
    if (strchr(punctuation, *text))
        return (struct token){TOKEN_PUNCT, text, 1, NULL};
    for (end = text;
         *end && *end != '"' && !strchr(punctuation, *end) && blank_length(end) == 0 && !begins_comment(end);)
        end++;
    return (struct token){TOKEN_WORD, text, (size_t)(end - text), NULL};
}

bool token_is_punct(const struct token *token, char punct)
{
    return token->kind == TOKEN_PUNCT && *token->at == punct;
}
