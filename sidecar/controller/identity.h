#pragma once
/*
 * The *identity* of a daemon: what its main process runs, and as whom (R32.10). A member records that of its
 * own start, and that of the last holder. So a host knows the daemon before it has led.
 *
 * As text it is "USER NAME FILE PATH ARGUMENTS WRITER". Version 0.5.0 writes and reads the first three words.
 *
 * Any process, any thread. The functions can block on a process that hangs in the kernel.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "util/problem.h"

#define IDENTITY_TEXT_SIZE   160
#define IDENTITY_MIN_AGE_MS  2000
#define IDENTITY_OWN_FILE    "identity" /* in run_dir */
#define IDENTITY_HOLDER_FILE "identity.holder"

enum identity_writer { IDENTITY_WRITER_UNKNOWN, IDENTITY_WRITER_ROOT, IDENTITY_WRITER_USER };

struct identity {
    char user[64];
    char name[20]; /* the process can change it, so it proves nothing */
    char file[64]; /* the last part of the executable's path */
    /* Digests; 0: unknown. They are short, because the arguments can hold a password. */
    uint32_t path, arguments;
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

void identity_format(const struct identity *identity, char ret[IDENTITY_TEXT_SIZE]);
bool identity_parse(const char *text, struct identity *ret);

/* The identities in @run_dir, the own one first, and @holder_text, which may be empty. */
struct identities identity_load_known(const char *run_dir, const char *holder_text);

/*
 * Records the daemon's main @process (a pidref). In its first minute the record follows it: a daemon may
 * still change its user or title. Before IDENTITY_MIN_AGE_MS it may be the shell of a start that fails. Then
 * it replaces no known identity, and its record has no program.
 */
void identity_learn(const char *run_dir, uint64_t process, uint64_t age_ms, enum identity_writer writer);
bool identity_has_program(const struct identity *identity);

/* "process 7 (appd, user app), started by the unit cron.service". Returns @ret. */
const char *identity_describe(pid_t pid, const struct identity *identity, char ret[PROBLEM_TEXT_SIZE]);
