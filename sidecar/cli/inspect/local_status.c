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
#include "cli/inspect/json_field.h"

#define COPY_TEXT(array, object, key) utf8_copy(array, sizeof(array), json_field_text(object, key))

#define STATUS_FILE_MAX 32768

static void decode_sync(const json_t *sync, struct local_sync *ret)
{
    const json_t *push = json_object_get(sync, "last_push");

    *ret = (struct local_sync){.runs = sync != NULL,
                               .owner = json_field_true(sync, "owner"),
                               .withheld = json_field_true(sync, "withheld"),
                               .missed_flush = json_field_true(sync, "missed_flush"),
                               .torn = json_field_true(sync, "torn"),
                               .push_ok = json_field_true(push, "ok"),
                               .changes_wait = json_is_integer(json_object_get(sync, "unstored_ms")),
                               .unstored_ms = (uint64_t)json_field_int(sync, "unstored_ms"),
                               .snapshot = (uint64_t)json_field_int(sync, "snapshot"),
                               .stored_at_s = (uint64_t)json_field_int(sync, "stored_at"),
                               .files = (uint64_t)json_field_int(sync, "files"),
                               .bytes = (uint64_t)json_field_int(sync, "bytes"),
                               .done_bytes = (uint64_t)json_field_int(sync, "done_bytes"),
                               .total_bytes = (uint64_t)json_field_int(sync, "total_bytes"),
                               .push_ns = (uint64_t)json_field_int(push, "boot_ns")};
    COPY_TEXT(ret->state, sync, "state");
    ret->stored = strcmp(ret->state, "stored") == 0;
    ret->unstored = strcmp(ret->state, "unstored") == 0;
    COPY_TEXT(ret->problem.text, sync, "problem");
    COPY_TEXT(ret->problem.remedy, sync, "remedy");
}

static void decode_floating_ips(const json_t *ips, struct view_floating_ips *ret)
{
    const json_t *list = json_object_get(ips, "addresses");

    ret->count = min_u64(json_array_size(list), ARRAY_SIZE(ret->list));
    for (size_t i = 0; i < ret->count; i++) {
        COPY_TEXT(ret->list[i].address, json_array_get(list, i), "address");
        COPY_TEXT(ret->list[i].interface, json_array_get(list, i), "interface");
        ret->list[i].present = json_field_true(json_array_get(list, i), "present");
    }
    COPY_TEXT(ret->problem.text, ips, "problem");
    COPY_TEXT(ret->problem.remedy, ips, "remedy");
}

static void decode_reload(const json_t *reload, struct local_status *ret)
{
    const json_t *names = json_object_get(reload, "waits_for_restart");

    ret->reload_at_s = json_field_int(reload, "at");
    COPY_TEXT(ret->reload_error, reload, "mistake");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_is_string(json_array_get(names, i)))
            strbuf_append_item(ret->waits_for_restart, sizeof ret->waits_for_restart,
                               json_string_value(json_array_get(names, i)));
    utf8_sanitise(ret->waits_for_restart);
}

struct local_status local_status_decode(const json_t *json)
{
    const json_t *adoption = json_object_get(json, "adoption"), *health = json_object_get(json, "health_url");
    const json_t *watchdog = json_object_get(json, "watchdog");
    struct local_status s = {
        .exists = json != NULL,
        .pid = json_field_int(json, "pid"),
        .epoch = json_field_int(json, "epoch"),
        .guardian_up = json_field_true(json, "guardian"),
        .regression = json_field_true(json, "regression"),
        .starting = json_field_true(json, "starting"),
        .name_pending = json_is_false(json_object_get(json, "name_confirmed")),
        .holder_unknown = json_is_false(json_object_get(json, "holder_known")),
        .watchdog = {.configured = watchdog != NULL, .armed = json_field_true(watchdog, "armed")},
        .adoption = {.asked = adoption != NULL,
                     .done = json_field_true(adoption, "done"),
                     .restarted = json_field_true(adoption, "restarted"),
                     .stopped = json_field_true(adoption, "stopped"),
                     .watch_left_ms = json_field_int(adoption, "watch_left_ms")}};

    COPY_TEXT(s.role, json, "role");
    COPY_TEXT(s.member, json, "member");
    COPY_TEXT(s.holder, json, "holder");
    COPY_TEXT(s.why_not.text, json, "why_not_leader");
    COPY_TEXT(s.why_not.remedy, json, "action");
    COPY_TEXT(s.forced_stop, json, "forced_stop");
    COPY_TEXT(s.units, json, "units");
    COPY_TEXT(s.adoption.refusal, adoption, "refusal");
    COPY_TEXT(s.watchdog.fault.text, watchdog, "fault");
    COPY_TEXT(s.watchdog.fault.remedy, watchdog, "advice");
    COPY_TEXT(s.health, health, "state");
    COPY_TEXT(s.health_text, health, "why");
    s.unhealthy = strcmp(s.health, "unhealthy") == 0;
    decode_reload(json_object_get(json, "reload"), &s);
    decode_floating_ips(json_object_get(json, "floating_ip"), &s.floating_ips);
    decode_sync(json_object_get(json, "sync"), &s.sync);
    return s;
}

struct local_status local_status_running(const struct config *config)
{
    struct local_status status;

    json_decref(local_status_read(config, &status));
    return status;
}

struct local_status local_status_fresh(const struct config *config)
{
    const struct local_status status = local_status_running(config);

    return status.fresh ? status : (struct local_status){};
}

struct local_status local_status_trusted(const struct config *config)
{
    const struct local_status s = local_status_running(config);
    struct local_status writer = {
        .exists = s.exists, .unreadable = s.unreadable, .pid = s.pid, .age_s = s.age_s};

    strcpy(writer.member, s.member);
    return s.fresh ? s : writer;
}

/* ---------------------------------------------------------------- the file itself */

/* Returns 0 or -errno. */
static int load(const struct config *c, json_t **ret)
{
    static char text[STATUS_FILE_MAX];
    const char *path = FSIO_PATH(c->run_dir, RUN_STATUS);
    int r = fsio_read(path, text, sizeof text, NULL);

    *ret = r < 0 ? NULL : json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    long long pid = json_field_int(*ret, "pid");

    if (r == -EFBIG || (r == 0 && (pid <= 0 || pid > INT32_MAX))) {
        json_decref(*ret);
        *ret = NULL;
        r = -EBADMSG;
        unreadable_note(path, EBADMSG);
    }
    return r;
}

struct local_status local_status_last(const struct config *c)
{
    json_auto_t *json = NULL;

    load(c, &json);
    return local_status_decode(json);
}

/* Adds the age of the file to its unstored_ms: the changes have gone on waiting since it was @written. */
static void age_unstored(const json_t *status, struct timespec written)
{
    json_t *waited = json_object_get(json_object_get(status, "sync"), "unstored_ms");
    uint64_t written_ms = (uint64_t)written.tv_sec * 1000 + (uint64_t)written.tv_nsec / NS_PER_MS;
    uint64_t waited_ms = (uint64_t)json_integer_value(waited) + sub_u64(clocks_wall_ms(), written_ms);

    json_integer_set(waited, (json_int_t)waited_ms);
}

json_t *local_status_read(const struct config *c, struct local_status *ret)
{
    struct stat st;
    bool has_time = stat(FSIO_PATH(c->run_dir, RUN_STATUS), &st) == 0;
    json_auto_t *json = NULL;
    int r = load(c, &json);

    *ret = (struct local_status){.unreadable = r < 0 && r != -ENOENT && r != -ENOTDIR};
    if (r < 0 || (kill((pid_t)json_field_int(json, "pid"), 0) < 0 && errno != EPERM))
        return NULL;
    long long age_s = (long long)time(NULL) - json_field_int(json, "written");
    /* The file is stale after three missed renewals. Setting the wall clock back does not make it stale. */
    bool fresh = age_s <= (long long)(3 * lease_timing_slowest_renew_ns(&c->timing) / LEASE_NS_PER_S) + 2;

    if (fresh && has_time)
        age_unstored(json, st.st_mtim);
    *ret = local_status_decode(json);
    ret->age_s = age_s;
    ret->fresh = fresh;
    return json_incref(json);
}

bool status_file_disk_full(const char *run_dir)
{
    struct statvfs v;

    if (statvfs(run_dir, &v) < 0) {
        unreadable_note(run_dir, errno);
        return false;
    }
    uint64_t blocks = geteuid() == 0 ? v.f_bfree : v.f_bavail; /* some are kept for root */

    return (v.f_blocks > 0 && blocks * v.f_frsize < STATUS_FILE_MAX) || (v.f_files > 0 && v.f_favail == 0);
}

const char *local_status_member(const struct config *c, char ret[LEASE_NAME_MAX + 1])
{
    const struct local_status status = local_status_running(c);

    return strcpy(ret, status.member[0] ? status.member : c->member);
}
