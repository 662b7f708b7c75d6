/*
 * The directories of units with DynamicUser=. systemd keeps /var/lib/app in /var/lib/private, which only root
 * can enter, and leaves a link. The user has another id on each host, and a name only while the unit runs.
 * With an id-mapped mount, the files belong to the id 65534 instead.
 *
 * A snapshot stores 65534 for each dynamic user. When we write a snapshot, the files get the owner that their
 * directory has on this host. Any other owner would stay wrong, because systemd corrects the files only if
 * the directory itself has the wrong owner.
 *
 * systemd hides a RuntimeDirectory= only if it outlasts a stop. So a unit that `enable` has adopted still has
 * it directly in /run. A snapshot then stores the last dynamic id, because 65534 means `nobody` there.
 */
#include <errno.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define DYNAMIC_ID_MIN 61184
#define DYNAMIC_ID_MAX 65519
#define PRIVATE        "/private"

static char stored_owner[] = "65534", unhidden_owner[] = "65519";
static const char *const bases[] = {"/var/lib", "/var/cache", "/var/log", "/run"};

static bool is_dynamic(uint32_t id)
{
    return id == DYNAMIC_MAPPED_ID || (id >= DYNAMIC_ID_MIN && id <= DYNAMIC_ID_MAX);
}

/* The rest of @path after one of `bases`; empty: @path is not below any of them. */
static const char *after_base(const char *path)
{
    for (size_t i = 0; i < ARRAY_SIZE(bases); i++)
        if (sync_path_within(path, bases[i]))
            return path + strlen(bases[i]);
    return "";
}

bool dynamic_is_private(const char *path)
{
    return strcmp(after_base(path), PRIVATE) == 0;
}

static bool is_hidden(const char *path)
{
    return sync_path_within(after_base(path), PRIVATE);
}

/* ------------------------------------------------------------------ owners */

void dynamic_note_step(struct place *place, const struct statx *st)
{
    if (!is_hidden(place->real))
        place->dynamic_id = 0;
    else if (place->dynamic_id == 0 && is_dynamic(st->stx_uid))
        place->dynamic_id = st->stx_uid;
}

/* systemd has a file for each id that it has given out. An ordinary account may have such an id, too. */
static bool is_in_runtime_directory(const struct place *place, uint32_t id)
{
    return sync_path_within(place->real, "/run") &&
           fsio_exists(FORMAT(64, "/run/systemd/dynamic-uid/%u", id));
}

int place_owner_name(const struct place *place, struct owners *owners, enum owner_kind kind, uint32_t id,
                     char **ret)
{
    bool hidden = is_hidden(place->real);

    if (!is_dynamic(id) || (!hidden && !is_in_runtime_directory(place, id)))
        return owners_name(owners, kind, id, ret);
    *ret = hidden ? stored_owner : unhidden_owner;
    return 0;
}

int place_owner_id(const struct place *place, struct owners *owners, enum owner_kind kind, const char *name,
                   uint32_t *ret)
{
    int r = owners_id(owners, kind, name, ret);
    /*
     * Release 0.3.0 did not store 65534, but the dynamic user's name, or its id on the leader. Accept those,
     * too.
     */
    bool dynamic = r == 0 ? is_dynamic(*ret) : r == -ESRCH && place->dynamic_id != 0;

    if (!dynamic || !is_hidden(place->real))
        return r;
    *ret = place->dynamic_id != 0 ? place->dynamic_id : DYNAMIC_MAPPED_ID;
    return 0;
}

/* ------------------------------------------------------------------ a host on which the unit has not run */

/* The highest directory of the dynamic user @owner at or above @path; NULL: none. */
static const char *find_directory(const struct manifest *manifest, const char *path, const char *owner)
{
    const struct manifest_entry *own = manifest_find(manifest, path);

    for (size_t i = 0; i < manifest->parent_count; i++)
        if (sync_path_within(path, manifest->parents[i].path) &&
            strcmp(manifest->parents[i].user, owner) == 0)
            return manifest->parents[i].path;
    return own && own->kind == MANIFEST_DIRECTORY && strcmp(own->user, owner) == 0 ? path : NULL;
}

static int open_parent(const char *path, struct folder *ret)
{
    struct problem ignored;

    if (folder_open_path(FORMAT(PATH_MAX, "%.*s", (int)(strrchr(path, '/') - path), path), 0755, ret,
                         &ignored) != SYNC_OK)
        return -EACCES;
    return folder_trusted(ret) ? 0 : -EACCES;
}

static int hide(const char *directory, const char *hidden, const char *target)
{
    _cleanup_(folder_close) struct folder from = {.fd = -1}, to = {.fd = -1};
    const char *name = strrchr(directory, '/') + 1;
    int r = open_parent(directory, &from) ?: open_parent(hidden, &to);

    if (r < 0)
        return r;
    if ((renameat2(from.fd, name, to.fd, name, RENAME_NOREPLACE) < 0 && errno != ENOENT) ||
        symlinkat(target, from.fd, name) < 0)
        return -errno;
    return disk_sync(to.fd) ?: disk_sync(from.fd);
}

/* The directory that must move, and the private one that gets it; NULL: none. */
static const char *find_unhidden(const struct manifest *manifest, const char *path,
                                 char ret_private[PATH_MAX])
{
    const char *unhidden = find_directory(manifest, path, unhidden_owner);
    const char *directory = unhidden ?: find_directory(manifest, path, stored_owner);
    const char *rest = directory ? after_base(directory) : "";
    struct statx st;

    if (!directory || rest[0] == '\0' || is_hidden(directory) ||
        (disk_stat(AT_FDCWD, directory, &st) == 0 && !S_ISDIR(st.stx_mode)))
        return NULL;
    format_text(ret_private, PATH_MAX, "%.*s" PRIVATE, (int)(rest - directory), directory);
    return manifest_find_parent(manifest, ret_private) || (unhidden && sync_path_within(unhidden, "/run"))
               ? directory
               : NULL;
}

bool dynamic_needs_link(const struct manifest *manifest, const char *path)
{
    return find_unhidden(manifest, path, (char[PATH_MAX]){""}) != NULL;
}

/*
 * Moves a directory such as /var/lib/app into /var/lib/private before a snapshot is written to it. systemd
 * would move it only when the unit starts, and until then all users could read the files.
 */
enum sync_result dynamic_make_link(const struct manifest *manifest, const char *path, struct problem *problem)
{
    char private[PATH_MAX], target[PATH_MAX] = "";
    const char *directory = find_unhidden(manifest, path, private);

    if (!directory)
        return SYNC_OK;

    const char *rest = after_base(directory);

    for (const char *slash = rest; (slash = strchr(slash + 1, '/'));)
        strbuf_append_or_cut(target, sizeof target, "../");
    strbuf_append_or_cut(target, sizeof target, "private%s", rest);

    const char *hidden = FORMAT(PATH_MAX, "%s%s", private, rest);
    int r = fsio_mkdir_p(private, 0700) ?: hide(directory, hidden, target);

    if (r == 0)
        return SYNC_OK;
    return sync_fail(problem, "move it there, and leave a symbolic link, as systemd does for DynamicUser=",
                     "cannot move %s to %s, where other users cannot read it: %s", SHORT_PATH(directory),
                     SHORT_PATH(hidden), strerror(-r));
}
