#include "controller/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/escaped.h"
#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "controller/record.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/run_dir.h"

/* The time limit of the search for escaped processes, which delays a kill. */
#define TRACK_MAX_NS UINT64_C(100000000)

/* Iterates over the record's entries. */
struct cursor {
    FILE *record;
    bool incomplete; /* the record cannot be read */
    struct record_entry entry;
};

static bool is_missing(int r)
{
    return r == -ENOENT || r == -ENOTDIR;
}

static struct cursor cursor_open(const char *run_dir)
{
    struct cursor c = {};

    /*
     * Test for the record before opening it. That shows that there are no units even if descriptors have run
     * out.
     */
    int r = fsio_exists(FSIO_PATH(run_dir, RUN_UNIT_RECORD))
                ? record_open(run_dir, RUN_UNIT_RECORD, &c.record)
                : -errno;

    c.incomplete = r < 0 && !is_missing(r);
    return c;
}

static void cursor_close(struct cursor *c)
{
    fclosep(&c->record);
}

static bool cursor_next(struct cursor *c)
{
    int r = c->record ? record_next(c->record, &c->entry) : 0;

    c->incomplete = c->incomplete || r < 0;
    return r > 0;
}

static bool has_process(const struct record_entry *e)
{
    return (e->cgroup[0] && cgroup_populated(e->cgroup)) || pidref_alive(e->main);
}

enum controller_state unit_probe_processes(const char *run_dir)
{
    _cleanup_(cursor_close) struct cursor c = cursor_open(run_dir);
    bool external = false;

    while (cursor_next(&c)) {
        if (has_process(&c.entry))
            return CONTROLLER_RUNNING;
        external = external || c.entry.kind == RECORD_EXTERNAL;
    }
    if (escaped_any_alive(run_dir))
        return CONTROLLER_RUNNING;
    return external || c.incomplete ? CONTROLLER_UNKNOWN : CONTROLLER_STOPPED;
}

/* Check the gate first: once it is closed, no command can start in an empty cgroup. */
enum controller_state unit_probe(const char *run_dir)
{
    if (unit_is_detached(run_dir))
        return CONTROLLER_STOPPED;
    return unit_gate_is_open(run_dir) ? CONTROLLER_RUNNING : unit_probe_processes(run_dir);
}

bool unit_known_running(const char *run_dir)
{
    _cleanup_(cursor_close) struct cursor c = cursor_open(run_dir);

    while (cursor_next(&c))
        if (c.entry.kind == RECORD_DAEMON &&
            !(c.entry.main ? pidref_alive(c.entry.main) : has_process(&c.entry)))
            return false;
    return c.record && !c.incomplete && unit_probe(run_dir) == CONTROLLER_RUNNING;
}

bool unit_has_record(const char *run_dir)
{
    _cleanup_(fclosep) FILE *record = NULL;

    return record_open(run_dir, RUN_UNIT_RECORD, &record) == 0;
}

bool unit_known_stopped(const char *run_dir)
{
    return unit_has_record(run_dir) && unit_probe(run_dir) == CONTROLLER_STOPPED;
}

static void signal_cgroup(const char *cgroup, int signal)
{
    _cleanup_(pids_deinit) struct pids pids = {};

    if (signal == SIGKILL) {
        cgroup_kill(cgroup);
    } else if (signal != 0) {
        pids_add_cgroup(&pids, cgroup);
        pids_signal(&pids, signal);
    }
}

/*
 * Signals the units' processes, also those that have left the cgroups. With @signal 0, it only records the
 * latter. It looks for them before it signals a cgroup, because they are found through their parents.
 */
static void signal_all(const char *run_dir, int signal)
{
    _cleanup_(cursor_close) struct cursor c = cursor_open(run_dir);
    _cleanup_(pids_deinit) struct pids escaped = {};
    uint64_t deadline_ns = clocks_boot_ns() + TRACK_MAX_NS;

    while (cursor_next(&c)) {
        if (c.entry.kind == RECORD_EXTERNAL || !c.entry.cgroup[0])
            continue;
        escaped_find(&c.entry, deadline_ns, &escaped);
        signal_cgroup(c.entry.cgroup, signal);
    }
    escaped_update(run_dir, deadline_ns, unit_has_record(run_dir) ? ESCAPED_SCOPES : ESCAPED_PROCESSES,
                   &escaped);
    pids_signal(&escaped, signal);
}

void unit_kill(const char *run_dir)
{
    if (unit_is_detached(run_dir))
        return;
    unit_gate_close(run_dir);
    signal_all(run_dir, SIGKILL);
}

void unit_terminate(const char *run_dir)
{
    signal_all(run_dir, SIGTERM);
}

void unit_track_escaped(const char *run_dir)
{
    signal_all(run_dir, 0);
}

void unit_remove_records(const char *run_dir)
{
    unit_gate_close(run_dir);
    if (unit_probe(run_dir) != CONTROLLER_STOPPED)
        return;
    unlink(FSIO_PATH(run_dir, RUN_CLOSED_GATE));
    unlink(FSIO_PATH(run_dir, RUN_UNIT_NAMES));
    unlink(FSIO_PATH(run_dir, RUN_UNIT_RECORD));
    escaped_clear(run_dir);
    unit_attach(run_dir);
}

int unit_detach(const char *run_dir)
{
    int r = fsio_mkdir_public(run_dir);

    return r < 0 ? r : fsio_replace(FSIO_PATH(run_dir, RUN_UNIT_DETACHED), "", 0, 0644, false);
}

bool unit_is_detached(const char *run_dir)
{
    return fsio_exists(FSIO_PATH(run_dir, RUN_UNIT_DETACHED));
}

void unit_attach(const char *run_dir)
{
    unlink(FSIO_PATH(run_dir, RUN_UNIT_DETACHED));
}

int unit_gate_open(const char *run_dir, uint64_t epoch)
{
    fsio_empty_dir(FSIO_PATH(run_dir, RUN_STARTED_DIR));
    unlink(FSIO_PATH(run_dir, RUN_CLOSED_GATE));
    return fsio_replace_printf(FSIO_PATH(run_dir, RUN_GATE), 0600, "epoch %" PRIu64 "\n", epoch);
}

bool unit_gate_is_open(const char *run_dir)
{
    return fsio_exists(FSIO_PATH(run_dir, RUN_GATE));
}

void unit_gate_close(const char *run_dir)
{
    if (rename(FSIO_PATH(run_dir, RUN_GATE), FSIO_PATH(run_dir, RUN_CLOSED_GATE)) < 0)
        unlink(FSIO_PATH(run_dir, RUN_GATE));
}

void unit_record_start_cancelled(const char *run_dir, uint64_t epoch)
{
    /* If this fails, the start counts as failed. */
    fsio_replace_printf(FSIO_PATH(run_dir, RUN_UNIT_CANCELLED), 0644, "%" PRIu64, epoch);
}

bool unit_start_was_cancelled(const char *run_dir, uint64_t epoch)
{
    char wanted[32], found[32];

    snprintf(wanted, sizeof wanted, "%" PRIu64, epoch);
    return fsio_read(FSIO_PATH(run_dir, RUN_UNIT_CANCELLED), found, sizeof found, NULL) == 0 &&
           strcmp(found, wanted) == 0;
}

int unit_gate_record_started(const char *run_dir, const char *unit)
{
    const char *started = FSIO_PATH(run_dir, RUN_STARTED_DIR);

    mkdir(started, 0755);
    /* By a rename, because a job may have a link there (controller/systemd/timer_keeper.h). */
    const char *next = FSIO_PATH(started, ".new");

    mknod(next, S_IFREG | 0644, 0);
    return rename(next, FSIO_PATH(started, unit)) < 0 ? -errno : 0;
}
