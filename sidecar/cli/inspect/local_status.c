#include "cli/inspect/local_status.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/unreadable.h"
#include "util/utf8.h"
#include "util/run_dir.h"

#define COPY_TEXT(array, object, key) utf8_copy(array, sizeof(array), status_file_text(object, key))

#define STATUS_FILE_MAX 32768

static long long number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool is_true(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static void decode_sync(const json_t *sync, struct local_sync *ret)
{
    const json_t *push = json_object_get(sync, "last_push");

    *ret = (struct local_sync){.runs = sync != NULL,
                               .owner = is_true(sync, "owner"),
                               .withheld = is_true(sync, "withheld"),
                               .missed_flush = is_true(sync, "missed_flush"),
                               .push_ok = is_true(push, "ok"),
                               .stored = strcmp(status_file_text(sync, "state"), "stored") == 0,
                               .unstored = strcmp(status_file_text(sync, "state"), "unstored") == 0,
                               .changes_wait = json_is_integer(json_object_get(sync, "unstored_ms")),
                               .unstored_ms = (uint64_t)number_of(sync, "unstored_ms"),
                               .snapshot = (uint64_t)number_of(sync, "snapshot"),
                               .done_bytes = (uint64_t)number_of(sync, "done_bytes"),
                               .total_bytes = (uint64_t)number_of(sync, "total_bytes"),
                               .push_ns = (uint64_t)number_of(push, "boot_ns")};
    COPY_TEXT(ret->problem.reason, sync, "problem");
    COPY_TEXT(ret->problem.remedy, sync, "remedy");
}

static void decode_floating_ips(const json_t *ips, struct view_floating_ips *ret)
{
    const json_t *list = json_object_get(ips, "addresses");

    ret->count = min_u64(json_array_size(list), ARRAY_SIZE(ret->list));
    for (size_t i = 0; i < ret->count; i++) {
        COPY_TEXT(ret->list[i].address, json_array_get(list, i), "address");
        COPY_TEXT(ret->list[i].interface, json_array_get(list, i), "interface");
        ret->list[i].present = is_true(json_array_get(list, i), "present");
    }
    COPY_TEXT(ret->problem, ips, "problem");
    COPY_TEXT(ret->remedy, ips, "remedy");
}

static void decode_reload(const json_t *reload, struct local_status *ret)
{
    const json_t *names = json_object_get(reload, "waits_for_restart");

    COPY_TEXT(ret->reload_error, reload, "mistake");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_is_string(json_array_get(names, i)))
            strbuf_append_item(ret->waits_for_restart, sizeof ret->waits_for_restart,
                               json_string_value(json_array_get(names, i)));
    utf8_sanitise(ret->waits_for_restart);
}

static struct local_status decode(const json_t *json)
{
    const json_t *adoption = json_object_get(json, "adoption"), *health = json_object_get(json, "health_url");
    struct local_status s = {.exists = json != NULL,
                             .pid = number_of(json, "pid"),
                             .epoch = number_of(json, "epoch"),
                             .guardian_up = is_true(json, "guardian"),
                             .regression = is_true(json, "regression"),
                             .starting = is_true(json, "starting"),
                             .name_pending = json_is_false(json_object_get(json, "name_confirmed")),
                             .names_units = json_is_string(json_object_get(json, "units")),
                             .adoption = {.asked = adoption != NULL,
                                          .done = is_true(adoption, "done"),
                                          .restarted = is_true(adoption, "restarted"),
                                          .stopped = is_true(adoption, "stopped"),
                                          .watch_left_ms = number_of(adoption, "watch_left_ms")}};

    COPY_TEXT(s.role, json, "role");
    COPY_TEXT(s.member, json, "member");
    COPY_TEXT(s.holder, json, "holder");
    COPY_TEXT(s.why_not, json, "why_not_leader");
    COPY_TEXT(s.remedy, json, "action");
    COPY_TEXT(s.forced_stop, json, "forced_stop");
    COPY_TEXT(s.units, json, "units");
    COPY_TEXT(s.adoption.refusal, adoption, "refusal");
    COPY_TEXT(s.watchdog_fault, json_object_get(json, "watchdog"), "fault");
    COPY_TEXT(s.watchdog_remedy, json_object_get(json, "watchdog"), "advice");
    if (strcmp(status_file_text(health, "state"), "unhealthy") == 0)
        COPY_TEXT(s.health_error, health, "why");
    decode_reload(json_object_get(json, "reload"), &s);
    decode_floating_ips(json_object_get(json, "floating_ip"), &s.floating_ips);
    decode_sync(json_object_get(json, "sync"), &s.sync);
    return s;
}

struct local_status local_status_running(const struct config *config)
{
    long long age_s = 0;
    bool fresh = false;
    json_auto_t *json = status_file_read(config, &age_s, &fresh);
    struct local_status status = decode(json);

    status.age_s = age_s;
    status.fresh = fresh;
    return status;
}

struct local_status local_status_fresh(const struct config *config)
{
    const struct local_status status = local_status_running(config);

    return status.fresh ? status : (struct local_status){0};
}

struct local_status local_status_last(const struct config *config)
{
    json_auto_t *json = status_file_read_any(config);

    return decode(json);
}

/* ---------------------------------------------------------------- the file itself */

/* Returns 0 or -errno. */
static int load(const struct config *c, json_t **ret)
{
    static char text[STATUS_FILE_MAX];
    const char *path = FSIO_PATH(c->run_dir, RUN_STATUS);
    int r = fsio_read(path, text, sizeof text, NULL);

    *ret = r < 0 ? NULL : json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    long long pid = number_of(*ret, "pid");

    if (r == -EFBIG || (r == 0 && (pid <= 0 || pid > INT32_MAX))) {
        json_decref(*ret);
        *ret = NULL;
        r = -EBADMSG;
        unreadable_note(path, EBADMSG);
    }
    return r;
}

json_t *status_file_read_any(const struct config *c)
{
    json_t *status;

    load(c, &status);
    return status;
}

bool status_file_is_unreadable(const struct config *c)
{
    json_auto_t *status = NULL;
    int r = load(c, &status);

    return r < 0 && r != -ENOENT && r != -ENOTDIR;
}

/* Adds the age of the file to its unstored_ms: the changes have gone on waiting since it was @written. */
static void age_unstored(const json_t *status, struct timespec written)
{
    json_t *waited = json_object_get(json_object_get(status, "sync"), "unstored_ms");
    uint64_t written_ms = (uint64_t)written.tv_sec * 1000 + (uint64_t)written.tv_nsec / NS_PER_MS;
    uint64_t waited_ms = (uint64_t)json_integer_value(waited) + sub_u64(clocks_wall_ms(), written_ms);

    json_integer_set(waited, (json_int_t)waited_ms);
}

json_t *status_file_read(const struct config *c, long long *ret_age_s, bool *ret_fresh)
{
    struct stat st;
    bool has_time = stat(FSIO_PATH(c->run_dir, RUN_STATUS), &st) == 0;
    json_t *s = status_file_read_any(c);
    long long pid = number_of(s, "pid");

    if (!s || (kill((pid_t)pid, 0) < 0 && errno != EPERM)) {
        json_decref(s);
        return NULL;
    }
    *ret_age_s = (long long)time(NULL) - number_of(s, "written");
    /* The file is stale after three missed renewals. Setting the wall clock back does not make it stale. */
    *ret_fresh =
        *ret_age_s <= (long long)(3 * lease_timing_slowest_renew_ns(&c->timing) / LEASE_NS_PER_S) + 2;
    if (*ret_fresh && has_time)
        age_unstored(s, st.st_mtim);
    return s;
}

const char *status_file_text(const json_t *status, const char *key)
{
    const char *text = json_string_value(json_object_get(status, key));

    return text ? text : "";
}

bool status_file_disk_full(const char *directory)
{
    struct statvfs v;

    if (statvfs(directory, &v) < 0) {
        unreadable_note(directory, errno);
        return false;
    }
    uint64_t blocks = geteuid() == 0 ? v.f_bfree : v.f_bavail; /* some are kept for root */

    return (v.f_blocks > 0 && blocks * v.f_frsize < STATUS_FILE_MAX) || (v.f_files > 0 && v.f_favail == 0);
}
