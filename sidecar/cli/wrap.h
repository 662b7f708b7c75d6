#pragma once
/* Breaks a line for a terminal, so that the commands in it can still be pasted. Pure. */
#include <stddef.h>
#include <stdio.h>

/*
 * Writes @line, which has no newline, in lines of @width columns. Later lines are indented to its last
 * column or its label. A command stays in one piece; one that is too long continues after a backslash. A
 * word is never split, and nothing is left out.
 */
void wrap_line(FILE *file, const char *line, size_t width);

/* The length of the shell command that begins at @text, without the words of prose after it. 0: none. */
size_t wrap_command_length(const char *text);
