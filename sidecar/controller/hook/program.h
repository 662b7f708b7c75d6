#pragma once
/*
 * Checks that the kernel can start a file. For a bad first line, the kernel only says "No such file or
 * directory".
 */
#include "util/problem.h"

#define PROGRAM_LINE_SIZE (256 + 1) /* what the kernel reads */

/* Reads the "#!" line. False: the file has none, or cannot be read. */
bool program_read_first_line(const char *path, char ret[PROGRAM_LINE_SIZE]);

/* Returns 0, or 1 with the problem and its remedy in @ret_reason. */
int program_check(const char *path, char *ret_reason, unsigned size);

/* The same only for a file with a "#!" line. It also looks for the program after /usr/bin/env. */
int program_check_interpreter(const char *path, char *ret_reason, unsigned size);

/* Returns 1 with @ret_reason for a shell script that has some Windows line endings. Else 0. */
int program_check_line_ends(const char *path, char *ret_reason, unsigned size);

/*
 * Would the kernel surely refuse to run this part of a hook? A symbolic link is checked only for the @first
 * part, because an earlier part may create its target. @what names the hook in the message.
 */
bool program_would_fail(const char *what, const char *path, bool first, struct problem *ret);
