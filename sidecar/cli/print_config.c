#include "cli/print_config.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "cli/output.h"
#include "config/config.h"
#include "config/options.h"
#include "lease/core/timing.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

#define FORMULA_MAX   192
#define ORIGIN_COLUMN 52 /* where the origins begin */

#define SUMMABLE_MAX_NS (LEASE_NS_PER_S * 3600 * 1000) /* sums of a few of these still fit */
#define ELECTION_NS     (300 * LEASE_NS_PER_MS)        /* the turns of two other members, plus a statement */

/* ---------------------------------------------------------------- the derived times */

/*
 * Explains the timing to users: the times that derive from a configuration, and the rules for them. Formulas
 * use the names of options and of earlier rows.
 */

struct times_derived_row {
    const char *name, *formula;
    uint64_t (*value_ns)(const struct lease_timing *t);
    const char *description;
};

struct times_rule {
    enum lease_timing_problem problem;
    const char *formula;       /* true for valid times */
    const char *quick_formula; /* in its place with a quick ttl; NULL: the same */
};

static uint64_t deadline_ns(const struct lease_timing *t)
{
    return lease_timing_valid_ns(t->ttl_ns);
}

static uint64_t fence_at_ns(const struct lease_timing *t)
{
    return sub_u64(deadline_ns(t), lease_timing_fence_lead_ns(t));
}

static uint64_t demote_at_ns(const struct lease_timing *t)
{
    return sub_u64(deadline_ns(t), lease_timing_demote_lead_ns(t));
}

static uint64_t watch_ns(const struct lease_timing *t)
{
    return lease_timing_watch_ns(t->ttl_ns);
}

static uint64_t takeover_ns(const struct lease_timing *t)
{
    return watch_ns(t) + t->poll_ns + ELECTION_NS;
}

static uint64_t quick_silence_ns(const struct lease_timing *t)
{
    const struct lease_timing shortest = lease_timing_shortest(t);

    return lease_timing_silence_ns(&shortest);
}

static uint64_t quick_takeover_ns(const struct lease_timing *t)
{
    const struct lease_timing shortest = lease_timing_shortest(t);

    return takeover_ns(&shortest);
}

#define QUICK_ROWS 2 /* the last ones */

static const struct times_derived_row times_derived[] = {
    {"deadline", "ttl - ttl/100", deadline_ns,
     "how long a leader trusts a renewal, counted on its own clock from before it was sent"},
    {"demote_at", "deadline - (demote_budget + kill_budget + margin)", demote_at_ns,
     "the demote hook runs at this time if there is no new renewal"},
    {"fence_at", "deadline - (kill_budget + margin)", fence_at_ns,
     "the guardian runs the fence hook at this time, even if the sidecar is dead"},
    {"silence", "deadline - (demote_budget + kill_budget + margin) - renew", lease_timing_silence_ns,
     "how long the database may be silent before the controller is stopped"},
    {"endpoint_limit", "min(ttl*2/5, max(silence/2, silence - ttl*9/100))", lease_timing_endpoint_timeout_ns,
     "the longest wait for a silent endpoint before the next one is used"},
    {"watch", "ttl + ttl/100", watch_ns,
     "how long the lease must stay unchanged before another member takes it"},
    {"takeover", "watch + poll + 300ms", takeover_ns,
     "from a dead leader's last renewal until the controller starts elsewhere, if the database answers at "
     "once"},
    {"quick_silence", "quick_ttl - quick_ttl/100 - (demote_budget + kill_budget + margin) - renew",
     quick_silence_ns,
     "how long a leader may reach no majority of the nodes before the controller is stopped"},
    {"quick_takeover", "quick_ttl + quick_ttl/100 + poll + 300ms", quick_takeover_ns,
     "the takeover while the quick ttl is used, unless Galera pauses for longer"},
};

static size_t count_derived(const struct lease_timing *t)
{
    return ARRAY_SIZE(times_derived) - (t->quick_ttl_ns != 0 ? 0 : QUICK_ROWS);
}

static const struct times_rule times_rules[] = {
    {LEASE_TIMING_TTL_RANGE, "1s <= ttl <= 1h"},
    {LEASE_TIMING_QUICK_TTL_RANGE, NULL, "1s <= quick_ttl < ttl"},
    {LEASE_TIMING_DURATION_RANGE, "0s < every duration <= 24h"},
    {LEASE_TIMING_RENEW_TOO_SLOW, "renew <= ttl/3", "renew <= quick_ttl/3"},
    {LEASE_TIMING_SILENCE_TOO_SHORT, "silence >= renew", "quick_silence >= renew"},
    {LEASE_TIMING_POLL_TOO_SLOW, "poll <= ttl/4", "poll <= quick_ttl/4"},
    {LEASE_TIMING_MARGIN_TOO_SMALL, "margin >= ttl/50", "margin >= quick_ttl/50"},
    {LEASE_TIMING_CHECK_TOO_LONG, "check_budget <= max(kill_budget, ttl/5)"},
};
static const size_t times_rule_count = ARRAY_SIZE(times_rules);

/* NULL: the rule does not apply. */
static const char *formula_of(const struct times_rule *rule, const struct lease_timing *t)
{
    return t->quick_ttl_ns != 0 && rule->quick_formula ? rule->quick_formula : rule->formula;
}

/* false: a duration is so large that sums could overflow. */
static bool times_are_summable(const struct lease_timing *t)
{
    for (size_t i = 0; i < option_row_count; i++)
        if ((option_rows[i].flags & OPTION_TIMING) &&
            *option_timing_field(t, &option_rows[i]) > SUMMABLE_MAX_NS)
            return false;
    return true;
}

static bool find_value(const char *word, const struct lease_timing *t, uint64_t *ret_ns)
{
    const struct option_row *o = option_find(word);

    if (o && (o->flags & OPTION_TIMING)) {
        *ret_ns = *option_timing_field(t, o);
        return true;
    }
    for (size_t i = 0; i < count_derived(t); i++)
        if (strcmp(times_derived[i].name, word) == 0) {
            *ret_ns = times_derived[i].value_ns(t);
            return true;
        }
    return false;
}

/* @formula with each name replaced by its value. */
static void times_substitute_values(const char *formula, const struct lease_timing *t, char *buf, size_t size)
{
    char word[64], value[32];
    uint64_t ns;

    for (buf[0] = '\0'; *formula;) {
        size_t length = strspn(formula, "abcdefghijklmnopqrstuvwxyz_");

        snprintf(word, sizeof word, "%.*s", (int)(length ? length : 1), formula);
        formula += strlen(word);
        if (length > 0 && find_value(word, t, &ns))
            format_duration(ns, value, sizeof value);
        else
            strcpy(value, length < sizeof value ? word : "?");
        strbuf_append_or_cut(buf, size, "%s", value);
    }
}

/* ---- values: both outputs take them as JSON ---- */

static uint64_t number_of(const void *base, const struct option_row *o)
{
    return *(const uint64_t *)option_value(base, o);
}

static json_t *duration_json(uint64_t ns)
{
    char text[32];

    format_duration(ns, text, sizeof text);
    return json_string(text);
}

static json_t *texts_json(const char (*texts)[CONFIG_TEXT_MAX], size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(texts[i]));
    return list;
}

/* One unit is a string, as in the configuration. */
static json_t *units_json(const char *units)
{
    if (wordlist_count(units) <= 1)
        return json_string(units);
    json_t *list = json_array();

    WORDLIST_FOREACH (unit, units)
        json_array_append_new(list, json_string(unit.word));
    return list;
}

/* The names of the selected events, in the order of enum lease_note. */
static json_t *events_json(const struct config_events *e)
{
    json_t *list = json_array();

    for (enum lease_note note = LEASE_NOTE_ROLE; note <= LEASE_NOTE_LAST; note++)
        if (e->notes >> note & 1)
            json_array_append_new(list, json_string(lease_note_name(note)));
    if (e->alarms)
        json_array_append_new(list, json_string("alarm"));
    if (e->changes)
        json_array_append_new(list, json_string(CONFIG_EVENT_CHANGE));
    return list;
}

/* NOLINTBEGIN(misc-no-recursion): a webhook has no webhooks */
static json_t *value_json(const void *base, const struct option_row *o);

static json_t *webhooks_json(const struct config_webhooks *all)
{
    json_t *list = json_array();

    for (size_t i = 0; i < all->count; i++) {
        json_t *group = json_object();

        for (size_t k = 0; k < option_webhook_row_count; k++)
            json_object_set_new(group, option_webhook_rows[k].name,
                                value_json(&all->list[i], &option_webhook_rows[k]));
        json_array_append_new(list, group);
    }
    return list;
}

static json_t *value_json(const void *base, const struct option_row *o)
{
    const void *value = option_value(base, o);

    switch (o->type) {
    case OPTION_NAME:
    case OPTION_TEXT:
    case OPTION_URL:
    case OPTION_PATH: return json_string(value);
    case OPTION_DURATION: return duration_json(number_of(base, o));
    case OPTION_BOOL: return json_boolean(*(const bool *)value);
    case OPTION_NUMBER: return json_integer((json_int_t)number_of(base, o));
    case OPTION_UNITS: return units_json(value);
    case OPTION_ENDPOINTS: return texts_json(value, ((const struct config *)base)->endpoint_count);
    case OPTION_MEMBERS:
    case OPTION_ADDRESSES:
    case OPTION_PATHS:
    case OPTION_PATTERNS: {
        const struct config_list *list = value;

        return texts_json(list->text, list->count);
    }
    case OPTION_EVENTS: return events_json(value);
    case OPTION_WEBHOOKS: return webhooks_json(value);
    }
    return NULL;
}

/* ---- as a configuration ---- */

/*
 * Prints @value in libconfig syntax, and returns the printed width. Strings use JSON's quoting, which is also
 * libconfig's, because all texts are printable ASCII.
 */
static int put_value(FILE *out, json_t *value)
{
    int width = 0;

    if (json_is_array(value)) {
        width += fprintf(out, "(");
        for (size_t i = 0; i < json_array_size(value); i++) {
            width += fprintf(out, "%s", i > 0 ? ", " : "");
            width += put_value(out, json_array_get(value, i));
        }
        return width + fprintf(out, ")");
    }
    if (json_is_object(value)) {
        width += fprintf(out, "{ ");
        for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at)) {
            width += fprintf(out, "%s = ", json_object_iter_key(at));
            width += put_value(out, json_object_iter_value(at));
            width += fprintf(out, "; ");
        }
        return width + fprintf(out, "}");
    }
    _cleanup_(freep) char *text = json_dumps(value, JSON_ENCODE_ANY);

    return fprintf(out, "%s", text ? text : "");
}
/* NOLINTEND(misc-no-recursion) */

int print_config_option(FILE *out, const struct config *c, const struct option_row *o)
{
    json_auto_t *value = value_json(c, o);
    int width = fprintf(out, "%s = ", o->name);

    width += put_value(out, value);
    return width + fprintf(out, ";");
}

static void put_option(FILE *out, const struct config *c, size_t i)
{
    const struct option_row *o = &option_rows[i];
    const struct config_origin *origin = &c->origins[i];
    int width = fprintf(out, "%s", origin->line ? "" : "# ");

    width += print_config_option(out, c, o);
    fprintf(out, "%*s # ", width < ORIGIN_COLUMN ? ORIGIN_COLUMN - width : 0, "");
    if (origin->line)
        fprintf(out, "%s:%u\n", origin->file, origin->line);
    else
        fprintf(out, "default%s%s\n", o->derived_from ? ": " : "", o->derived_from ? o->derived_from : "");
}

static void put_times(FILE *out, const struct lease_timing *t)
{
    char expanded[FORMULA_MAX], value[32];

    fprintf(out, "\n# Derived times:\n");
    for (size_t i = 0; i < count_derived(t); i++) {
        const struct times_derived_row *row = &times_derived[i];

        times_substitute_values(row->formula, t, expanded, sizeof expanded);
        format_duration(row->value_ns(t), value, sizeof value);
        fprintf(out, "#   %s = %s\n#     = %s = %s: %s\n", row->name, row->formula, expanded, value,
                row->description);
    }
}

static void put_rules(FILE *out, const struct lease_timing *t)
{
    bool summable = times_are_summable(t);
    char expanded[FORMULA_MAX];

    fprintf(out, "\n# Rules for the times:\n");
    for (size_t i = 0; i < times_rule_count; i++) {
        const struct times_rule *rule = &times_rules[i];
        bool broken = lease_timing_violates(t, rule->problem);

        if (!formula_of(rule, t))
            continue;
        times_substitute_values(formula_of(rule, t), t, expanded, sizeof expanded);
        fprintf(out, "#   %-6s %s", broken ? "BROKEN" : "holds", formula_of(rule, t));
        if (summable && strcmp(expanded, formula_of(rule, t)) != 0)
            fprintf(out, ": %s", expanded);
        fprintf(out, broken ? " (%s)\n" : "\n", lease_timing_problem_text(rule->problem));
    }
}

int print_config_text(const struct config *c, bool valid, FILE *out)
{
    fprintf(out, "# %s\n", c->file);
    for (size_t i = 0; valid && i < option_row_count; i++)
        put_option(out, c, i);
    if (times_are_summable(&c->timing))
        put_times(out, &c->timing);
    put_rules(out, &c->timing);
    return ferror(out) ? -1 : 0;
}

/* ---- for programs ---- */

static json_t *option_json(const struct config *c, size_t i)
{
    const struct option_row *o = &option_rows[i];
    const struct config_origin *origin = &c->origins[i];
    json_t *j = json_pack("{s:s, s:o}", "name", o->name, "value", value_json(c, o));

    if (o->type == OPTION_DURATION)
        json_object_set_new(j, "ns", json_integer((json_int_t)number_of(c, o)));
    json_object_set_new(j, "default", json_boolean(origin->line == 0));
    json_object_set_new(j, "file", origin->line ? json_string(origin->file) : json_null());
    json_object_set_new(j, "line", origin->line ? json_integer(origin->line) : json_null());
    json_object_set_new(j, "follows",
                        origin->line == 0 && o->derived_from ? json_string(o->derived_from) : json_null());
    json_object_set_new(j, "reload", json_boolean(o->flags & OPTION_RELOADABLE));
    return j;
}

static json_t *time_json(const struct lease_timing *t, const struct times_derived_row *row)
{
    uint64_t ns = row->value_ns(t);
    char expanded[FORMULA_MAX];

    times_substitute_values(row->formula, t, expanded, sizeof expanded);
    return json_pack("{s:o, s:I, s:s, s:s, s:s, s:s}", "value", duration_json(ns), "ns", (json_int_t)ns,
                     "name", row->name, "formula", row->formula, "with_values", expanded, "means",
                     row->description);
}

static json_t *rule_json(const struct lease_timing *t, const struct times_rule *rule)
{
    bool broken = lease_timing_violates(t, rule->problem);
    char expanded[FORMULA_MAX];

    times_substitute_values(formula_of(rule, t), t, expanded, sizeof expanded);
    return json_pack("{s:s, s:s, s:b, s:s}", "formula", formula_of(rule, t), "with_values",
                     times_are_summable(t) ? expanded : "", "holds", !broken, "why",
                     broken ? lease_timing_problem_text(rule->problem) : "");
}

int print_config_json(const struct config *c, bool valid, FILE *out)
{
    json_t *options = json_array(), *times = json_array(), *rules = json_array();

    for (size_t i = 0; valid && i < option_row_count; i++)
        json_array_append_new(options, option_json(c, i));
    for (size_t i = 0; times_are_summable(&c->timing) && i < count_derived(&c->timing); i++)
        json_array_append_new(times, time_json(&c->timing, &times_derived[i]));
    for (size_t i = 0; i < times_rule_count; i++)
        if (formula_of(&times_rules[i], &c->timing))
            json_array_append_new(rules, rule_json(&c->timing, &times_rules[i]));
    json_t *all = json_pack("{s:s, s:o, s:o, s:o}", "file", c->file, "options", options, "times", times,
                            "rules", rules);

    return output_json(out, all) != CLI_OK || ferror(out) ? -1 : 0;
}
