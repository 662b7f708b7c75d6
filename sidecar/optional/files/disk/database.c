#include "optional/files/disk/database.h"

#include <errno.h>

#include "optional/files/disk/internal.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define REASON_SIZE 512
#define VISITS_MAX  (10 * SYNC_ENTRIES_MAX)

/* ------------------------------------------------------------------ servers */

/* Files that only the data directory of a database server has. */
static const struct marker {
    const char *name, *server;
    /* True: syncing the directory fails, as it may hold the lease's database. False: we only warn. */
    bool never_synced;
} markers[] = {
    {"grastate.dat", "Galera", true},
    {"galera.cache", "Galera", true},
    {"ibdata1", "MariaDB or MySQL", true},
    {"aria_log_control", "MariaDB", true},
    {"ib_logfile0", "MariaDB or MySQL"},
    {"mysql.ibd", "MySQL"},
    {"PG_VERSION", "PostgreSQL"},
    {"WiredTiger.wt", "MongoDB"},
    {"mongod.lock", "MongoDB"},
    {"member/snap/db", "etcd"},
    {"raft/raft.db", "Consul, Nomad or Vault"},
    {"version-2/currentEpoch", "ZooKeeper"},
    {"COCKROACHDB_VERSION", "CockroachDB"},
    {"_dbs.couch", "CouchDB"},
    {"_state/write.lock", "Elasticsearch or OpenSearch"},
    {"data/system_schema", "Cassandra"},
    {"metadata/system.sql", "ClickHouse"},
    {"influxd.bolt", "InfluxDB"},
};

/* Finds a marker file in the directory @fd; NULL: none. With @for_worker, only never_synced ones count. */
static const struct marker *find_marker(int fd, mode_t mode, bool for_worker)
{
    struct statx st;

    /* Ignore directories like /tmp: any user could create a marker file there. */
    if ((mode & (S_ISVTX | S_IWOTH)) == (S_ISVTX | S_IWOTH))
        return NULL;
    for (const struct marker *m = markers; m < markers + ARRAY_SIZE(markers); m++)
        if ((m->never_synced || !for_worker) && disk_stat(fd, m->name, &st) == 0)
            return m;
    return NULL;
}

enum sync_result disk_refuse_database(const char *path, const char *name, struct problem *problem)
{
    for (const struct marker *m = markers; m < markers + ARRAY_SIZE(markers); m++)
        if (m->never_synced && strcmp(name, m->name) == 0)
            return sync_fail(problem,
                             "name only the controller's own files and directories, or leave that directory "
                             "out with sync_exclude",
                             "%s is the directory of a database (it has %s), and cannot be synced",
                             SHORT_PATH(path), name);
    return SYNC_OK;
}

enum sync_result disk_refuse_database_in(const struct folder *folder, const char *path,
                                         struct problem *problem)
{
    const struct marker *m = find_marker(folder->fd, folder->st.stx_mode, true);

    return m ? disk_refuse_database(path, m->name, problem) : SYNC_OK;
}

/* The search below one configured path. */
struct search {
    const struct disk_settings *settings;
    disk_hazard_fn fn;
    void *userdata;
    const char *configured;
    char path[PATH_MAX]; /* of the current entry */
    const struct place *place;
    unsigned visits;
};

/*
 * Builds a sync_exclude pattern for @path. The configuration allows only printable ASCII, so any other byte
 * becomes the wildcard '?'.
 */
static const char *pattern_for(const char *path, char ret[PATH_MAX])
{
    struct strbuf s;

    strbuf_init(&s, ret, PATH_MAX);
    for (const unsigned char *c = (const unsigned char *)path; *c; c++)
        strbuf_add(&s, "%s%c", strchr("*?[\\", *c) ? "\\" : "", *c < ' ' || *c > '~' ? '?' : *c);
    return ret;
}

static void report(const struct search *s, const char *reason, const char *exclude, enum disk_remedy remedy,
                   const char *value)
{
    char pattern[PATH_MAX];

    s->fn(s->userdata,
          &(struct disk_hazard){reason, s->configured, exclude, remedy,
                                remedy == DISK_ADD_EXCLUDE ? pattern_for(value, pattern) : value});
}

static void report_server(const struct search *s, const char *directory, const struct marker *m, bool below)
{
    report(s,
           FORMAT(REASON_SIZE,
                  "%s is the data directory of %s (it has %s). A start would overwrite that server's files, "
                  "so use its own replication",
                  SHORT_PATH(directory), m->server, m->name),
           NULL, below ? DISK_ADD_EXCLUDE : DISK_REMOVE_PATH, below ? directory : s->configured);
}

/*
 * Reports a configured path that is a server's data directory, or inside one. Following links is safe here,
 * because no file is read.
 */
static bool report_server_above(const struct search *s)
{
    char existing[PATH_MAX], real[PATH_MAX];
    struct statx st;

    for (snprintf(existing, sizeof existing, "%s", s->configured); !realpath(existing, real);) {
        *strrchr(existing, '/') = '\0';
        if (!existing[0])
            return false;
    }
    for (; real[0]; *strrchr(real, '/') = '\0') {
        _cleanup_(closep) int fd = open(real, O_PATH | O_DIRECTORY | O_CLOEXEC);
        const struct marker *m =
            fd >= 0 && disk_stat(fd, "", &st) == 0 ? find_marker(fd, st.stx_mode, false) : NULL;

        if (m) {
            report_server(s, real, m, false);
            return true;
        }
    }
    return false;
}

/* ------------------------------------------------------------------ SQLite */

/*
 * Is @name a SQLite database? Returns 1, 0 or a negative errno. A database is empty before its first commit,
 * so for an empty or missing file the extension decides.
 */
static int is_sqlite(const struct folder *folder, const char *name)
{
    const char *extension = strrchr(name, '.') ?: "";
    bool by_name = strcmp(extension, ".sqlite") == 0 || strcmp(extension, ".sqlite3") == 0;
    uint8_t head[sizeof SQLITE_MAGIC];
    struct statx st;
    _cleanup_(closep) int fd = folder ? disk_open_file(folder, name, &st) : -ENOENT;
    ssize_t size = fd < 0 ? fd : disk_read_fully(fd, head, sizeof head);

    if (size == 0 || size == -ENOENT)
        return by_name;
    if (size == -ESTALE) /* not a regular file */
        return 0;
    return size < 0 ? (int)size : sqlite_has_magic(head, (size_t)size);
}

static const char *parted_reason(const char *database, bool synced, char ret[REASON_SIZE])
{
    return format_text(ret, REASON_SIZE,
                       "%s is a SQLite database, and %s. The next leader could start on a damaged database",
                       SHORT_PATH(database),
                       synced ? "its journal or WAL is not synced with it"
                              : "only its journal or WAL is synced");
}

static bool is_below_synced(const struct search *s, const char *path)
{
    for (size_t i = 0; i < s->settings->paths.count; i++)
        if (sync_path_within(path, s->settings->paths.items[i]))
            return true;
    return false;
}

/*
 * For a configured path that is a file, or missing: reports a SQLite database that is not synced together
 * with its journals. For a link it looks beside the target, where SQLite puts the journals.
 */
static int search_single_file(const struct search *s, const struct place *place)
{
    char database[PATH_MAX], real[PATH_MAX], reason[REASON_SIZE];
    struct statx st;
    bool link = disk_stat(AT_FDCWD, place->path, &st) == 0 && S_ISLNK(st.stx_mode);
    const char *path = link ? place->real : place->path;
    size_t stem = sqlite_stem_length(path, SQLITE_JOURNALS), cut = stem != 0 ? strlen(path) - stem : 0;

    snprintf(database, sizeof database, "%.*s", (int)(strlen(path) - cut), path);
    snprintf(real, sizeof real, "%.*s", (int)(strlen(place->real) - cut), place->real);
    for (size_t i = 0; stem != 0 && i < s->settings->paths.count; i++) {
        char other[PATH_MAX];

        if (strcmp(s->settings->paths.items[i], database) == 0 ||
            (realpath(s->settings->paths.items[i], other) && strcmp(other, real) == 0))
            return 0; /* the database is a synced path, and its own search covers this journal */
    }
    int r = is_sqlite(place->parent_missing ? NULL : &place->parent, strrchr(database, '/') + 1);

    parted_reason(database, stem == 0, reason);
    if (r > 0 && stem != 0)
        report(s, reason, NULL, DISK_ADD_PATH, database);
    for (size_t i = 0; r > 0 && i < SQLITE_JOURNALS; i++) {
        const char *journal = FORMAT(PATH_MAX, "%s%s", database, sqlite_suffix(i));

        if (!is_below_synced(s, journal) &&
            !is_below_synced(s, FORMAT(PATH_MAX, "%s%s", real, sqlite_suffix(i))))
            report(s, reason, NULL, DISK_ADD_PATH, journal);
    }
    return r < 0 ? r : 0;
}

/*
 * For a file in a synced directory: reports a SQLite database if the excludes match the file but not its
 * journal, or the reverse. Only in that case does it read the file, to see whether it is a database.
 */
static int search_file(const struct search *s, const struct folder *folder, const char *name, bool excluded)
{
    const struct disk_list excludes = s->settings->excludes;
    char reason[REASON_SIZE];

    for (size_t i = 0; i < SQLITE_JOURNALS; i++) {
        const char *journal = FORMAT(PATH_MAX, "%s%s", s->path, sqlite_suffix(i));

        if (disk_excludes(excludes, journal) == excluded)
            continue;
        int r = is_sqlite(folder, name);

        if (r <= 0)
            return excluded && r == DISK_HARD_LINK ? 0 : r;
        for (const char *const *p = excludes.items; p < excludes.items + excludes.count; p++)
            if (disk_excludes((struct disk_list){p, 1}, excluded ? s->path : journal))
                report(s, parted_reason(s->path, !excluded, reason), *p,
                       excluded ? DISK_ADD_EXCLUDE : DISK_REMOVE_EXCLUDE, excluded ? journal : *p);
    }
    return 0;
}

/* ------------------------------------------------------------------ links */

/*
 * Is the link target @path unsynced on purpose? Yes if it or a directory above it is excluded, or if it is in
 * a system directory for programs, devices, logs and the like.
 */
static bool is_meant_to_stay(const struct search *s, const char *path)
{
    static const char *const own[] = {"/bin",           "/dev",         "/etc/alternatives",
                                      "/etc/ssl/certs", "/lib",         "/lib64",
                                      "/proc",          "/run",         "/sbin",
                                      "/sys",           "/usr/bin",     "/usr/lib",
                                      "/usr/lib64",     "/usr/libexec", "/usr/sbin",
                                      "/usr/share",     "/var/cache",   "/var/lock",
                                      "/var/log",       "/var/run"};
    char above[PATH_MAX];

    for (strcpy(above, path); above[0]; *strrchr(above, '/') = '\0')
        if (disk_list_find((struct disk_list){own, ARRAY_SIZE(own)}, above) >= 0 ||
            disk_excludes(s->settings->excludes, above))
            return true;
    return false;
}

static bool is_below_real_synced(const struct search *s, const char *path)
{
    char real[PATH_MAX];

    for (size_t i = 0; i < s->settings->paths.count; i++)
        if (realpath(s->settings->paths.items[i], real) && sync_path_within(path, real))
            return true;
    return false;
}

/*
 * Reports a link whose target is not synced. Never follows the link: the controller's user may have made it,
 * and the sidecar's systemd sandbox may hide its target.
 */
static int search_link(const struct search *s, const struct folder *folder, const char *name)
{
    char text[PATH_MAX] = "", target[PATH_MAX];

    if (readlinkat(folder->fd, name, text, sizeof text - 1) < 0)
        return errno == EINVAL ? 0 : -errno; /* EINVAL: it is no longer a link */

    const char *directory = FORMAT(PATH_MAX, "%s%s/..", s->place->real, s->path + strlen(s->place->path));

    if (!sync_path_normalise(directory, text, target) || is_below_synced(s, target) ||
        is_meant_to_stay(s, target) || is_below_real_synced(s, target))
        return 0;
    s->fn(s->userdata,
          &(struct disk_hazard){.is_link = true,
                                .reason = FORMAT(REASON_SIZE, "the link %s leads to %s, which is not synced",
                                                 SHORT_PATH(s->path), SHORT_PATH(target[0] ? target : "/"))});
    return 0;
}

/* ------------------------------------------------------------------ the walk */

/* After a failure, s->path names the entry that could not be read. */
/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static int search_directory(struct search *s, const struct folder *parent, const char *name, unsigned depth)
{
    _cleanup_(folder_close) struct folder folder = {.fd = -1};
    _cleanup_(names_deinit) struct names names = {};
    size_t length = strlen(s->path);
    int r = folder_open(parent, name, &folder);
    const struct marker *m = r == 0 ? find_marker(folder.fd, folder.st.stx_mode, false) : NULL;

    if (m)
        report_server(s, s->path, m, depth > 0);
    else if (r == 0)
        r = names_read(folder.fd, &names);
    for (size_t i = 0; (r == 0 || r == -ENOENT) && i < names.count; i++) {
        struct statx st;

        snprintf(s->path + length, sizeof s->path - length, "/%s", names.items[i]);
        bool excluded = disk_excludes(s->settings->excludes, s->path);

        s->visits += !excluded;
        r = s->visits > VISITS_MAX ? -EOVERFLOW : disk_stat(folder.fd, names.items[i], &st);
        if (r < 0 || disk_is_mount_point(&st))
            continue;
        if (S_ISREG(st.stx_mode))
            r = search_file(s, &folder, names.items[i], excluded);
        else if (S_ISLNK(st.stx_mode) && !excluded)
            r = search_link(s, &folder, names.items[i]);
        else if (S_ISDIR(st.stx_mode) && !excluded && depth < MANIFEST_DEPTH_MAX)
            r = search_directory(s, &folder, names.items[i], depth + 1);
    }
    return r == -ENOENT ? 0 : r;
}

static enum sync_result search_path(struct search *s, const struct disk *disk, struct problem *problem)
{
    _cleanup_(disk_tree_close) struct disk_tree tree = {};

    if (report_server_above(s))
        return SYNC_OK;
    enum sync_result r = disk_tree_open(disk, (struct disk_list){&s->configured, 1}, &tree, problem);

    if (r != SYNC_OK)
        return r;
    const struct place *place = &tree.places[0];

    s->place = place;
    snprintf(s->path, sizeof s->path, "%s", place->path);
    int error = place->exists && S_ISDIR(place->st.stx_mode)
                    ? search_directory(s, &place->parent, place->name, 0)
                    : search_single_file(s, place);

    if (error == -EOVERFLOW || error == -E2BIG)
        return sync_fail(problem, "sync fewer files", "%s has more than %d entries", SHORT_PATH(place->path),
                         VISITS_MAX);
    return error < 0 ? disk_fail(problem, error, "read", s->path) : SYNC_OK;
}

enum sync_result disk_find_hazards(const struct disk_settings *settings, disk_hazard_fn fn, void *userdata,
                                   struct problem *ret_problem)
{
    struct disk *disk = NULL;
    enum sync_result r = disk_new(settings, &disk, ret_problem);

    for (size_t i = 0; disk && i < settings->paths.count; i++) {
        struct search s = {settings, fn, userdata, settings->paths.items[i]};

        if (search_path(&s, disk, ret_problem) != SYNC_OK)
            r = SYNC_FAILED;
    }
    disk_free(disk);
    return r;
}
