/* Reads one file or one directory, although another user could replace it at any moment. */
#include <errno.h>

#include "optional/files/disk/internal.h"
#include "util/cleanup.h"
#include "util/format.h"

#define NAMES_MAX 500000 /* entries in one directory, including those excluded from sync */

/* ------------------------------------------------------------------ files */

/*
 * Can the users who write to @folder read the file @st themselves? The file's group rights count only if that
 * group is the only other writer: the owner of a directory need not be in its group.
 */
static bool readable_by_users_of(const struct folder *folder, const struct statx *st)
{
    bool only_group = disk_is_ours(&folder->st) && !(folder->st.stx_mode & S_IWOTH);

    return (st->stx_mode & S_IROTH) || (st->stx_uid != 0 && st->stx_uid == folder->st.stx_uid) ||
           (only_group && (st->stx_mode & S_IRGRP) && st->stx_gid == folder->st.stx_gid);
}

bool disk_may_read(const struct folder *folder, const struct statx *st)
{
    return st->stx_nlink <= 1 || folder_trusted(folder) || readable_by_users_of(folder, st);
}

/*
 * Is @fd still the file @name, with no other link? A user could hard-link a secret file, and remove that link
 * just after we open it. The link count would then be 1, and the file would pass disk_may_read().
 */
static bool is_still_linked(const struct folder *folder, const char *name, int fd, const struct statx *st)
{
    char path[2 * PATH_MAX];
    struct statx now;
    ssize_t length = readlink(FORMAT(32, "/proc/self/fd/%d", fd), path, sizeof path - 1);

    if (length > 0) {
        path[length] = '\0'; /* the name differs if the link was removed: " (deleted)" follows it */
        if (strcmp(basename(path), name) != 0)
            return false;
    }
    return disk_stat(folder->fd, name, &now) == 0 && now.stx_ino == st->stx_ino && now.stx_nlink == 1;
}

int disk_open_entry(const struct folder *folder, const char *name, unsigned type, struct statx *ret_st)
{
    /* O_PATH neither waits for the writer of a FIFO nor opens a device. */
    _cleanup_(closep) int fd = openat(folder->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    int r = fd < 0 ? -errno : disk_stat(fd, "", ret_st);

    if (r < 0)
        return r;
    return (ret_st->stx_mode & S_IFMT) == type ? steal_fd(&fd) : -ESTALE;
}

int disk_open_file(const struct folder *folder, const char *name, struct statx *ret_st)
{
    _cleanup_(closep) int fd = disk_open_entry(folder, name, S_IFREG, ret_st);

    if (fd < 0)
        return fd;
    if (!disk_may_read(folder, ret_st))
        return DISK_HARD_LINK;
    if (ret_st->stx_nlink <= 1 && !folder_trusted(folder) && !readable_by_users_of(folder, ret_st) &&
        !is_still_linked(folder, name, fd, ret_st))
        return -ESTALE;

    /* O_NONBLOCK: open() would otherwise wait if the file's owner has set F_SETLEASE on it. */
    int r = open(FORMAT(32, "/proc/self/fd/%d", fd), O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (r >= 0)
        return r;
    /* ENOENT here means that /proc is missing. The caller must not think that the file was removed. */
    return errno == ENOENT ? DISK_NO_PROC : -errno;
}

ssize_t disk_read_fully(int fd, uint8_t *buffer, size_t size)
{
    size_t done = 0;

    while (done < size) {
        ssize_t n = read(fd, buffer + done, size - done);

        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return -errno;
        done += n > 0 ? (size_t)n : 0;
    }
    return (ssize_t)done;
}

void blob_deinit(struct blob *blob)
{
    free(blob->data);
    *blob = (struct blob){};
}

int disk_tree_read(struct disk_tree *tree, const char *path, size_t size_max, struct blob *ret,
                   struct statx *ret_st)
{
    const struct folder *folder;
    const char *name;
    int r = disk_tree_enter(tree, path, &folder, &name);
    _cleanup_(closep) int fd = r < 0 ? r : disk_open_file(folder, name, ret_st);

    if (fd < 0)
        return fd;
    if (ret_st->stx_size > size_max)
        return -EFBIG;

    _cleanup_(freep) uint8_t *data = malloc(ret_st->stx_size + 1);
    ssize_t size = data ? disk_read_fully(fd, data, ret_st->stx_size) : -ENOMEM;

    if (size < 0)
        return (int)size;
    data[size] = '\0';
    *ret = (struct blob){.data = steal_ptr(data), .size = (size_t)size};
    return 0;
}

bool disk_split(const struct seal_key *key, const struct blob *blob, struct chunks *into,
                struct manifest_entry *file)
{
    file->size = blob->size;
    file->chunk_count = manifest_chunk_count(blob->size);
    file->chunks = sync_array(file->chunk_count, sizeof *file->chunks);
    for (size_t i = 0; file->chunks && i < file->chunk_count; i++) {
        const uint8_t *data = blob->data + i * MANIFEST_CHUNK_SIZE;
        size_t size = manifest_chunk_size(file, i);

        if (!seal_name_chunk(key, data, size, &file->chunks[i]) ||
            !chunks_add(into, &file->chunks[i], data, size))
            return false;
    }
    return file->chunks != NULL;
}

bool disk_assemble(const struct chunks *chunks, const struct manifest_entry *file, struct blob *ret)
{
    *ret = (struct blob){.data = calloc(file->size + 1, 1), .size = file->size};
    for (size_t i = 0; ret->data && i < file->chunk_count; i++) {
        const struct chunk *chunk = chunks_find(chunks, &file->chunks[i]);

        if (!chunk || !chunk->data || chunk->size != manifest_chunk_size(file, i))
            return false;
        memcpy(ret->data + i * MANIFEST_CHUNK_SIZE, chunk->data, chunk->size);
    }
    return ret->data != NULL;
}

/* ------------------------------------------------------------------ directories */

void names_deinit(struct names *names)
{
    for (size_t i = 0; i < names->count; i++)
        free(names->items[i]);
    free(names->items);
    *names = (struct names){};
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int names_read(int fd, struct names *ret)
{
    _cleanup_(closep) int own = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    _cleanup_(closedirp) DIR *directory = own < 0 ? NULL : fdopendir(own);
    const struct dirent *item;

    if (!directory)
        return -errno;
    steal_fd(&own);
    for (errno = 0; (item = readdir(directory)); errno = 0) {
        if (strcmp(item->d_name, ".") == 0 || strcmp(item->d_name, "..") == 0)
            continue;
        if (ret->count == NAMES_MAX)
            return -E2BIG;
        if (!sync_grow(&ret->items, ret->count, sizeof *ret->items) ||
            !(ret->items[ret->count] = strdup(item->d_name)))
            return -ENOMEM;
        ret->count++;
    }
    if (errno != 0)
        return -errno;
    if (ret->count > 1)
        qsort(ret->items, ret->count, sizeof *ret->items, compare_names);
    return 0;
}
