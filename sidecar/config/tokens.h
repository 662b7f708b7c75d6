#pragma once
/* Splits a configuration into words, strings and punctuation, as libconfig does. Pure. */
#include <stddef.h>

enum token_kind {
    TOKEN_END,
    TOKEN_STRING,          /* in quotes, on one line */
    TOKEN_WORD,            /* a name, a number, or a string that lacks quotes */
    TOKEN_PUNCT,           /* one of = : , ; ( ) [ ] { } */
    TOKEN_UNCLOSED_STRING, /* a text whose quote is not closed on its line */
};

struct token {
    enum token_kind kind;
    const char *at;
    size_t length;                /* the search for the next token starts after it */
    const char *unclosed_comment; /* with TOKEN_END: the start of an unclosed comment; NULL: none */
};

/* The first token in @text. Skips comments, white space, no-break spaces and byte-order marks. */
struct token token_next(const char *text);

bool token_is_punct(const struct token *token, char punct);
