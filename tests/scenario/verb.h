#pragma once
/* The verbs of a script, and the helpers that parse their arguments. */
#include "play.h"

#define WORDS_MAX 2048 /* a list of as many members as there can be */

/* Plays one line and prints its output, indented by two spaces. Returns 0, or -EINVAL with
 * *@ret_error. */
int verb_play_line(struct play *play, const char *line, const char **ret_error);

/* Returns -EINVAL and sets *@ret_error to @message, a one-line message for the script's author. */
int verb_error(const char *message, const char **ret_error);
/* Returns the index of @word in a list that ends with NULL, or -1. */
int verb_choose(const char *word, const char *const *list);
/* Parses "key=value" words as a trace line of that type. */
int verb_parse(const char *type, char *words[], unsigned count, struct trace_event *ret,
               const char **ret_error);
/* Like verb_parse(), but keeps the fields of @t that are not named. */
int verb_parse_over(struct trace_event *t, const char *type, char *words[], unsigned count,
                    const char **ret_error);
/* TIME [slow=TIME] */
int verb_times(char *words[], unsigned count, uint64_t *ret_fast_ns, uint64_t *ret_slow_ns);

/* The verbs that set up the world (verb_setup.c). They return 0, or -EINVAL with *@ret_error. */
int verb_config(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_start(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_row(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_server(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_node(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_controller(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_hooks(struct play *p, char *words[], unsigned count, const char **ret_error);
int verb_wait(struct play *p, char *words[], unsigned count, const char **ret_error);
