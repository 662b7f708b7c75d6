#include "config/tokens.h"

#include <string.h>

#include "util/macro.h"

static const char punctuation[] = "=:,;()[]{}";

/* The length in bytes of the space or line end at @text; 0: none. */
static size_t blank_length(const char *text)
{
    static const char *const wide[] = {
        "\xc2\xa0",     "\xe2\x80\x80", "\xe2\x80\x81", "\xe2\x80\x82", "\xe2\x80\x83", "\xe2\x80\x84",
        "\xe2\x80\x85", "\xe2\x80\x86", "\xe2\x80\x87", "\xe2\x80\x88", "\xe2\x80\x89", "\xe2\x80\x8a",
        "\xe2\x80\x8b", "\xe2\x80\xaf", "\xe3\x80\x80", "\xef\xbb\xbf", "\xa0"};

    if (*text && strchr(" \t\n\r\f\v", *text))
        return 1;
    for (size_t i = 0; *text & 0x80 && i < ARRAY_SIZE(wide); i++)
        if (starts_with(text, wide[i]))
            return strlen(wide[i]);
    return 0;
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
