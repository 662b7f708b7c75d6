#pragma once
/*
 * Finds the programs that a line for /bin/sh runs, also behind wrappers such as env, su or an interpreter. It
 * runs nothing, and expands no variable. Relative paths are resolved from "/", or from the line's last cd.
 * Can block on a file system.
 */
#include <stddef.h>

#include "util/shell_token.h"

#define SHELL_LINE_PROGRAMS_MAX 32
#define SHELL_LINE_WORD_SIZE    SHELL_TOKEN_SIZE

struct shell_program {
    char path[SHELL_LINE_WORD_SIZE]; /* absolute, or a bare name that is not in the PATH of hooks */
    bool is_wrapper;                 /* it only runs another program or a script */
    bool always_runs;                /* it is the first word of the line */
};

struct shell_line {
    size_t count;
    struct shell_program programs[SHELL_LINE_PROGRAMS_MAX];
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @p
#define SHELL_LINE_FOREACH(p, line)                                                                          \
    for (const struct shell_program *p = (line)->programs; (p) < (line)->programs + (line)->count; (p)++)
// NOLINTEND(bugprone-macro-parentheses)

void shell_line_parse(const char *text, struct shell_line *ret);

/* Is @path a wrapper or an interpreter? */
bool shell_line_is_wrapper(const char *path);

/* Is @path a common tool that scripts call? If one of those runs, that does not show the controller. */
bool shell_line_is_tool(const char *path);

/*
 * The next program that a script names by an absolute path, in any place: the daemon is often in a variable.
 * Skips wrappers and tools. NULL: there is no more.
 */
const char *shell_line_next_named_program(struct shell_token *script);
