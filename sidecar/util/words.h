#pragma once
/* Lists of words with blanks between them, such as unit names. Pure. */
#include <stdbool.h>
#include <stddef.h>

#define WORDS_WORD_SIZE 256

struct words_cursor {
    const char *rest;
    char word[WORDS_WORD_SIZE]; /* a longer word is cut */
};

/* False: the list has ended. */
bool words_next(struct words_cursor *cursor);

// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares @cursor
#define WORDS_FOREACH(cursor, list) for (struct words_cursor cursor = {.rest = (list)}; words_next(&cursor);)

bool words_contain(const char *list, const char *word);
size_t words_count(const char *list);

/* Appends @word, unless the list has it. False: it does not fit. */
bool words_add(char *list, size_t size, const char *word);

/* As a configuration writes it: "a" for one word or none, ("a", "b") for more. Returns @buf. */
const char *words_quote(const char *list, char *buf, size_t size);
