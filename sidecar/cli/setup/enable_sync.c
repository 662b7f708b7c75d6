#include "cli/setup/enable_sync.h"

#include <errno.h>
#include <sys/stat.h>

#include "database/schema/survey.h"
#include "database/sql/version.h"
#include "optional/files/protocol.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

#define UNCHANGED "Nothing was changed"

void enable_sync_deinit(struct enable_sync *s)
{
    files_deinit(&s->files);
}

/* R28: on the leader, a path in the configuration counts as one of --sync. Only that flag ends `files off`.
 */
static const struct config_list *paths_to_seed(const struct enable_sync *s)
{
    bool holds = s->service->running && s->lease->held && !membership_other_holds(s->lease, s->config);
    bool may_seed = files_are_on(&s->files) || (s->edited && !s->files.store.stored.closed);

    return s->options->sync.count == 0 && holds && may_seed ? &s->config->sync : &s->options->sync;
}

/* ------------------------------------------------------------------ refusals */

static unsigned mount_flag(const struct enable_sync *s)
{
    return s->mount_count > 0 ? DISK_ANY_MOUNT : 0;
}

static int verify_paths(struct enable_sync *s, struct blocking *db)
{
    const struct config_list *given = paths_to_seed(s);
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {0};
    struct problem problem;
    struct stat st;
    enum sync_result r = files_scan(
        &s->files, false, files_are_on(&s->files) ? mount_flag(s) : DISK_ANY_MOUNT, &scan, &problem);

    if (r != SYNC_OK && !s->seeds && files_would_be_replaced(&s->files))
        return CLI_OK;
    for (size_t i = 0; r == SYNC_OK && s->seeds && i < given->count; i++)
        if (lstat(given->text[i], &st) < 0 && sqlite_stem_length(given->text[i], SQLITE_SUFFIXES) == 0)
            output_error("warning: %s does not exist here. So it is removed on each host that takes over",
                         given->text[i]);
    if (r == SYNC_OK && s->seeds)
        return files_warn_of_access(&s->files, s->lease->exists ? db : NULL, &scan.manifest);
    return files_print_problem(r, &problem, UNCHANGED);
}

static int verify_seed(struct enable_sync *s, struct blocking *db)
{
    if (membership_other_holds(s->lease, s->config))
        return output_fail(CLI_FAILED,
                           "%s holds the lease, so its files count, and not this host's. " UNCHANGED "\n"
                           "      do: run this on %s. Then copy its configuration here, and run: "
                           "galera-lease enable --lease %s",
                           s->lease->holder, s->lease->holder, s->config->name);
    int r = files_require_whole(&s->files);

    return r == CLI_OK && s->lease->exists ? files_verify_versions(s->config, db, s->service->running) : r;
}

/* An adopted controller gets no files. So it must have the right ones already. */
static int verify_adoption(struct enable_sync *s)
{
    struct files *f = &s->files;
    struct sync_seed seed = s->seed;
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {0};
    struct problem problem;
    int r = files_require_whole(f) ?: session_require_readable_files(PLAN_UNKNOWN_TEXT);

    seed.present = seed.present || s->seeds;
    enum sync_plan plan = protocol_plan(&f->record, &seed, &f->store.stored);

    if (r == CLI_OK && plan == SYNC_PLAN_UNSEEDED && !s->lease->has_other_members)
        return output_fail(CLI_FAILED,
                           "no host has stored the synced files yet, so no member could lead, and the "
                           "controller would be stopped. " UNCHANGED "\n"
                           "      do: to store this host's files, add --sync %s",
                           SHELL_PATH(s->config->sync.text[0]));
    if (r != CLI_OK || plan != SYNC_PLAN_APPLY || (r = files_load_head(f)) != CLI_OK)
        return r;
    r = files_print_problem(files_scan(f, !seed.present, DISK_FINAL | mount_flag(s), &scan, &problem),
                            &problem, UNCHANGED);
    if (r != CLI_OK || manifest_same_files(&scan.manifest, &f->head))
        return r;
    return output_fail(CLI_FAILED,
                       "the controller runs here on files that differ from the stored ones. " UNCHANGED "\n"
                       "      do: to get the stored files, stop the controller and enable again. To keep "
                       "this host's, first run: galera-lease files seed --lease %s",
                       s->config->name);
}

/* ------------------------------------------------------------------ deciding */

static int read_stored(struct enable_sync *s, struct blocking *db)
{
    struct schema_inventory schema;

    schema_inventory_read(db, &schema);
    int r = session_require_reads(db, "cannot tell whether files are stored, so nothing was changed");

    if (r != CLI_OK)
        return r;
    s->needs_init = !schema.known || schema.revision < SCHEMA_REVISION_FOR_SYNC;
    return s->needs_init || !s->lease->exists ? CLI_OK : files_read_through(&s->files, db);
}

static int decide_seed(struct enable_sync *s)
{
    const struct config_list *given = paths_to_seed(s);
    struct files *f = &s->files;

    s->was_seeded = f->store.stored.state != SYNC_HEAD_NONE;
    if (!files_are_on(f)) {
        s->seeds = given->count > 0 || membership_retired_here(s->lease, s->config);
        s->needs_key = s->seeds && f->store.stored.state == SYNC_HEAD_NONE && files_key_is_missing(f);
        return s->seeds && !s->needs_key ? files_require_key(f) : CLI_OK;
    }
    int r = files_require_key(f);

    if (r != CLI_OK || given->count == 0 || (r = files_load_head(f)) != CLI_OK)
        return r;
    if (f->head.path_count == 0 && s->options->sync.count == 0 && !s->edited)
        return CLI_OK;
    if (f->head.path_count == 0)
        return output_fail(CLI_FAILED,
                           "the newest snapshot of the files is damaged. " UNCHANGED "\n"
                           "      do: see how to repair it: galera-lease files --lease %s",
                           s->config->name);
    for (size_t i = 0; i < given->count; i++)
        s->seeds = s->seeds || !manifest_has_path(&f->head, given->text[i]);
    return CLI_OK;
}

int enable_sync_verify(struct enable_sync *s, struct blocking *db, bool adopts)
{
    const struct config *c = s->config;

    if (c->sync.count == 0)
        return CLI_OK;
    files_init(&s->files, s->options, c);
    blocking_set_timeout(db, s->options->timeout_ns);
    int r = files_verify_overlaps(c, db);

    if (r == CLI_OK && !files_is_forbidden(s->files.settings.directory, X_OK)) /* a dry run needs no root */
        r = files_load_seed(c, &s->seed, UNCHANGED);
    if (r == CLI_OK)
        r = read_stored(s, db);
    if (r == CLI_OK)
        r = decide_seed(s);
    if (r == CLI_OK && s->seeds)
        r = verify_seed(s, db);
    if (r == CLI_OK)
        r = enable_sync_verify_mounts(s);
    if (r == CLI_OK)
        r = enable_sync_verify_databases(s);
    if (r == CLI_OK && !s->seeds && files_are_on(&s->files))
        r = files_load_head(&s->files) ?: files_warn_of_access(&s->files, db, &s->files.head);
    if (r == CLI_OK && (s->seeds || s->edited))
        r = verify_paths(s, db);
    if (r == CLI_OK && adopts && !membership_other_holds(s->lease, c))
        r = verify_adoption(s);
    s->files.store.db = blocking_close(s->files.store.db); /* init may follow */
    return r;
}

/* ------------------------------------------------------------------ the steps */

static int create_key(void *context)
{
    return files_create_key(context);
}

static bool has_current_seed(const struct enable_sync *s)
{
    return s->seed.present && s->seed.epoch == s->files.store.stored.epoch;
}

static int write_seed(void *context)
{
    struct enable_sync *s = context;

    return files_write_seed(&s->files, has_current_seed(s) && s->seed.replace);
}

/* The worker may be about to drop an earlier seed, so that one is written again. */
void enable_sync_plan_files(struct plan *plan, struct enable_sync *s)
{
    enable_sync_plan_mounts(plan, s);
    if (s->needs_key)
        plan_call(plan, create_key, &s->files, "write %s", s->files.settings.key_file);
    if (s->seeds && has_current_seed(s))
        plan_call_quietly(plan, write_seed, s);
    else if (s->seeds)
        plan_call(plan, write_seed, s, "mark this host as the source of the synced files");
}

/* A worker with the old paths would use up the seed. So it is told only once it has the new ones. */
static int await_stored(void *context)
{
    struct enable_sync *s = context;
    struct files *f = &s->files;
    int r = files_await_worker(f);

    if (r != CLI_OK || !s->seeds)
        return r;
    if (!files_seed_is_due(f, s->lease)) {
        local_tell_worker(s->config->run_dir, SYNC_FIFO_SEED);
        printf("the files are stored when the controller next starts on this host\n");
        return CLI_OK;
    }
    r = files_await_seed(f);
    if (r == CLI_OK)
        files_print_stored(f);
    return r;
}

void enable_sync_plan_wait(struct plan *plan, struct enable_sync *s)
{
    if (s->config->sync.count > 0)
        plan_call_quietly(plan, await_stored, s);
}

void enable_sync_print_note(const struct enable_sync *s)
{
    const struct config *c = s->config;

    if (c->sync.count == 0 || s->seeds || files_are_on(&s->files) || s->seed.present)
        return;
    printf("Note: %s\n      do: on the leader, or on the host that has the files: galera-lease files seed "
           "--lease %s\n",
           s->files.store.stored.closed
               ? "file sync is turned off, so each member leads with its own files"
               : "no host has stored the synced files yet, so this member cannot lead",
           c->name);
}
