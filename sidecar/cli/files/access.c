/* What a start on another host, or on this one, would do to the files. For `enable`. */
#include "cli/files/files.h"
#include "optional/files/review.h"

int files_warn_of_access(struct files *f, struct blocking *db, const struct manifest *manifest)
{
    struct store store = {
        .db = db, .lease = f->store.lease, .member = f->store.member, .limit_ns = f->store.limit_ns};
    char old_reader[LEASE_NAME_MAX + 1] = "";
    struct review review = {0};
    struct problem problem;
    enum sync_result r = db ? store_find_old_reader(&store, old_reader, &problem) : SYNC_OK;

    if (r != SYNC_OK)
        return files_print_problem(r, &problem, "Nothing was changed");
    review_access(&f->settings.disk, manifest, old_reader, &review);
    for (const struct problem *p = review.topics; p < review.topics + REVIEW_TOPICS; p++)
        if (p->reason[0])
            output_error("warning: %s\n      do: %s", p->reason, p->remedy);
    return CLI_OK;
}

bool files_would_be_replaced(struct files *f)
{
    struct problem ignored;
    struct disk *disk = NULL;
    bool replaced = !files_owned_here(f) && f->head.path_count == f->settings.disk.paths.count &&
                    disk_new(&f->settings.disk, &disk, &ignored) == SYNC_OK &&
                    disk_dry_run(disk, &f->head, &ignored) == SYNC_OK;

    disk_free(disk);
    return replaced;
}
