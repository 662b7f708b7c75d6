#pragma once
/*
 * Whose process does the controller's pid file name (R32)? The file may be stale, and the controller's user
 * can write any number into it.
 *
 * An identity is three words: a process's user, its name, and the name of its program file. A member records
 * that of its own start, and that of the last holder. So a host knows the controller before it has led.
 *
 * Any process, any thread. The functions can block on a file system, and see proc/user.h.
 */
#include <stdbool.h>
#include <stdint.h>

#include "util/problem.h"

#define PID_FILE_IDENTITY_SIZE   160
#define PID_FILE_OWN_IDENTITY    "identity" /* in run_dir */
#define PID_FILE_HOLDER_IDENTITY "identity.holder"
#define PID_FILE_COPY_RECORD     "copy.record" /* record.h: a probable copy that is being stopped */

enum pid_owner {
    PID_NONE,     /* there is no file, or its process has ended */
    PID_FOREIGN,  /* the file is stale, and another process has its number */
    PID_TRACKED,  /* the promote hook has started it */
    PID_COPY,     /* a copy of the controller outside our trees. Only this one may get a signal */
    PID_PROBABLE, /* probably a copy. Only the user's own scripts may stop it */
    PID_UNKNOWN,
};

enum pid_program { PID_PROGRAM_UNKNOWN, PID_PROGRAM_OTHER, PID_PROGRAM_SIMILAR, PID_PROGRAM_SAME };

/* What is known of a live process outside our trees. */
struct pid_evidence {
    enum pid_program program; /* similar: it may be another version, or not have run exec() yet */
    bool user_fits;
    bool start_fits; /* it is not younger than the pid file */
};

/* Pure. */
enum pid_owner pid_file_judge(struct pid_evidence evidence);

struct pid_file {
    enum pid_owner owner;
    uint64_t process; /* pidref; 0: none lives */
    bool removable;   /* the file exists, and has at most a number */
    int error;        /* why the file or its process could not be read; else 0 */
    struct pid_evidence evidence;
    char identity[PID_FILE_IDENTITY_SIZE]; /* of a process outside our trees */
};

/* @run_as and @holder_identity may be empty. The latter counts beside those in @run_dir. */
struct pid_file pid_file_probe(const char *path, const char *run_as, const char *run_dir,
                               const char *holder_identity);

/* Records the identity of the controller's @process. */
void pid_file_learn(const char *run_dir, uint64_t process);

/* The same in its first minute only: a daemon may change its name or user after it has written the file. */
void pid_file_learn_if_young(const char *run_dir, uint64_t process);

/* "process 7 (appd, user app), started by the unit cron.service". Returns @ret. */
const char *pid_file_describe(const struct pid_file *file, char ret[PROBLEM_TEXT_SIZE]);

/* Why a PID_PROBABLE or PID_UNKNOWN gets no signal, and what to do. */
void pid_file_explain(const struct pid_file *file, const char *path, struct problem *ret);
