#pragma once
/*
 * Splits a shell's text into words and operators, and skips its comments. It expands nothing, so its result
 * is a guess. Callers may use it to warn or refuse, but never to allow an action (R32). Pure.
 */

#define SHELL_TOKEN_SIZE 1024

struct shell_token {
    const char *rest;
    /*
     * Set it to treat quotes as blanks. That finds the commands inside quotes, and survives an unclosed
     * quote.
     */
    bool splits_quoted;
    char sign;                   /* an operator or a newline; 0: this token is a word */
    char word[SHELL_TOKEN_SIZE]; /* without its quotes; a longer word is cut */
};

/* False: the text has ended. */
bool shell_token_next(struct shell_token *token);
