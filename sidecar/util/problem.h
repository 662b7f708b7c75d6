#pragma once
/*
 * What is wrong, and what to do about it.
 *
 * A *message* is a printf format for both. Its first line is the text, and its further lines are the remedy.
 * Only the line breaks of the format count, so a value may hold any character. A message is printed so:
 *
 *     the text
 *           do: the first line of the remedy
 *               its further lines
 */
#include <stdarg.h>
#include <stdio.h>

#define PROBLEM_TEXT_SIZE 500
#define PROBLEM_INDENT    "          " /* before each further line of a remedy */

/* It has no pointers, so it can be copied to another thread or process. */
struct problem {
    char text[PROBLEM_TEXT_SIZE];   /* for an operator. Empty: there is no problem */
    char remedy[PROBLEM_TEXT_SIZE]; /* may be empty */
    unsigned code; /* for a program, which must not search the text. Its maker declares the values. 0: none */
};

/* A list on the heap (util/heap.h). */
struct problems {
    struct problem *list;
    size_t count;
};

void problems_deinit(struct problems *problems);

/* Fills @problem from a message, and cuts what does not fit. Never allocates. Returns true. */
[[gnu::format(printf, 2, 3)]] bool problem_set(struct problem *problem, const char *message, ...);
[[gnu::format(printf, 2, 0)]] void problem_vset(struct problem *problem, const char *message, va_list args);

/* A copy with sanitised texts (util/utf8.h). */
struct problem problem_printable(const struct problem *problem);

/* How many bytes the text of @message has, without the remedy. */
[[gnu::format(printf, 1, 0)]] size_t problem_text_length(const char *message, va_list args);

/* Prints a message, and ends its last line. A line that turns out empty is left out. */
[[gnu::format(printf, 2, 3)]] void problem_print(FILE *file, const char *message, ...);
[[gnu::format(printf, 3, 0)]] void problem_vprint(FILE *file, const char *prefix, const char *message,
                                                  va_list args);

/* Prints only a remedy, below a text that is printed already. */
#define problem_print_remedy(file, ...) problem_print(file, "\n" __VA_ARGS__)

/* For a remedy that another function prints. */
void problem_begin_remedy(FILE *file);
