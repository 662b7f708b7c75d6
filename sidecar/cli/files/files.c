#include "cli/files/files.h"

#include <errno.h>
#include <inttypes.h>
#include <mysqld_error.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/config_path.h"
#include "cli/service.h"
#include "config/sandbox.h"
#include "database/sql/node_sql.h"
#include "database/sql/sync_sql.h"
#include "optional/files/problem.h"
#include "optional/files/review.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"

#define KEY_BYTES 32
#define UNCHANGED "Nothing was changed"

bool files_is_forbidden(const char *path, int mode)
{
    return geteuid() != 0 && access(path, mode) < 0 && errno == EACCES;
}

static void load_key(struct files *f)
{
    f->has_key = local_load_key(f->settings.key_file, f->config->name, &f->key, &f->key_problem) == SYNC_OK;
    if (!f->has_key && files_is_forbidden(f->settings.key_file, R_OK))
        sync_describe(&f->key_problem, "run this as root", "This user may not read the key file %s",
                      f->settings.key_file);
}

void files_init(struct files *f, struct session *parent)
{
    const struct config *c = parent->config;

    *f = (struct files){.options = parent->options,
                        .config = c,
                        .session = session_beside(parent),
                        .store = {.lease = c->name,
                                  .member = c->member,
                                  .key = &f->key,
                                  .limit_ns = parent->limit_ns,
                                  .progress = files_show_progress,
                                  .userdata = (void *)"reading"}};
    f->session.bulk = true;
    f->store.db = f->session.db;
    config_get_sync(c, &f->settings);
    f->settings.disk.key = &f->key;
    load_key(f);
    local_load_record(c->state_dir, &f->record, &f->record_problem);
}

void files_deinit(struct files *f)
{
    session_end(&f->session);
    store_deinit(&f->store);
    manifest_deinit(&f->head);
    explicit_bzero(&f->key, sizeof f->key);
}

int files_print_problem(enum sync_result result, const struct problem *p, const char *effect)
{
    if (result == SYNC_OK)
        return CLI_OK;
    const char *last = strrchr(p->text, '?');

    output_error("%s%s%s\n%s", p->text,
                 !effect            ? ""
                 : last && !last[1] ? " "
                                    : ". ",
                 effect ? effect : "", p->remedy);
    return result == SYNC_RETRY ? CLI_UNREACHABLE : CLI_FAILED;
}

static int connect_store(struct files *f)
{
    bool is_usable = blocking_is_connected(f->store.db) && !f->store.broken;

    f->store.broken = false;
    return is_usable ? CLI_OK : session_connect(&f->session, SESSION_WRITES);
}

int files_read_through(struct files *f, struct blocking *db)
{
    struct blocking *own_db = f->store.db;
    struct problem problem;

    f->store.db = db;
    enum sync_result r = store_read(&f->store, true, &problem);

    f->store.db = own_db;
    return files_print_problem(r, &problem, NULL);
}

int files_read(struct files *f)
{
    int r = connect_store(f);

    return r == CLI_OK ? files_read_through(f, f->store.db) : r;
}

int files_load_head(struct files *f)
{
    const struct chunk_source source = store_source(&f->store);
    struct problem problem;
    int r = files_read(f);

    manifest_deinit(&f->head);
    if (r != CLI_OK)
        return r;
    enum sync_result result = manifest_load(&f->store.stored.head.root, &source, NULL, &f->head, &problem);

    return result == SYNC_DAMAGED ? CLI_OK : files_print_problem(result, &problem, NULL);
}

bool files_are_on(const struct files *f)
{
    return f->store.stored.state != SYNC_HEAD_NONE && !f->store.stored.closed;
}

bool files_owned_here(const struct files *f)
{
    return sync_record_owns(&f->record, &f->store.stored);
}

uint64_t files_head_number(const struct files *f)
{
    return sync_lineage_end(&f->store.stored.head.lineage).number;
}

void files_print_stored(const struct files *f)
{
    char size[FORMAT_BYTES_SIZE];

    printf("the files are stored: snapshot %" PRIu64 ", %" PRIu64 " file(s), %s\n", files_head_number(f),
           f->store.files, format_bytes(f->store.bytes, size));
}

int files_refuse_as_off(const struct files *f)
{
    return output_fail(CLI_NO_LEADER,
                       "%s. " UNCHANGED "\n"
                       "%s, on the leader, or on the host that has the files",
                       f->store.stored.closed ? "file sync is turned off" : "no files are stored yet",
                       f->config->sync.count > 0 ? advise("{files seed}") : advise("{enable --sync PATH}"));
}

enum sync_result files_scan(struct files *f, bool of_head, unsigned flags, struct disk_scan *ret,
                            struct problem *problem)
{
    const struct disk_list *all = &f->settings.disk.paths;
    const char *paths[CONFIG_LIST_MAX];
    struct disk_list list = {.items = paths};
    struct disk *disk = NULL;

    for (size_t i = 0; i < all->count; i++)
        if (!of_head || manifest_has_path(&f->head, all->items[i]))
            paths[list.count++] = all->items[i];
    enum sync_result r = disk_new(&f->settings.disk, &disk, problem);

    if (r == SYNC_OK)
        r = disk_scan(disk, list, NULL, flags, ret, problem);
    disk_free(disk);
    return r;
}

int files_require_key(const struct files *f)
{
    if (!f->has_key)
        return files_print_problem(SYNC_FAILED, &f->key_problem, UNCHANGED);
    if (f->store.stored.state != SYNC_HEAD_WRONG_KEY)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the stored files were encrypted with another key than that in %s. " UNCHANGED "\n"
                       "Copy the key file from the leader with scp -p. If that key is lost: {files seed}",
                       f->settings.key_file);
}

int files_require_valid_head(const struct files *f)
{
    int r = files_require_key(f);

    if (r != CLI_OK || f->store.stored.state == SYNC_HEAD_VALID)
        return r;
    return output_fail(CLI_FAILED, "the head of the stored files is damaged or forged. " UNCHANGED "\n"
                                   "run {files seed} on the host that led last, then repeat this");
}

int files_require_whole(const struct files *f)
{
    if (f->record_problem.text[0])
        return files_print_problem(SYNC_FAILED, &f->record_problem, UNCHANGED);
    if (!f->record.applying)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the synced files on this host are half-applied: a start was interrupted while it "
                       "wrote them. " UNCHANGED "\n"
                       "let the lease start the controller here: that completes them. Or repair "
                       "them with {files export N DIR}, and remove %s/record while no sidecar runs here",
                       f->settings.directory);
}

bool files_key_is_missing(const struct files *f)
{
    return access(f->settings.key_file, F_OK) < 0 && errno == ENOENT;
}

int files_create_key(struct files *f)
{
    uint8_t bytes[KEY_BYTES];
    char text[2 * KEY_BYTES + 2];

    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return output_fail(CLI_FAILED, "no random bytes for a key: %s", strerror(errno));
    format_hex(bytes, sizeof bytes, text);
    strcat(text, "\n");
    int r = service_write_file(f->settings.key_file, text, 0600);

    explicit_bzero(bytes, sizeof bytes);
    explicit_bzero(text, sizeof text);
    load_key(f);
    return r;
}

int files_load_seed(const struct config *c, struct sync_seed *ret, const char *effect)
{
    struct problem problem;

    return files_print_problem(local_load_seed(c->state_dir, ret, &problem), &problem, effect);
}

/* The epoch is read first. So a member that takes the lease after our read makes the seed void. */
int files_write_seed(struct files *f, bool replace)
{
    struct membership lease;
    struct problem problem;
    int r = files_read(f);

    if (r == CLI_OK)
        r = membership_read(&f->session, &lease);
    if (r != CLI_OK)
        return r;
    if (membership_other_holds(&lease, f->config))
        return output_fail(CLI_FAILED, "%s has just taken the lease, so this host's files are not stored",
                           lease.holder);
    const struct sync_seed seed = {.present = true, .replace = replace, .epoch = f->store.stored.epoch};

    return files_print_problem(local_save_seed(f->config->state_dir, &seed, &problem), &problem, NULL);
}

/* The last case: the host of the last start may still store files under its epoch, even without the lease. */
bool files_seed_is_due(const struct files *f, const struct membership *lease)
{
    return lease->held || (!lease->stopped && f->config->priority > 0) ||
           (f->record.stored.count > 0 && sync_lineage_end(&f->record.stored).epoch == f->store.stored.epoch);
}

void files_show_progress(void *what, uint64_t done_bytes, uint64_t total_bytes)
{
    static uint64_t next_ns;
    char done[FORMAT_BYTES_SIZE], total[FORMAT_BYTES_SIZE];
    uint64_t now_ns = clocks_boot_ns();

    if (now_ns < next_ns)
        return;
    if (next_ns != 0)
        fprintf(stderr, "%s the files: %s of %s\n", (const char *)what, format_bytes(done_bytes, done),
                format_bytes(total_bytes, total));
    next_ns = now_ns + LEASE_NS_PER_S;
}

/* ---------------------------------------------------------------- refusals */

/* Refusals that the worker cannot make: it knows only its own lease and host. */

const char *files_find_overlap(const struct config *c, const char *path)
{
    char theirs[PATH_MAX], ours[PATH_MAX];

    sandbox_resolve(path, theirs);
    for (size_t i = 0; i < c->sync.count; i++)
        if (config_paths_overlap(c->sync.text[i], path) ||
            config_paths_overlap(sandbox_resolve(c->sync.text[i], ours), theirs))
            return c->sync.text[i];
    return NULL;
}

static int verify_other_leases(const struct config *c)
{
    OTHER_LEASE_FOREACH (other, c->file) {
        for (size_t k = 0; k < other.config.sync.count; k++) {
            const char *path = files_find_overlap(c, other.config.sync.text[k]);

            if (path)
                return output_fail(CLI_USAGE,
                                   "%s overlaps %s, which %s syncs: the two leases would overwrite each "
                                   "other's files. " UNCHANGED,
                                   path, other.config.sync.text[k], other.path);
        }
    }
    return CLI_OK;
}

static int verify_data_directory(struct session *s)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = session_query(s, "cannot query the database", &t, NODE_DATA_DIRECTORY_SQL);
    const char *directory = table_text(t, 0, 0);
    const char *path =
        r == CLI_OK && fsio_exists(directory) ? files_find_overlap(s->config, directory) : NULL;

    if (path)
        return output_fail(CLI_USAGE,
                           "%s overlaps the data directory of the database server: a start would overwrite "
                           "the database. " UNCHANGED,
                           path);
    return r;
}

int files_verify_overlaps(struct session *s)
{
    int r = verify_other_leases(s->config);

    return r == CLI_OK ? verify_data_directory(s) : r;
}

/* ---------------------------------------------------------------- access on other hosts */

/* What a start on another host, or on this one, would do to the files. For `enable`. */

void files_warn_of_access(struct files *f, const struct manifest *manifest)
{
    struct review review = {};

    review_access(&f->settings.disk, manifest, &review);
    for (const struct problem *p = review.topics; p < review.topics + REVIEW_TOPICS; p++)
        if (p->text[0])
            output_error("%s: %s\n%s", p == &review.topics[REVIEW_PARENTS] ? "note" : "warning", p->text,
                         p->remedy);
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
