#pragma once
/* Small files: read whole and bounded, replaced atomically. 0 or negative errno. See also unreadable.h. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/types.h>
#include <stdint.h>

/* Writes "@dir/@name", and returns @ret. */
const char *fsio_join(const char *dir, const char *name, char ret[PATH_MAX]);

/* The same, in memory that lasts until the end of the enclosing block. */
#define FSIO_PATH(dir, name) fsio_join(dir, name, (char[PATH_MAX]){""})

bool fsio_exists(const char *path);

/* glob() for @path followed by @pattern. Only @pattern has wildcards. Returns what glob() returns. */
int fsio_glob(const char *path, const char *pattern, int flags, glob_t *ret);

/* The errno of fsio_read() and fsio_fopen() for a FIFO without a writer. A pipe with a writer is read. */
#define FSIO_NO_WRITER EPIPE

/* Like strerror(), but it knows that one. */
const char *fsio_strerror(int error);

/* For a path that a library will open, and where it would hang. This does not wait for a writer. */
bool fsio_lacks_writer(const char *path);

/* Like fopen() for reading, for a path that a user names. */
FILE *fsio_fopen(const char *path);

/* Reads at most size-1 bytes and ends them with NUL; -EFBIG when the file holds more. */
int fsio_read(const char *path, char *buf, size_t size, size_t *ret_length);

/* The same, but a longer file is cut. False: it cannot be read. */
bool fsio_read_beginning(const char *path, char *buf, size_t size);

/* The last bytes of a regular file, such as a log. Returns their number, or -1 and an empty text. */
ssize_t fsio_read_end(const char *path, char *ret, size_t size);

/*
 * Writes @path.tmp, renames it over @path. With @durable both the file and its directory are synced before
 * this returns, so that after a power cut the old or the new content is there, never a mixture.
 */
int fsio_replace(const char *path, const char *text, size_t length, unsigned mode, bool durable);

/* Like fsio_replace() without a sync, for a formatted text of less than 1 KB. */
[[gnu::format(printf, 3, 4)]] int fsio_replace_printf(const char *path, unsigned mode, const char *format,
                                                      ...);

/*
 * Overwrites a file of exactly @length bytes; any other size gives -EFBIG. Does not sync. Use it for less
 * than one disk sector: a power cut then leaves either the old or the new content.
 */
int fsio_overwrite_in_place(const char *path, const char *text, size_t length);

int fsio_write_all(int fd, const char *text, size_t length);

/* Writes @value to a file of the kernel, in /proc or a cgroup. */
int fsio_write_kernel_file(const char *path, const char *value);

/* Removes the files in the directory @path, as far as possible. */
void fsio_empty_dir(const char *path);

/* Creates @path and its missing parents, and syncs each directory that got a new entry. */
int fsio_mkdir_p(const char *path, unsigned mode);

/* The same, open to all users whatever the umask is. No other thread may make files meanwhile. */
int fsio_mkdir_public(const char *path);

/* Opens the file behind @fd again, close-on-exec. Returns the new descriptor, or a negative errno. */
int fsio_reopen_read_only(int fd);

/*
 * Could the file @path be opened for writing, or be made with its directories? Changes nothing. A negative
 * errno if it surely could not, else 0.
 */
int fsio_check_writable(const char *path);

/* Makes the name @path durable. 0 or a negative errno. */
int fsio_sync_parent(const char *path);

/*
 * Is @fd a regular file that no user but root and ours can read or change, also through an ACL? 1, 0, or a
 * negative errno, which is also left in errno.
 */
int fsio_is_private(int fd);

/* The same, but its owner may be any user, and nobody else has access. */
int fsio_is_private_to_owner(int fd);

/* Does another process hold a POSIX write lock on @path? It takes no lock, so it disturbs no such process. */
bool fsio_is_locked(const char *path);

/* Changes when one of these files or directories is modified, created or removed. */
uint64_t fsio_fingerprint(const char *const paths[], size_t count);
