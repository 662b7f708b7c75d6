#include "config/sync.h"

#include <stdio.h>

#include "config/sandbox.h"
#include "optional/files/local.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/wordlist.h"

static struct disk_list list_of(const struct config_list *list, const char **items)
{
    for (size_t i = 0; i < list->count; i++)
        items[i] = list->text[i];
    return (struct disk_list){items, list->count};
}

bool config_syncs_pid_file(const struct config *c)
{
    for (size_t i = 0; c->scripts.pid_file[0] && i < c->sync.count; i++)
        if (config_paths_overlap(c->sync.text[i], c->scripts.pid_file))
            return true;
    return false;
}

bool config_syncs_runtime_directory(const struct config *c, const char *names)
{
    char real[PATH_MAX];

    for (size_t i = 0; i < c->sync.count; i++) {
        sandbox_resolve(c->sync.text[i], real);
        WORDLIST_FOREACH (name, names)
            if (config_paths_overlap(real, FSIO_PATH("/run", name.word)) ||
                config_paths_overlap(real, FSIO_PATH("/run/private", name.word))) /* with DynamicUser= */
                return true;
    }
    return false;
}

void config_get_sync(const struct config *c, struct config_sync *ret)
{
    const char *reserved[] = {config_sync_key_file(c, ret->key_file),
                              c->file,
                              c->password_file,
                              c->state_dir,
                              c->run_dir,
                              "/etc/galera-lease",
                              "/var/lib/galera-lease",
                              "/run/galera-lease"};

    static_assert(sizeof reserved == sizeof ret->reserved, "one slot for each");
    snprintf(ret->directory, sizeof ret->directory, "%s/" SYNC_DIRECTORY, c->state_dir);
    ret->disk = (struct disk_settings){.paths = list_of(&c->sync, ret->paths),
                                       .excludes = list_of(&c->sync_exclude, ret->excludes),
                                       .ignore_lines = list_of(&c->ignore_lines, ret->ignore_lines),
                                       .reserved = {ret->reserved},
                                       .directory = ret->directory};
    for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
        if (reserved[i][0] == '/')
            ret->reserved[ret->disk.reserved.count++] = reserved[i];
    if (config_syncs_pid_file(c) && c->sync_exclude.count < CONFIG_LIST_MAX)
        ret->excludes[ret->disk.excludes.count++] = c->scripts.pid_file;
}

static uint64_t hash_list(uint64_t digest, const struct config_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        digest = hash_bytes(digest, list->text[i], strlen(list->text[i]) + 1);
    return hash_bytes(digest, "", 1);
}

uint64_t config_sync_digest(const struct config *c)
{
    return hash_list(hash_list(hash_list(hash_text(c->sync_key_file), &c->sync), &c->sync_exclude),
                     &c->ignore_lines);
}
