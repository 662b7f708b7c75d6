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
#include "util/heap.h"

static void collect_access(const struct config *c, const struct manifest *head, struct review *ret)
{
    struct config_sync settings = {};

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
            heap_append_item(&s->unstored_paths, c->sync.text[i]);
    for (size_t i = 0; i < head.path_count; i++)
        if (!config_list_has(&c->sync, head.paths[i]))
            heap_append_item(&s->unconfigured_paths, head.paths[i]);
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
        facts_set_read_failure(&facts->database.unknown[FACTS_PART_HEAD], 0, ANSWER_STAGE_READ, problem.text);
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
    struct hazard_facts *last = s->hazard_count > 0 ? &s->hazards[s->hazard_count - 1] : NULL;
    bool adds_path = h->remedy == DISK_ADD_PATH;

    if (h->is_link) /* only the owner's links count, and the report has those */
        return;
    if (!last || strcmp(last->reason, h->reason) != 0) {
        last = HEAP_ADD(s->hazards, s->hazard_count);
        *last = (struct hazard_facts){.reason = heap_format("%s", h->reason), .adds_path = adds_path};
    }
    _cleanup_(freep) char *change =
        heap_format(formats[h->remedy], adds_path ? SHELL_PATH(h->value) : h->value);

    for (size_t i = 0; i < last->change_count; i++)
        if (strcmp(last->changes[i], change) == 0)
            return;
    *HEAP_ADD(last->changes, last->change_count) = steal_ptr(change);
}

static void read_disk(const struct config *c, struct sync_facts *s)
{
    struct config_sync settings = {};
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
