#include "optional/files/suspects.h"

#include <fnmatch.h>

#include "optional/files/disk/internal.h"
#include "optional/files/head.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

struct search {
    const struct manifest *good, *head;
    bool for_settings, all_listed;
    struct sync_suspects *found;
};

static bool matches_any(const char *const *patterns, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (fnmatch(patterns[i], text, 0) == 0)
            return true;
    return false;
}

bool suspects_is_editor_file(const char *path)
{
    static const char *const patterns[] = {"*~", ".*.sw[a-px]", ".#*", "#*#"};

    return matches_any(patterns, ARRAY_SIZE(patterns), basename(path));
}

/*
 * Guesses from @path whether it is a configuration file. The advice to the operator names those first. The
 * other files are mostly state, which changes all the time.
 */
static bool looks_like_settings(const char *path)
{
    static const char *const patterns[] = {"*/etc/*", "*[/.]conf", "*[/.]config", "*.cnf", "*.cfg",
                                           "*.ini",   "*.toml",    "*.yaml",      "*.yml", "*.properties"};

    return matches_any(patterns, ARRAY_SIZE(patterns), path);
}

static bool covers(const struct manifest *manifest, const char *path)
{
    for (size_t i = 0; i < manifest->path_count; i++)
        if (sync_path_within(path, manifest->paths[i]))
            return !disk_excludes(disk_list_of(manifest->excludes, manifest->exclude_count), path);
    return false;
}

static void add_suspect(void *userdata, enum manifest_change change, const struct manifest_entry *entry)
{
    struct search *s = userdata;
    const char *path = entry->path;
    const struct manifest_entry *was = manifest_find(s->good, path), *is = manifest_find(s->head, path);
    char *list = s->found->settings;

    if (looks_like_settings(path) != s->for_settings || suspects_is_editor_file(path) ||
        !covers(s->good, path) || !covers(s->head, path) ||
        (change == MANIFEST_CHANGED && manifest_same_content(was, is) && manifest_same_access(was, is)))
        return;
    sync_names_add(&s->found->names, SHORT_PATH(path));
    if (!s->for_settings)
        return;
    if (path[strspn(path, FORMAT_SHELL_SAFE)] ||
        strlen(list) + 1 + strlen(path) >= sizeof s->found->settings ||
        s->found->names.count > SYNC_SELECTION_MAX)
        s->all_listed = false;
    else
        strbuf_append_or_cut(list, sizeof s->found->settings, "%s%s", list[0] ? " " : "", path);
}

void suspects_find(const struct manifest *good, const struct manifest *head, struct sync_suspects *ret)
{
    struct search s = {.good = good, .head = head, .for_settings = true, .all_listed = true, .found = ret};

    *ret = (struct sync_suspects){};
    manifest_compare(good, head, add_suspect, &s);
    s.for_settings = false;
    manifest_compare(good, head, add_suspect, &s);
    sync_names_finish(&ret->names);
    if (!s.all_listed)
        /* The suggested restore gets a placeholder. With no path, it would restore the state files, too. */
        strcpy(ret->settings, "PATH");
}
