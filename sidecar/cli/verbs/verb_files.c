/* files: shows and repairs the synced files (R18). Only a start of the controller ever writes them. */
#include <inttypes.h>
#include <unistd.h>

#include "cli/database_error.h"
#include "cli/files/job.h"
#include "cli/inspect/local_status.h"
#include "cli/membership.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/terminal.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/sync_sql.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/unreadable.h"
#include "util/utf8.h"
#include "util/run_dir.h"

#define UNCHANGED  "Nothing was changed"
#define MANY_FILES 1000 /* from this count on, an export is slow and announces itself */

/* ------------------------------------------------------------------ export */

/*
 * Refuses a directory that overlaps a synced path: the copy would be synced, and the controller may read it.
 */
static int verify_export_directory(const struct files_job *job)
{
    char cwd[PATH_MAX] = "", path[2 * PATH_MAX];
    bool relative = job->directory[0] != '/' && getcwd(cwd, sizeof cwd);

    snprintf(path, sizeof path, "%s%s%s", cwd, relative ? "/" : "", job->directory);
    const char *synced = files_find_overlap(job->files.config, path);

    if (!synced)
        return CLI_OK;
    return output_fail(
        CLI_USAGE,
        "that directory overlaps the synced path %s, so the copy could become a part of the controller's "
        "files. " UNCHANGED "\n"
        "name a new directory elsewhere. To use that snapshot: {files restore %" PRIu64 "}",
        synced, job->number);
}

static int export_snapshot(struct files_job *job)
{
    struct files *f = &job->files;
    const struct chunk_source source = store_source(&f->store);
    _cleanup_(manifest_deinit) struct manifest manifest = {};
    struct sync_snapshot snapshot;
    struct problem problem;
    char size[FORMAT_BYTES_SIZE], directory[PATH_MAX];
    int r = verify_export_directory(job);

    if (r == CLI_OK)
        r = files_job_load_snapshot(job, &snapshot, &manifest);
    if (r == CLI_OK && manifest.files >= MANY_FILES)
        fprintf(stderr, "exporting %" PRIu64 " files\n", manifest.files);
    if (r == CLI_OK)
        r = files_print_problem(disk_export(&manifest, &source, job->directory, &problem), &problem, NULL);
    if (r != CLI_OK)
        return r;
    utf8_copy(directory, sizeof directory, job->directory);
    if (f->options->json)
        return output_json(stdout,
                           json_pack("{s:s, s:I, s:I, s:I, s:s}", "lease", f->config->name, "snapshot",
                                     (json_int_t)job->number, "files", (json_int_t)manifest.files, "bytes",
                                     (json_int_t)manifest.bytes, "directory", directory));
    printf("snapshot %" PRIu64 " is below %s, with full paths: %" PRIu64 " file(s), %s\n", job->number,
           directory, manifest.files, format_bytes(manifest.bytes, size));
    return CLI_OK;
}

/* ------------------------------------------------------------------ push and seed */

/* After files_read(). */
static int print_stored(const struct files *f)
{
    if (!f->options->json) {
        files_print_stored(f);
        return CLI_OK;
    }
    return output_json(stdout, json_pack("{s:s, s:b, s:I, s:I, s:I}", "lease", f->config->name, "done", true,
                                         "snapshot", (json_int_t)files_head_number(f), "files",
                                         (json_int_t)f->store.files, "bytes", (json_int_t)f->store.bytes));
}

static bool sidecar_may_store(const struct config *c)
{
    const struct local_status status = local_status_running(c);

    return status.sync.owner || strcmp(status.holder, c->member) == 0;
}

static int push(struct files_job *job)
{
    struct files *f = &job->files;
    const struct config *c = f->config;
    _cleanup_(table_freep) struct table *t = NULL;
    char owner[LEASE_NAME_MAX + 1];
    int r = files_read(f);

    if (r == CLI_OK)
        r = session_query(&f->session, "cannot read the files", &t, SYNC_OWNER_SQL, c->name);
    if (r != CLI_OK)
        return r;
    if (t->rows == 0)
        return files_refuse_as_off(f);
    utf8_copy(owner, sizeof owner, table_text(t, 0, 0));
    if (owner[0] && strcmp(owner, c->member) != 0 && !sidecar_may_store(c))
        return output_fail(CLI_FAILED, "%s owns the files, and only the owner stores them: run this there",
                           owner);
    if (files_is_forbidden(FSIO_PATH(c->run_dir, RUN_SYNC_FIFO), W_OK))
        return output_fail(CLI_FAILED, "this user may not give orders to the sidecar, so nothing was stored\n"
                                       "run this as root");
    r = files_push(c, f->options->timeout_ns, f->options->timeout_given);
    if (r == CLI_OK)
        r = files_read(f);
    return r == CLI_OK ? print_stored(f) : r;
}

/*
 * Warns if the seed replaces files that another host has stored, because the operator may be on the wrong
 * host. A restore can undo the seed, as long as the key is the same.
 */
static void warn_of_replaced_files(const struct files *f, const struct manifest *own)
{
    char size[FORMAT_BYTES_SIZE], own_size[FORMAT_BYTES_SIZE];

    if (f->store.stored.state != SYNC_HEAD_VALID || files_owned_here(f) ||
        sync_id_equal(&own->root, &f->store.stored.head.root))
        return;
    output_error(
        "warning: this host's %" PRIu64 " file(s), %s, replace the %" PRIu64
        " file(s), %s, that another host has stored. To get those back afterwards: {files restore %" PRIu64
        "}",
        own->files, format_bytes(own->bytes, own_size), f->store.files, format_bytes(f->store.bytes, size),
        files_head_number(f));
}

/* Checks that a seed is allowed. This host's key need not fit the stored files: a seed can change the key. */
static int verify_seed(struct files *f, struct membership *ret_lease, bool sidecar_runs)
{
    const struct config *c = f->config;
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {};
    struct problem problem;
    int r = files_read(f);

    if (r == CLI_OK)
        r = membership_read(&f->session, ret_lease);
    if (r != CLI_OK)
        return r;
    if (membership_other_holds(ret_lease, c))
        return output_fail(CLI_FAILED,
                           "%s holds the lease, so its files count, and not this host's. " UNCHANGED "\n"
                           "run this on %s. To use this host's files: {stop} --reason TEXT && "
                           "{files seed} && {start}",
                           ret_lease->holder, ret_lease->holder);
    if (!f->has_key && !(files_key_is_missing(f) && f->store.stored.state == SYNC_HEAD_NONE)) {
        files_require_key(f);
        if (!files_is_forbidden(f->settings.key_file, R_OK) && !unreadable_any())
            fprintf(stderr,
                    "      If the key is lost, make a new one: (umask 077; openssl rand -hex 32 >%s)\n",
                    SHELL_PATH(f->settings.key_file));
        return CLI_FAILED;
    }
    r = files_require_whole(f);
    if (r == CLI_OK)
        r = files_verify_overlaps(&f->session);
    if (r == CLI_OK)
        r = files_print_problem(files_scan(f, false, DISK_ANY_MOUNT, &scan, &problem), &problem, UNCHANGED);
    if (r == CLI_OK)
        r = session_require_readable_files("nothing was changed");
    if (r == CLI_OK && sidecar_runs)
        r = files_await_worker(f);
    if (r == CLI_OK)
        warn_of_replaced_files(f, &scan.manifest);
    return r;
}

/*
 * R18.23: accepts the changed mounts of the synced paths now. The worker must not do that itself: it may
 * store the seed only after the next boot, when the mounts can differ again.
 */
static int accept_mounts(const struct disk_settings *disk)
{
    struct disk_mount mount;
    struct problem problem;
    enum sync_result r = SYNC_OK;

    for (size_t i = 0; r == SYNC_OK && i < disk->paths.count; i++) {
        r = disk_read_mount(disk, disk->paths.items[i], &mount, &problem);
        if (r == SYNC_OK && mount.changed)
            r = disk_accept_mount(disk, &mount, true, &problem);
    }
    return files_print_problem(r, &problem, NULL);
}

static int seed(struct files_job *job)
{
    struct files *f = &job->files;
    const struct config *c = f->config;
    const struct local_status status = local_status_running(c);
    struct membership lease;

    if (c->sync.count == 0)
        return output_fail(CLI_USAGE, "%s has no option sync: {enable --sync PATH} adds it", c->file);
    int r = verify_seed(f, &lease, status.exists);
    bool new_key = f->store.stored.state == SYNC_HEAD_WRONG_KEY || !f->has_key;

    if (r == CLI_OK && !f->has_key)
        r = files_create_key(f);
    if (r == CLI_OK)
        r = accept_mounts(&f->settings.disk) ?: files_write_seed(f, true);
    if (r != CLI_OK)
        return r;
    if (new_key)
        output_error("the key is new. No other member can take over until it has it: scp -p %s HOST:%s",
                     SHELL_PATH(f->settings.key_file), SHELL_PATH(f->settings.key_file));
    if (status.exists && files_seed_is_due(f, &lease) && !(lease.retired && !lease.held)) {
        r = files_await_seed(f);
        return r == CLI_OK ? print_stored(f) : r;
    }
    local_notify_worker(c->run_dir, SYNC_FIFO_SEED);
    if (f->options->json)
        return output_json(stdout, json_pack("{s:s, s:b, s:n, s:n, s:n}", "lease", c->name, "done", false,
                                             "snapshot", "files", "bytes"));
    printf("this host's files are stored when the controller next starts here, unless another member leads "
           "first\n");
    return CLI_OK;
}

/* ------------------------------------------------------------------ off */

/*
 * Refuses `files off` if the lease never had stored files, and this host lacks the option sync. With that
 * option, `files off` is useful even before the first seed: it lets the member lead.
 */
static int require_sync(struct session *s)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (s->config->sync.count > 0)
        return CLI_OK;
    int r = session_query(s, "cannot read the files", &t, SYNC_EVER_SYNCED_SQL, s->config->name);

    if (r != CLI_OK || t->rows > 0)
        return r;
    return output_fail(CLI_NO_LEADER,
                       "the lease %s has no stored files, and this host has no option sync. " UNCHANGED,
                       s->config->name);
}

static int turn_off(struct files_job *job)
{
    const struct cli_options *o = job->files.options;
    const struct config *c = job->files.config;
    _cleanup_(session_end) struct session s = session_beside(job->files.session.parent);
    uint64_t changed = 0;

    if (!o->reason || !o->reason[0])
        return output_verb_fail(CLI_USAGE, "files",
                                "give --reason TEXT: each member then leads with its own files, however old");
    struct lease_row row;
    int r = session_connect(&s, SESSION_WRITES) ?: session_read_lease(&s, true, &row) ?: require_sync(&s);

    if (r != CLI_OK)
        return r;
    r = blocking_call_on_lease(s.db, "files_off", c->name, o->reason, &changed);
    const struct blocking_error error = blocking_take_error(s.db);

    if (r != BLOCKING_OK && error.outcome == LEASE_RESULT_UNKNOWN)
        return output_fail(CLI_TIMEOUT, "%s: %s: it is unknown whether that took effect: repeat it",
                           error.endpoint, error.text);
    if (r != BLOCKING_OK)
        return database_error_print("nothing was changed", &error);
    if (o->json)
        return output_json(stdout, json_pack("{s:s, s:b}", "lease", c->name, "changed", changed != 0));
    printf(advise("file sync %s: each member leads with its own files. The snapshots stay. {files seed} "
                  "turns it on again\n"),
           changed ? "is off" : "was off already");
    return CLI_OK;
}

/* ------------------------------------------------------------------ the command line */

static const struct files_action {
    const char *name;
    size_t min_operands, max_operands; /* a number, then a directory or a number */
    int (*run)(struct files_job *job);
    bool takes_reason;
    size_t max_paths;
} actions[] = {{"show", 0, 1, files_show, false},
               {"diff", 0, 2, files_diff, false, CLI_PATHS_MAX},
               {"push", 0, 0, push, false},
               {"export", 2, 2, export_snapshot, false},
               {"restore", 1, 1, files_restore, true, SYNC_SELECTION_MAX},
               {"seed", 0, 0, seed, false},
               {"off", 0, 0, turn_off, true}};

static int refuse_word(const char *word, const char *problem)
{
    return output_verb_fail(CLI_USAGE, "files", "\"%s\" %s; see galera-lease files --help", word, problem);
}

static int parse_number(const struct files_action *action, const char *word, uint64_t *ret)
{
    if (parse_u64(word, ret) == 0 && *ret != 0)
        return CLI_OK;
    return refuse_word(word, action->max_paths > 0 && strchr(word, '/') ? "needs --path before it"
                                                                        : "is not the number of a snapshot");
}

static int parse_operands(const struct files_action *action, char *const *words, size_t count,
                          struct files_job *job)
{
    const char *extra = count > action->max_operands ? words[action->max_operands] : NULL;

    if (extra)
        return refuse_word(extra, action->max_paths > 0 && extra[strspn(extra, "0123456789")]
                                      ? "is one argument too many: each path needs its own --path"
                                      : "is one argument too many");
    if (count < action->min_operands)
        return refuse_word(count == 0 ? "N" : "DIR", "is missing");
    int r = count > 0 ? parse_number(action, words[0], &job->number) : CLI_OK;

    if (r != CLI_OK || count < 2)
        return r;
    if (action->run == files_diff)
        return parse_number(action, words[1], &job->other_number);
    job->directory = words[1];
    return job->directory[0] ? CLI_OK : refuse_word("", "is not a usable path");
}

static int parse_action(const struct cli_options *o, struct files_job *job, const struct files_action **ret)
{
    char *const *words = o->words;
    size_t count = o->word_count;

    *ret = &actions[0];
    if (count > 0 && (words[0][0] < '0' || words[0][0] > '9')) {
        while (*ret < actions + ARRAY_SIZE(actions) && strcmp((*ret)->name, words[0]) != 0)
            ++*ret;
        if (*ret == actions + ARRAY_SIZE(actions))
            return refuse_word(words[0], "is not an action");
        words++;
        count--;
    }
    if (o->reason && !(*ret)->takes_reason)
        return refuse_word("--reason", "is only for restore and off");
    if (o->paths.count > 0 && (*ret)->max_paths == 0)
        return refuse_word("--path", "is only for diff and restore");
    if (o->paths.count > (*ret)->max_paths)
        return refuse_word("--path", FORMAT(96, "can be given %zu times: name a directory, or restore twice",
                                            (*ret)->max_paths));
    return parse_operands(*ret, words, count, job);
}

int verb_files(struct session *s)
{
    struct files_job job = {};
    const struct files_action *action = NULL;
    int r = parse_action(s->options, &job, &action) ?: session_load(s, false);

    if (r != CLI_OK)
        return r;
    if (action->run == files_diff)
        terminal_pass_stdout();
    files_init(&job.files, s);
    r = files_paths_parse(&job) ?: action->run(&job);
    files_deinit(&job.files);
    return r;
}
