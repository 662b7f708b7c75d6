#pragma once
/* What the verbs print: errors on stderr, JSON and tables on stdout. */
#include <jansson.h>
#include <stdio.h>

#include "cli/exit_codes.h"
#include "util/advice.h"
#include "util/problem.h"

/* For the macros below. @verb may be NULL. */
[[gnu::format(printf, 2, 3)]] void output_message(const char *verb, const char *message, ...);

/* From now on each message begins with the name of this lease. NULL: with none. */
void output_set_lease(const char *name);

/* Prints a message (util/problem.h) on stderr, after the program's name. It goes through advise(). */
#define output_error(message, ...) output_message(NULL, advise(message), ##__VA_ARGS__)

/* These print a message, and evaluate to the exit code @code. */
#define output_fail(code, ...) (output_error(__VA_ARGS__), (code))
#define output_verb_fail(code, verb, message, ...)                                                           \
    (output_message(verb, advise(message), ##__VA_ARGS__), (code))

/* Prints @value and releases it; NULL counts as a failure. Returns CLI_OK or CLI_FAILED. */
int output_json(FILE *file, json_t *value);

/* Prints the last message as the JSON of a refused request, unless the verb has printed JSON already. */
void output_refusal_as_json(void);
