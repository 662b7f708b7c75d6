#include "cli/check/status_file.h"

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
#include "util/unreadable.h"

#define STATUS_FILE_MAX 32768

static long long status_integer(const json_t *o, const char *key)
{
    return json_integer_value(json_object_get(o, key));
}

/* Returns 0 or -errno. */
static int load(const struct config *c, json_t **ret)
{
    static char text[STATUS_FILE_MAX];
    const char *path = FSIO_PATH(c->run_dir, "status.json");
    int r = fsio_read(path, text, sizeof text, NULL);

    *ret = r < 0 ? NULL : json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    long long pid = status_integer(*ret, "pid");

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

/* The changes have gone on waiting since the file was @written. */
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
    bool has_time = stat(FSIO_PATH(c->run_dir, "status.json"), &st) == 0;
    json_t *s = status_file_read_any(c);
    long long pid = status_integer(s, "pid");

    if (!s || (kill((pid_t)pid, 0) < 0 && errno != EPERM)) {
        json_decref(s);
        return NULL;
    }
    *ret_age_s = (long long)time(NULL) - status_integer(s, "written");
    /* The file is stale after three missed renewals. Setting the wall clock back does not make it stale. */
    *ret_fresh = *ret_age_s <= (long long)(3 * c->timing.renew_ns / LEASE_NS_PER_S) + 2;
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
