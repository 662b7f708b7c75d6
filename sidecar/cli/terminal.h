#pragma once
/*
 * Adapts what the verbs print to the person who reads it. The verbs print plain lines, and many of their
 * texts come from the database or the sidecar. So this is a filter on stdout and stderr.
 *
 * On a terminal it wraps long lines, and colours their levels. It also names the lease in each advised
 * command that would not find it otherwise.
 */
#include <stdbool.h>
#include <stddef.h>

/* Begins to filter. @verb_length: of the words at @text, if they are a verb that takes a lease; else 0. */
void terminal_init(size_t (*verb_length)(const char *text));

/* The configuration that advised commands must use. */
void terminal_set_config(const char *path);

/* While @quoting, the lines have texts of users. A command in them is no advice, and stays as it is. */
void terminal_quote(bool quoting);

/* From now on stdout has data, such as JSON, SQL or a diff. It passes unchanged. */
void terminal_pass_stdout(void);

/* For the sidecar: its log has one line for each event. */
void terminal_end(void);

/* Does stdout go to a terminal? In a child of --all, that is the parent's stdout. */
bool terminal_is_stdout(void);

/* Copies what a child has filtered already to STDOUT_FILENO or STDERR_FILENO. */
void terminal_copy(int from_fd, int to_fd);

/* Asks on stderr, and reads a line from stdin. Only "y" and "yes" confirm. */
bool terminal_confirm(const char *question);
