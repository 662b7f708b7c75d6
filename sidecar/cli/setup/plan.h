#pragma once
/*
 * The changes that enable or disable will make, in their order. A verb reads the state, adds a step for each
 * difference, and then runs the plan. Nothing changes before that. A dry run prints the same lines.
 *
 * On a terminal, a real run prints only its progress, so that the result is easy to find.
 */
#include <jansson.h>
#include <stddef.h>

#include "cli/session.h"
#include "controller/systemd/unit_set.h"
#include "util/subprocess.h"

/* Each file that we write begins with this. A plan overwrites and removes no other file. */
#define PLAN_FILE_HEADER "# Written by galera-lease "

#define PLAN_UNKNOWN_TEXT "the state of this host is unknown, so no further step was taken"

/* Returns CLI_OK, or an exit code after a message on stderr. Any other result also ends the plan. */
typedef int (*plan_fn)(void *context);

/* Begins as zero. */
struct plan {
    struct plan_step *steps;
    size_t count;
    bool refused;  /* a step could not be planned, and stderr says why */
    json_t *lines; /* if it is set, this array gets each line that plan_run() prints */
};

void plan_deinit(struct plan *plan);

[[gnu::format(printf, 4, 5)]] void plan_call(struct plan *plan, plan_fn fn, void *context, const char *format,
                                             ...);

/* What a terminal shows for the step that was added last: "starting the sidecar". @text must be a literal. */
void plan_set_progress(struct plan *plan, const char *text);

/* The step that runs the verb init through @fn. */
void plan_init_schema(struct plan *plan, plan_fn fn, void *context);

/* A step that is not printed, and does not count as a change: a check, a wait, or a record in run_dir. */
void plan_call_quietly(struct plan *plan, plan_fn fn, void *context);

/* The same for a function that cannot fail. @path must outlive the plan. */
void plan_call_with_path(struct plan *plan, void (*fn)(const char *path), const char *path);

#define PLAN_ARGUMENTS_MAX (1 + UNIT_SET_MAX) /* of systemctl: a verb, and all units */

/* @arguments: as from ARGV(). They are copied. */
void plan_systemctl(struct plan *plan, const char *const arguments[]);

/* These add no step if the file is already as wanted. True: they have added one. */
bool plan_write(struct plan *plan, const char *path, const char *text);
bool plan_remove(struct plan *plan, const char *path); /* also its directory, if that is empty then */

bool plan_has_changes(const struct plan *plan);

/* Prints each step, and applies it unless @dry_run. Returns CLI_OK, or the result of the step that ends it.
 */
int plan_run(const struct plan *plan, bool dry_run);

/* On a terminal, sets the result apart from the progress. */
void plan_begin_result(void);

/* For use in a step. CLI_OK, or CLI_FAILED after a line on stderr. */
int plan_systemctl_now(const char *const arguments[]);

/* ---------------------------------------------------------------- --json */

/* --json of enable and disable. Their ordinary output, and that of their children, goes to stderr. */

/* @lines is for struct plan. */
typedef int (*plan_verb_fn)(struct session *session, json_t *lines);

/* Runs @verb, with or without --json. Returns its exit code. */
int plan_json_run_verb(struct session *session, plan_verb_fn verb);
