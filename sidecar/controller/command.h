#pragma once
/*
 * The command that hooks/process has started. It is one tree of the process driver; a directory of hooks can
 * start more. Earlier versions and copies of their hook use the same files in run_dir.
 */
#include <limits.h>
#include <stdbool.h>

#include "controller/proc/tree.h"
#include "controller/scan.h"
#include "controller/state.h"

/* "BOOT PID START PART". PART is the tree's number, empty without a supervisor, or "none" after the stop. */
#define COMMAND_STARTED_FILE "process.started"
/* Names the command's log, until a hook stops the command or reports its end. */
#define COMMAND_UNREPORTED_LOG_FILE "process.output"
/* Names the log for as long as run_dir lasts, for `check`. */
#define COMMAND_LOG_PATH_FILE "process.log"

struct command {
    const char *run_dir, *state_dir, *lease, *member;
    const char *cgroup; /* only for the hook; empty: none */
    bool scan_rogue;    /* also search for a command that was started by hand (R13) */
};

/* From the variables of the hook contract. A missing variable gives an empty text. */
struct command command_from_environment(void);

struct command_start {
    uint64_t first_pidref; /* pidref of the process that promote started; 0: none */
    bool supervised;       /* also true after the stop */
    enum tree_state state; /* TREE_NONE, TREE_LOST: only a search can tell what is left */
    struct tree tree;
};

struct command_start command_read_start(const char *run_dir);

/* @part is the number of the command's tree, or -1. @log may be empty. Returns 0 or a negative errno. */
int command_record_start(const char *run_dir, uint64_t first, int part, const char *log);

/* Nothing is left, so later checks need no search. */
void command_record_stop(const char *run_dir);

/* Gives the path of the log, once for each start. */
bool command_take_log_path(const char *run_dir, char ret_log[PATH_MAX]);

/* The session that promote began; 0 if it is known to be empty. */
pid_t command_session(const struct command_start *start);

/* The supervisors know every controller except a rogue. Is one possible in this role? */
bool command_rogue_possible(const char *role, const char *reason);

struct command_env_tags {
    char lease[256], member[256], optional_env_tag[PATH_MAX];
    const char *all[4];
};

/* The search for the tags in the command's environment. The result points into @storage. */
struct scan command_make_scan(const struct command *command, struct command_env_tags *storage);

/* For routine checks. False: only the check hook can tell. A search for a rogue can block. */
bool command_known_running(const struct command *command);
bool command_known_stopped(const struct command *command);
