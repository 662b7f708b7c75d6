#pragma once
/* What is wrong and what to do about it, in words for an operator. */

#define PROBLEM_TEXT_SIZE 500

struct problem {
    char reason[PROBLEM_TEXT_SIZE]; /* empty: there is no problem */
    char remedy[PROBLEM_TEXT_SIZE];
};

/* @format has two lines: the reason and the remedy. Returns true. */
[[gnu::format(printf, 2, 3)]] bool problem_set(struct problem *problem, const char *format, ...);
