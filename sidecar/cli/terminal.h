#pragma once
/* On a terminal, a filter on stdout and stderr wraps long lines, and colours their levels. No word changes.
 */

void terminal_init(void);

/* From now on stdout has data, such as JSON, SQL or a diff. It passes unchanged. */
void terminal_pass_stdout(void);

/* Removes the filter. The sidecar calls this, because its log must keep each event on one line. */
void terminal_end(void);

/* Does stdout go to a terminal? In a child of --all, that is the parent's stdout. */
bool terminal_is_stdout(void);

/* Copies what a child has filtered already to STDOUT_FILENO or STDERR_FILENO. */
void terminal_copy(int from_fd, int to_fd);

/* Asks on stderr, and reads a line from stdin. Only "y" and "yes" confirm. */
bool terminal_confirm(const char *question);

/* May we ask the user a question? Not without a terminal, and not with --yes, --dry-run or --json. */
struct cli_options;
bool terminal_may_ask(const struct cli_options *options);
