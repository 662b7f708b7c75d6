#pragma once
/*
 * Whose process does the controller's pid file name (R32)? The file may be stale, and the controller's user
 * can write any number into it, or replace it with a link.
 *
 * Any process, any thread. The functions can block on a file system, or on a name service
 * (controller/proc/user.h).
 */
#include <stdint.h>

#include "controller/identity.h"

/* With the slash at its end. Needs util/format.h. */
#define PID_FILE_DIRECTORY(path) FORMAT(PATH_MAX, "%.*s", (int)(basename(path) - (path)), path)

enum pid_owner {
    PID_NONE,     /* there is no file, or its process has ended */
    PID_FOREIGN,  /* the file is stale, and another process has its number */
    PID_TRACKED,  /* the promote hook has started it */
    PID_COPY,     /* a copy of the controller outside our trees. Only this one may get a signal */
    PID_PROBABLE, /* probably a copy. Only the user's own scripts may stop it */
    PID_UNKNOWN,
};

/* How a process compares with the daemon's identity. */
enum pid_program {
    PID_PROGRAM_UNKNOWN, /* no host has started the daemon yet */
    PID_PROGRAM_OTHER,
    PID_PROGRAM_SIMILAR, /* a similar name, or a process that may still exec() the daemon */
    PID_PROGRAM_VERSION, /* probably another version of the executable, or one that we cannot read */
    PID_PROGRAM_SAME,    /* the same executable */
};

/* What is known of a live process outside our trees. */
struct pid_evidence {
    enum pid_program program;
    bool user_fits;
    bool start_fits; /* the process started before the pid file was written */
    bool is_root, same_arguments, same_name;
    bool file_fits; /* each user who can write the pid file could signal the process */
    /* The user's scripts may act on the pid file: file_fits, or its writer is the user who runs them. */
    bool scripts_may_use;
};

/* Decides from @evidence whose process it is. Pure. */
enum pid_owner pid_file_classify(struct pid_evidence evidence);

struct pid_file {
    enum pid_owner owner;
    uint64_t process; /* pidref; 0: none lives */
    bool removable;   /* the file exists, and holds nothing but a pid, or is empty */
    int error;        /* why the file or its process could not be read; else 0 */
    enum identity_writer writer;
    struct pid_evidence evidence;
    struct identity identity; /* of a process outside our trees */
};

/*
 * @run_as and @holder_identity may be empty. The process is compared with @holder_identity, and with the
 * identities that are recorded in @run_dir.
 */
struct pid_file pid_file_probe(const char *path, const char *run_as, const char *run_dir,
                               const char *holder_identity);

/*
 * Removes or empties a stale file. Root refuses if a user's link on the path leads into a directory of
 * another owner. 0 or a negative errno.
 */
int pid_file_remove(const char *path);

/* As identity_describe(). */
const char *pid_file_describe(const struct pid_file *file, char ret[PROBLEM_TEXT_SIZE]);

/* Why a PID_PROBABLE or PID_UNKNOWN gets no signal, and what to do. */
void pid_file_explain(const struct pid_file *file, const char *path, struct problem *ret);
