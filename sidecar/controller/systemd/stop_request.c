#include "controller/systemd/stop_request.h"

#include <string.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/wordlist.h"

static bool systemd_stops_it_unasked(const struct unit_info *u)
{
    bool ran_too_long = strcmp(u->result, "timeout") == 0 && u->runtime_max_us != UINT64_MAX;
    bool timer_ends = unit_name_has_type(u->id, "timer") && !u->remain_after_elapse;

    return u->stop_when_unneeded || wordlist_has("watchdog oom-kill", u->result) ||
           ((ran_too_long || timer_ends) && !unit_info_has_stop_job(u));
}

static bool stays_active_without_process(const struct unit_info *u)
{
    return !unit_name_has_type(u->id, "service") || u->remain_after_exit;
}

/* Did the end of its main process stop the unit? */
static bool ended_by_itself(const struct unit_info *u)
{
    bool process_ended_first = u->exec_main_exit_us != 0 && u->exec_main_exit_us <= u->active_exit_us;

    if (!process_ended_first)
        return false;
    if (stays_active_without_process(u)) /* only a failed process stops such a unit */
        return unit_info_has_failed(u) && u->exec_main_status != 0;
    return true;
}

/* The stop job may be over already. Can only such a job explain the unit's state? */
static bool shows_past_stop_job(const struct unit_info *u)
{
    bool may_announce_end = u->notify_access[0] && strcmp(u->notify_access, "none") != 0;
    bool unit_stopped_first = u->active_exit_us != 0 && u->exec_main_exit_us > u->active_exit_us;

    if (may_announce_end) /* with STOPPING=1, it leaves the state "active" without a job */
        return false;
    return unit_stopped_first || (stays_active_without_process(u) && !unit_info_has_failed(u));
}

enum stop_request stop_request_of(const struct unit_info *u)
{
    if (unit_info_active(u) || systemd_stops_it_unasked(u) || ended_by_itself(u))
        return STOP_UNREQUESTED;
    if (unit_info_has_stop_job(u) || shows_past_stop_job(u))
        return STOP_REQUESTED;
    return STOP_REQUESTED_IF_JOB;
}

/*
 * Has a service outside @set crashed that @u depends on? systemd then stops or restarts @u, too, which looks
 * like a requested stop.
 */
static bool requires_failed_unit(struct manager *m, const struct unit_set *set, const struct unit_info *u)
{
    _cleanup_(unit_info_deinit) struct unit_info other = {};
    const char *const lists[] = {u->requires_, u->binds_to, u->part_of};

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
        WORDLIST_FOREACH (name, lists[i])
            if (unit_name_has_type(name.word, "service") && !(set && unit_set_find(set, name.word)) &&
                unit_info_read(m, name.word, &other) == 0 && unit_info_has_failed(&other) &&
                stop_request_of(&other) == STOP_UNREQUESTED)
                return true;
    return false;
}

bool stop_request_cancelled_start(struct manager *m, const struct unit_info *u)
{
    return !u->stop_when_unneeded && !requires_failed_unit(m, NULL, u);
}

enum stop_request stop_request_read(struct manager *m, const struct unit_set *set, const struct health *h,
                                    uint64_t had_job)
{
    enum stop_request worst = h->dead_units != 0 ? STOP_REQUESTED : STOP_UNREQUESTED;

    for (size_t i = 0; i < set->count && worst != STOP_UNREQUESTED; i++) {
        if (!(h->dead_units >> i & 1))
            continue;
        enum stop_request request = stop_request_of(&set->units[i]);

        if (request == STOP_UNREQUESTED || requires_failed_unit(m, set, &set->units[i]))
            worst = STOP_UNREQUESTED;
        else if (request == STOP_REQUESTED_IF_JOB && !(had_job >> i & 1))
            worst = STOP_REQUESTED_IF_JOB;
    }
    return worst;
}
