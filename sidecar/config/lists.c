/* Lists of texts: the controller's units, the compared files, and the lines in them that do not count. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "systemd/unit_info.h"
#include "util/wordlist.h"

static bool printable(const char *text)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~')
            return false;
    return true;
}

static bool list_contains(const struct config_list *list, const char *text)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->text[i], text) == 0)
            return true;
    return false;
}

/* What is wrong with one entry; NULL: nothing. */
static const char *path_error(const char *text)
{
    if (text[0] != '/')
        return "must be an absolute path";
    return strpbrk(text, ",:") ? "must not contain ',' or ':'" : NULL;
}

static const char *entry_error(const struct config_list *list, enum option_type type, const char *text,
                               char *reason, size_t size)
{
    if (text[0] == '\0')
        return "is empty";
    if (!printable(text))
        return "contains characters that are not printable ASCII";
    if (strlen(text) >= CONFIG_TEXT_MAX)
        return "is too long";
    if (list_contains(list, text))
        return "is given twice";
    if (type == OPTION_PATHS)
        return path_error(text);
    return drift_pattern_check(text, reason, size) != 0 ? reason : NULL;
}

/* libconfig joins adjacent strings, which is useful for long values. Were these meant as two entries? */
static bool are_two_entries(const struct option_row *o, const char *first, const char *second,
                            const char *whole)
{
    struct access_endpoint endpoint;
    char reason[8];

    if (o->type == OPTION_ENDPOINTS)
        return access_endpoint_parse(first, &endpoint) == ACCESS_OK &&
               access_endpoint_parse(second, &endpoint) == ACCESS_OK;
    if (o->type == OPTION_PATHS)
        return first[0] == '/' && second[0] == '/' && access(whole, F_OK) < 0;
    if (o->type == OPTION_PATTERNS)
        return second[0] == '^' && drift_pattern_check(first, reason, sizeof reason) == 0 &&
               drift_pattern_check(second, reason, sizeof reason) == 0;
    return true;
}

const char *config_list_entry(struct config_reader *r, const struct option_row *o,
                              const config_setting_t *list, int index, char *buf, size_t size)
{
    const config_setting_t *entry = config_setting_get_elem(list, (unsigned)index);
    const char *text = config_setting_get_string(entry), *mark;
    size_t length = 0;

    if (!text) {
        config_error(r, entry, "%s: entry %d is not a string in quotes", o->name, index + 1);
        return NULL;
    }
    for (const char *at = text; *at && length + 1 < size; at++)
        if (*at != CONFIG_JOIN_MARK)
            buf[length++] = *at;
    buf[length] = '\0'; /* if truncated, the caller reports it as too long */
    for (const char *from = text; (mark = strchr(from, CONFIG_JOIN_MARK)); from = mark + 1) {
        char first[CONFIG_TEXT_MAX], second[CONFIG_TEXT_MAX];

        snprintf(first, sizeof first, "%.*s", (int)(mark - from), from);
        snprintf(second, sizeof second, "%.*s", (int)strcspn(mark + 1, (char[]){CONFIG_JOIN_MARK, '\0'}),
                 mark + 1);
        if (are_two_entries(o, first, second, buf))
            config_error_nonfatal(r, entry, "%s: a \",\" is missing between \"%.100s\" and \"%.100s\"",
                                  o->name, first, second);
    }
    return buf;
}

void config_store_list(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    struct config_list *list = config_field(r->base, o);
    int count = config_setting_is_aggregate(s) && !config_setting_is_group(s) ? config_setting_length(s) : -1;
    char reason[128];

    if (count < 0 || (unsigned)count > o->max) {
        config_error(r, s, "%s: must be a list of at most %u strings in quotes, like (\"%s\")", o->name,
                     o->max, o->type == OPTION_PATHS ? "/etc/cmon.cnf" : "^#");
        return;
    }
    for (int i = 0; i < count; i++) {
        const config_setting_t *entry = config_setting_get_elem(s, (unsigned)i);
        char buf[CONFIG_TEXT_MAX + 1];
        const char *text = config_list_entry(r, o, s, i, buf, sizeof buf);
        const char *problem = text ? entry_error(list, o->type, text, reason, sizeof reason) : NULL;

        if (!text)
            continue;
        if (problem)
            config_error(r, entry, "%s: \"%.200s\" %s%s", o->name, text,
                         problem == reason ? "is not a regular expression: " : "", problem);
        else
            strcpy(list->text[list->count++], text);
    }
}

void config_store_units(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    char *units = config_field(r->base, o), buf[CONFIG_TEXT_MAX + 1], name[UNIT_NAME_SIZE];

    if (!config_setting_is_aggregate(s) || config_setting_is_group(s) ||
        config_setting_length(s) > CONFIG_UNITS_MAX) {
        config_error(
            r, s,
            "%s: must be a string in quotes, or a list of at most %d, like (\"a.timer\", \"a.service\")",
            o->name, CONFIG_UNITS_MAX);
        return;
    }
    for (int i = 0; i < config_setting_length(s); i++) {
        const config_setting_t *entry = config_setting_get_elem(s, (unsigned)i);
        const char *text = config_list_entry(r, o, s, i, buf, sizeof buf);

        if (!text)
            continue;
        if (!unit_name_complete(text, name))
            config_error(r, entry, "%s: \"%.200s\" is not a valid unit name", o->name, text);
        else if (wordlist_has(units, name))
            config_error(r, entry, "%s: \"%.200s\" is given twice", o->name, text);
        else if (!wordlist_add(units, o->size, name))
            config_error(r, entry, "%s: the names have more than %zu characters", o->name, o->size - 1);
    }
}
