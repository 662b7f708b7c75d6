/* Refuses new paths and excludes that would damage a database, and prints the command that does not. */
#include "cli/setup/config_edit.h"
#include "cli/setup/enable_sync.h"
#include "cli/setup/setup.h"
#include "optional/files/disk/database.h"
#include "util/hash.h"

#define REASONS_SHOWN 5

struct verdict {
    const struct enable_sync *sync;
    struct config_list paths, excludes; /* of the right command */
    struct config_list unwanted;        /* excludes that only an edit of the configuration removes */
    bool too_many;                      /* for those lists */
    size_t refusals, warnings;
    uint64_t last_reason;
};

static bool is_among(const struct config_list *list, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(list->text[i], text) == 0)
            return true;
    return false;
}

/* What the lease syncs already is not new, either: each host must be able to join it. */
static bool is_new(const struct enable_sync *s, const struct disk_hazard *h)
{
    const struct manifest *head = &s->files.head;
    bool old_exclude = !h->exclude || is_among(&s->config->sync_exclude, s->old_excludes, h->exclude);

    for (size_t i = 0; !old_exclude && i < head->exclude_count; i++)
        old_exclude = strcmp(head->excludes[i], h->exclude) == 0;
    return !old_exclude ||
           !(is_among(&s->config->sync, s->old_paths, h->path) || manifest_has_path(head, h->path));
}

static void add_entry(struct verdict *v, struct config_list *list, const char *text)
{
    if (config_list_has(list, text))
        return;
    if (list->count == CONFIG_LIST_MAX || strlen(text) >= CONFIG_TEXT_MAX)
        v->too_many = true;
    else
        utf8_copy(list->text[list->count++], CONFIG_TEXT_MAX, text);
}

static void remove_entry(struct config_list *list, const char *text)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->text[i], text) != 0)
            memmove(list->text[kept++], list->text[i], CONFIG_TEXT_MAX);
    list->count = kept;
}

static void apply_remedy(struct verdict *v, const struct disk_hazard *h)
{
    switch (h->remedy) {
    case DISK_ADD_PATH: add_entry(v, &v->paths, h->value); break;
    case DISK_REMOVE_PATH: remove_entry(&v->paths, h->value); break;
    case DISK_ADD_EXCLUDE: add_entry(v, &v->excludes, h->value); break;
    case DISK_REMOVE_EXCLUDE:
        remove_entry(&v->excludes, h->value);
        if (is_among(&v->sync->config->sync_exclude, v->sync->old_excludes, h->value))
            add_entry(v, &v->unwanted, h->value);
        break;
    }
}

static void on_hazard(void *userdata, const struct disk_hazard *h)
{
    struct verdict *v = userdata;
    bool refused = !h->is_link && is_new(v->sync, h);
    uint64_t reason = hash_text(h->reason) + refused;

    if (refused)
        apply_remedy(v, h);
    if (reason == v->last_reason)
        return;
    v->last_reason = reason;
    if (refused && v->refusals++ < REASONS_SHOWN)
        output_error("%s. Nothing was changed", FILES_PRINTABLE(h->reason));
    else if (!refused && v->warnings++ < REASONS_SHOWN)
        output_error("warning: %s. To see the remedy: galera-lease check --lease %s",
                     FILES_PRINTABLE(h->reason), v->sync->config->name);
}

static void print_remedy(const struct verdict *v)
{
    const struct enable_sync *s = v->sync;

    if (v->too_many) {
        fprintf(
            stderr,
            "      do: sync each SQLite database with its whole directory, and no directory of a server\n");
        return;
    }
    if (s->by_hand) {
        fprintf(stderr, "      do: in %s, write:\n", s->config->file);
        config_edit_print_list(stderr, "sync", &v->paths);
        config_edit_print_list(stderr, "sync_exclude", &v->excludes);
        return;
    }
    for (size_t i = 0; i < v->unwanted.count; i++)
        fprintf(stderr, "      do: first remove \"%s\" from sync_exclude in %s, on each host\n",
                v->unwanted.text[i], s->config->file);
    fputs("      do: ", stderr);
    setup_print_command(s->options, &v->paths, v->paths.count + s->old_paths > 0 ? &v->excludes : NULL);
}

int enable_sync_verify_databases(struct enable_sync *s)
{
    static struct verdict v;
    struct files *f = &s->files;
    struct problem problem;
    bool adds = s->config->sync.count > s->old_paths || s->config->sync_exclude.count > s->old_excludes;
    int r = adds && files_are_on(f) && f->head.path_count == 0 ? files_load_head(f) : CLI_OK;

    if (r != CLI_OK)
        return r;
    v = (struct verdict){.sync = s,
                         .paths = s->by_hand ? s->config->sync : s->options->sync,
                         .excludes = s->by_hand ? s->config->sync_exclude : s->options->sync_exclude};
    enum sync_result result = disk_find_hazards(&f->settings.disk, on_hazard, &v, &problem);

    if (v.refusals == 0)
        return adds ? files_print_problem(result, &problem, "Nothing was changed") : CLI_OK;
    print_remedy(&v);
    return CLI_FAILED;
}
