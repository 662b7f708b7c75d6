/* Creates a struct disk from its settings, builds error messages, and looks up users and groups. */
#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>

#include "optional/files/disk/internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define NAMED_MAX 3

/* ------------------------------------------------------------------ messages */

#define OR_EXCLUDE ", or leave it out with sync_exclude, unless it is a database's journal or WAL"

const char *disk_short_path(const char *path, char ret[SHORT_PATH_SIZE])
{
    size_t length = strlen(path);

    if (length < SHORT_PATH_SIZE)
        return path;
    return format_text(ret, SHORT_PATH_SIZE, "...%s", path + length - (SHORT_PATH_SIZE - sizeof "..."));
}

static const char *remedy_for_errno(int error)
{
    switch (-error) {
    case ENOSPC:
    case EDQUOT: return "free some space on that file system";
    case EROFS:
        return advise("mount it writable; if the sidecar's sandbox protects it, run `{enable}` again");
    case EACCES:
    case EPERM:
        return advise(
            "give the sidecar's user access to it; if its sandbox forbids that, run `{enable}` again");
    case EAGAIN: return "stop the program that holds a lease on it (see /proc/locks)";
    case ENAMETOOLONG: return "shorten that path" OR_EXCLUDE;
    case ESTALE: return "stop the program that changes it";
    default: return "check that path and its file system";
    }
}

enum sync_result disk_fail(struct problem *problem, int error, const char *verb, const char *path)
{
    if (error == -ENOMEM)
        return sync_no_memory(problem);
    if (error == DISK_HARD_LINK)
        return sync_fail(problem, "replace it by a copy" OR_EXCLUDE,
                         "%s is a hard link to a file that the users of its directory may not read",
                         SHORT_PATH(path));
    if (error == DISK_LONG_ACL)
        return sync_fail(problem, "put its users into a group" OR_EXCLUDE,
                         "the ACL of %s is longer than %zu KB", SHORT_PATH(path), ACL_TEXT_SIZE >> 10);
    if (error == DISK_MOUNT_BELOW)
        return sync_fail(problem, "leave it out with sync_exclude",
                         "another file system is mounted at %s, below a synced path", SHORT_PATH(path));
    if (error == DISK_NO_PROC)
        return sync_fail(problem, "mount /proc", "cannot %s %s without /proc", verb, SHORT_PATH(path));
    return sync_fail(problem, remedy_for_errno(error), "cannot %s %s: %s", verb, SHORT_PATH(path),
                     error == -ESTALE ? "another program has just changed it" : strerror(-error));
}

enum sync_result disk_fail_locked(struct problem *problem, const struct statx *st, const char *path)
{
    bool immutable = st->stx_attributes & STATX_ATTR_IMMUTABLE;

    return sync_fail(problem,
                     FORMAT(SYNC_TEXT_SIZE, "chattr -%c %s", immutable ? 'i' : 'a',
                            SHELL_WORD(SYNC_TEXT_SIZE - 16, path, "PATH")),
                     "cannot write %s: it is %s", SHORT_PATH(path), immutable ? "immutable" : "append-only");
}

void disk_name_kept(struct disk_kept *kept, const char *path)
{
    char printable[SHORT_PATH_SIZE];
    size_t length = utf8_copy(printable, sizeof printable, SHORT_PATH(path));

    if (kept->named == NAMED_MAX ||
        strlen(kept->names) + length + sizeof ",  and 20000000 more" > sizeof kept->names)
        return;
    strbuf_append_or_cut(kept->names, sizeof kept->names, "%s%s", kept->named++ > 0 ? ", " : "", printable);
}

/* ------------------------------------------------------------------ settings */

int disk_list_find(struct disk_list list, const char *text)
{
    for (size_t i = 0; i < list.count; i++)
        if (strcmp(list.items[i], text) == 0)
            return (int)i;
    return -1;
}

bool disk_is_own_name(const char *name)
{
    return starts_with(name, DISK_TEMPORARY_PREFIX) || starts_with(name, DISK_ASIDE_PREFIX);
}

bool disk_excludes(struct disk_list patterns, const char *path)
{
    const char *name = strrchr(path, '/') + 1;

    for (size_t i = 0; i < patterns.count; i++)
        if (fnmatch(patterns.items[i], strchr(patterns.items[i], '/') ? path : name, 0) == 0)
            return true;
    return disk_is_own_name(name);
}

static enum sync_result check_settings(const struct disk_settings *settings, struct problem *problem)
{
    const char *const *paths = settings->paths.items;

    if (settings->paths.count > SYNC_PATHS_MAX || settings->excludes.count > SYNC_EXCLUDES_MAX)
        return sync_fail(problem, "shorten that list", "sync has at most %d paths, and sync_exclude %d",
                         SYNC_PATHS_MAX, SYNC_EXCLUDES_MAX);
    for (size_t i = 0; i < settings->paths.count; i++) {
        if (strcmp(paths[i], "/") == 0)
            return sync_fail(problem, "name only the controller's own files and directories",
                             "/ is a directory of the system, and cannot be synced");
        if (!sync_path_valid(paths[i]))
            return sync_fail(problem, "give an absolute path without \".\", \"..\" or extra slashes",
                             "%s is not a plain absolute path", SHORT_PATH(paths[i]));
        for (size_t k = 0; k < settings->paths.count; k++)
            if (k != i && sync_path_within(paths[i], paths[k]))
                return sync_fail(problem, "remove one of them from sync",
                                 "the synced paths %s and %s overlap", SHORT_PATH(paths[k]),
                                 SHORT_PATH(paths[i]));
    }
    for (size_t i = 0; i < settings->excludes.count; i++)
        if (settings->excludes.items[i][0] == '\0' || strlen(settings->excludes.items[i]) >= PATH_MAX)
            return sync_fail(problem, "correct sync_exclude",
                             "a pattern of sync_exclude is empty or too long");
    return SYNC_OK;
}

enum sync_result disk_new(const struct disk_settings *settings, struct disk **ret,
                          struct problem *ret_problem)
{
    enum sync_result r = check_settings(settings, ret_problem);

    if (r != SYNC_OK)
        return r;

    struct disk *disk = calloc(1, sizeof *disk);

    if (!disk)
        return sync_no_memory(ret_problem);
    disk->settings = *settings;
    disk->watches.fd = -1;
    int error =
        line_matcher_init(&disk->ignore_lines, settings->ignore_lines.items, settings->ignore_lines.count);

    if (error == -EINVAL)
        r = sync_fail(ret_problem, "correct ignore_lines", "%s is not a valid regular expression",
                      settings->ignore_lines.items[disk->ignore_lines.count]);
    else if (error < 0)
        r = sync_no_memory(ret_problem);
    *ret = r == SYNC_OK ? disk : disk_free(disk);
    return r;
}

struct disk *disk_free(struct disk *disk)
{
    if (!disk)
        return NULL;
    stage_free(disk->stage);
    disk_stop_watching(disk);
    cache_deinit(&disk->cache);
    owners_deinit(&disk->owners);
    line_matcher_deinit(&disk->ignore_lines);
    free(disk->without_acl);
    free(disk);
    return NULL;
}

/* ------------------------------------------------------------------ users and groups */

#define LOOKUP_BUFFER_MIN ((size_t)4 << 10)
#define LOOKUP_BUFFER_MAX ((size_t)16 << 20) /* a group's entry lists all its members, so it can be huge */

struct owner {
    enum owner_kind kind;
    /*
     * True: this entry caches a lookup from name to id. False: from id to name. An entry serves only its own
     * direction, because an id may have several names.
     */
    bool by_name;
    uint32_t id;
    char *name;
};

void owners_deinit(struct owners *owners)
{
    for (size_t i = 0; i < owners->count; i++)
        free(owners->items[i].name);
    free(owners->items);
    *owners = (struct owners){};
}

/* Looks up @name, or owner->id if @name is NULL. Returns an errno. *@ret_name NULL: not found. */
static int ask(struct owner *owner, const char *name, char *buffer, size_t size, const char **ret_name)
{
    struct passwd user, *found_user = NULL;
    struct group group, *found_group = NULL;
    int error;

    if (owner->kind == OWNER_USER)
        error = name ? getpwnam_r(name, &user, buffer, size, &found_user)
                     : getpwuid_r(owner->id, &user, buffer, size, &found_user);
    else
        error = name ? getgrnam_r(name, &group, buffer, size, &found_group)
                     : getgrgid_r(owner->id, &group, buffer, size, &found_group);
    *ret_name = found_user ? user.pw_name : found_group ? group.gr_name : NULL;
    if (*ret_name)
        owner->id = found_user ? user.pw_uid : group.gr_gid;
    return error == ENOENT || error == ESRCH ? 0 : error;
}

static int look_up(struct owners *owners, struct owner owner, const char *name)
{
    _cleanup_(freep) char *buffer = NULL;
    const char *found = NULL;
    char number[16];
    uint64_t id;
    int error = ERANGE;

    for (size_t size = LOOKUP_BUFFER_MIN; error == ERANGE && size <= LOOKUP_BUFFER_MAX; size *= 4) {
        free(buffer);
        buffer = sync_array(size, 1);
        error = buffer ? ask(&owner, name, buffer, size, &found) : ENOMEM;
    }
    if (error != 0)
        return -error;
    if (name && !found) {
        if (parse_u64(name, &id) < 0 || id >= UINT32_MAX)
            return -ESRCH;
        owner.id = (uint32_t)id;
    }
    if (!found || found[0] == '\0' || strlen(found) >= MANIFEST_OWNER_SIZE)
        found = format_text(number, sizeof number, "%u", owner.id);
    if (!sync_grow(&owners->items, owners->count, sizeof owner))
        return -ENOMEM;
    owner.name = strdup(name ? name : found);
    if (!owner.name)
        return -ENOMEM;
    owners->items[owners->count++] = owner;
    return 0;
}

int owners_name(struct owners *owners, enum owner_kind kind, uint32_t id, char **ret)
{
    size_t i = 0;

    while (i < owners->count &&
           (owners->items[i].by_name || owners->items[i].kind != kind || owners->items[i].id != id))
        i++;

    int r = i < owners->count ? 0 : look_up(owners, (struct owner){.kind = kind, .id = id}, NULL);

    if (r == 0)
        *ret = owners->items[i].name;
    return r;
}

int owners_id(struct owners *owners, enum owner_kind kind, const char *name, uint32_t *ret)
{
    size_t i = 0;

    while (i < owners->count && (!owners->items[i].by_name || owners->items[i].kind != kind ||
                                 strcmp(owners->items[i].name, name) != 0))
        i++;

    int r = i < owners->count ? 0 : look_up(owners, (struct owner){.kind = kind, .by_name = true}, name);

    if (r == 0)
        *ret = owners->items[i].id;
    return r;
}
