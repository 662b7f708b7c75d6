#pragma once
/*
 * A *stage* is an apply that is planned, but has not changed a synced path yet. Its *plan* has one *step* for
 * each path. Only the files stage*.c use this header.
 */
#include "optional/files/disk/access.h"
#include "optional/files/disk/aside.h"

struct stage {
    struct disk *disk;
    const struct manifest *manifest;
    struct manifest result; /* the paths to apply; later, also their entries after the apply */
    struct disk_tree tree;  /* closed between the stage and the apply, so it blocks no unmount */
    struct survey local;
    struct known known;
    struct owners owners;
    struct plan plan;
    struct aside aside;
    bool moves; /* the local files cannot be copied to a backup, so the apply moves them aside */
    struct parents_verdict parents;
    bool dry;        /* nothing is fetched or written */
    bool only_keeps; /* for disk_set_aside(): no apply follows */
    struct problem *problem;
};

/* ------------------------------------------------------------------ stage_plan.c */

/* Lists the local files, and adds a step for each path that they or the manifest have. */
enum sync_result stage_make_steps(struct stage *s);

/* Fails if a step would replace a file that is excluded from sync, or a socket, FIFO or device. */
enum sync_result stage_refuse_conflicts(const struct stage *s);

/* Takes the chunks that the plan needs from local files with the same content. */
enum sync_result stage_reuse_local_contents(struct stage *s);

/* Copies the local lines that match the option ignore_lines into the text files that the plan writes. */
enum sync_result stage_merge_lines(struct stage *s);

/* ------------------------------------------------------------------ stage_keep.c */

/* Backs up the local files that the apply would lose. If that fails, plans to move them aside instead. */
enum sync_result stage_keep_changes(struct stage *s, struct disk_backup backup, struct disk_kept *ret_kept);

/*
 * Calls fsync() on the local entries that need no change, but are not in the known manifest. They may come
 * from a manual copy or an interrupted apply, and may not have reached the disk yet.
 */
enum sync_result stage_sync_unknown(struct stage *s);

/*
 * Records all local files in the known manifest. Keeps the record of which configured paths are directories,
 * and of their mounts. So a vanished directory still fails a scan until it is back.
 */
enum sync_result stage_remember_local(struct stage *s, struct disk_backup backup, bool apply_follows);

/*
 * backup.all says that the database may have lost the known files. In that case, empties the known manifest,
 * and saves it at once: the later apply that moves the files aside might run without backup.all.
 */
enum sync_result stage_forget_lost_snapshot(struct stage *s, struct disk_backup backup);

/*
 * For files that could not be copied to a backup: sets kept->directory to a text that tells the operator that
 * they stay in place. They are moved aside later, because only a start of the controller may change the
 * synced paths.
 */
enum sync_result stage_leave_in_place(struct stage *s, struct disk_backup backup, struct disk_kept *kept);

/* Updates the known manifest to the files as they are after the apply. */
enum sync_result stage_remember_result(struct stage *s);
