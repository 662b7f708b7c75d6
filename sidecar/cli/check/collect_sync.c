/* File sync: this host's key and paths, and what the key opens in the database. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/check/collect.h"
#include "config/sync.h"
#include "optional/files/disk/database.h"
#include "optional/files/local.h"
#include "optional/files/store.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/strbuf.h"
#include "util/utf8.h"

static bool is_configured(const struct config *c, const char *path)
{
    for (size_t i = 0; i < c->sync.count; i++)
        if (strcmp(c->sync.text[i], path) == 0)
            return true;
    return false;
}

static void append_path(char list[FACTS_TEXT_MAX], const char *path)
{
    strbuf_append_item(list, FACTS_TEXT_MAX, path);
}

static void collect_access(const struct config *c, const struct manifest *head, struct review *ret)
{
    static struct config_sync settings;

    config_get_sync(c, &settings);
    review_access(&settings.disk, head, ret);
}

/* Reads the list of the files, and none of their contents. The workers report a damaged list. */
static enum sync_result compare_paths(struct store *store, const struct config *c, struct sync_facts *s,
                                      struct problem *problem)
{
    const struct chunk_source source = store_source(store);
    _cleanup_(manifest_deinit) struct manifest head = {};
    enum sync_result r = manifest_load(&store->stored.head.root, &source, NULL, &head, problem);

    if (r != SYNC_OK)
        return r == SYNC_DAMAGED ? SYNC_OK : r;
    for (size_t i = 0; i < c->sync.count; i++)
        if (!manifest_has_path(&head, c->sync.text[i]))
            append_path(s->unstored_paths, c->sync.text[i]);
    for (size_t i = 0; i < head.path_count; i++)
        if (!is_configured(c, head.paths[i]))
            append_path(s->unconfigured_paths, head.paths[i]);
    collect_access(c, &head, &s->access);
    return SYNC_OK;
}

static void read_head(struct store *store, struct check_facts *facts)
{
    struct problem problem;
    enum sync_result r = store_read(store, false, &problem);

    if (r == SYNC_OK)
        facts->sync.head = store->stored.state;
    if (facts->sync.head == SYNC_HEAD_VALID)
        r = compare_paths(store, facts->config, &facts->sync, &problem);
    if (r != SYNC_OK)
        utf8_copy(facts->database.unknown[FACTS_PART_HEAD].text, FACTS_TEXT_MAX, problem.text);
}

/*
 * Records a hazard. Consecutive ones with the same reason are merged: one database may need several changes.
 */
static void add_hazard(void *userdata, const struct disk_hazard *h)
{
    static const char *const formats[] = {[DISK_ADD_PATH] = "--sync %s",
                                          [DISK_REMOVE_PATH] = "remove \"%s\" from sync",
                                          [DISK_ADD_EXCLUDE] = "add \"%s\" to sync_exclude",
                                          [DISK_REMOVE_EXCLUDE] = "remove \"%s\" from sync_exclude"};
    struct sync_facts *s = userdata;
    struct hazard_facts found = {.adds_path = h->remedy == DISK_ADD_PATH};
    struct hazard_facts *last = s->hazard_count > 0 ? &s->hazards[s->hazard_count - 1] : NULL;

    if (h->is_link) /* only the owner's links count, and the report has those */
        return;
    utf8_copy(found.reason, sizeof found.reason, h->reason);
    snprintf(found.changes, sizeof found.changes, formats[h->remedy],
             found.adds_path ? SHELL_PATH(h->value) : h->value);
    utf8_sanitise(found.changes);
    if (!last || strcmp(last->reason, found.reason) != 0) {
        if (s->hazard_count < FACTS_HAZARDS_MAX)
            s->hazards[s->hazard_count++] = found;
    } else if (!strstr(last->changes, found.changes)) {
        strbuf_append_or_cut(last->changes, sizeof last->changes, "%s%s", found.adds_path ? " " : ", and ",
                             found.changes);
    }
}

static void read_disk(const struct config *c, struct sync_facts *s)
{
    static struct config_sync settings;
    struct sync_seed seed;

    config_get_sync(c, &settings);
    disk_find_hazards(&settings.disk, add_hazard, s, &s->search_problem);
    if (geteuid() == 0 || access(settings.directory, X_OK) == 0 || errno != EACCES)
        local_load_seed(c->state_dir, &seed, &s->seed_problem);
}

static void read_stored(struct blocking *db, struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct sync_facts *s = &facts->sync;
    struct seal_key key;
    struct store store = {.db = db, .lease = c->name, .member = c->member, .key = &key};

    config_sync_key_file(c, s->key_file);
    s->key_forbidden = geteuid() != 0 && access(s->key_file, R_OK) < 0 && errno == EACCES;
    if (s->key_forbidden || local_load_key(s->key_file, c->name, &key, &s->key_problem) != SYNC_OK)
        return;
    store.limit_ns = db ? blocking_time_left_ns(db) / 2 : 0;
    if (db && facts->database.files.mode == SYNC_MODE_ON)
        read_head(&store, facts);
    store_deinit(&store);
    explicit_bzero(&key, sizeof key);
}

void collect_sync(struct blocking *db, struct check_facts *facts)
{
    if (facts->config->sync.count == 0)
        return;
    read_stored(db, facts);
    read_disk(facts->config, &facts->sync);
}
