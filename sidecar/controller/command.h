#pragma once
/*
 * The state files of the command that hooks/process has started. The command's processes form one tree
 * (proc/tree.h); a directory of hooks can start more trees. Release 0.7.0, and users' copies of the
 * hook, use the same files in run_dir.
 */
#include <limits.h>

#include "controller/proc/tree.h"
#include "controller/scan.h"
#include "controller/state.h"

struct command {
    const char *run_dir, *state_dir, *lease, *member;
    const char *cgroup; /* only for the hook; empty: none */
    bool scan_rogue;    /* also search for a command that was started by hand (R13) */
};

/* Reads the GALERA_LEASE_* variables that each hook gets. A missing variable gives an empty text. */
struct command command_from_environment(void);

struct command_start {
    uint64_t first_pidref; /* pidref of the process that promote started; 0: none */
    bool supervised;       /* also true after the stop */
    /* With TREE_NONE or TREE_LOST, only a search (scan.h) can tell which processes are left. */
    enum tree_state state;
    struct tree tree;
};

struct command_start command_read_start(const char *run_dir);

/* @part is the number of the command's tree, or -1. @log may be empty. Returns 0 or a negative errno. */
int command_record_start(const char *run_dir, uint64_t first, int part, const char *log);

/* Records that no process of the command is left, so that later checks need not search for one. */
void command_record_stop(const char *run_dir);

/* The log of the last start, or else the default one. */
void command_read_log_path(const char *run_dir, char *ret, size_t size);

/* Gives the path of the log, once for each start. */
bool command_take_log_path(const char *run_dir, char ret_log[PATH_MAX]);

/* The id of the command's session, as from setsid(); 0 if that session is known to be empty. */
pid_t command_session(const struct command_start *start);

/*
 * Must a hook with this @role and @reason search for a rogue controller: one that no sidecar has started
 * (R13)? Any other controller needs no search, because its supervisors track it.
 */
bool command_rogue_possible(const char *role, const char *reason);

struct command_env_tags {
    char lease[256], member[256], optional_env_tag[PATH_MAX];
    const char *all[4];
};

/*
 * Builds a search for the command's processes by their tags: the GALERA_LEASE_* variables that they inherit.
 * The result points into @storage.
 */
struct scan command_make_scan(const struct command *command, struct command_env_tags *storage);

/*
 * Shortcuts that spare a routine check the run of the check hook. False means unknown: run the hook. They can
 * block while they search for a rogue controller.
 */
bool command_known_running(const struct command *command);
bool command_known_stopped(const struct command *command);
