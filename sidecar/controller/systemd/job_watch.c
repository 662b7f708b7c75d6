#include "controller/systemd/job_watch.h"

#include <stdio.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "util/cleanup.h"

#define DBUS    "org.freedesktop.DBus"
#define SERVICE "org.freedesktop.systemd1"
#define OBJECT  "/org/freedesktop/systemd1"
#define MANAGER SERVICE ".Manager"

static void take_properties(struct job_watch *w, sd_bus_message *message)
{
    _cleanup_(unit_info_deinit) struct unit_info u = {};
    _cleanup_(freep) char *name = NULL;
    const char *interface;

    if (sd_bus_message_read(message, "s", &interface) <= 0 || unit_info_decode(message, &u) < 0 ||
        sd_bus_path_decode(sd_bus_message_get_path(message), OBJECT "/unit", &name) <= 0)
        return;
    if (strcmp(interface, SERVICE ".Service") == 0) {
        const struct unit_info last = w->service;

        w->service = u;
        u = last;
    } else if (w->service.text_storage && unit_info_inactive(&u) && u.inactive_exit_us != 0) {
        u.id = name;
        u.result = w->service.result;
        u.exec_main_code = w->service.exec_main_code;
        u.exec_main_status = w->service.exec_main_status;
        u.exec_main_exit_us = w->service.exec_main_exit_us;
        w->on_run_ended(w->userdata, &u);
    }
}

static int on_message(sd_bus_message *message, void *userdata, sd_bus_error *error)
{
    struct job_watch *w = userdata;
    const char *name;

    (void)error;
    if (w->on_run_ended && sd_bus_message_is_signal(message, DBUS ".Properties", "PropertiesChanged") > 0)
        take_properties(w, message);
    if (sd_bus_message_is_signal(message, MANAGER, "JobNew") <= 0 ||
        sd_bus_message_read(message, "uos", NULL, NULL, &name) < 0)
        return 0;
    const struct unit_info *u = unit_set_find(w->set, name);

    if (u)
        w->had_job |= UINT64_C(1) << (u - w->set->units);
    return 0;
}

/*
 * Subscribes to the JobNew signals of @u, and keeps @u loaded until the connection closes (RefUnit).
 *
 * It calls the D-Bus daemon's AddMatch directly, because sd-bus cannot match an argument that follows a
 * number. D-Bus daemons differ in how they read a backslash, so for a name with one we subscribe to all jobs.
 */
static int watch_one_unit(struct job_watch *w, const struct unit_info *u)
{
    char match[UNIT_NAME_SIZE + 200];
    int length = snprintf(match, sizeof match,
                          "type='signal',sender='" SERVICE "',interface='" MANAGER "',member='JobNew'");

    if (!strchr(u->id, '\\'))
        snprintf(match + length, sizeof match - (size_t)length, ",arg2='%s'", u->id);
    int r = sd_bus_call_method_async(w->bus, NULL, DBUS, "/org/freedesktop/DBus", DBUS, "AddMatch", NULL,
                                     NULL, "s", match);

    return r < 0 ? r
                 : sd_bus_call_method_async(w->bus, NULL, SERVICE, OBJECT, MANAGER, "RefUnit", NULL, NULL,
                                            "s", u->id);
}

static int watch_runs(struct job_watch *w, const struct unit_info *job)
{
    _cleanup_(freep) char *path = NULL;
    int r = sd_bus_path_encode(OBJECT "/unit", job->id, &path);

    return r < 0 ? r
                 : sd_bus_match_signal_async(w->bus, NULL, SERVICE, path, DBUS ".Properties",
                                             "PropertiesChanged", NULL, NULL, NULL);
}

void job_watch_open(struct job_watch *w, const struct unit_set *set)
{
    if (w->bus || sd_bus_open_system(&w->bus) < 0)
        return;
    w->set = set;
    int r = sd_bus_add_filter(w->bus, NULL, on_message, w);

    if (r >= 0)
        r = sd_bus_call_method_async(w->bus, NULL, SERVICE, OBJECT, MANAGER, "Subscribe", NULL, NULL, "");
    UNIT_SET_FOREACH (u, set)
        if (r >= 0 && unit_set_role(set, u) != UNIT_JOB)
            r = watch_one_unit(w, u);
        else if (r >= 0 && w->on_run_ended && unit_name_has_type(u->id, "service") &&
                 unit_set_trigger_of(set, u, "timer"))
            r = watch_runs(w, u);
    if (r < 0)
        job_watch_close(w);
}

void job_watch_close(struct job_watch *w)
{
    unit_info_deinit(&w->service);
    w->bus = sd_bus_close_unref(w->bus); /* without a flush, which has no time limit */
}

struct pollfd job_watch_pollfd(const struct job_watch *w)
{
    int events = w->bus ? sd_bus_get_events(w->bus) : -1;

    if (events < 0)
        return (struct pollfd){.fd = -1};
    return (struct pollfd){.fd = sd_bus_get_fd(w->bus), .events = (short)events};
}

void job_watch_process(struct job_watch *w)
{
    int r = 0;

    while (w->bus && (r = sd_bus_process(w->bus, NULL)) > 0)
        ;
    if (r < 0)
        job_watch_close(w);
}
