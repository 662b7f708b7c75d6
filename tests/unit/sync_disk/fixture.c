#include "fixture.h"

#include <errno.h>
#include <ftw.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/hash.h"

struct world t;

static char base[64];
static char *texts[256], *mounts[4];
static size_t text_count, mount_count;
static const char *paths[SYNC_PATHS_MAX];
static ino_t synced[4096]; /* the last ones */
static uint64_t random_state;

/* ------------------------------------------------------------------ system calls */

int __real_fsync(int fd), __wrap_fsync(int fd);
int __real_fchmod(int fd, mode_t mode), __wrap_fchmod(int fd, mode_t mode);
int __real_mkdirat(int fd, const char *name, mode_t mode),
    __wrap_mkdirat(int fd, const char *name, mode_t mode);
int __real_unlinkat(int fd, const char *name, int flags),
    __wrap_unlinkat(int fd, const char *name, int flags);
int __real_renameat(int from_fd, const char *from, int to_fd, const char *to);
int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to);

static void maybe_die(void)
{
    if (t.die_in == 1)
        _exit(9);
    if (t.die_in > 0)
        t.die_in--;
}

int __wrap_fsync(int fd)
{
    struct stat st;

    if (fstat(fd, &st) == 0)
        synced[t.syncs++ % ARRAY_SIZE(synced)] = st.st_ino;
    if (t.on_sync)
        t.on_sync(fd);
    /* No test cuts the power, so a real sync would only take time. One in 64 shows that it can be done. */
    return t.syncs % 64 == 1 || (fcntl(fd, F_GETFL) & O_PATH) ? __real_fsync(fd) : 0;
}

int __wrap_fchmod(int fd, mode_t mode)
{
    if (t.forbid_setgid && (mode & S_ISGID)) {
        errno = EPERM;
        return -1;
    }
    maybe_die();
    return __real_fchmod(fd, mode);
}

int __wrap_mkdirat(int fd, const char *name, mode_t mode)
{
    maybe_die();
    return __real_mkdirat(fd, name, mode);
}

int __wrap_unlinkat(int fd, const char *name, int flags)
{
    maybe_die();
    return __real_unlinkat(fd, name, flags);
}

int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    struct stat st;
    bool safe = fstatat(from_fd, from, &st, AT_SYMLINK_NOFOLLOW) < 0 || S_ISLNK(st.st_mode);

    for (size_t i = 0; !safe && i < ARRAY_SIZE(synced); i++)
        safe = synced[i] == st.st_ino;
    t.unsynced_renames += !safe;
    maybe_die();
    return __real_renameat(from_fd, from, to_fd, to);
}

/* ------------------------------------------------------------------ files */

const char *at(const char *name)
{
    assert_true(text_count < ARRAY_SIZE(texts));
    return texts[text_count++] = strdup(name[0] == '/' ? name : FSIO_PATH(base, name));
}

void shell(const char *format, ...)
{
    char command[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(command, sizeof command, format, args);
    va_end(args);
    assert_string_equal(system(command) == 0 ? "done" : command, "done");
}

static void put_bytes(const char *path, const char *data, size_t size)
{
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

    assert_int_equal(fsio_write_all(fd, data, size), 0);
    assert_true(fd >= 0);
}

void put(const char *path, const char *text)
{
    put_bytes(path, text, strlen(text));
}

uint32_t random_below(uint32_t limit)
{
    random_state = random_state * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(random_state >> 33) % limit;
}

void put_random(const char *path, size_t size)
{
    char *data = malloc(size + 1);

    for (size_t i = 0; i < size; i++)
        data[i] = (char)random_below(256);
    put_bytes(path, data, size);
    free(data);
}

bool exists(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0;
}

struct stat status_of(const char *path)
{
    struct stat st;

    assert_string_equal(lstat(path, &st) == 0 ? path : "missing", path);
    return st;
}

const char *text_of(const char *path)
{
    static char text[4096];
    size_t length;

    return fsio_read(path, text, sizeof text, &length) == 0 ? text : "(cannot be read)";
}

static uint64_t sum;

static int add_to_sum(const char *path, const struct stat *st, int kind, struct FTW *position)
{
    uint64_t hash =
        hash_text(FORMAT(PATH_MAX + 64, "%o %u %u %s", st->st_mode, st->st_uid, st->st_gid, path));
    char data[PATH_MAX];
    ssize_t size;

    (void)kind;
    (void)position;
    if (S_ISLNK(st->st_mode) && (size = readlink(path, data, sizeof data)) > 0)
        hash = hash_bytes(hash, data, (size_t)size);
    if (S_ISREG(st->st_mode)) {
        _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);

        hash = hash_bytes(hash, &st->st_mtim, sizeof st->st_mtim);
        while ((size = read(fd, data, sizeof data)) > 0)
            hash = hash_bytes(hash, data, (size_t)size);
    }
    sum += hash;
    return 0;
}

uint64_t fingerprint(const char *path)
{
    sum = 0;
    assert_int_equal(nftw(path, add_to_sum, 16, FTW_PHYS), 0);
    return sum;
}

void let_times_age(void)
{
    clocks_sleep(status_of(".").st_ctim.tv_nsec == 0 ? 2100 * NS_PER_MS : 30 * NS_PER_MS);
}

void mount_tmpfs(const char *path, const char *options)
{
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", path, "tmpfs", 0, options), 0);
    mounts[mount_count++] = (char *)at(path);
}

/* ------------------------------------------------------------------ the disk */

static enum sync_result fetch(void *userdata, const struct sync_id *ids, size_t count, struct chunks *into,
                              struct problem *problem)
{
    (void)userdata;
    (void)problem;
    t.fetches++;
    t.fetched += count;
    for (size_t i = 0; i < count; i++) {
        const struct chunk *chunk = chunks_find(&t.store, &ids[i]);

        assert_true(!chunk || chunks_add(into, &ids[i], chunk->data, chunk->size));
    }
    return SYNC_OK;
}

void restart(void)
{
    t.disk = disk_free(t.disk);
    assert_ok(disk_new(&t.settings, &t.disk, &t.problem));
}

void sync_paths(struct disk_list names)
{
    for (size_t i = 0; i < names.count; i++)
        paths[i] = at(names.items[i]);
    t.settings.paths = (struct disk_list){paths, names.count};
    restart();
}

void become_another_host(void)
{
    shell("rm -rf state");
    restart();
}

int set_up(void **state)
{
    (void)state;
    umask(022);
    random_state = 1;
    memset(synced, 0, sizeof synced);
    strcpy(base, "/tmp/galera-lease-disk-XXXXXX");
    assert_non_null(mkdtemp(base));
    assert_int_equal(chdir(base), 0);
    assert_int_equal(mkdir("live", 0755), 0);
    t = (struct world){
        .settings = {.key = &t.key, .directory = at("state")}, .source.fetch = fetch, .backup.epoch = 7};
    assert_true(seal_derive_key("0123456789abcdef0123456789abcdef", "lease", &t.key));
    sync_paths(LIST("live"));
    return 0;
}

int tear_down(void **state)
{
    (void)state;
    disk_free(t.disk);
    disk_scan_deinit(&t.scan);
    chunks_deinit(&t.store);
    for (size_t i = 0; i < ARRAY_SIZE(t.snapshots); i++)
        manifest_deinit(&t.snapshots[i]);
    while (mount_count > 0)
        umount2(mounts[--mount_count], MNT_DETACH);
    while (text_count > 0)
        free(texts[--text_count]);
    assert_int_equal(chdir("/"), 0);
    shell("chmod -R u+rwx %s; rm -rf %s", base, base);
    return 0;
}

enum sync_result scan(unsigned flags)
{
    return disk_scan(t.disk, t.settings.paths, &t.store, flags, &t.scan, &t.problem);
}

const struct manifest_entry *scanned(const char *name)
{
    return manifest_find(&t.scan.manifest, FSIO_PATH(base, name));
}

static void store(const struct chunks *chunks)
{
    for (const struct chunk *chunk = NULL; (chunk = chunks_next(chunks, chunk));)
        assert_true(chunks_add(&t.store, &chunk->id, chunk->data, chunk->size));
}

struct manifest *push(void)
{
    struct manifest *manifest = &t.snapshots[t.snapshot_count++ % ARRAY_SIZE(t.snapshots)];

    assert_ok(scan(DISK_DURABLE));
    store(&t.scan.contents);
    store(&t.scan.manifest.pages);
    assert_ok(disk_remember(t.disk, &t.scan.manifest, &t.problem));
    manifest_deinit(manifest);
    assert_ok(manifest_load(&t.scan.manifest.root, &t.source, NULL, manifest, &t.problem));
    assert_int_equal(manifest_compare(manifest, &t.scan.manifest, NULL, NULL), 0);
    return manifest;
}

enum sync_result stage(const struct manifest *manifest)
{
    return disk_stage(t.disk, manifest, t.settings.paths, &t.source, t.backup, &t.changes, &t.kept,
                      &t.problem);
}

void apply_once(const struct manifest *manifest)
{
    memset(synced, 0, sizeof synced);
    assert_ok(disk_dry_run(t.disk, manifest, &t.problem));
    assert_ok(stage(manifest));
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_int_equal(t.unsynced_renames, 0);
}

void apply(const struct manifest *manifest)
{
    struct disk_kept kept;
    size_t changes;

    apply_once(manifest);
    t.syncs = 0;
    assert_ok(
        disk_stage(t.disk, manifest, t.settings.paths, &t.source, t.backup, &changes, &kept, &t.problem));
    assert_int_equal(changes + kept.count + kept.removed, 0);
    assert_int_equal(t.syncs, 0);
}

bool die_in_apply(const struct manifest *manifest, unsigned changes)
{
    pid_t child = fork();
    int status;

    if (child == 0) {
        t.die_in = changes;
        _exit(stage(manifest) != SYNC_OK || disk_apply(t.disk, &t.problem) != SYNC_OK);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) != 1);
    return WEXITSTATUS(status) != 0;
}

void drop_access(struct manifest *snapshot)
{
    for (size_t i = 0; i < snapshot->entry_count; i++) {
        struct manifest_entry *entry = &snapshot->entries[i];

        entry->mode = acl_safe_mode(entry->acl, entry->mode);
        entry->acl = NULL;
    }
    while (snapshot->parent_count > 0)
        free(snapshot->parents[--snapshot->parent_count].path);
    snapshot->has_access = false;
    assert_ok(manifest_encode(snapshot, &t.key, &t.problem));
}
