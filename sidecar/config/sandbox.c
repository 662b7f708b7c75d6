#include "config/sandbox.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/macro.h"
#include "util/strbuf.h"

static bool hook_fits_sandbox(const struct config *c, const char *hook)
{
    return driver_hook_is_shipped(hook, config_libexec_dir(c)) &&
           driver_rows[driver_of_hook(hook, config_libexec_dir(c))].fits_sandbox;
}

const char *sandbox_custom_driver_option(const struct config *c)
{
    const char *const hooks[][2] = {
        {"promote", c->promote}, {"demote", c->demote}, {"fence", c->fence}, {"check", c->check}};

    if (c->controller_command[0])
        return "controller_command";
    if (c->scripts.promote_command[0])
        return "promote_command";
    if (c->extra_hooks[0])
        return "extra_hooks";
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        if (hooks[i][1][0] && !hook_fits_sandbox(c, hooks[i][1]))
            return hooks[i][0];
    return NULL;
}

const char *sandbox_any_custom_option(const struct config *c)
{
    const char *driver = sandbox_custom_driver_option(c);

    return driver ? driver : c->precheck[0] ? "precheck" : c->notify[0] ? "notify" : NULL;
}

/* Resolves as much of @path as exists. Returns the length of that part. */
static size_t resolve_existing(const char *path, char ret[PATH_MAX])
{
    char head[PATH_MAX];

    snprintf(head, sizeof head, "%s", path);
    while (!realpath(head, ret)) {
        char *slash = strrchr(head, '/');

        if (!slash) {
            ret[0] = '\0';
            return 0;
        }
        *slash = '\0';
    }
    return strlen(head);
}

const char *sandbox_resolve(const char *path, char ret[PATH_MAX])
{
    const char *rest = path + resolve_existing(path, ret);

    strbuf_append_or_cut(ret, PATH_MAX, "%s", rest);
    return ret;
}

/* Follows symbolic links. For a directory that does not exist yet, checks its nearest parent. */
static bool is_in_system_directory(const char *directory)
{
    static const char *const system_dirs[] = {SANDBOX_SYSTEM_DIRECTORIES};
    char real[PATH_MAX];

    resolve_existing(directory, real);
    for (size_t i = 0; real[0] && i < ARRAY_SIZE(system_dirs); i++)
        if (config_paths_overlap(real, system_dirs[i]))
            return true;
    return false;
}

/*
 * Adds the parent of @path, if that is in a system directory. The sandbox makes each listed directory a mount
 * point, and file sync could not replace @path if it were one. A path directly below "/", such as /usr, is
 * added itself.
 */
static void add_parent(const char *path, struct sandbox_directories *list)
{
    char parent[PATH_MAX], *real = list->path[list->count];
    const char *slash = strrchr(path, '/');

    snprintf(parent, sizeof parent, "%.*s", slash > path ? (int)(slash - path) : PATH_MAX - 1, path);
    resolve_existing(parent, real);
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->path[i], real) == 0)
            return;
    list->count += is_in_system_directory(real);
}

void sandbox_list_sync_directories(const struct config *c, struct sandbox_directories *ret)
{
    char real[PATH_MAX];

    ret->count = 0;
    for (size_t i = 0; i < c->sync.count; i++) {
        add_parent(c->sync.text[i], ret);
        add_parent(sandbox_resolve(c->sync.text[i], real), ret);
    }
}

bool sandbox_needs_system_write(const struct config *c)
{
    return is_in_system_directory(c->run_dir) || is_in_system_directory(c->state_dir);
}
