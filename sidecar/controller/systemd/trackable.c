#include "controller/systemd/trackable.h"

#include <string.h>

#include "controller/systemd/drop_in.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

/*
 * Was @u enabled with `systemctl enable --runtime`? Looks for the link itself. A generator gives a unit the
 * same UnitFileState, but enables it again at each boot.
 */
static bool is_enabled_until_boot(const struct unit_info *u)
{
    _cleanup_(globfree) glob_t found = {};

    return fsio_glob(UNIT_RUNTIME_DIR, FORMAT(UNIT_NAME_SIZE + 16, "*.wants/%s", u->id), GLOB_NOESCAPE,
                     &found) == 0;
}

static bool starts_at_boot(const struct unit_info *u)
{
    if (strcmp(u->unit_file_state, "enabled") == 0)
        return true;
    return (u->wanted_by[0] || u->required_by[0] || u->bound_by[0] || u->triggered_by[0]) &&
           !is_enabled_until_boot(u);
}

static void check_boot(const struct unit_info *u, struct problem *ret)
{
    if (unit_info_is_volatile(u))
        problem_set(
            ret, "%s exists only until the next boot\nput its file into /etc/systemd/system, and enable it",
            u->id);
    else if (!unit_info_loaded(u))
        problem_set(ret, "%s is masked or removed, so it does not start at boot\nunmask or install it",
                    u->id);
    else if (!starts_at_boot(u) && !drop_in_is_loaded(u))
        problem_set(ret, "%s does not start at boot, and galera-lease never starts it\nsystemctl enable %s",
                    u->id, u->id);
}

static void check_process(const struct unit_set *tracked, const struct unit_info *u, struct trackable *ret)
{
    bool is_target = unit_name_has_type(u->id, "target"), has_tracked_part = false;
    char parts[PROBLEM_TEXT_SIZE / 2] = "";

    /*
     * Only a target or an exited service lacks a process. A forking one is fine: track.c watches its cgroup.
     */
    if (!is_target && (strcmp(u->sub_state, "exited") != 0 || strcmp(u->type, "forking") == 0))
        return;
    const char *names = u->consists_of[0] || !is_target ? u->consists_of : u->wants;

    WORDLIST_FOREACH (name, names)
        if (unit_set_find(tracked, name.word))
            has_tracked_part = true;
        else if (unit_name_has_type(name.word, "service"))
            strbuf_append_item(parts, sizeof parts, name.word);
    if (has_tracked_part)
        return;
    ret->hides_parts = parts[0] != '\0';
    problem_set(&ret->process,
                "%s has no process to track: it stays active when its daemon dies\n"
                "set track_unit to the unit that runs the daemon%s%s",
                u->id, parts[0] ? ": " : ". If there is none, set health_url", parts);
}

void trackable_check(const struct unit_set *tracked, const struct unit_info *u, struct trackable *ret)
{
    *ret = (struct trackable){};
    if (!unit_info_active(u) || unit_name_has_type(u->id, "device"))
        return;
    check_boot(u, &ret->boot);
    check_process(tracked, u, ret);
}
