#pragma once
/*
 * Hashes the controller's files, to compare them between members. The hash is 48 bits of SHA-256. It leaves
 * out ignored lines. The type of line end and a missing final newline make no difference.
 *
 * A path may also be a directory or a pattern ("/etc/cmon.d/" followed by "*.cnf"). Then one hash covers the
 * names and contents of all its files.
 *
 * The digest is one line, sorted by path: "/etc/cmon.cnf:0123456789ab,/etc/x:missing".
 * database/sql/file_drift.h compares two digests.
 *
 * Thread: any that may block, because a disk can hang.
 */
#include <stddef.h>

#define DRIFT_FILES_MAX           8
#define DRIFT_IGNORE_PATTERNS_MAX 16
#define DRIFT_MATCHES_MAX         1000       /* files under one path that is a pattern or a directory */
#define DRIFT_FILE_SIZE_MAX       (1u << 20) /* of a file: a bigger one is not compared */
#define DRIFT_DIGEST_MAX          1023
#define DRIFT_ENTRY_OVERHEAD      14 /* bytes of an entry in addition to its path */

/* The digest until the files are first read. */
#define DRIFT_UNREAD "?"

/*
 * The prefix for the hash of a directory that holds a synced path. It is compared only with another such
 * hash, because a member that syncs other paths hashes other files.
 */
#define DRIFT_PARTIAL "~"

struct drift;

/* 0, -ENOMEM or -EINVAL (a pattern). Paths and patterns are copied. */
int drift_new(const char *const *paths, size_t path_count, const char *const *patterns, size_t pattern_count,
              struct drift **ret);
struct drift *drift_free(struct drift *drift);

/*
 * Leaves the synced @path out of the digest. It differs between members by design, because a follower gets
 * the files only when it starts to lead (R18). 0 or -ENOMEM.
 */
int drift_skip_synced(struct drift *drift, const char *path);

void drift_compute_digest(const struct drift *drift, char ret_digest[DRIFT_DIGEST_MAX + 1]);

/* True if @path has wildcards and no file has exactly that name. */
bool drift_is_glob(const char *path);
