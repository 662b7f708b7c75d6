#include "cli/setup/enable_config.h"

#include <string.h>

#include "cli/setup/config_edit.h"
#include "config/running.h"
#include "config/text.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/wordlist.h"

#define UNCHANGED "Nothing was changed"

static void *field_of(const struct enable_config *e, const char *name)
{
    return (char *)e->config + option_find(name)->offset;
}

/* @text: NULL if that edit has failed. */
static void record_edit(struct enable_config *e, const char *name, char *text)
{
    struct config_origin *origin = &e->config->origins[option_find(name) - option_rows];

    if (origin->line == 0) { /* it is no default any more */
        strcpy(origin->file, e->config->file);
        origin->line = 1;
    }
    wordlist_add(e->added, sizeof e->added, name);
    free(e->text);
    e->text = text;
}

/* Appends the entries of @given that the option @name lacks. */
static int extend_list(struct enable_config *e, const char *name, const char *flag,
                       const struct config_list *given)
{
    static struct config_list added;
    const struct option_row *o = option_find(name);
    struct config_list *list = field_of(e, name);

    added.count = 0;
    for (size_t i = 0; i < given->count; i++) {
        const char *text = given->text[i];

        if (config_list_has(list, text))
            continue;
        const char *problem = list->count == o->max ? "is one too many" : config_entry_error(o, list, text);

        if (problem)
            return output_verb_fail(CLI_USAGE, "enable", "%s \"%s\" %s. " UNCHANGED, flag, text, problem);
        strcpy(list->text[list->count++], text);
        strcpy(added.text[added.count++], text);
    }
    if (added.count > 0)
        record_edit(e, name, e->text ? config_edit_append(e->text, name, &added) : NULL);
    return CLI_OK;
}

static void set_extra_hooks(struct enable_config *e)
{
    const char *given = e->options->extra_hooks;

    if (!given || strcmp(given, e->config->extra_hooks) == 0)
        return;
    snprintf(e->config->extra_hooks, sizeof e->config->extra_hooks, "%s", given);
    record_edit(e, "extra_hooks", e->text ? config_edit_add_string(e->text, "extra_hooks", given) : NULL);
}

static bool text_gives_config(const char *text, const struct config *wanted, struct config_errors *errors)
{
    static struct config loaded;
    bool same = config_edit_load(text, wanted->file, &loaded, errors) == 0;

    for (size_t i = 0; same && i < option_row_count; i++)
        same =
            config_option_digest(&loaded, &option_rows[i]) == config_option_digest(wanted, &option_rows[i]);
    return same;
}

static int refuse_edit(const struct enable_config *e, const struct config_errors *errors)
{
    const struct config *c = e->config;

    for (size_t i = 0; i < errors->count; i++)
        fprintf(stderr, "%s\n", errors->list[i]);
    output_error("enable cannot add this to %s. " UNCHANGED ". Edit the configuration, and repeat this",
                 c->file);
    WORDLIST_FOREACH (name, e->added) {
        const struct option_row *o = option_find(name.word);
        const struct config_origin *origin = &c->origins[o - option_rows];

        fprintf(stderr, "      do: in %s, write: ", origin->file);
        if (option_is_text_list(o))
            config_edit_print_list(stderr, o->name, field_of(e, o->name));
        else
            config_edit_print_string(stderr, o->name, field_of(e, o->name));
    }
    return CLI_USAGE;
}

int enable_config_edit(struct enable_config *e)
{
    static char text[CONFIG_FILE_SIZE_MAX + 1];
    static struct config_errors errors;
    const struct cli_options *o = e->options;
    const struct config *c = e->config;

    e->text = fsio_read(c->file, text, sizeof text, NULL) == 0 ? strdup(text) : NULL;
    int r = extend_list(e, "sync", "--sync", &o->sync);

    if (r == CLI_OK)
        r = extend_list(e, "sync_exclude", "--sync-exclude", &o->sync_exclude);
    if (r == CLI_OK)
        r = extend_list(e, "floating_ip", "--floating-ip", &o->floating_ip);
    if (r == CLI_OK)
        r = extend_list(e, "neighbours", "--neighbour", &o->neighbours);
    set_extra_hooks(e);
    if (r != CLI_OK || !e->added[0])
        return r;
    if (c->sync.count == 0 && o->sync_exclude.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--sync-exclude has no effect without --sync");
    if (c->floating_ip.count == 0 && o->neighbours.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--neighbour has no effect without --floating-ip");
    return e->text && text_gives_config(e->text, c, &errors) ? CLI_OK : refuse_edit(e, &errors);
}

static int save_config(void *context)
{
    const struct enable_config *e = context;
    int r = config_edit_save(e->config->file, e->text);

    return r < 0 ? output_fail(CLI_FAILED, "%s cannot be written: %s", e->config->file, strerror(-r))
                 : CLI_OK;
}

void enable_config_plan(struct plan *plan, struct enable_config *e)
{
    if (e->added[0]) {
        plan_call(plan, save_config, e, "add to %s: %s", e->config->file, e->added);
        plan_set_progress(plan, "adding the options to the configuration");
    }
}
