#pragma once
/*
 * What a daemon has inherited from its start: environment, directory, umask and resource limits. A start
 * under the lease gets those of a hook instead. The values of variables may be secrets: never print them.
 */
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>

#include "config/config.h"

#define START_CONTEXT_ENVIRONMENT_SIZE (128 * 1024)

struct start_context {
    uid_t uid;
    mode_t umask;
    struct rlimit limits[RLIM_NLIMITS];
    char directory[PATH_MAX];
    bool has_environment; /* false: it is too large, or the daemon has overwritten it with its title */
    char environment[START_CONTEXT_ENVIRONMENT_SIZE]; /* an empty entry ends it */
};

/* 0 or a negative errno. */
int start_context_read(pid_t pid, struct start_context *ret);

/*
 * Writes a warning with its remedy for each difference that can matter, and for each unknown. Returns their
 * number. @service has the lines of `systemctl show` for the sidecar's unit.
 */
unsigned start_context_compare(const struct start_context *context, const struct config *config,
                               const char *service, FILE *out);

/* The record in run_dir, which only this user can read. It lasts until the next boot. */
int start_context_save(const char *run_dir, const struct start_context *context);
void start_context_forget(const char *run_dir);

/* False: @uid has no record. R32: another user's process must not choose the environment of a script. */
bool start_context_load(const char *run_dir, uid_t uid, struct start_context *ret);

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @entry
#define START_CONTEXT_FOREACH(entry, context)                                                                \
    for (const char *entry = (context)->environment; *(entry); (entry) += strlen(entry) + 1)
// NOLINTEND(bugprone-macro-parentheses)
