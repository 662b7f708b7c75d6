#include "controller/systemd/manager.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "controller/systemd/unit_name.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/wordlist.h"

#define SERVICE    "org.freedesktop.systemd1"
#define OBJECT     "/org/freedesktop/systemd1"
#define PROPERTIES "org.freedesktop.DBus.Properties"
#define POLL_US    50000
#define RETRY_MS   10

/* A method with up to two strings as its arguments. */
struct call {
    const char *object, *interface, *method, *first_argument, *second_argument;
};

static uint64_t time_left_us(const struct manager *m)
{
    return clocks_until_ns(m->deadline_ns) / 1000;
}

void manager_close(struct manager *m)
{
    m->bus = sd_bus_close_unref(m->bus); /* without a flush, which has no time limit */
}

int manager_set_error(struct manager *m, int r, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(m->error, sizeof m->error, format, args);
    va_end(args);
    return r;
}

static int open_private_bus(sd_bus **ret)
{
    int r = sd_bus_new(ret);

    if (r >= 0)
        r = sd_bus_set_address(*ret, "unix:path=/run/systemd/private");
    return r < 0 ? r : sd_bus_start(*ret);
}

static int on_message(sd_bus_message *message, void *userdata, sd_bus_error *error)
{
    struct manager *m = userdata;
    const char *unit, *result;

    (void)error;
    if (m->on_job_cancelled && sd_bus_message_is_signal(message, SERVICE ".Manager", "JobRemoved") > 0 &&
        sd_bus_message_read(message, "uoss", NULL, NULL, &unit, &result) > 0 &&
        strcmp(result, "canceled") == 0)
        m->on_job_cancelled(m->userdata, unit);
    return 0;
}

/*
 * Connects, and completes the handshake within our deadline. sd_bus_call() would wait 90 s for it, whatever
 * its own time limit.
 */
static int connect_bus(struct manager *m)
{
    int r = geteuid() == 0 ? open_private_bus(&m->bus) : sd_bus_open_system(&m->bus);

    if (r >= 0)
        r = sd_bus_add_filter(m->bus, NULL, on_message, m);
    while (r >= 0 && sd_bus_is_ready(m->bus) <= 0) {
        r = time_left_us(m) > 0 ? sd_bus_process(m->bus, NULL) : -ETIMEDOUT;
        if (r == 0)
            r = sd_bus_wait(m->bus, time_left_us(m));
    }
    if (r < 0)
        manager_close(m);
    return r;
}

static int call_once(struct manager *m, const struct call *c, sd_bus_message **ret)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *request = NULL;
    _cleanup_(sd_bus_error_free) sd_bus_error error = SD_BUS_ERROR_NULL;
    int r = m->bus ? 0 : connect_bus(m);

    if (r >= 0)
        r = sd_bus_message_new_method_call(m->bus, &request, SERVICE, c->object, c->interface, c->method);
    if (r >= 0 && c->first_argument)
        r = sd_bus_message_append(request, c->second_argument ? "ss" : "s", c->first_argument,
                                  c->second_argument);
    if (r >= 0)
        r = sd_bus_call(m->bus, request, time_left_us(m) + 1, &error, ret); /* 0 would mean 25 s */
    return r < 0 ? manager_set_error(m, r, "%s", error.message ? error.message : strerror(-r)) : 0;
}

/*
 * Reconnects and retries if the connection is lost, as in a daemon-reexec. All our calls are safe to repeat.
 */
static int call(struct manager *m, const struct call *c, sd_bus_message **ret)
{
    if (!fsio_exists("/run/systemd/system"))
        return manager_set_error(m, -EHOSTDOWN, "this host was not booted with systemd");
    for (;;) {
        int r = call_once(m, c, ret);

        if ((r != -ECONNRESET && r != -ECONNREFUSED && r != -ENOTCONN && r != -EPIPE) || time_left_us(m) == 0)
            return r;
        manager_close(m);
        poll(NULL, 0, RETRY_MS);
    }
}

/* @property NULL: all. */
static int get_property(struct manager *m, const char *unit, const char *property, sd_bus_message **ret)
{
    _cleanup_(freep) char *object = NULL;
    int r = sd_bus_path_encode(OBJECT "/unit", unit, &object);
    const struct call one = {object, PROPERTIES, "Get", SERVICE ".Unit", property};
    const struct call all = {object, PROPERTIES, "GetAll", ""};

    return r < 0 ? r : call(m, property ? &one : &all, ret);
}

int manager_get_properties(struct manager *m, const char *unit, sd_bus_message **ret)
{
    return get_property(m, unit, NULL, ret);
}

struct manager_version manager_parse_version(const char *text)
{
    char *end;
    struct manager_version version = {.major = (unsigned)strtoul(text + (text[0] == 'v'), &end, 10)};

    if (*end == '.')
        version.minor = (unsigned)strtoul(end + 1, NULL, 10);
    return version;
}

struct manager_version manager_get_version(struct manager *m)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    const struct call c = {OBJECT, PROPERTIES, "Get", SERVICE ".Manager", "Version"};
    const char *text;

    if (call(m, &c, &reply) < 0 || sd_bus_message_read(reply, "v", "s", &text) < 0)
        return (struct manager_version){};
    return manager_parse_version(text);
}

int manager_get_active_state(struct manager *m, const char *unit, char ret[MANAGER_STATE_SIZE])
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    const char *state = "";
    int r = get_property(m, unit, "ActiveState", &reply);

    if (r >= 0)
        r = sd_bus_message_read(reply, "v", "s", &state);
    snprintf(ret, MANAGER_STATE_SIZE, "%s", state);
    return r < 0 ? r : 0;
}

int manager_has_timed_out(struct manager *m, const char *service)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    const char *result = "";
    _cleanup_(freep) char *object = NULL;
    int r = sd_bus_path_encode(OBJECT "/unit", service, &object);

    if (r >= 0)
        r = call(m, &(struct call){object, PROPERTIES, "Get", SERVICE ".Service", "Result"}, &reply);
    if (r >= 0)
        r = sd_bus_message_read(reply, "v", "s", &result);
    return r < 0 ? r : strcmp(result, "timeout") == 0;
}

int manager_get_last_trigger(struct manager *m, const char *timer, uint64_t *ret_us)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    _cleanup_(freep) char *object = NULL;
    int r = sd_bus_path_encode(OBJECT "/unit", timer, &object);

    if (r >= 0)
        r = call(m, &(struct call){object, PROPERTIES, "Get", SERVICE ".Timer", "LastTriggerUSec"}, &reply);
    if (r >= 0)
        r = sd_bus_message_read(reply, "v", "t", ret_us);
    return r < 0 ? r : 0;
}

int manager_list_services(struct manager *m, void (*fn)(const char *name, void *userdata), void *userdata)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    const char *name;
    int r = call(m, &(struct call){OBJECT, SERVICE ".Manager", "ListUnits"}, &reply);

    if (r >= 0)
        r = sd_bus_message_enter_container(reply, 'a', "(ssssssouso)");
    while (r >= 0 && (r = sd_bus_message_read(reply, "(ssssssouso)", &name, NULL, NULL, NULL, NULL, NULL,
                                              NULL, NULL, NULL, NULL)) > 0)
        if (unit_name_has_type(name, "service"))
            fn(name, userdata);
    return r;
}

int manager_has_frozen(struct manager *m, const char *unit)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    const char *state = "";
    int r = get_property(m, unit, "FreezerState", &reply);

    if (r >= 0)
        r = sd_bus_message_read(reply, "v", "s", &state);
    return r < 0 ? r : strcmp(state, "frozen") == 0 || strcmp(state, "freezing") == 0;
}

int manager_has_job(struct manager *m, const char *unit)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    uint32_t job = 0;
    int r = get_property(m, unit, "Job", &reply);

    if (r >= 0)
        r = sd_bus_message_read(reply, "v", "(uo)", &job, NULL);
    return r < 0 ? r : job != 0;
}

int manager_get_job_type(struct manager *m, const char *unit, char ret[MANAGER_STATE_SIZE])
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *job = NULL, *reply = NULL;
    struct call c = {NULL, PROPERTIES, "Get", SERVICE ".Job", "JobType"};
    const char *type = "";
    uint32_t id = 0;
    int r = get_property(m, unit, "Job", &job);

    if (r >= 0)
        r = sd_bus_message_read(job, "v", "(uo)", &id, &c.object);
    if (r >= 0 && id != 0 && call(m, &c, &reply) == 0) /* it fails if the job has ended meanwhile */
        r = sd_bus_message_read(reply, "v", "s", &type);
    snprintf(ret, MANAGER_STATE_SIZE, "%s", type);
    return r < 0 ? r : 0;
}

bool manager_ends_sidecar(struct manager *m, const char *lease)
{
    char job[MANAGER_STATE_SIZE];

    if (manager_has_job(m, "shutdown.target") > 0)
        return true;
    return manager_get_job_type(m, FORMAT(UNIT_NAME_SIZE, "galera-lease@%s.service", lease), job) == 0 &&
           wordlist_has("stop restart", job);
}

int manager_start_unit(struct manager *m, const char *unit, const char *mode)
{
    return call(m, &(struct call){OBJECT, SERVICE ".Manager", "StartUnit", unit, mode}, NULL);
}

int manager_stop_unit(struct manager *m, const char *unit, const char *mode)
{
    return call(m, &(struct call){OBJECT, SERVICE ".Manager", "StopUnit", unit, mode}, NULL);
}

int manager_reset_failed(struct manager *m, const char *unit)
{
    return call(m, &(struct call){OBJECT, SERVICE ".Manager", "ResetFailedUnit", unit}, NULL);
}

void manager_process_signals(struct manager *m)
{
    while (m->bus && time_left_us(m) > 0 && sd_bus_process(m->bus, NULL) > 0)
        ;
}

/* The private socket gets all of systemd's signals. Each one wakes us, and the caller reads the state again.
 */
bool manager_await_change(struct manager *m)
{
    uint64_t left = time_left_us(m);

    if (m->bus && sd_bus_wait(m->bus, left < POLL_US ? left : POLL_US) > 0)
        sd_bus_process(m->bus, NULL);
    manager_process_signals(m);
    return left > 0;
}

int manager_await_job(struct manager *m, const char *unit)
{
    int r;

    while ((r = manager_has_job(m, unit)) > 0)
        if (!manager_await_change(m))
            return manager_set_error(m, -ETIMEDOUT, "the job of %s has not ended in time", unit);
    return r;
}
