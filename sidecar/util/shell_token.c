#include "util/shell_token.h"

#include <string.h>

#include "util/macro.h"

#define BLANKS    " \t\r"
#define QUOTES    "\"'"
#define OPERATORS ";&|()`\n"

static bool is_blank(const struct shell_token *t, char c)
{
    return c && strchr(t->splits_quoted ? BLANKS QUOTES : BLANKS, c);
}

static void skip_blanks_and_comment(struct shell_token *t)
{
    bool begins_word = t->sign != ')' && t->sign != '`';

    while (is_blank(t, *t->rest) || starts_with(t->rest, "\\\n")) {
        begins_word = !strchr(QUOTES, *t->rest);
        t->rest += *t->rest == '\\' ? 2 : 1;
    }
    if (begins_word && *t->rest == '#')
        t->rest = strchrnul(t->rest, '\n');
}

static void read_word(struct shell_token *t)
{
    const char *at = t->rest;
    size_t length = 0;

    for (char quote = 0; *at && (quote || !(is_blank(t, *at) || strchr(OPERATORS, *at))); at++) {
        bool escapes = *at == '\\' && quote != '\'' && at[1];

        if (quote ? *at == quote : strchr(QUOTES, *at) != NULL) {
            quote = (char)(quote ^ *at);
            continue;
        }
        if (length < SHELL_TOKEN_SIZE - 1 && !(escapes && at[1] == '\n'))
            t->word[length++] = at[escapes];
        if (escapes || (!quote && starts_with(at, ">&"))) /* the & of 2>&1 is no operator */
            at++;
    }
    t->word[length] = '\0';
    t->rest = at;
}

bool shell_token_next(struct shell_token *t)
{
    skip_blanks_and_comment(t);
    t->sign = t->word[0] = '\0';
    if (!*t->rest)
        return false;
    if (strchr(OPERATORS, *t->rest))
        t->sign = *t->rest++;
    else
        read_word(t);
    return true;
}
