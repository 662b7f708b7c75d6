#pragma once
/*
 * A search through all processes of the host. It is the last resort for processes that nothing tracks.
 *
 * A search skips zombies, the caller, and processes that this user may not inspect. A search for tags can
 * hang if a process hangs in the kernel, so the event loop may only search by session.
 */
#include <stddef.h>
#include <sys/types.h>

struct scan {
    const char *const *env_tags; /* "NAME=value", ended by NULL: the environment has all of them */
    /* "NAME=value" or NULL. A process may lack this variable, but must not have another value for it. */
    const char *optional_env_tag;
    /* Used without env_tags: the name of the process. Only the first 15 characters are compared. */
    const char *name;
    pid_t session; /* used without env_tags and name: the process is in this session */
};

typedef void (*scan_fn)(pid_t pid, void *userdata);

/* Calls @found, if given, for each match. Returns their number, or a negative errno if it is incomplete. */
int scan_each(const struct scan *scan, scan_fn found, void *userdata);

/* Writes the pids into @ret, separated by spaces. 0, or a negative errno: @ret is then meaningless. */
int scan_format_pids(const struct scan *scan, char *ret, size_t size);

/* SIGKILLs the matches, in a bounded number of passes. */
void scan_kill(const struct scan *scan);
