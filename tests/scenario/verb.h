#pragma once
/* The verbs of a script, and the helpers that parse their arguments. */
#include "play.h"

#define WORDS_MAX 2048 /* a list of as many members as there can be */

/* Returns -EINVAL and sets *@ret_error to @what, a one-line message for the script's author. */
int verb_error(const char *what, const char **ret_error);
/* @word's place in a list that ends with NULL, or -1. */
int verb_choose(const char *word, const char *const *list);
/* "key=value" words of a trace line of that type, read with the trace's own parser. */
int verb_parse(const char *type, char *words[], unsigned count, struct trace_event *ret,
               const char **ret_error);
/* Like verb_parse(), but keeps the fields of @t that are not named. */
int verb_parse_over(struct trace_event *t, const char *type, char *words[], unsigned count,
                    const char **ret_error);
/* TIME [slow=TIME] */
int verb_times(char *words[], unsigned count, uint64_t *ret_fast_ns, uint64_t *ret_slow_ns);

/* What the world is like (verb_setup.c). 0, or -EINVAL with *@ret_error. */
int verb_config(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_start(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_row(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_server(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_node(struct play *p, char *words[], unsigned count, const char **what);
int verb_controller(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_hooks(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_wait(struct play *p, char *words[], unsigned count, const char **ret_error);
