/* The list of webhooks: each is a group with options of its own. */
#include <string.h>

#include "config/config.h"
#include "config/options.h"
#include "config/reader.h"
#include "util/macro.h"

/* ------------------------------------------------------------------ the options */

/* The options of one group in `webhooks`; offsets refer to struct config_webhook. */

#define FIELD(field) offsetof(struct config_webhook, field), sizeof(((struct config_webhook *)0)->field)

const struct option_row option_webhook_rows[] = {
    {"url", OPTION_URL, OPTION_REQUIRED, FIELD(url), NULL, 0, 0,
     "where notices are posted to: http or https"},
    {"secret_file", OPTION_PATH, OPTION_SECRET, FIELD(secret_file), "", 0, 0,
     "the key that signs notices, in a private file; empty: not signed"},
    {"events", OPTION_EVENTS, 0, FIELD(events), NULL, 0, 0,
     "the events to send: \"role\", \"leader-changed\", \"alarm\" (any), or events by name",
     "(\"role\", \"alarm\", \"leader-changed\")"},
    {"ca_file", OPTION_PATH, OPTION_PEM, FIELD(ca_file), "", 0, 0,
     "CA certificates for it, as PEM; empty: the system's CAs"},
    {"timeout", OPTION_DURATION, 0, FIELD(timeout_ns), "10s", 100, 60000, "time for one delivery"},
    {"tries", OPTION_NUMBER, 0, FIELD(tries), "5", 1, 20,
     "delivery attempts for one notice, after pauses of 1s, 2s, 4s ... 1m"},
};
const size_t option_webhook_row_count = ARRAY_SIZE(option_webhook_rows);

/* ------------------------------------------------------------------ reading the list */

static const struct option_row *find_webhook_option(const char *name)
{
    for (size_t i = 0; i < option_webhook_row_count; i++)
        if (strcmp(option_webhook_rows[i].name, name) == 0)
            return &option_webhook_rows[i];
    return NULL;
}

static void store_webhook(struct config_reader *r, const config_setting_t *group, struct config_webhook *w)
{
    r->base = w;
    for (size_t i = 0; i < option_webhook_row_count; i++)
        config_store_default(r, &option_webhook_rows[i]);
    for (int i = 0; i < config_setting_length(group); i++) {
        const config_setting_t *s = config_setting_get_elem(group, (unsigned)i);
        const struct option_row *o = find_webhook_option(config_setting_name(s));

        if (o)
            config_store_value(r, o, s);
        else
            config_error(r, s, config_setting_name(s), "there is no such webhook option");
    }
    for (size_t i = 0; i < option_webhook_row_count; i++) {
        const struct option_row *o = &option_webhook_rows[i];
        const config_setting_t *given = config_setting_get_member(group, o->name);

        if ((o->flags & OPTION_REQUIRED) && !given)
            config_error(r, group, o->name, "is missing (%s)", o->help);
        config_check_option_file(r, o, given);
    }
    if (!config_setting_get_member(group, "events"))
        w->events = CONFIG_DEFAULT_EVENTS;
}

void config_store_webhooks(struct config_reader *r, const config_setting_t *s)
{
    struct config_webhooks *all = &r->config->webhooks;
    int count = config_setting_is_list(s) ? config_setting_length(s) : -1;

    if (count < 0 || count > CONFIG_WEBHOOKS_MAX) {
        config_error(r, s, "webhooks",
                     "must be a list of at most %d groups, like ( { url = \"https://host/path\"; } )",
                     CONFIG_WEBHOOKS_MAX);
        return;
    }
    r->message_prefix = "webhooks: ";
    for (int i = 0; i < count; i++) {
        const config_setting_t *group = config_setting_get_elem(s, (unsigned)i);

        if (config_setting_is_group(group))
            store_webhook(r, group, &all->list[all->count++]);
        else
            config_report(r, CONFIG_ERROR, config_location(r, group),
                          "entry %d is not a group, like { url = \"https://host/path\"; }", i + 1);
    }
    r->message_prefix = NULL;
    r->base = r->config;
}
