#pragma once
/* Words, texts and signs of a configuration, as libconfig divides it. Pure. */
#include <stdbool.h>
#include <stddef.h>

enum token_kind {
    TOKEN_END,
    TOKEN_TEXT,     /* in quotes, on one line */
    TOKEN_WORD,     /* a name, a number, or what should have quotes */
    TOKEN_SIGN,     /* one of = : , ; ( ) [ ] { } */
    TOKEN_UNCLOSED, /* a text whose quote is not closed on its line */
};

struct token {
    enum token_kind kind;
    const char *at;
    size_t length;       /* the next one is looked for behind it */
    const char *comment; /* one that is open at the end of the file, before this TOKEN_END; NULL: none */
};

/* The first one from @text on, behind blanks and comments. Blanks are also those that word processors and web
 * pages have. */
struct token token_next(const char *text);

bool token_is(const struct token *token, char sign);
