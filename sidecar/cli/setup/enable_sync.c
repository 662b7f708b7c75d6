#include "cli/setup/enable_sync.h"

#include <errno.h>
#include <sys/stat.h>

#include "cli/sandbox.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/setup.h"
#include "controller/systemd/unit_info.h"
#include "database/schema/survey.h"
#include "database/sql/version.h"
#include "optional/files/disk/database.h"
#include "optional/files/problem.h"
#include "optional/files/protocol.h"
#include "optional/files/review.h"
#include "optional/files/sqlite.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

#define UNCHANGED "Nothing was changed"

#define SYSTEMD_TIMEOUT_NS (30 * LEASE_NS_PER_S)

#define REASONS_SHOWN    5
#define ATTRIBUTES_SHOWN 50

/* ---------------------------------------------------------------- databases among the files */

/* Refuses new paths and excludes that would damage a database, and prints the command that does not. */

struct verdict {
    const struct enable_sync *sync;
    struct config_list paths, excludes; /* of the right command */
    struct config_list unwanted;        /* excludes that only an edit of the configuration removes */
    bool too_many;                      /* for those lists */
    size_t refusals, warnings;
    uint64_t last_reason;
};

static bool is_among(const struct config_list *list, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(list->text[i], text) == 0)
            return true;
    return false;
}

/*
 * Does the hazard come from a new path or exclude? Only those are refused. An entry of the stored files is
 * not new, even if this host lacked it, because each host must be able to join the lease.
 */
static bool is_new(const struct enable_sync *s, const struct disk_hazard *h)
{
    const struct manifest *head = &s->files.head;
    bool old_exclude = !h->exclude || is_among(&s->config->sync_exclude, s->old_excludes, h->exclude);

    for (size_t i = 0; !old_exclude && i < head->exclude_count; i++)
        old_exclude = strcmp(head->excludes[i], h->exclude) == 0;
    return !old_exclude ||
           !(is_among(&s->config->sync, s->old_paths, h->path) || manifest_has_path(head, h->path));
}

static void add_entry(struct verdict *v, struct config_list *list, const char *text)
{
    if (config_list_has(list, text))
        return;
    if (list->count == CONFIG_LIST_MAX || strlen(text) >= CONFIG_TEXT_MAX)
        v->too_many = true;
    else
        utf8_copy(list->text[list->count++], CONFIG_TEXT_MAX, text);
}

static void remove_entry(struct config_list *list, const char *text)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->text[i], text) != 0)
            memmove(list->text[kept++], list->text[i], CONFIG_TEXT_MAX);
    list->count = kept;
}

static void apply_remedy(struct verdict *v, const struct disk_hazard *h)
{
    switch (h->remedy) {
    case DISK_ADD_PATH: add_entry(v, &v->paths, h->value); break;
    case DISK_REMOVE_PATH: remove_entry(&v->paths, h->value); break;
    case DISK_ADD_EXCLUDE: add_entry(v, &v->excludes, h->value); break;
    case DISK_REMOVE_EXCLUDE:
        remove_entry(&v->excludes, h->value);
        if (is_among(&v->sync->config->sync_exclude, v->sync->old_excludes, h->value))
            add_entry(v, &v->unwanted, h->value);
        break;
    }
}

static void on_hazard(void *userdata, const struct disk_hazard *h)
{
    struct verdict *v = userdata;
    bool refused = !h->is_link && is_new(v->sync, h);
    uint64_t reason = hash_text(h->reason) + refused;

    if (refused)
        apply_remedy(v, h);
    if (reason == v->last_reason)
        return;
    v->last_reason = reason;
    if (refused && v->refusals++ < REASONS_SHOWN)
        output_error("%s. Nothing was changed", FILES_PRINTABLE(h->reason));
    else if (!refused && v->warnings++ < REASONS_SHOWN)
        output_error("warning: %s. To see the remedy: galera-lease check --lease %s",
                     FILES_PRINTABLE(h->reason), v->sync->config->name);
}

static void print_remedy(const struct verdict *v)
{
    const struct enable_sync *s = v->sync;

    if (v->too_many) {
        problem_print_remedy(
            stderr, "sync each SQLite database with its whole directory, and no directory of a server");
        return;
    }
    if (s->by_hand) {
        problem_print_remedy(stderr, "in %s, write:", s->config->file);
        config_edit_print_list(stderr, "sync", &v->paths);
        config_edit_print_list(stderr, "sync_exclude", &v->excludes);
        return;
    }
    for (size_t i = 0; i < v->unwanted.count; i++)
        problem_print_remedy(stderr, "first remove \"%s\" from sync_exclude in %s, on each host",
                             v->unwanted.text[i], s->config->file);
    problem_begin_remedy(stderr);
    setup_print_command(s->options, &v->paths, v->paths.count + s->old_paths > 0 ? &v->excludes : NULL);
}

static int verify_databases(struct enable_sync *s)
{
    static struct verdict v;
    struct files *f = &s->files;
    struct problem problem;
    bool adds = s->config->sync.count > s->old_paths || s->config->sync_exclude.count > s->old_excludes;
    int r = adds && files_are_on(f) && f->head.path_count == 0 ? files_load_head(f) : CLI_OK;

    if (r != CLI_OK)
        return r;
    v = (struct verdict){.sync = s,
                         .paths = s->by_hand ? s->config->sync : s->options->given->sync,
                         .excludes = s->by_hand ? s->config->sync_exclude : s->options->given->sync_exclude};
    enum sync_result result = disk_find_hazards(&f->settings.disk, on_hazard, &v, &problem);

    if (v.refusals == 0)
        return adds ? files_print_problem(result, &problem, "Nothing was changed") : CLI_OK;
    print_remedy(&v);
    return CLI_FAILED;
}

/* ---------------------------------------------------------------- attributes that no snapshot stores */

static void on_attribute(void *userdata, const char *reason)
{
    size_t *count = userdata;

    if ((*count)++ < ATTRIBUTES_SHOWN)
        output_error("%s. " UNCHANGED, reason);
}

/*
 * Refuses to add a path with such attributes (R18.30). @scanned lists this host's files. A stored path is
 * never refused, because each host must be able to join the lease.
 */
static int verify_attributes(struct enable_sync *s, const struct manifest *scanned)
{
    struct files *f = &s->files;
    struct disk_settings settings = f->settings.disk;
    const char *added[CONFIG_LIST_MAX];
    size_t count = 0;
    struct review review = {.on_attribute = on_attribute, .userdata = &count};
    int r = f->store.stored.state == SYNC_HEAD_VALID && f->head.path_count == 0 ? files_load_head(f) : CLI_OK;

    settings.paths = (struct disk_list){.items = added};
    for (size_t i = s->seeds ? 0 : s->old_paths; i < s->config->sync.count; i++)
        if (!manifest_has_path(&f->head, s->config->sync.text[i]))
            added[settings.paths.count++] = s->config->sync.text[i];
    if (r != CLI_OK || settings.paths.count == 0)
        return r;
    review_access(&settings, scanned, &review);
    if (review.topics[REVIEW_UNKNOWN].text[0])
        return files_print_problem(SYNC_FAILED, &review.topics[REVIEW_UNKNOWN], UNCHANGED);
    if (count == 0)
        return CLI_OK;
    if (count > ATTRIBUTES_SHOWN)
        output_error("there are %zu more such attributes", count - ATTRIBUTES_SHOWN);
    problem_print_remedy(
        stderr,
        "leave those files out with %s, and deploy them to each host. Or remove what they do not "
        "need: chmod ug-s FILE, setcap -r FILE, setfattr -x NAME FILE",
        s->by_hand ? "sync_exclude" : "--sync-exclude");
    return CLI_FAILED;
}

/* ---------------------------------------------------------------- mounts */

/* enable accepts a changed mount of a synced path, unless that looks like an accident (R18.23). */

/* Refuses a path whose mount unit is not active. A playbook may run enable while a disk has failed. */
static int refuse_unmounted(const char *path)
{
    _cleanup_(manager_close) struct manager m = {.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
    _cleanup_(unit_info_deinit) struct unit_info unit = {};
    char names[UNIT_MOUNTS_SIZE];

    WORDLIST_FOREACH (name, sandbox_list_mounts(path, names)) {
        int r = unit_info_read(&m, name.word, &unit);

        if (r < 0 && r != -EHOSTDOWN)
            unreadable_note(name.word, -r);
        if (r == 0 && unit_info_loaded(&unit) && unit.fragment_path[0] && !unit_info_active(&unit))
            return output_fail(CLI_FAILED,
                               "the disk of the synced path %s is not mounted. " UNCHANGED "\n"
                               "systemctl start '%s'. If that disk is gone for good, remove its unit "
                               "or its line in /etc/fstab, and run: systemctl daemon-reload",
                               path, unit.id);
    }
    return CLI_OK;
}

static int refuse_deletion(struct enable_sync *s, const struct disk_mount *mount)
{
    struct files *f = &s->files;
    struct problem problem;

    if (!files_are_on(f))
        return CLI_OK;
    int r = files_read(f)
                ?: files_print_problem(store_read_starts(&f->store, true, &problem), &problem, UNCHANGED);

    s->keeps_files = f->record_problem.text[0] || protocol_may_keep(&f->record, &s->seed, &f->store.stored);
    /* Another disk at the same mount point gets the stored files (R18.2). */
    if (r != CLI_OK || !s->keeps_files || !mount->missing[0] || mount->same_point)
        return r;
    sync_describe(
        &problem,
        advise("mount it as before, or copy the files there, or first let another host lead. To "
               "delete them on all hosts: {files seed}"),
        "%s is on another mount than before, which lacks %s. This host would store that as a deletion",
        mount->path, mount->missing);
    return files_print_problem(SYNC_FAILED, &problem, UNCHANGED);
}

static int verify_mounts(struct enable_sync *s)
{
    const struct disk_settings *disk = &s->files.settings.disk;
    int r = CLI_OK;

    for (size_t i = 0; r == CLI_OK && i < disk->paths.count; i++) {
        struct disk_mount *mount = &s->mounts[s->mount_count];
        struct problem ignored; /* nothing is accepted, and the worker reports it */

        if (disk_read_mount(disk, disk->paths.items[i], mount, &ignored) != SYNC_OK)
            continue;
        bool accepts = mount->changed && !s->options->reload;

        if ((accepts || !mount->recorded) && geteuid() == 0)
            r = refuse_unmounted(mount->path);
        if (r == CLI_OK && accepts)
            r = refuse_deletion(s, mount);
        s->mount_count += accepts;
    }
    return r;
}

static int accept_next(void *context)
{
    struct enable_sync *s = context;
    const struct disk_mount *mount = &s->mounts[s->accepted_mounts++];
    struct problem problem;

    return files_print_problem(disk_accept_mount(&s->files.settings.disk, mount, s->keeps_files, &problem),
                               &problem, NULL);
}

static void plan_mounts(struct plan *plan, struct enable_sync *s)
{
    for (size_t i = 0; i < s->mount_count; i++) {
        plan_call(plan, accept_next, s, "accept the changed mount of %s", s->mounts[i].path);
        plan_set_progress(plan, "accepting the changed mount of a synced path");
    }
}

/* ---------------------------------------------------------------- the state */

void enable_sync_deinit(struct enable_sync *s)
{
    files_deinit(&s->files);
}

/*
 * The paths that this run may seed: those of --sync. Without that flag, the leader uses the configured paths
 * (R28). But only --sync turns file sync on again after `files off`.
 */
static const struct config_list *paths_to_seed(const struct enable_sync *s)
{
    bool holds = s->service->running && s->lease->held && !membership_other_holds(s->lease, s->config);
    bool may_seed = files_are_on(&s->files) || (s->edited && !s->files.store.stored.closed);

    return s->options->given->sync.count == 0 && holds && may_seed ? &s->config->sync
                                                                   : &s->options->given->sync;
}

/* ------------------------------------------------------------------ refusals */

static unsigned mount_flag(const struct enable_sync *s)
{
    return s->mount_count > 0 ? DISK_ANY_MOUNT : 0;
}

static int verify_paths(struct enable_sync *s)
{
    const struct config_list *given = paths_to_seed(s);
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {};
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
    int result = files_print_problem(r, &problem, UNCHANGED) ?: verify_attributes(s, &scan.manifest);

    if (result != CLI_OK || !s->seeds)
        return result;
    files_warn_of_access(&s->files, &scan.manifest);
    return CLI_OK;
}

static int verify_seed(struct enable_sync *s)
{
    if (membership_other_holds(s->lease, s->config))
        return output_fail(CLI_FAILED,
                           "%s holds the lease, so its files count, and not this host's. " UNCHANGED "\n"
                           "run this on %s. Then copy its configuration here, and run: "
                           "galera-lease enable --lease %s",
                           s->lease->holder, s->lease->holder, s->config->name);
    return files_require_whole(&s->files);
}

/*
 * Adoption does not write the stored files to this host. So refuse it if this host's files differ from them.
 */
static int verify_adoption(struct enable_sync *s)
{
    struct files *f = &s->files;
    struct sync_seed seed = s->seed;
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {};
    struct problem problem;
    int r = files_require_whole(f) ?: session_require_readable_files(PLAN_UNKNOWN_TEXT);

    seed.present = seed.present || s->seeds;
    enum sync_plan plan = protocol_plan(&f->record, &seed, &f->store.stored);

    if (r == CLI_OK && plan == SYNC_PLAN_UNSEEDED && !s->lease->has_other_members)
        return output_fail(CLI_FAILED,
                           "no host has stored the synced files yet, so no member could lead, and the "
                           "controller would be stopped. " UNCHANGED "\n"
                           "to store this host's files, add --sync %s",
                           SHELL_PATH(s->config->sync.text[0]));
    if (r != CLI_OK || plan != SYNC_PLAN_APPLY || (r = files_load_head(f)) != CLI_OK)
        return r;
    r = files_print_problem(files_scan(f, !seed.present, DISK_FINAL | mount_flag(s), &scan, &problem),
                            &problem, UNCHANGED);
    if (r != CLI_OK || manifest_same_files(&scan.manifest, &f->head))
        return r;
    return output_fail(CLI_FAILED,
                       "the controller runs here on files that differ from the stored ones. " UNCHANGED "\n"
                       "to get the stored files, stop the controller and enable again. To keep "
                       "this host's, first run: galera-lease files seed --lease %s",
                       s->config->name);
}

/* ------------------------------------------------------------------ deciding */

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
    if (f->head.path_count == 0 && s->options->given->sync.count == 0 && !s->edited)
        return CLI_OK;
    if (f->head.path_count == 0)
        return output_fail(CLI_FAILED,
                           "the newest snapshot of the files is damaged. " UNCHANGED "\n"
                           "see how to repair it: galera-lease files --lease %s",
                           s->config->name);
    for (size_t i = 0; i < given->count; i++)
        s->seeds = s->seeds || !manifest_has_path(&f->head, given->text[i]);
    return CLI_OK;
}

int enable_sync_verify(struct enable_sync *s, struct session *reader, bool adopts)
{
    const struct config *c = s->config;

    if (c->sync.count == 0)
        return CLI_OK;
    files_init(&s->files, reader);
    blocking_set_timeout(reader->db, reader->limit_ns);
    int r = files_verify_overlaps(reader);

    if (r == CLI_OK && !files_is_forbidden(s->files.settings.directory, X_OK)) /* a dry run needs no root */
        r = files_load_seed(c, &s->seed, UNCHANGED);
    if (r == CLI_OK && s->lease->exists)
        r = files_read_through(&s->files, reader->db);
    if (r == CLI_OK)
        r = decide_seed(s);
    if (r == CLI_OK && s->seeds)
        r = verify_seed(s);
    if (r == CLI_OK)
        r = verify_mounts(s);
    if (r == CLI_OK)
        r = verify_databases(s);
    if (r == CLI_OK && !s->seeds && files_are_on(&s->files)) {
        r = files_load_head(&s->files);
        if (r == CLI_OK)
            files_warn_of_access(&s->files, &s->files.head);
    }
    if (r == CLI_OK && (s->seeds || s->edited))
        r = verify_paths(s);
    if (r == CLI_OK && adopts && !membership_other_holds(s->lease, c))
        r = verify_adoption(s);
    blocking_disconnect(s->files.store.db); /* init may follow */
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

/* Writes the seed even if a current one exists, because the worker may be about to remove that one. */
void enable_sync_plan_files(struct plan *plan, struct enable_sync *s)
{
    plan_mounts(plan, s);
    if (s->needs_key)
        plan_call(plan, create_key, &s->files, "write %s", s->files.settings.key_file);
    if (s->seeds && has_current_seed(s))
        plan_call_quietly(plan, write_seed, s);
    else if (s->seeds)
        plan_call(plan, write_seed, s, "mark this host as the source of the synced files");
}

/* Tells the worker of the seed only once it has the new paths. Otherwise it would seed only the old ones. */
static int await_stored(void *context)
{
    struct enable_sync *s = context;
    struct files *f = &s->files;
    int r = files_await_worker(f);

    if (r != CLI_OK || !s->seeds)
        return r;
    if (!files_seed_is_due(f, s->lease)) {
        local_notify_worker(s->config->run_dir, SYNC_FIFO_SEED);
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
    problem_print(stdout,
                  "Note: %s\non the leader, or on the host that has the files: galera-lease files seed "
                  "--lease %s",
                  s->files.store.stored.closed
                      ? "file sync is turned off, so each member leads with its own files"
                      : "no host has stored the synced files yet, so this member cannot lead",
                  c->name);
}
