#include "controller/systemd/unit_set.h"

#include <errno.h>
#include <string.h>

#include "util/macro.h"
#include "util/wordlist.h"

void unit_set_deinit(struct unit_set *set)
{
    while (set->count > 0)
        unit_info_deinit(&set->units[--set->count]);
}

static int add_units(struct unit_set *set, struct manager *m, const char *names)
{
    char name[UNIT_NAME_SIZE];

    WORDLIST_FOREACH (given, names) {
        if (!unit_name_complete(given.word, name))
            return manager_set_error(m, -EINVAL, "\"%s\" is not a valid unit name", given.word);
        if (set->count == UNIT_SET_MAX)
            return manager_set_error(m, -E2BIG, "a controller can have %d units at most", UNIT_SET_MAX);
        struct unit_info *u = &set->units[set->count];
        int r = unit_info_read(m, name, u);

        if (r < 0)
            return r;
        if (unit_set_find(set, u->id))
            unit_info_deinit(u);
        else
            set->count++;
    }
    return 0;
}

int unit_set_read(struct unit_set *set, struct manager *m, const char *names)
{
    unit_set_deinit(set);
    if (wordlist_count(names) > 0)
        return add_units(set, m, names);
    return manager_set_error(m, -EINVAL, "no unit is named");
}

void unit_set_from_names(struct unit_set *set, const char *names)
{
    char name[UNIT_NAME_SIZE], *id;

    unit_set_deinit(set);
    WORDLIST_FOREACH (given, names)
        if (set->count < UNIT_SET_MAX && unit_name_complete(given.word, name) && (id = strdup(name))) {
            unit_info_init(&set->units[set->count], id);
            set->units[set->count++].text_storage = id;
        }
}

int unit_set_expand(struct unit_set *set, struct manager *m, const char *excluded)
{
    char missing[UNIT_SET_NAMES_SIZE];
    int r = 0;

    for (size_t i = 0; r == 0 && i < set->count; i++) {
        unit_set_list_missing(set, &set->units[i], excluded, missing);
        r = add_units(set, m, missing);
    }
    return r;
}

const struct unit_info *unit_set_find(const struct unit_set *set, const char *names)
{
    WORDLIST_FOREACH (name, names)
        UNIT_SET_FOREACH (u, set)
            if (wordlist_has(u->names, name.word))
                return u;
    return NULL;
}

void unit_set_list_missing(const struct unit_set *set, const struct unit_info *u, const char *excluded,
                           char ret[UNIT_SET_NAMES_SIZE])
{
    const char *const relatives[] = {u->triggered_by, u->consists_of, u->bound_by};

    ret[0] = '\0';
    /*
     * A unit that @u triggers does the work of @u, so it cannot be excluded. Skip a socket with Accept=yes:
     * its services, one for each connection, have no lasting names.
     */
    WORDLIST_FOREACH (name, u->accept ? "" : u->triggers)
        if (!unit_set_find(set, name.word))
            wordlist_add(ret, UNIT_SET_NAMES_SIZE, name.word);
    for (size_t i = 0; i < ARRAY_SIZE(relatives); i++)
        WORDLIST_FOREACH (name, relatives[i])
            if (!unit_set_find(set, name.word) && !unit_name_is_listed(excluded, name.word))
                wordlist_add(ret, UNIT_SET_NAMES_SIZE, name.word);
}

bool unit_set_list_names(const struct unit_set *set, char ret[UNIT_SET_NAMES_SIZE])
{
    ret[0] = '\0';
    UNIT_SET_FOREACH (u, set)
        if (!wordlist_add(ret, UNIT_SET_NAMES_SIZE, u->id))
            return false;
    return true;
}

/* Reads the trigger's side: TriggeredBy= lacks the units that systemd has not loaded. */
const struct unit_info *unit_set_trigger_of(const struct unit_set *set, const struct unit_info *unit,
                                            const char *types)
{
    UNIT_SET_FOREACH (u, set)
        if (unit_name_has_type(u->id, types) && wordlist_has(u->triggers, unit->id))
            return u;
    return NULL;
}

/* Like Debian's postgresql.service: it runs true(1), and its parts do the work. */
static bool is_grouping_service(const struct unit_set *set, const struct unit_info *service)
{
    WORDLIST_FOREACH (argument, service->exec_start)
        if (strcmp(basename(argument.word), "true") != 0)
            return false;
    UNIT_SET_FOREACH (u, set)
        if (wordlist_has(u->part_of, service->id) || wordlist_has(u->binds_to, service->id))
            return service->remain_after_exit;
    return false;
}

enum unit_role unit_set_own_role(const struct unit_set *set, const struct unit_info *u)
{
    if (unit_name_has_type(u->id, "timer socket path"))
        return UNIT_TRIGGER;
    if (unit_name_has_type(u->id, "slice"))
        return UNIT_SLICE;
    if (unit_set_trigger_of(set, u, "timer path") ||
        (strcmp(u->type, "oneshot") == 0 && !u->remain_after_exit))
        return UNIT_JOB;
    if (!unit_name_has_type(u->id, "service") || is_grouping_service(set, u))
        return UNIT_GROUP;
    if (unit_set_trigger_of(set, u, "socket") || unit_set_find(set, u->part_of) ||
        unit_set_find(set, u->binds_to))
        return UNIT_WORKER;
    return UNIT_DAEMON;
}

enum unit_role unit_set_role(const struct unit_set *set, const struct unit_info *u)
{
    enum unit_role role = unit_set_own_role(set, u);

    return role == UNIT_DAEMON && wordlist_has(u->environment, UNIT_RECYCLES_VARIABLE) ? UNIT_WORKER : role;
}

bool unit_set_has_timer(const struct unit_set *set)
{
    UNIT_SET_FOREACH (u, set)
        if (unit_name_has_type(u->id, "timer"))
            return true;
    return false;
}

bool unit_set_has_role(const struct unit_set *set, enum unit_role role)
{
    UNIT_SET_FOREACH (u, set)
        if (unit_set_role(set, u) == role)
            return true;
    return false;
}

/* Must @u wait for one of the units from index @first on? */
static bool is_ordered_after_any(const struct unit_set *set, const struct unit_info *u, size_t first)
{
    for (size_t i = first; i < set->count; i++)
        if (wordlist_has(u->after, set->units[i].id) || wordlist_has(set->units[i].before, u->id))
            return true;
    return false;
}

void unit_set_sort_by_start_order(struct unit_set *set)
{
    for (size_t first = 0; first < set->count; first++) {
        size_t next = first;

        while (next + 1 < set->count && is_ordered_after_any(set, &set->units[next], first))
            next++;
        struct unit_info u = set->units[next];

        memmove(&set->units[first + 1], &set->units[first], (next - first) * sizeof u);
        set->units[first] = u;
    }
}
