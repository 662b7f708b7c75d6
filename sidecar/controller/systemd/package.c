#include "controller/systemd/package.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "controller/systemd/job_watch.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/subprocess.h"
#include "util/wordlist.h"

#define QUERY_TIMEOUT_MS   30000
#define SYSTEMD_TIMEOUT_NS NS_PER_S
#define TICK_MS            200
#define LINE_SIZE          1024

bool package_manager_runs(void)
{
    return fsio_is_locked("/var/lib/dpkg/lock-frontend") || fsio_is_locked("/var/lib/dpkg/lock") ||
           fsio_is_locked("/var/lib/rpm/.rpm.lock");
}

uint64_t package_fingerprint_database(void)
{
    static const char *const files[] = {"/var/lib/dpkg/status", "/var/lib/rpm/rpmdb.sqlite"};

    return fsio_fingerprint(files, ARRAY_SIZE(files));
}

/* ---------------------------------------------------------------- the version */

/* 1: @ret has the answer. 0: the tool is not installed, or finds nothing. Else it has failed. */
static int query(const char *const argv[], char ret[LINE_SIZE])
{
    int status = subprocess_run(argv, SUBPROCESS_STDOUT(ret, LINE_SIZE, QUERY_TIMEOUT_MS));

    if (status == -ENOENT || (status > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 1))
        return 0;
    return status == 0 ? 1 : -1;
}

/*
 * Finds the Debian package that owns the file @pattern. The last line of dpkg-query is "PACKAGE: PATH", or
 * "PACKAGE:ARCH, ...". Earlier lines may be about diversions.
 */
static int find_deb(const char *pattern, char ret[LINE_SIZE])
{
    char found[LINE_SIZE], *rest = NULL;
    const char *last = "";
    int r = query(ARGV("dpkg-query", "--search", pattern), found);

    if (r <= 0)
        return r;
    for (const char *line = strtok_r(found, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        last = line;
    snprintf(ret, LINE_SIZE, "%.*s", (int)strcspn(last, " ") - 1, last);
    return 1;
}

/* The name of the unit's file. An instance uses its template: a@b.service gives a@.service. */
static const char *format_unit_file(const char *unit, char ret[UNIT_NAME_SIZE])
{
    const char *suffix = strrchr(unit, '.'), *at = strchr(unit, '@');

    snprintf(ret, UNIT_NAME_SIZE, "%.*s%s", (int)((at ? at + 1 : suffix) - unit), unit, suffix);
    return ret;
}

/*
 * Searches by the unit's name, not by the file that systemd has loaded. That may be an administrator's copy
 * in /etc, which no package owns.
 */
static int find_deb_of_unit(const char *unit, char ret[LINE_SIZE])
{
    char file[UNIT_NAME_SIZE];
    int r = find_deb(FORMAT(LINE_SIZE, "*/lib/systemd/system/%s", format_unit_file(unit, file)), ret);

    if (r == 0)
        r = find_deb(FORMAT(LINE_SIZE, "/etc/systemd/system/%s", file), ret);
    if (r == 0)
        r = find_deb(FORMAT(LINE_SIZE, "/etc/init.d/%.*s", (int)(strrchr(file, '.') - file), file), ret);
    return r;
}

bool package_read_version(const char *name, char *ret, size_t size)
{
    char unit[UNIT_NAME_SIZE], file[UNIT_NAME_SIZE], deb[LINE_SIZE], version[LINE_SIZE];

    if (!unit_name_complete(name, unit))
        return false;
    int r = find_deb_of_unit(unit, deb);

    if (r > 0)
        r = query(ARGV("dpkg-query", "--show", "-f", "${Version}\\n", deb), version);
    if (r == 0)
        r = query(ARGV("rpm", "-qf", "--qf", "%{EVR}\\n",
                       FSIO_PATH("/usr/lib/systemd/system", format_unit_file(unit, file))),
                  version);
    if (r >= 0)
        snprintf(ret, size, "%.*s", r > 0 ? (int)strcspn(version, "\n") : 0, version);
    return r >= 0;
}

/* ---------------------------------------------------------------- the wait */

/*
 * The unit has run, so its conditions held at that start. If they show as failed now, a later start was
 * tried, and our drop-in has refused it.
 */
bool package_start_was_requested(const struct unit_info *u)
{
    return wordlist_has("start restart", u->job_type) ||
           (u->condition_timestamp != 0 && !u->condition_result);
}

/* Does the controller end when @u stops? Not for workers and jobs, which come and go while it runs. */
static bool is_essential(const struct unit_set *set, const struct unit_info *u)
{
    enum unit_role role = unit_set_role(set, u);

    return role == UNIT_DAEMON || role == UNIT_TRIGGER || role == UNIT_GROUP;
}

bool package_stop_can_be_held(const struct unit_set *set, const struct unit_info *unit)
{
    bool ends_controller = false;

    UNIT_SET_FOREACH (u, set) {
        if (!is_essential(set, u))
            continue;
        if (unit_info_inactive(u))
            return false;
        ends_controller = ends_controller || strcmp(u->job_type, "stop") == 0;
    }
    return ends_controller && strcmp(unit->job_type, "stop") == 0;
}

/* The Debian packages of the units and of their programs, during one wait. */
struct debs {
    char names[UNIT_SET_NAMES_SIZE];
    bool listed;
    bool touched;        /* dpkg has worked on one of them since the stop */
    uint64_t stopped_us; /* wall time */
    uint64_t unfinished; /* the fingerprint of dpkg's database when they were last found unfinished */
};

static bool list_debs(struct debs *d, const struct unit_set *set)
{
    char deb[LINE_SIZE];

    UNIT_SET_FOREACH (u, set) {
        int r = find_deb_of_unit(u->id, deb);

        if (r > 0)
            wordlist_add(d->names, sizeof d->names, deb);
        if (r > 0 && u->start_program[0] == '/' && (r = find_deb(u->start_program, deb)) > 0)
            wordlist_add(d->names, sizeof d->names, deb);
        if (r < 0)
            return false;
        if (is_essential(set, u) && !unit_info_active(u) && u->active_exit_timestamp != 0)
            d->stopped_us = min_u64(d->stopped_us, u->active_exit_timestamp);
    }
    return true;
}

/*
 * Has dpkg rewritten the package's file list since @since_us? This shows the upgrade of a small package,
 * which can be over before we first query its status.
 */
static bool was_unpacked_since(const char *deb, uint64_t since_us)
{
    struct stat st;

    return stat(FORMAT(LINE_SIZE, "/var/lib/dpkg/info/%s.list", deb), &st) == 0 &&
           (uint64_t)st.st_mtim.tv_sec * 1000000 + (uint64_t)st.st_mtim.tv_nsec / 1000 >= since_us;
}

static bool debs_were_configured(struct debs *d, const struct unit_set *set)
{
    static const char *const database[] = {"/var/lib/dpkg/status", "/var/lib/dpkg/updates"};
    uint64_t fingerprint = fsio_fingerprint(database, ARRAY_SIZE(database));
    bool configured = true;
    char status[LINE_SIZE];

    d->listed = d->listed || list_debs(d, set);
    if (!d->listed || fingerprint == d->unfinished)
        return false;
    WORDLIST_FOREACH (deb, d->names) {
        d->touched = d->touched || was_unpacked_since(deb.word, d->stopped_us);
        int r = query(ARGV("dpkg-query", "--show", "-f", "${db:Status-Status}", deb.word), status);

        if (r < 0)
            return false;
        configured =
            configured && r > 0 && wordlist_has("installed triggers-awaited triggers-pending", status);
    }
    d->touched = d->touched || !configured;
    d->unfinished = fingerprint;
    return configured && d->touched;
}

/*
 * Is the upgrade over for all essential units? They may come from several packages, and we start them only
 * together.
 */
static bool package_is_done(struct debs *debs, const struct unit_set *set)
{
    bool any = false, all_requested = true;

    UNIT_SET_FOREACH (u, set) {
        if (!is_essential(set, u))
            continue;
        if (!package_start_was_requested(u) && starts_with(u->unit_file_state, "enabled"))
            return false;
        all_requested = all_requested && package_start_was_requested(u);
        any = true;
    }
    return any && (all_requested || debs_were_configured(debs, set));
}

void package_await_start(const char *names, int cancel_fd)
{
    _cleanup_(unit_set_deinit) struct unit_set set = {};
    _cleanup_(job_watch_close) struct job_watch jobs = {};
    struct debs debs = {.stopped_us = clocks_wall_ms() * 1000};

    while (package_manager_runs()) {
        struct manager m = {.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
        int r = unit_set_read(&set, &m, names);

        manager_close(&m);
        if (r == 0)
            job_watch_open(&jobs, &set);
        if (r == 0 && package_is_done(&debs, &set))
            return;
        struct pollfd fds[] = {{.fd = cancel_fd, .events = POLLIN}, job_watch_pollfd(&jobs)};

        if (poll(fds, ARRAY_SIZE(fds), TICK_MS) > 0 && fds[0].revents)
            return;
        job_watch_process(&jobs);
    }
}
