#pragma once
/*
 * Declarations shared by the files that implement disk.h. A function that returns an int gives a negative
 * errno on failure.
 */

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>

#include "optional/files/disk/disk.h"
#include "optional/files/manifest_internal.h"
#include "optional/files/problem.h"
#include "util/line_matcher.h"

#define DISK_TEMPORARY_PREFIX  ".galera-lease-tmp."
#define DISK_ASIDE_PREFIX      ".galera-lease-kept."
#define DISK_LOCKED            (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND)
#define DISK_BACKUPS           "backups" /* in our own directory */
#define DISK_UNFINISHED_BACKUP DISK_TEMPORARY_PREFIX "backup"
#define DISK_TEMPORARY_SIZE    (sizeof DISK_TEMPORARY_PREFIX + 16)

#define BASELINE_PATH(disk) FSIO_PATH((disk)->settings.directory, "baseline")

/*
 * Describes a mount roughly. Releases before 0.6.0 detect a changed mount only by this; later ones also save
 * the mount point. A bind mount within one file system does not change it.
 */
struct mount_summary {
    uint32_t depth; /* the number of components in the mount point's path */
    uint32_t type;  /* the magic number of the file system; 0: the mount is unknown */
};

/* Tells whether an inode has changed. It has no padding, so memcmp() can compare two stamps. */
struct stamp {
    uint64_t device, inode, size, links;
    int64_t mtime_s, ctime_s;
    uint32_t mtime_ns, ctime_ns;
};

struct stat_cache {
    struct cached *items; /* sorted by inode, then by device */
    struct sync_id *ids;
    size_t count, id_count;
};

struct watches {
    int fd;
    struct watch *items; /* sorted, except during a scan */
    size_t count;
    bool complete;
};

/* An amount of space on a file system. */
struct space {
    uint64_t bytes, inodes;
};

/* The last dry run, which checks whether an apply would work. Zero: there was none. */
struct dry_run {
    uint64_t at_ns;
    uint64_t inputs;    /* a hash of the manifest's id, and of the stamps and mounts of its paths */
    size_t entries;     /* how many entries the run has looked at */
    struct space local; /* the size of this host's own files */
    bool stable;        /* `local` has not grown since the previous run, so no files are being copied in */
    struct problem problem;
};

/* Names of users and groups, each looked up once. Begins as zero. */
struct owners {
    struct owner *items;
    size_t count;
};

struct disk {
    struct disk_settings settings;
    struct line_matcher ignore_lines;
    struct mount_summary scanned[SYNC_PATHS_MAX]; /* each configured path's mount in the last scan */
    struct stat_cache cache;
    /*
     * User and group names from the last scan. A scan that freezes the controller reuses them. A new lookup
     * could hang then, because the frozen controller may be the name service.
     */
    struct owners owners;
    uint64_t copy_bytes;    /* what the next scan with DISK_INSTANT will probably copy */
    unsigned wrong_guesses; /* scans in a row in which only seemingly idle entries changed */
    struct watches watches;
    struct dry_run dry_run;
    uint64_t *without_acl; /* a cache: hashed stamps of inodes that have no ACL */
    struct stage *stage;   /* waits for disk_apply() */
    bool staged_nothing;   /* the last stage found no change */
};

/* ------------------------------------------------------------------ disk.c */

/* @path for a message: a long one loses its beginning. */
#define SHORT_PATH_SIZE  120
#define SHORT_PATH(path) disk_short_path(path, (char[SHORT_PATH_SIZE]){""})
const char *disk_short_path(const char *path, char ret[SHORT_PATH_SIZE]);

/* "cannot @verb @path", with a remedy for the negative errno @error. */
enum sync_result disk_fail(struct problem *problem, int error, const char *verb, const char *path);

/* Like disk_fail(), for an immutable or append-only entry. */
enum sync_result disk_fail_locked(struct problem *problem, const struct statx *st, const char *path);

/* Adds @path to kept->names, unless that list is full. */
void disk_name_kept(struct disk_kept *kept, const char *path);

/* The position of @text; -1: none. */
int disk_list_find(struct disk_list list, const char *text);

static inline struct disk_list disk_list_of(char *const *items, size_t count)
{
    return (struct disk_list){(const char *const *)items, count};
}

/* Is @name a temporary file of ours, or a directory with files that we have moved aside? */
bool disk_is_own_name(const char *name);

/* Is @path excluded from sync? Yes if one of @patterns matches, or disk_is_own_name() is true of its name. */
bool disk_excludes(struct disk_list patterns, const char *path);

enum owner_kind { OWNER_USER, OWNER_GROUP };

void owners_deinit(struct owners *owners);
int owners_name(struct owners *owners, enum owner_kind kind, uint32_t id, char **ret); /* *@ret is borrowed */
int owners_id(struct owners *owners, enum owner_kind kind, const char *name, uint32_t *ret); /* or -ESRCH */

/* ------------------------------------------------------------------ disk/path.c */

/* An open directory. */
struct folder {
    int fd;
    struct statx st;
    bool anchored; /* root or our user owns it, and no other user can rename it or a directory above it */
};

/* Where a configured path leads. */
struct place {
    const char *path;
    char real[PATH_MAX];     /* the path with its links resolved */
    struct folder parent;    /* the nearest parent that exists; O_PATH */
    char name[NAME_MAX + 1]; /* the path's next component below @parent */
    size_t rest;             /* where that component begins in @real */
    bool parent_missing, exists;
    struct statx st;
    struct mount_summary mount; /* the mount of the path if it is a directory, else of @parent */
    size_t mount_length;        /* the length of the mount point in @real; 0: the mount point is "/" */
    bool in_sandbox;            /* a directory on the way is bound to itself */
    uint32_t dynamic_id;        /* the id of the systemd DynamicUser= that owns the path; 0: none */
};

/* A set of configured paths, resolved and open. Begins as zero. */
struct disk_tree {
    struct place *places; /* sorted by path, as in a manifest */
    size_t count;
    struct folder current; /* the directory that disk_tree_enter() opened last */
    char current_path[PATH_MAX];
};

void folder_close(struct folder *folder);

/* Never follows a link. @name "": the descriptor itself. */
int disk_stat(int fd, const char *name, struct statx *ret);
struct stamp disk_stamp(const struct statx *st);
bool disk_is_mount_point(const struct statx *st);

/* Has a mount come or gone since @place was resolved? @now: the same path, opened again. */
bool place_has_other_mount(const struct place *place, const struct statx *now);

/* fsync(), also of an O_PATH directory. */
int disk_sync(int fd);

/* Does the inode belong to root, or to our own user? */
bool disk_is_ours(const struct statx *st);

/* Can only root, or our own user, change the entries of @folder? */
bool folder_trusted(const struct folder *folder);

/* Opens the directory @name for reading. Never follows a link. */
int folder_open(const struct folder *parent, const char *name, struct folder *ret);

/* Makes a directory with mode 0700, and opens it. -ESTALE: another program has made or replaced it. */
int folder_make(const struct folder *parent, const char *name, struct folder *ret);

/* Opens the directory @path, or makes it with @mode. Follows no link that another user could replace. */
enum sync_result folder_open_path(const char *path, mode_t mode, struct folder *ret, struct problem *problem);

/* Is @path a directory such as /etc or /var/lib? */
bool disk_is_system_directory(const char *path);

/* Resolves @paths, and refuses those that must not be synced. @paths must be sorted, and outlive @ret. */
enum sync_result disk_tree_open(const struct disk *disk, struct disk_list paths, struct disk_tree *ret,
                                struct problem *problem);

/* Opens @paths below the directory @fd, for a backup or an export. */
int disk_tree_open_below(int fd, struct disk_list paths, struct disk_tree *ret);
void disk_tree_close(struct disk_tree *tree);

/* The configured path that equals or contains @path; NULL: none. */
struct place *disk_tree_place(const struct disk_tree *tree, const char *path);
int place_make_parents(struct place *place, mode_t mode);

/* Opens the directory that holds @path, and gives the name in it. Both are valid until the next call. */
int disk_tree_enter(struct disk_tree *tree, const char *path, const struct folder **ret,
                    const char **ret_name);

/* ------------------------------------------------------------------ disk/database.c */

/* Refuses @path if @name, an entry in it, shows that it is the directory of MariaDB or MySQL. */
enum sync_result disk_refuse_database(const char *path, const char *name, struct problem *problem);

/* The same for any entry of @folder. */
enum sync_result disk_refuse_database_in(const struct folder *folder, const char *path,
                                         struct problem *problem);

/* ------------------------------------------------------------------ disk/read.c */

#define DISK_HARD_LINK   (-EMLINK)    /* disk_may_read() refuses this hard link */
#define DISK_LONG_ACL    (-EMSGSIZE)  /* an ACL does not fit into a snapshot */
#define DISK_MOUNT_BELOW (-EREMOTE)   /* a mount below a synced path */
#define DISK_NO_PROC     (-ENOMEDIUM) /* /proc is not mounted */

/*
 * May we read this file? A user who can write to @folder could hard-link a file there that this user cannot
 * read. We must not copy such a file.
 */
bool disk_may_read(const struct folder *folder, const struct statx *st);

/* Opens an entry with O_PATH. -ESTALE: it is not of that @type, such as S_IFLNK. */
int disk_open_entry(const struct folder *folder, const char *name, unsigned type, struct statx *ret_st);

/* Opens a regular file. -ENOENT: it is gone; -ESTALE: it was replaced; or DISK_HARD_LINK. */
int disk_open_file(const struct folder *folder, const char *name, struct statx *ret_st);

/* Returns fewer than @size bytes only at the end of the file. */
ssize_t disk_read_fully(int fd, uint8_t *buffer, size_t size);

/* Bytes in allocated memory. Begins as zero. */
struct blob {
    uint8_t *data;
    size_t size;
};

void blob_deinit(struct blob *blob);

/* Reads the whole file @path. Fails like disk_open_file(), or with -EFBIG. */
int disk_tree_read(struct disk_tree *tree, const char *path, size_t size_max, struct blob *ret,
                   struct statx *ret_st);

/* Adds the chunks of @blob to @into. Sets the size and chunks of @file. The caller frees file->chunks. */
bool disk_split(const struct seal_key *key, const struct blob *blob, struct chunks *into,
                struct manifest_entry *file);

/* Joins the chunks of @file. False: no memory, or a chunk is missing. */
bool disk_assemble(const struct chunks *chunks, const struct manifest_entry *file, struct blob *ret);

/* The names in a directory, sorted. Begins as zero. */
struct names {
    char **items;
    size_t count;
};

void names_deinit(struct names *names);
int names_read(int fd, struct names *ret); /* -E2BIG: far too many entries */

/* ------------------------------------------------------------------ disk/cache.c */

struct cached {
    struct stamp stamp;
    size_t first_id;
    bool durable; /* the file was synced to disk before it was read */
};

void cache_deinit(struct stat_cache *cache);

/* Returns NULL if the file is not cached, or has changed since it was cached. */
const struct cached *cache_find(const struct stat_cache *cache, const struct stamp *stamp);

/* Would a change after @read_at give another stamp? Not if the ctime is within a clock tick of @read_at. */
bool cache_can_trust(const struct stamp *stamp, const struct timespec *read_at);

/*
 * Caches the chunk @ids of the file with @stamp. Adds nothing if memory runs out. Call cache_sort() before
 * the next cache_find().
 */
void cache_add(struct stat_cache *cache, const struct stamp *stamp, bool durable, const struct sync_id *ids,
               size_t id_count);
void cache_sort(struct stat_cache *cache);

/* ------------------------------------------------------------------ disk/watch.c */

void watches_begin(struct watches *watches);

/*
 * Watches the directory @fd with inotify. @text is the directory's path. With @one_name, @text is instead the
 * name of one entry, and changes of the other entries are ignored.
 */
void watches_add(struct watches *watches, int fd, const char *text, bool one_name);

/* If the scan was complete (@whole), removes the watches that it has not added since watches_begin(). */
void watches_end(struct watches *watches, bool whole);

/* ------------------------------------------------------------------ disk/scan.c */

/* What this host has at the synced paths before an apply. Begins as zero. */
struct survey {
    struct manifest manifest; /* only the paths and entries; not encoded for the database */
    struct stamp *stamps;     /* for each entry */
    struct manifest skipped;  /* sockets, devices and excluded entries; only their paths are set */
    struct manifest leftover; /* temporary files of an interrupted apply; only their paths are set */
};

void survey_deinit(struct survey *survey);

/*
 * Lists the entries of @tree. Skips @excludes besides the configured ones. After an @unfinished apply it
 * allows more files and bytes, because old and new files are both on the disk. A @dry survey reads only the
 * files whose times have changed.
 */
enum sync_result disk_survey(struct disk *disk, struct disk_tree *tree, struct disk_list excludes,
                             bool unfinished, bool dry, struct survey *ret, struct problem *problem);

/* ------------------------------------------------------------------ disk/known.c */

struct known_path {
    bool directory;
    struct mount_summary mount;
};

/* The known files, as saved in the file `known`. Only the manifests' entries are used. Begins as zero. */
struct known {
    struct known_path paths[SYNC_PATHS_MAX]; /* for each configured path */
    struct manifest here;
    struct manifest staged; /* what an unfinished apply may have written */
    bool unfinished;
    bool backed_up; /* the backup for disk_backup.all is made already, so a retry does not repeat it */
    bool damaged;   /* the file `known` is corrupt, so no file counts as known */
};

void known_deinit(struct known *known);
enum sync_result known_load(const struct disk *disk, bool with_entries, struct known *ret,
                            struct problem *problem);

/* Saves @known in the file `known`, unless that file already has the same content. */
enum sync_result known_save(const struct disk *disk, const struct known *known, struct problem *problem);

/*
 * Replaces the known entries within the paths of @manifest by the entries of @manifest. Also clears
 * known->staged and known->unfinished. False: no memory.
 */
bool known_replace(const struct disk *disk, struct known *known, const struct manifest *manifest);

/*
 * Records each path of @tree in known->paths: its present mount, and whether @manifest has a directory there.
 */
void known_set_paths(const struct disk *disk, struct known *known, const struct disk_tree *tree,
                     const struct manifest *manifest);

/*
 * Fails unless each path is on its recorded mount. @own_files: the local files are used as they are, without
 * an apply. Then a vanished directory or a damaged @known fails, too.
 */
enum sync_result known_check(const struct disk *disk, const struct known *known, const struct disk_tree *tree,
                             bool own_files, struct problem *problem);

/* ------------------------------------------------------------------ disk/mounts.c */

/*
 * 1: @entry is a mount point. 0: it is not, or is only bind-mounted onto itself, as in systemd's sandbox.
 * Else -errno.
 */
int mounts_hides_entry(const struct statx *parent, const struct statx *entry);

/* Fails if @place is no longer on the mount that was recorded for it. */
enum sync_result mounts_check(const struct disk *disk, const struct known *known, const struct place *place,
                              bool own_files, struct problem *problem);

/* ------------------------------------------------------------------ disk/preflight.c */

struct plan;

/* Could @manifest be applied? Checks users, groups, our rights and free space, but lists no directory. */
enum sync_result disk_check_tree(const struct disk *disk, struct disk_tree *tree,
                                 const struct manifest *manifest, struct owners *owners,
                                 struct problem *problem);

/* Would the kernel allow each step of @plan? */
enum sync_result disk_check_plan(struct disk_tree *tree, const struct plan *plan, struct problem *problem);

/* The free space on @fs. A file system that reports a total of 0 blocks or inodes has no such limit. */
struct space disk_room_on(const struct statvfs *fs);

/* Opens the directory @path or, if it is missing, the nearest existing one above it. */
int disk_open_nearest(const char *path);

/* The least space that the backup of @plan needs, plus what the apply adds to the same file system. */
struct space disk_backup_need(const struct disk *disk, const struct disk_tree *tree, const struct plan *plan);

/* Is settings.directory writable, and has it room for a backup of the size @need? */
enum sync_result disk_check_backup(const struct disk *disk, struct space need, struct problem *problem);

/* The position of the first entry from @at on that is within @tree, and not excluded. */
size_t disk_next_applied(const struct disk *disk, const struct disk_tree *tree,
                         const struct manifest *manifest, size_t at);

/* ------------------------------------------------------------------ disk/lines.c */

#define LINES_FILE_SIZE_MAX ((size_t)1 << 20)

struct lines {
    const struct disk *disk;
    struct disk_tree *tree;
    const struct manifest *local;
    struct spare_line *spares; /* own lines from other local files; read when first needed */
};

void lines_deinit(struct lines *lines);
bool lines_is_text(const struct blob *blob);
bool lines_has_own(const struct disk *disk, const struct blob *blob);

/* Puts this host's own lines (ignore_lines) into @incoming. @own is the local file, or empty. */
int lines_merge(struct lines *lines, const struct blob *incoming, const struct blob *own, const char *path,
                bool for_root, struct blob *ret);

/* Adds the lines of @blob to @hash, except this host's own lines. */
uint64_t lines_hash_shared(const struct disk *disk, const struct blob *blob, uint64_t hash);

/* Are @a and @b equal but for the host's own lines? */
bool lines_same_otherwise(const struct disk *disk, const struct blob *a, const struct blob *b);

/* ------------------------------------------------------------------ disk/write.c */

#define STEP_NO_PARENT SIZE_MAX
#define STEP_ANY_OWNER UINT32_MAX

/* One path of an apply. */
struct step {
    struct manifest_entry want;        /* the new entry; unless @wanted, only its path is set */
    const struct manifest_entry *have; /* the entry that is on the disk now; NULL: none */
    const struct stamp *stamp;         /* the stamp of @have */
    size_t parent;                     /* the index of the parent directory's step in the plan */
    uint64_t inode;                    /* for a directory: the inode that the stage saw, or that we made */
    uint32_t uid, gid;
    char *own_acl; /* want.acl, if the step has allocated it */
    bool wanted, changes;
    bool loses_lines; /* the own lines of @have are dropped: another user could forge or read them */
    bool merged;      /* want.chunks was allocated for this step, and is freed with it */
    bool covered;     /* @have needs no backup: @want has its content and access rights */
    bool backed_up;   /* @have goes to the backup */
    bool touched;     /* a directory whose entries have changed */
};

/* Begins as zero. */
struct plan {
    struct step *steps; /* sorted by path, as in a manifest */
    size_t count;
    struct chunks contents;
    void (*progress)(void *userdata, uint64_t done_bytes, uint64_t total_bytes);
    void *userdata;
};

void write_plan_deinit(struct plan *plan);

/* Appends a step for @path, which must outlive the plan. NULL: no memory. */
struct step *plan_add(struct plan *plan, char *path);

/* Must the existing entry of @step be removed before anything is written? */
bool plan_is_in_the_way(const struct plan *plan, const struct step *step);

/* Fetches the content of the files that change, except the chunks that plan->contents has already. */
enum sync_result plan_fetch(struct plan *plan, const struct chunk_source *source, struct problem *problem);

/* Carries out the steps that change something, and syncs them to the disk. */
enum sync_result write_plan_run(struct plan *plan, struct disk_tree *tree, struct problem *problem);

/* The name of the temporary file for the configured path of @place. It lies beside that path. */
void place_temporary_name(const struct place *place, char ret[DISK_TEMPORARY_SIZE]);

/* Removes the temporary files of @leftover, as far as possible. */
void disk_tree_remove_leftovers(struct disk_tree *tree, const struct manifest *leftover);

/* ------------------------------------------------------------------ disk/backup.c */

/*
 * Fails if the backups that rotation had to leave take more space than is still free. More of them would fill
 * the disk, which may be that of a database node.
 */
enum sync_result backup_check_old(const struct disk *disk, struct problem *problem);

/*
 * Copies each entry of @local whose @chosen is true to a new backup, a directory without its contents. Sets
 * kept->directory.
 */
enum sync_result backup_make(const struct disk *disk, struct disk_tree *tree, const struct survey *local,
                             const bool *chosen, uint64_t epoch, struct disk_kept *kept,
                             struct problem *problem);

/* ------------------------------------------------------------------ disk/stage.c */

struct stage *stage_free(struct stage *stage);
