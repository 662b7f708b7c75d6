#pragma once
/*
 * The synced paths on this host: reads them into a manifest, and makes them equal to one (R18).
 *
 * The controller's user may own these directories, and change them at any moment. So each component is opened
 * by descriptor, and only links that root alone can change are followed. Nothing outside the configured paths
 * is read or written, except in our own directory (disk_settings.directory) and in a few cases such as
 * creating missing parent directories (R18.22).
 *
 * Our own directory holds the *known* manifest. It lists the local files that are safe to replace, because a
 * snapshot or a backup has them. Any other file is copied to a backup before it is replaced. If no copy can
 * be made, the file is renamed into another directory (*moved aside*). A known file is kept, too, if it has
 * attributes that no snapshot stores.
 *
 * All calls block. They return SYNC_OK, or fill @ret_problem.
 *
 * A *scan* reads the synced paths into a manifest.
 */

#include <limits.h>

#include "optional/files/manifest.h"

#define DISK_BACKUPS_KEPT 5

struct disk_list {
    const char *const *items;
    size_t count;
};

/* All strings must outlive the struct disk. */
struct disk_settings {
    struct disk_list paths;
    struct disk_list excludes;     /* fnmatch(): with a slash against the path, else against the name */
    struct disk_list ignore_lines; /* extended regular expressions */
    struct disk_list reserved;     /* our own files and directories: no synced path may overlap them */
    const char *directory;         /* for the known manifest and the backups; it is made when needed */
    /* `galera-lease enable` does not manage this sidecar, so error messages do not advise that command. */
    bool without_enable;
    bool in_service; /* systemd has started us, so the controller sees the mounts of process 1 */
    const struct seal_key *key;
    void (*progress)(void *userdata, uint64_t done_bytes, uint64_t total_bytes); /* on writes; may be NULL */
    void (*pause)(void *userdata, bool begin); /* freezes or thaws the controller */
    void *userdata;
};

struct disk;

enum sync_result disk_new(const struct disk_settings *settings, struct disk **ret,
                          struct problem *ret_problem);
struct disk *disk_free(struct disk *disk);

/* ------------------------------------------------------------------ reading */

enum disk_scan_flags {
    DISK_DURABLE = 1 << 0,   /* syncs changed files and directories to the disk */
    DISK_FINAL = 1 << 1,     /* also reads the files whose times cannot show a write through mmap() */
    DISK_WATCH = 1 << 2,     /* disk_take_changes() reports later changes */
    DISK_ACCEPT = 1 << 3,    /* does not fail if a synced directory has vanished */
    DISK_INSTANT = 1 << 4,   /* read all paths as of one instant, or else set disk_scan.unsteady */
    DISK_PAUSE = 1 << 5,     /* with DISK_INSTANT: freeze the controller to read the busy files */
    DISK_ANY_MOUNT = 1 << 6, /* like DISK_ACCEPT, also for a changed mount; never store this scan */
};

/* Begins as zero. */
struct disk_scan {
    struct manifest manifest;
    struct chunks contents; /* the files' chunks that the database lacks, with their data */
    bool unsteady;          /* something changed during the scan */
    bool guessed_wrong;     /* only entries changed that seemed idle, and were read without a freeze */
};

void disk_scan_deinit(struct disk_scan *scan);

/*
 * Reads @paths, which are among the configured ones. Replaces *@scan, the previous scan, and reuses its
 * chunks. A file is read only if it may have changed since the last scan. @stored has the ids of the chunks
 * in the database; with NULL, scan->contents stays empty.
 *
 * Fails for: a path or file system that must not be synced, too many files or bytes (the problem names the
 * largest files), a hard link to a file that the directory's users cannot read, a path whose mount has
 * changed, and a configured directory that the known manifest lists but that is gone.
 */
enum sync_result disk_scan(struct disk *disk, struct disk_list paths, const struct chunks *stored,
                           unsigned flags, struct disk_scan *scan, struct problem *ret_problem);

/* An inotify descriptor that is readable if a synced path may have changed; -1: nothing is watched. */
int disk_watch_fd(const struct disk *disk);

/* Drains disk_watch_fd(). True: a synced path may have changed. */
bool disk_take_changes(struct disk *disk);

/* False: the last scan could not watch everything, so only scans find changes. */
bool disk_watches_all(const struct disk *disk);
void disk_stop_watching(struct disk *disk);

/* Makes @manifest the known manifest. It must have been read from this disk, and stored in the database. */
enum sync_result disk_remember(struct disk *disk, const struct manifest *manifest,
                               struct problem *ret_problem);

/*
 * Checks that no configured directory of the known manifest is gone or on another mount. Call it before the
 * controller starts without an apply.
 */
enum sync_result disk_check_known(struct disk *disk, struct problem *ret_problem);
enum sync_result disk_check_known_but(struct disk *disk, struct disk_list may_be_gone,
                                      struct problem *ret_problem);

/* The last start of the controller on this host. Zero: there was none. */
struct disk_start {
    uint64_t epoch;
    uint64_t began_ns; /* wall time; 0: unknown */
};

/*
 * Finds local changes at the paths of @head, the head's manifest. The first call for each @start saves the
 * state of the files, and later calls compare with it, even after a reboot. Call only while no controller
 * runs here. Watches the paths, as DISK_WATCH does.
 */
enum sync_result disk_find_edits(struct disk *disk, const struct manifest *head,
                                 const struct chunk_source *source, struct disk_start start,
                                 struct sync_found_edits *ret, struct problem *ret_problem);

/* ------------------------------------------------------------------ mounts */

/*
 * Saves the present mount of each synced path as its expected mount, unless one is saved already. If that
 * fails, the next call tries again.
 */
void disk_record_new_mounts(const struct disk *disk);

/*
 * Have the files of a synced path vanished with their file system (R18.2)? They are then removed from the
 * known manifest. The answer stays true until disk_end_emptied(), which says that the paths are filled again.
 */
enum sync_result disk_find_emptied(const struct disk *disk, bool *ret, struct problem *ret_problem);
enum sync_result disk_end_emptied(const struct disk *disk, struct problem *ret_problem);

/* The present mount of a configured path. */
struct disk_mount {
    const char *path;
    char record[PATH_MAX + 16];
    bool recorded, changed, same_point;
    bool had_files, lacks_all; /* the known manifest has this path; all its files there are gone */
    /* The first file of the known manifest that is gone or older, else a directory; empty: none. */
    char missing[SYNC_TEXT_SIZE];
};

enum sync_result disk_read_mount(const struct disk_settings *settings, const char *path,
                                 struct disk_mount *ret, struct problem *ret_problem);

/*
 * Records @mount as the expected mount. @own_files: the controller's next start here might use the local
 * files, without an apply. If the mount lacks a known file, disk_find_emptied() says so from now on.
 */
enum sync_result disk_accept_mount(const struct disk_settings *settings, const struct disk_mount *mount,
                                   bool own_files, struct problem *ret_problem);

/* ------------------------------------------------------------------ writing */

/*
 * Could @manifest be applied? A dry run of disk_stage(): it makes the same plan, and runs the same checks. It
 * writes nothing, and fetches nothing.
 */
enum sync_result disk_dry_run(struct disk *disk, const struct manifest *manifest,
                              struct problem *ret_problem);

/*
 * Like disk_dry_run(), for periodic calls. The more files there are, the longer it waits between two full
 * runs. In between it checks only the manifest, the configured paths themselves, the owners and the free
 * space.
 */
enum sync_result disk_dry_run_if_due(struct disk *disk, const struct manifest *manifest, uint64_t now_ns,
                                     struct problem *ret_problem);

/* What went into a backup. */
struct disk_kept {
    size_t count;   /* files, links and moved directories; 0: no backup was made */
    size_t removed; /* files of the known manifest that were removed here, but are in the snapshot */
    size_t named;
    char names[SYNC_TEXT_SIZE]; /* the first few kept or removed files: "/a, /b and 3 more" */
    char directory[SYNC_TEXT_SIZE];
};

struct disk_backup {
    uint64_t epoch; /* the name of the backup's directory begins with this number */
    bool all;       /* also back up the known manifest's files: the database may have lost their snapshot */
};

/*
 * Backs up each file and link that is neither in @manifest nor in the known manifest. Then records all local
 * files in the known manifest. Changes no synced path: if the backup fails, the files stay in place, and the
 * next apply moves them aside.
 */
enum sync_result disk_set_aside(struct disk *disk, const struct manifest *manifest, struct disk_backup backup,
                                struct disk_kept *ret_kept, struct problem *ret_problem);

/*
 * Prepares the apply of those paths of @manifest that are in @paths. Checks as disk_dry_run(), fetches all
 * that is needed, and makes the backup. Changes no synced path. @manifest must last until disk_apply().
 * *@ret_changes: the number of entries to write or remove. If it is 0, the known manifest is already updated,
 * and disk_apply() need not follow. With SYNC_DAMAGED, @ret_problem names the file whose stored content is
 * damaged.
 */
enum sync_result disk_stage(struct disk *disk, const struct manifest *manifest, struct disk_list paths,
                            const struct chunk_source *source, struct disk_backup backup, size_t *ret_changes,
                            struct disk_kept *ret_kept, struct problem *ret_problem);

/*
 * Writes what disk_stage() has prepared, and records it in the known manifest. After SYNC_OK all of it is on
 * the disk. After an interruption, staging and applying again gives the same tree, and backs up nothing that
 * the first try wrote.
 */
enum sync_result disk_apply(struct disk *disk, struct problem *ret_problem);

/*
 * Removes each old backup for whose directory @is_dismissed returns true. The first backup and the last
 * DISK_BACKUPS_KEPT always stay.
 */
void disk_rotate_backups(const struct disk *disk, bool (*is_dismissed)(void *userdata, const char *directory),
                         void *userdata);

/*
 * Writes @manifest below @directory: a missing one, or an empty one that no other user can write to. Needs no
 * settings.
 */
enum sync_result disk_export(const struct manifest *manifest, const struct chunk_source *source,
                             const char *directory, struct problem *ret_problem);
