#pragma once
/*
 * Splits a shell's text into words and operators, and skips its comments. It expands nothing, so its result
 * is a guess: that may warn or refuse, and never allows anything (R32). Pure.
 */
#include <stdbool.h>

#define SHELL_TOKEN_SIZE 1024

struct shell_token {
    const char *rest;
    bool splits_quoted;          /* a quote counts as a blank: it may hold a command, or lack its end */
    char sign;                   /* an operator or a newline; 0: this token is a word */
    char word[SHELL_TOKEN_SIZE]; /* without its quotes; a longer word is cut */
};

/* False: the text has ended. */
bool shell_token_next(struct shell_token *token);
