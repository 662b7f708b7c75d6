/*
 * files diff: compares two snapshots, or one with this host's disk. The system's diff compares the contents.
 * It gets them as files in memory, which have no name and end with this process.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "cli/files/job.h"
#include "optional/files/manifest_internal.h"
#include "optional/files/selection.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/subprocess.h"

#define LABEL_SIZE (PATH_MAX + 64)

struct side {
    uint64_t number; /* 0: the disk */
    char name[32];
    struct disk_scan files; /* a snapshot has only the manifest */
};

struct diff {
    struct files_job *job;
    struct side from, to;
    json_t *changes; /* NULL: they are printed as text */
    size_t count, skipped;
    int result;
};

static void diff_deinit(struct diff *d)
{
    disk_scan_deinit(&d->from.files);
    disk_scan_deinit(&d->to.files);
    json_decref(d->changes);
}

/* ------------------------------------------------------------------ the two sides */

static int load_snapshot(struct files_job *job, uint64_t number, struct side *ret)
{
    struct sync_snapshot snapshot;

    ret->number = job->number = number;
    snprintf(ret->name, sizeof ret->name, "snapshot %" PRIu64, number);
    return files_job_load_snapshot(job, &snapshot, &ret->files.manifest);
}

static int find_head(struct files *f, uint64_t *ret)
{
    int r = files_read(f);

    if (r != CLI_OK)
        return r;
    *ret = files_head_number(f);
    return f->store.stored.state == SYNC_HEAD_NONE ? files_refuse_as_off(f) : files_require_valid_head(f);
}

/* With @or_above, a directory above a --path counts, too. */
static bool is_wanted(const struct files_job *job, const char *path, bool or_above)
{
    for (size_t i = 0; i < job->path_count; i++)
        if (sync_path_within(path, job->paths[i]) || (or_above && sync_path_within(job->paths[i], path)))
            return true;
    return job->path_count == 0;
}

static int load_disk(struct files_job *job, struct side *ret)
{
    const struct files *f = &job->files;
    const struct config *c = f->config;
    const char *paths[CONFIG_LIST_MAX];
    struct disk_list list = {.items = paths};
    struct problem problem;
    struct disk *disk = NULL;

    if (c->sync.count == 0)
        return output_fail(CLI_USAGE,
                           "%s has no option sync, so this host has no files to compare\n"
                           "name two snapshots, or run this on the leader",
                           c->file);
    strcpy(ret->name, "this host");
    for (size_t i = 0; i < c->sync.count; i++)
        if (is_wanted(job, c->sync.text[i], true))
            paths[list.count++] = c->sync.text[i];
    enum sync_result r = disk_new(&f->settings.disk, &disk, &problem);

    if (r == SYNC_OK)
        r = disk_scan(disk, list, &(struct chunks){0}, DISK_FINAL | DISK_ANY_MOUNT, &ret->files, &problem);
    disk_free(disk);
    return files_print_problem(r, &problem, "Nothing was compared");
}

/* A misspelt path must not look like an unchanged file. */
static int require_path(const struct diff *d, const char *path)
{
    const struct manifest *from = &d->from.files.manifest, *to = &d->to.files.manifest;
    int r = files_paths_require_scope(from, path, d->from.name)
                ?: files_paths_require_scope(to, path, d->to.name);

    if (r != CLI_OK || files_paths_exist_in(from, path) || files_paths_exist_in(to, path))
        return r;
    return output_fail(CLI_NO_LEADER,
                       "neither %s nor %s has %s\n"
                       "check the path, or leave out --path",
                       d->from.name, d->to.name, FILES_PRINTABLE(path));
}

/* ------------------------------------------------------------------ contents */

static int open_memory(int *ret_fd)
{
    *ret_fd = memfd_create("diff", MFD_CLOEXEC);
    return *ret_fd >= 0 && fchmod(*ret_fd, 0600) == 0
               ? CLI_OK
               : output_fail(CLI_FAILED, "cannot make a file in memory: %s", strerror(errno));
}

/* Puts the content of @e, which may be NULL, into a new file in memory. Stops once it is *@binary. */
static int load_content(struct diff *d, const struct side *side, const struct manifest_entry *e, int *ret_fd,
                        bool *binary)
{
    _cleanup_(chunks_deinit) struct chunks fetched = {};
    const struct chunk_source source = store_source(&d->job->files.store);
    struct problem problem;
    int r = open_memory(ret_fd);

    for (size_t i = 0; r == CLI_OK && e && i < e->chunk_count && !*binary; i++) {
        if (side->number != 0 && i <= 1) /* of a binary file, the first chunk is usually enough */
            r = files_print_problem(
                source.fetch(source.userdata, e->chunks, i == 0 ? 1 : e->chunk_count, &fetched, &problem),
                &problem, NULL);
        const struct chunk *c =
            chunks_find(side->number != 0 ? &fetched : &side->files.contents, &e->chunks[i]);

        if (r != CLI_OK)
            return r;
        if (!c)
            return output_fail(CLI_FAILED,
                               "%s is damaged at %s, or was just pruned\n"
                               "choose another snapshot, or other files with --path",
                               side->name, FILES_PRINTABLE(e->path));
        *binary = memchr(c->data, 0, c->size) != NULL;
        if (fsio_write_all(*ret_fd, (const char *)c->data, c->size) < 0)
            r = output_fail(CLI_FAILED, "no memory for the content of %s", FILES_PRINTABLE(e->path));
    }
    return r;
}

static int run_diff(const struct diff *d, const char *path, int from_fd, int to_fd, int output_fd)
{
    const char *argv[] = {"diff",
                          "-u",
                          "-L",
                          FORMAT(LABEL_SIZE, "%s\t%s", FILES_PRINTABLE(path), d->from.name),
                          "-L",
                          FORMAT(LABEL_SIZE, "%s\t%s", FILES_PRINTABLE(path), d->to.name),
                          FORMAT(32, "/proc/self/fd/%d", from_fd),
                          FORMAT(32, "/proc/self/fd/%d", to_fd),
                          NULL};

    fcntl(from_fd, F_SETFD, 0);
    fcntl(to_fd, F_SETFD, 0);
    int status = subprocess_run(argv, &(struct subprocess_output){.fd = output_fd});

    if (status < 0)
        return output_fail(CLI_FAILED, "cannot run the program diff: %s\n%s", strerror(-status),
                           status == -ENOENT ? "install the package diffutils" : "");
    if (!WIFEXITED(status) || WEXITSTATUS(status) > 1)
        return output_fail(CLI_FAILED, "the program diff has failed on %s", FILES_PRINTABLE(path));
    return CLI_OK;
}

/* Reads diff's output, and replaces control characters: the controller's user may have written the files. */
static int read_printable(int fd, char **ret)
{
    off_t size = lseek(fd, 0, SEEK_END);

    *ret = size >= 0 ? calloc((size_t)size + 1, 1) : NULL;
    if (!*ret || pread(fd, *ret, (size_t)size, 0) != size)
        return output_fail(CLI_FAILED, "cannot read the output of diff");
    for (char *c = *ret; *c;) {
        size_t length = *c == '\n' || *c == '\t' ? 1 : utf8_printable_length(c);

        if (length == 0)
            *c++ = '?';
        c += length;
    }
    return CLI_OK;
}

/* ------------------------------------------------------------------ one change */

struct change {
    const char *word, *path;
    const struct manifest_entry *from, *to; /* NULL: missing */
    bool binary;
    char *lines; /* NULL: no text differs */
};

static int compare_contents(struct diff *d, struct change *c)
{
    _cleanup_(closep) int from_fd = -1, to_fd = -1, output_fd = -1;

    if ((c->from && c->to && manifest_same_content(c->from, c->to)) ||
        ((!c->from || c->from->chunk_count == 0) && (!c->to || c->to->chunk_count == 0)))
        return CLI_OK;
    int r = load_content(d, &d->to, c->to, &to_fd, &c->binary);

    if (r == CLI_OK)
        r = load_content(d, &d->from, c->from, &from_fd, &c->binary);
    if (r != CLI_OK || c->binary)
        return r;
    r = open_memory(&output_fd);
    if (r == CLI_OK)
        r = run_diff(d, c->path, from_fd, to_fd, output_fd);
    return r == CLI_OK ? read_printable(output_fd, &c->lines) : r;
}

static void print_change(const struct change *c, const json_t *from, const json_t *to)
{
    static const char *const keys[] = {"kind", "mode", "user", "group", "acl", "target"};

    printf("%-8s %s\n", c->word, FILES_PRINTABLE(c->path));
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *was = json_string_value(json_object_get(from, keys[i])),
                   *is = json_string_value(json_object_get(to, keys[i]));

        if (was && is && strcmp(was, is) != 0)
            printf("         %s: %s -> %s\n", keys[i], was[0] ? was : "none", is[0] ? is : "none");
    }
    if (c->to && c->to->target && !(c->from && c->from->target))
        printf("         a link to %s\n", FILES_PRINTABLE(c->to->target));
    if (c->binary)
        printf("         binary: %" PRIu64 " -> %" PRIu64 " bytes\n", c->from ? c->from->size : 0,
               c->to ? c->to->size : 0);
    if (c->lines)
        fputs(c->lines, stdout);
}

static int output_change(const struct diff *d, const struct change *c)
{
    json_auto_t *from = c->from ? files_entry_json(c->from) : json_null();
    json_auto_t *to = c->to ? files_entry_json(c->to) : json_null();

    if (!d->changes)
        print_change(c, from, to);
    else if (json_array_append_new(d->changes, json_pack("{s:s, s:s, s:O, s:O, s:b, s:s?}", "change", c->word,
                                                         "path", FILES_PRINTABLE(c->path), "from", from, "to",
                                                         to, "binary", c->binary, "diff", c->lines)) < 0)
        return output_fail(CLI_FAILED, "out of memory");
    return CLI_OK;
}

/* Reports one difference. Skips a file that differs only in its modification time. */
static void on_change(void *userdata, enum manifest_change change, const struct manifest_entry *entry)
{
    struct diff *d = userdata;
    const struct manifest *from = &d->from.files.manifest, *to = &d->to.files.manifest;
    struct change c = {files_change_name(change), entry->path, manifest_find(from, entry->path),
                       manifest_find(to, entry->path)};

    if (d->result != CLI_OK || !is_wanted(d->job, c.path, false) ||
        (c.from && c.to && manifest_same_content(c.from, c.to) && manifest_same_access(c.from, c.to)))
        return;
    if (!selection_in_scope(from, c.path) || !selection_in_scope(to, c.path)) {
        if (d->skipped++ == 0)
            output_error("what only one side syncs is not compared, such as %s", FILES_PRINTABLE(c.path));
        return;
    }
    d->count++;
    d->result = compare_contents(d, &c) ?: output_change(d, &c);
    free(c.lines);
}

/* ------------------------------------------------------------------ the action */

/*
 * Warns if this host does not own the files. A follower gets the stored files only when it starts the
 * controller, so its disk may lack the change that the operator looks for.
 */
static void note_old_disk(const struct diff *d)
{
    const struct files *f = &d->job->files;
    uint64_t head = files_head_number(f);

    if (d->to.number != 0 || !files_are_on(f) || head == 0 || files_owned_here(f))
        return;
    fflush(stdout);
    if (f->record_problem.text[0])
        output_error("it is unknown whether this host owns the files: %s", f->record_problem.text);
    else
        output_error("another host owns the files, so those of this host may be old");
    if (d->from.number != head)
        problem_print(stderr,
                      advise("\nto compare with the newest snapshot: {files diff %" PRIu64 " %" PRIu64 "}"),
                      d->from.number, head);
}

int files_diff(struct files_job *job)
{
    struct files *f = &job->files;
    _cleanup_(diff_deinit) struct diff d = {.job = job, .changes = f->options->json ? json_array() : NULL};
    int r = job->number == 0 ? find_head(f, &job->number) : CLI_OK;

    if (r == CLI_OK)
        r = load_snapshot(job, job->number, &d.from);
    if (r == CLI_OK)
        r = job->other_number != 0 ? load_snapshot(job, job->other_number, &d.to) : load_disk(job, &d.to);
    for (size_t i = 0; r == CLI_OK && i < job->path_count; i++)
        r = require_path(&d, job->paths[i]);
    if (r != CLI_OK)
        return r;
    manifest_compare(&d.from.files.manifest, &d.to.files.manifest, on_change, &d);
    if (d.result == CLI_OK && d.changes)
        d.result = output_json(
            stdout, json_pack("{s:s, s:I, s:o, s:O, s:I}", "lease", f->config->name, "from",
                              (json_int_t)d.from.number, "to",
                              d.to.number != 0 ? json_integer((json_int_t)d.to.number) : json_null(),
                              "changes", d.changes, "not_compared", (json_int_t)d.skipped));
    else if (d.result == CLI_OK)
        printf("%zu difference(s) from %s to %s\n", d.count, d.from.name, d.to.name);
    note_old_disk(&d);
    return d.result;
}
