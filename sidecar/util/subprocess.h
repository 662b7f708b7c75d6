#pragma once
/* Runs a tool such as systemctl, and waits for it. Hooks are started by controller/proc/child.h. */
#include <stddef.h>

/*
 * @line is a program, searched in PATH, and its arguments, with blanks between them. No shell reads it. Both
 * functions return the waitpid() status, or a negative errno.
 */
int subprocess_run(const char *line);

/*
 * Reads the program's stdout, and drops its stderr. The environment is fixed, so the output does not depend
 * on the user. A program that is silent for @timeout_ms is killed: -ETIMEDOUT.
 */
int subprocess_capture(const char *line, int timeout_ms, char *ret_output, size_t size);

/* The same for stderr, and with arguments that may have blanks. */
int subprocess_capture_errors(const char *const argv[], int timeout_ms, char *ret_output, size_t size);

/* Like subprocess_capture(), for arguments that may have blanks. */
int subprocess_capture_words(const char *const argv[], int timeout_ms, char *ret_output, size_t size);
