/* Lists of strings: endpoints, units, events, paths, patterns, members and addresses. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "controller/systemd/unit_info.h"
#include "util/cleanup.h"
#include "util/heap.h"
#include "util/line_matcher.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/wordlist.h"

/* One string of a list. */
struct entry {
    const struct option_row *option;
    const config_setting_t *setting;
    /* One byte more than a field holds, so that a text that is cut here is still refused as too long. */
    char text[CONFIG_TEXT_MAX + 1];
};

#define reject(r, e, ...) config_error(r, (e)->setting, (e)->option->name, __VA_ARGS__)

bool config_has_endpoint(const struct config *c, const char *text)
{
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (strcmp(c->endpoints[i], text) == 0)
            return true;
    return false;
}

static void add_endpoint(struct config_reader *r, const struct entry *e)
{
    struct config *c = r->config;
    struct endpoint parsed;

    if (endpoint_parse(e->text, &parsed) != ENDPOINT_OK) {
        reject(r, e, "\"%s\" %s", e->text, endpoint_result_text(ENDPOINT_MALFORMED));
    } else if (config_has_endpoint(c, e->text)) {
        reject(r, e, "\"%s\" is given twice", e->text);
    } else {
        strcpy(c->endpoints[c->endpoint_count++], e->text);
        config_warn_about_host(r, e->option, e->text, e->setting);
    }
}

static void add_unit(struct config_reader *r, const struct entry *e)
{
    char *units = config_field(r->base, e->option), name[UNIT_NAME_SIZE];

    if (!unit_name_complete(e->text, name))
        reject(r, e, "\"%s\" is not a valid unit name", e->text);
    else if (wordlist_has(units, name))
        reject(r, e, "\"%s\" is given twice", e->text);
    else if (!wordlist_add(units, e->option->size, name))
        reject(r, e, "the names have more than %zu characters", e->option->size - 1);
}

static void reject_event(struct config_reader *r, const struct entry *e)
{
    _cleanup_(freep) char *names = NULL;

    for (enum lease_note note = LEASE_NOTE_ROLE + 1; note <= LEASE_NOTE_LAST; note++)
        heap_append_item(&names, lease_note_name(note));
    reject(r, e,
           "there is no event \"%.64s\": \"role\", \"" CONFIG_EVENT_CHANGE
           "\", \"alarm\" (any of them), or one of %s",
           e->text, names);
}

static void add_event(struct config_reader *r, const struct entry *e)
{
    struct config_events *events = config_field(r->base, e->option);
    enum lease_note note = LEASE_NOTE_ROLE;

    while (note <= LEASE_NOTE_LAST && strcmp(lease_note_name(note), e->text) != 0)
        note++;
    if (strcmp(e->text, "alarm") == 0)
        events->alarms = true;
    else if (strcmp(e->text, CONFIG_EVENT_CHANGE) == 0)
        events->changes = true;
    else if (note <= LEASE_NOTE_LAST)
        events->notes |= 1u << note;
    else
        reject_event(r, e);
}

bool config_list_has(const struct config_list *list, const char *text)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->text[i], text) == 0)
            return true;
    return false;
}

bool config_paths_overlap(const char *a, const char *b)
{
    size_t length = min_u64(strlen(a), strlen(b));

    return strncmp(a, b, length) == 0 && strchr("/", a[length]) && strchr("/", b[length]);
}

static const char *sync_path_error(const struct config_list *list, const char *path)
{
    const char *last = strrchr(path, '/');

    if (strcmp(path, "/") == 0 || strcmp(path, "/etc") == 0)
        return "holds this host's own files: name only those of the controller";
    if (strstr(path, "//") || strstr(path, "/./") || strstr(path, "/../") || !last || last[1] == '\0' ||
        strcmp(last, "/.") == 0 || strcmp(last, "/..") == 0)
        return "must not end with '/', or contain '//', '.' or '..'";
    if (strpbrk(path, "*?"))
        return "must not be a pattern: name the directory, and use sync_exclude";
    if (path[strlen(path) - 1] == ' ')
        return "ends with a space";
    for (size_t i = 0; i < list->count; i++)
        if (config_paths_overlap(list->text[i], path))
            return "is inside another synced path, or contains one";
    return NULL;
}

struct floating_ip_list config_floating_ips(const struct config_list *texts)
{
    struct floating_ip_list ips = {};

    for (size_t i = 0; i < texts->count && i < FLOATING_IPS_MAX; i++)
        floating_ip_parse(texts->text[i], &ips.list[ips.count++]);
    return ips;
}

struct neighbour_list config_neighbours(const struct config *c)
{
    struct neighbour_list all = {};

    for (size_t i = 0; i < c->neighbours.count && i < NEIGHBOURS_MAX; i++)
        address_parse(c->neighbours.text[i], &all.list[all.count++]);
    return all;
}

static const char *floating_ip_error(const struct config_list *list, const char *text)
{
    const struct floating_ip_list earlier = config_floating_ips(list);
    struct floating_ip ip;
    const char *problem = floating_ip_parse(text, &ip);

    return !problem && floating_ip_find(&earlier, &ip.address) ? "has the address of another entry" : problem;
}

const char *config_entry_error(const struct option_row *o, const struct config_list *list, const char *text)
{
    if (text[0] == '\0')
        return "is empty";
    if (!config_is_printable(text))
        return "contains characters that are not printable ASCII";
    if (strlen(text) >= CONFIG_TEXT_MAX)
        return "is too long";
    if (config_list_has(list, text))
        return "is given twice";
    if (o->type == OPTION_MEMBERS)
        return parse_name_valid(text) ? NULL : "is not a valid name of a member";
    if (o->flags & OPTION_NEIGHBOURS)
        return address_parse(text, &(struct address){}) ? NULL
                                                        : "is not a plain address, like \"10.0.0.254\"";
    if (o->type == OPTION_ADDRESSES)
        return floating_ip_error(list, text);
    if (o->type != OPTION_PATHS)
        return NULL;
    if (text[0] != '/')
        return "must be an absolute path";
    if (o->flags & OPTION_SYNC)
        return sync_path_error(list, text);
    return strpbrk(text, ",:") ? "must not contain ',' or ':'" : NULL;
}

static void add_text(struct config_reader *r, const struct entry *e)
{
    struct config_list *list = config_field(r->base, e->option);
    const char *problem = config_entry_error(e->option, list, e->text);
    char reason[128];

    if (problem)
        reject(r, e, "\"%s\" %s", e->text, problem);
    else if (e->option->type == OPTION_PATTERNS && !(e->option->flags & OPTION_SYNC) &&
             line_matcher_check_pattern(e->text, reason, sizeof reason) != 0)
        reject(r, e, "\"%s\" is not a regular expression: %s", e->text, reason);
    else
        strcpy(list->text[list->count++], e->text);
}

/* libconfig joins adjacent strings, which is useful for long values. Were these meant as two entries? */
static bool are_two_entries(const struct option_row *o, const char *first, const char *second,
                            const char *whole)
{
    struct endpoint endpoint;
    char reason[8];

    if (o->type == OPTION_ENDPOINTS)
        return endpoint_parse(first, &endpoint) == ENDPOINT_OK &&
               endpoint_parse(second, &endpoint) == ENDPOINT_OK;
    if (o->type == OPTION_PATHS)
        return first[0] == '/' && second[0] == '/' && access(whole, F_OK) < 0;
    if (o->type == OPTION_PATTERNS && !(o->flags & OPTION_SYNC))
        return second[0] == '^' && line_matcher_check_pattern(first, reason, sizeof reason) == 0 &&
               line_matcher_check_pattern(second, reason, sizeof reason) == 0;
    return true;
}

/* Copies @joined without its join bytes to e->text, and reports the commas that are missing there. */
static void join_strings(struct config_reader *r, struct entry *e, const char *joined)
{
    size_t length = 0;

    for (const char *at = joined; *at && length + 1 < sizeof e->text; at++)
        if (*at != CONFIG_JOIN_BYTE)
            e->text[length++] = *at;
    e->text[length] = '\0';
    for (const char *from = joined, *join; (join = strchr(from, CONFIG_JOIN_BYTE)); from = join + 1) {
        const char *end = strchrnul(join + 1, CONFIG_JOIN_BYTE);
        _cleanup_(freep) char *first = heap_format("%.*s", (int)(join - from), from);
        _cleanup_(freep) char *second = heap_format("%.*s", (int)(end - join - 1), join + 1);

        if (!are_two_entries(e->option, first, second, e->text))
            continue;
        r->errors->comma_missing = e->option->name;
        config_error_nonfatal(r, e->setting, e->option->name,
                              "a \",\" is missing between \"%.100s\" and \"%.100s\"", first, second);
    }
}

static void add_entries(struct config_reader *r, const struct option_row *o, const config_setting_t *list,
                        void (*add)(struct config_reader *r, const struct entry *e))
{
    for (int i = 0; i < config_setting_length(list); i++) {
        struct entry e = {.option = o, .setting = config_setting_get_elem(list, (unsigned)i)};
        const char *joined = config_setting_get_string(e.setting);

        if (!joined) {
            reject(r, &e, "entry %d is not a string in quotes", i + 1);
            continue;
        }
        join_strings(r, &e, joined);
        add(r, &e);
    }
}

/* One string in place of a list. An empty one is an empty list. */
static void add_single(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    struct entry e = {.option = o, .setting = s};

    join_strings(r, &e, config_setting_get_string(s));
    if (e.text[0])
        add_text(r, &e);
}

static const char *example_entry(const struct option_row *o)
{
    if (o->type == OPTION_PATTERNS)
        return o->flags & OPTION_SYNC ? "*.log" : "^#";
    if (o->type == OPTION_ADDRESSES)
        return o->flags & OPTION_NEIGHBOURS ? "10.0.0.254" : "10.0.0.100/24";
    return o->type == OPTION_PATHS ? "/etc/cmon.cnf" : "node1";
}

void config_store_list(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    unsigned count = (unsigned)config_setting_length(s); /* 0 for a single value */
    bool is_list = config_setting_is_list(s) || config_setting_is_array(s);

    if (o->type == OPTION_ENDPOINTS) {
        if (count >= 1 && count <= CONFIG_ENDPOINTS_MAX)
            add_entries(r, o, s, add_endpoint);
        else
            config_error(r, s, o->name,
                         "must be a list of 1 to %d endpoints, like (\"unix:/run/mysqld/mysqld.sock\", "
                         "\"10.0.0.2:3306\")",
                         CONFIG_ENDPOINTS_MAX);
    } else if (o->type == OPTION_EVENTS) {
        if (count >= 1)
            add_entries(r, o, s, add_event);
        else
            config_error(r, s, o->name, "must be a list, like (\"role\", \"alarm\")");
    } else if (o->type == OPTION_UNITS) {
        if (is_list && count <= CONFIG_UNITS_MAX)
            add_entries(r, o, s, add_unit);
        else
            config_error(
                r, s, o->name,
                "must be a string in quotes, or a list of at most %d, like (\"a.timer\", \"a.service\")",
                CONFIG_UNITS_MAX);
    } else if (is_list && count <= o->max) {
        add_entries(r, o, s, add_text);
    } else if (config_setting_get_string(s) && (o->type == OPTION_MEMBERS || o->type == OPTION_ADDRESSES)) {
        add_single(r, o, s);
    } else {
        config_error(r, s, o->name, "must be a list of at most %u strings in quotes, like (\"%s\")", o->max,
                     example_entry(o));
    }
}
