#pragma once
/*
 * Where the controller's output goes (R9.11). The file controller.log in run_dir has the newest output, and
 * only the sidecar's user can read it. Under systemd the journal gets the output, too.
 *
 * The outer supervisor (guardian/supervise.h) writes both, so the output does not depend on a sidecar.
 * Nothing here waits for the journal, and output that cannot be written is dropped.
 */
#include <stddef.h>
#include <stdint.h>

#include "controller/proc/tree.h"

#define CONTROLLER_LOG_MAX_BYTES (1 << 20) /* and at most a quarter of the space that is left in run_dir */

/*
 * The journal has one rate limit for the sidecar's whole unit. This is its base value, which it multiplies by
 * three or more. So the controller cannot displace the sidecar's own lines.
 */
#define CONTROLLER_LOG_JOURNAL_LINES     10000
#define CONTROLLER_LOG_JOURNAL_WINDOW_NS (30 * NS_PER_S)

/* For the launcher of a promote hook: the journal's socket for streams. Hooks do not get it. */
#define CONTROLLER_LOG_JOURNAL_VARIABLE "GALERA_LEASE_JOURNAL"

/* The outer supervisor reads a pipe at this descriptor: see controller_log_open(). */
#define CONTROLLER_LOG_FD 9

/* The caller sets the first three fields, and journal_fd to -1. */
struct controller_log {
    const char *run_dir, *lease;
    const char *journal_socket; /* NULL: only the file is written */
    int journal_fd;
    uint64_t window_end_ns;
    unsigned window_lines;
    bool has_gap; /* the journal has missed output, and has not been told */
};

void controller_log_write(struct controller_log *log, const char *text, size_t length);

/* Makes an existing file private, and cuts it to the limit. */
void controller_log_restrict(const char *run_dir);

/*
 * A descriptor for the output of a command that starts in @tree. The hook's own stdout would not do: until
 * the hook has ended, that goes to the sidecar's log. It is the file itself if no supervisor reads a pipe: in
 * a run by hand, or in an upgrade before the sidecar has restarted. -1 on failure.
 */
int controller_log_open(const char *run_dir, const struct tree *tree);
