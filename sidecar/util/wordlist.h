#pragma once
/* Lists of words with blanks between them, such as unit names. Pure. */
#include <stddef.h>

#define WORDLIST_WORD_SIZE 256

struct wordlist_cursor {
    const char *rest;
    char word[WORDLIST_WORD_SIZE]; /* a longer word is cut */
};

/* False: the list has ended. */
bool wordlist_next(struct wordlist_cursor *cursor);

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @cursor
#define WORDLIST_FOREACH(cursor, list)                                                                       \
    for (struct wordlist_cursor cursor = {.rest = (list)}; wordlist_next(&cursor);)
// NOLINTEND(bugprone-macro-parentheses)

bool wordlist_has(const char *list, const char *word);
size_t wordlist_count(const char *list);

/* Appends @word, unless the list has it. False: it does not fit. */
bool wordlist_add(char *list, size_t size, const char *word);
