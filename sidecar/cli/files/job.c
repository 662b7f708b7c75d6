/* What an action works on: a snapshot, and the paths of --path. No restore may split a SQLite database. */
#include "cli/files/job.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "config/sandbox.h"
#include "optional/files/manifest_internal.h"
#include "optional/files/selection.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/format.h"

#define UNCHANGED "Nothing was changed"

/* ---------------------------------------------------------------- the snapshot */

static int refuse_invalid_snapshot(const struct files_job *job)
{
    const struct files *f = &job->files;

    if (f->store.stored.state == SYNC_HEAD_WRONG_KEY)
        return files_require_key(f);
    return output_fail(CLI_FAILED,
                       "snapshot %" PRIu64 " is damaged, or was encrypted with another key than that in "
                       "%s. " UNCHANGED "\n"
                       "choose another snapshot. If you have its key: export it with a copy of the "
                       "configuration, in which sync_key_file names that key",
                       job->number, f->settings.key_file);
}

int files_job_load_snapshot(struct files_job *job, struct sync_snapshot *ret, struct manifest *ret_manifest)
{
    static struct sync_snapshot snapshots[SYNC_SNAPSHOTS_MAX];
    struct files *f = &job->files;
    const struct chunk_source source = store_source(&f->store);
    struct problem problem;
    size_t count = 0, i = 0;
    int r = files_read(f);

    if (r == CLI_OK)
        r = files_print_problem(store_list_snapshots(&f->store, snapshots, &count, &problem), &problem, NULL);
    if (r != CLI_OK)
        return r;
    if (count == 0 && f->store.stored.state == SYNC_HEAD_NONE)
        return files_refuse_as_off(f);
    while (i < count && snapshots[i].number != job->number)
        i++;
    if (i == count)
        return output_fail(CLI_NO_LEADER,
                           "there is no snapshot %" PRIu64 ". " UNCHANGED "\n"
                           "{files} lists the snapshots that are kept",
                           job->number);
    if (!f->has_key)
        return files_require_key(f);
    if (!snapshots[i].valid)
        return refuse_invalid_snapshot(job);
    *ret = snapshots[i];
    manifest_deinit(ret_manifest);
    return files_print_problem(manifest_load(&ret->head.root, &source, NULL, ret_manifest, &problem),
                               &problem, NULL);
}

/* ------------------------------------------------------------------ the command line */

static bool normalise(const char *given, char ret[PATH_MAX])
{
    char directory[PATH_MAX] = "";

    return (given[0] == '/' || getcwd(directory, sizeof directory)) &&
           sync_path_normalise(directory, given, ret);
}

/*
 * Translates a resolved path back to the configured one, which the snapshots use. A relative --path needs
 * this, because getcwd() resolves symlinks.
 */
static void use_configured_name(const struct config *c, char path[PATH_MAX])
{
    char real[PATH_MAX];

    for (size_t i = 0; i < c->sync.count; i++)
        if (sync_path_within(path, sandbox_resolve(c->sync.text[i], real))) {
            strcpy(path, FORMAT(PATH_MAX, "%s%s", c->sync.text[i], path + strlen(real)));
            return;
        }
}

int files_paths_parse(struct files_job *job)
{
    const struct cli_paths *given = &job->files.options->paths;

    for (size_t i = 0; i < given->count; i++) {
        if (!given->items[i][0] || !normalise(given->items[i], job->paths[i]))
            return output_verb_fail(CLI_USAGE, "files", "--path \"%s\" is not a usable path",
                                    FILES_PRINTABLE(given->items[i]));
        use_configured_name(job->files.config, job->paths[i]);
    }
    job->path_count = given->count;
    return CLI_OK;
}

bool files_paths_exist_in(const struct manifest *m, const char *path)
{
    size_t at = manifest_position(m, path);

    return at < m->entry_count && sync_path_within(m->entries[at].path, path);
}

int files_paths_require_scope(const struct manifest *m, const char *path, const char *where)
{
    bool covered = selection_in_scope(m, path);

    for (size_t i = 0; i < m->path_count; i++)
        covered = covered || sync_path_within(m->paths[i], path);
    if (covered)
        return CLI_OK;
    return output_fail(CLI_NO_LEADER,
                       "%s is outside the synced paths of %s, or is excluded there. " UNCHANGED "\n"
                       "check the path. {files N} lists the files of a snapshot",
                       FILES_PRINTABLE(path), where);
}

/* ------------------------------------------------------------------ a partial restore */

/* If a file differs in two snapshots, the higher value counts. An encrypted database is CONTENT_BINARY. */
enum content { CONTENT_NONE, CONTENT_OTHER, CONTENT_BINARY, CONTENT_SQLITE };

/* Raises *@content to what the first chunk of @entry shows. @entry may be NULL. */
static int classify(struct files *f, const struct manifest_entry *entry, enum content *content)
{
    _cleanup_(chunks_deinit) struct chunks chunks = {};
    const struct chunk_source source = store_source(&f->store);
    struct problem problem;
    enum content found = CONTENT_OTHER;

    if (!entry || (entry->kind == MANIFEST_FILE && entry->size == 0))
        return CLI_OK;
    if (entry->kind == MANIFEST_FILE && entry->size % SQLITE_PAGE_MIN == 0) {
        enum sync_result r = source.fetch(source.userdata, entry->chunks, 1, &chunks, &problem);
        const struct chunk *c = chunks_find(&chunks, entry->chunks);

        if (r != SYNC_OK)
            return files_print_problem(r, &problem, UNCHANGED);
        if (c && sqlite_has_magic(c->data, c->size))
            found = CONTENT_SQLITE;
        else if (!c || memchr(c->data, 0, c->size))
            found = CONTENT_BINARY;
    }
    *content = found > *content ? found : *content;
    return CLI_OK;
}

static int classify_both(struct files *f, const struct manifest *older, const char *path, enum content *ret)
{
    *ret = CONTENT_NONE;
    return classify(f, manifest_find(older, path), ret) ?: classify(f, manifest_find(&f->head, path), ret);
}

/*
 * Refuses a path that is in neither snapshot. On the owner, a file that is not stored yet is accepted, too.
 */
static int require_known(const struct files_job *job, const struct manifest *older, const char *path)
{
    const struct files *f = &job->files;
    struct stat st;
    int r = files_paths_require_scope(older, path, FORMAT(32, "snapshot %" PRIu64, job->number))
                ?: files_paths_require_scope(&f->head, path, "the newest snapshot");

    if (r != CLI_OK || files_paths_exist_in(older, path) || files_paths_exist_in(&f->head, path) ||
        (files_owned_here(f) && lstat(path, &st) == 0))
        return r;
    return output_fail(CLI_NO_LEADER,
                       "%s is neither in snapshot %" PRIu64 " nor in the newest one. " UNCHANGED "\n"
                       "{files diff %" PRIu64 " %" PRIu64 "} shows what has changed",
                       FILES_PRINTABLE(path), job->number, job->number, files_head_number(f));
}

/*
 * Adds @path to the selection. A SQLite database and its journals are selected together, whichever is named.
 */
static int select_path(struct files_job *job, const struct manifest *older, const char *path,
                       struct sync_selection *into)
{
    const char *stem = FORMAT(PATH_MAX, "%.*s", (int)sqlite_stem_length(path, SQLITE_SUFFIXES), path);
    enum content content;
    int r = classify_both(&job->files, older, stem, &content);

    if (content >= CONTENT_BINARY)
        path = stem;
    else if (r == CLI_OK)
        r = classify_both(&job->files, older, path, &content);
    if (r == CLI_OK)
        r = require_known(job, older, path);
    if (r == CLI_OK && (content == CONTENT_SQLITE || path == stem))
        output_error("the database %s and its journal or WAL go back together", FILES_PRINTABLE(path));
    selection_add(into, path, content != CONTENT_OTHER);
    return r;
}

static bool both_cover_journals(const struct manifest *a, const struct manifest *b, const char *path)
{
    for (size_t i = 0; i < SQLITE_JOURNALS; i++) {
        const char *journal = FORMAT(PATH_MAX, "%s%s", path, sqlite_suffix(i));

        if (!selection_in_scope(a, journal) || !selection_in_scope(b, journal))
            return false;
    }
    return true;
}

/*
 * Refuses a database whose journal is not synced: the newer journal would stay beside the restored database.
 */
static int refuse_parted(struct files_job *job, const struct manifest *older,
                         const struct sync_selection *only)
{
    int r = CLI_OK;

    for (size_t i = 0; r == CLI_OK && i < older->entry_count; i++) {
        const struct manifest_entry *e = &older->entries[i];
        enum content content = CONTENT_NONE;

        if (selection_has(only, e->path) && !both_cover_journals(older, &job->files.head, e->path))
            r = classify(&job->files, e, &content);
        if (content == CONTENT_SQLITE)
            return output_fail(
                CLI_FAILED,
                "%s is a SQLite database, and its journal or WAL is not synced in both snapshots. A restore "
                "could damage it. " UNCHANGED "\n"
                "name only other files. To examine that database: {files export %" PRIu64 " DIR}",
                FILES_PRINTABLE(e->path), job->number);
    }
    return r;
}

static int drop_unselected(struct manifest *m, const struct sync_selection *only)
{
    _cleanup_(manifest_deinit) struct manifest all = *m;

    *m = (struct manifest){};
    for (size_t i = 0; i < all.entry_count; i++)
        if (selection_has(only, all.entries[i].path) && !manifest_add(m, &all.entries[i]))
            return output_fail(CLI_FAILED, "out of memory");
    return CLI_OK;
}

int files_paths_select(struct files_job *job, struct manifest *older, struct sync_selection *ret)
{
    struct files *f = &job->files;
    struct problem problem;
    int r = files_load_head(f);

    if (r == CLI_OK && f->head.path_count == 0)
        return output_fail(
            CLI_FAILED, "the newest snapshot is damaged, so the other files cannot be kept. " UNCHANGED "\n"
                        "run {files push} on the owner, or leave out --path");
    for (size_t i = 0; r == CLI_OK && i < job->path_count; i++)
        r = select_path(job, older, job->paths[i], ret);
    if (r == CLI_OK)
        r = refuse_parted(job, older, ret);
    if (r == CLI_OK)
        r = files_print_problem(selection_merge(ret, &f->head, older, &problem), &problem, UNCHANGED);
    if (r == CLI_OK && manifest_compare(&f->head, older, NULL, NULL) == 0)
        output_error(
            "warning: these paths are the same in the newest snapshot. Only unstored changes go back");
    return r == CLI_OK ? drop_unselected(older, ret) : r;
}

/* ------------------------------------------------------------------ a whole restore */

int files_paths_verify_journals(struct files_job *job, const struct manifest *older)
{
    struct files *f = &job->files;
    int r = files_load_head(f);

    for (size_t i = 0; r == CLI_OK && i < f->head.entry_count; i++) {
        const struct manifest_entry *journal = &f->head.entries[i];
        int stem = (int)sqlite_stem_length(journal->path, SQLITE_JOURNALS);
        enum content content = CONTENT_NONE;

        if (stem != 0 && journal->size > 0 && !selection_in_scope(older, journal->path))
            r = classify(f, manifest_find(older, FORMAT(PATH_MAX, "%.*s", stem, journal->path)), &content);
        if (content >= CONTENT_BINARY)
            return output_fail(
                CLI_FAILED,
                "snapshot %" PRIu64
                " does not cover %s. That journal would stay, and damage the older database. " UNCHANGED "\n"
                "name only other files with --path. To get that database: {files export %" PRIu64 " DIR}",
                job->number, FILES_PRINTABLE(journal->path), job->number);
    }
    return r;
}
