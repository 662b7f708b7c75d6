#pragma once
/*
 * The *identity* of a daemon: what its main process runs, and as whom (R32.10). A member records two
 * identities: that of the daemon which it has started, and the one that the last holder of the lease has
 * published. So even a host that has never led can recognise the daemon.
 *
 * As text it is "USER NAME FILE PATH ARGUMENTS WRITER DIRECTORY". A record that an earlier release has
 * left in run_dir may have only the first three or six words.
 *
 * Any process, any thread. The functions can block on a process that hangs in the kernel.
 */
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "util/problem.h"

#define IDENTITY_TEXT_SIZE  160
#define IDENTITY_MIN_AGE_MS 2000

enum identity_writer { IDENTITY_WRITER_UNKNOWN, IDENTITY_WRITER_ROOT, IDENTITY_WRITER_USER };

struct identity {
    char user[64];
    char name[20]; /* the process can change it, so it proves nothing */
    char file[55]; /* the last part of the executable's path */
    /*
     * Digests; 0: unknown. The arguments can hold a password, and a digest of 32 bits reveals little of it.
     */
    uint32_t path, arguments;
    uint32_t directory; /* the working directory; 0 also if no argument names a file relative to it */
    enum identity_writer writer; /* of the pid file */
    uid_t uid;                   /* not a part of the text */
};

struct identities {
    size_t count;
    struct identity list[3];
};

/* 0 or a negative errno. -ESRCH also for a thread, because threads and processes share their numbers. */
int identity_read(pid_t pid, struct identity *ret);

/* These read only a part, which is much cheaper. They return as above. */
int identity_read_executable(pid_t pid, struct identity *ret); /* file and path */
int identity_read_arguments(pid_t pid, struct identity *ret);

/* The digests of a @path as in struct identity, and of the working directory of @pid; 0: it cannot be read.
 */
uint32_t identity_digest(const char *path);
uint32_t identity_read_directory(pid_t pid);

void identity_format(const struct identity *identity, char ret[IDENTITY_TEXT_SIZE]);
bool identity_parse(const char *text, struct identity *ret);

/*
 * Returns the identities that exist, in this order: this host's and the last holder's from @run_dir, and the
 * one in @holder_text, which may be empty.
 */
struct identities identity_load_known(const char *run_dir, const char *holder_text);

/*
 * Records the identity of the daemon's main @process (a pidref). During the first minute of the process, each
 * call updates the record, because a daemon may still change its user or title.
 *
 * A process younger than IDENTITY_MIN_AGE_MS may be only the shell of a start that will fail. It is recorded
 * only if no identity is known, and without its executable and arguments.
 */
void identity_record(const char *run_dir, uint64_t process, uint64_t age_ms, enum identity_writer writer);
void identity_record_command(const char *run_dir); /* the same for controller_command, if it runs */
bool identity_has_program(const struct identity *identity);

/* "process 7 (appd, user app), started by the unit cron.service". Returns @ret. */
const char *identity_describe(pid_t pid, const struct identity *identity, char ret[PROBLEM_TEXT_SIZE]);
