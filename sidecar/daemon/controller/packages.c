#include "daemon/controller/packages.h"

#include <inttypes.h>

#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "controller/record.h"
#include "controller/systemd/package.h"
#include "controller/systemd/package_stop.h"
#include "controller/unit.h"
#include "daemon/controller/guardian.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/log.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define STACK_SIZE ((size_t)512 * 1024)

/* ---------------------------------------------------------------- the wait */

/* No reload changes the option controller_unit. */
static void run_wait(struct work *work, void *units)
{
    package_await_start(units, work_cancel_fd(work));
}

void packages_end_wait(struct packages *p)
{
    if (p->waits_since_ns == 0)
        return;
    work_cancel(&p->wait);
    p->waits_since_ns = 0;
    package_stop_unset(p->ctx->config->run_dir, PACKAGE_AWAITED);
}

static void on_wait_end(void *userdata, void *)
{
    struct packages *p = userdata;

    if (lease_awaits_package(p->ctx->lease))
        log_info("package", "The package has started the controller, or the package manager has ended", NULL,
                 "lease=%s waited_ms=%" PRIu64, p->ctx->config->name,
                 (clocks_boot_ns() - p->waits_since_ns) / NS_PER_MS);
    packages_end_wait(p);
    event_queue_push(&p->ctx->events, &(struct lease_event){.type = LEASE_EVENT_TICK});
}

/*
 * Starts a thread that waits for the upgrade. If that fails, the controller starts again at once, maybe with
 * the old program. poll_package() then reports that.
 */
void packages_begin_wait(struct packages *p)
{
    const struct work_spec spec = {.run = run_wait,
                                   .task = (char *)p->ctx->config->controller_unit,
                                   .stack_size = STACK_SIZE,
                                   .has_cancel_fd = true,
                                   .on_end = on_wait_end,
                                   .userdata = p};

    if (p->waits_since_ns != 0)
        return;
    p->waits_since_ns = clocks_boot_ns();
    p->restarts = true;
    package_stop_set(p->ctx->config->run_dir, PACKAGE_AWAITED);
    if (work_start(&p->wait, p->ctx->loop, &spec) < 0)
        packages_end_wait(p);
}

/*
 * Ends the wait for a package upgrade when the controller starts. The role alone does not show that: after a
 * stop, the core keeps it until it knows that the host stays. Losing the lease does not end the wait either:
 * the member keeps waiting as a follower, and cannot be elected meanwhile.
 */
void packages_update(struct packages *p)
{
    enum lease_role role = p->ctx->lease->role;
    bool runs = role == LEASE_PROMOTING || role == LEASE_LEADER, starts = runs && !p->controller_runs;

    p->controller_runs = runs;
    if (starts) {
        package_stop_clear(p->ctx->config->run_dir);
        packages_end_wait(p);
    }
    if (starts || role == LEASE_FOLLOWER || role == LEASE_FENCED)
        p->restarts = false;
}

bool packages_wait_is_overdue(const struct packages *p)
{
    uint64_t since_ns = p->waits_since_ns;

    return since_ns != 0 && clocks_until_ns(since_ns + p->ctx->config->start_timeout_ns) == 0;
}

/* ---------------------------------------------------------------- in the poller's thread */

struct package_report {
    uint64_t fingerprint; /* of the package database that has this version */
    char version[ROWS_WORD_MAX + 1];
    char old_program[DETAIL_TEXT_SIZE];
    uint64_t epoch; /* in which the old program runs */
};

/*
 * Was the executable of @process deleted, and is a new file at its path? The second test excludes a program
 * that runs from memory, or that has removed its own file.
 */
static bool runs_replaced_program(uint64_t process, char ret[PATH_MAX])
{
    static const char suffix[] = " (deleted)";
    ssize_t length = readlink(FORMAT(64, "/proc/%d/exe", (int)pidref_pid(process)), ret, PATH_MAX - 1);

    length -= (ssize_t)strlen(suffix);
    if (length <= 0 || strncmp(ret + length, suffix, strlen(suffix)) != 0)
        return false;
    ret[length] = '\0';
    return pidref_alive(process) && access(ret, F_OK) == 0;
}

static bool find_old_program(const char *run_dir, char ret[PATH_MAX])
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry e;

    if (record_open(run_dir, RUN_UNIT_RECORD, &record) < 0)
        return runs_replaced_program(process_read_main(run_dir), ret);
    while (record_next(record, &e) > 0)
        if (e.kind == RECORD_DAEMON && runs_replaced_program(e.main, ret))
            return true;
    return false;
}

/* Reads the version of the first unit that belongs to a package, if the package database has changed. */
static void read_version_if_changed(struct package_report *p, const char *units)
{
    uint64_t fingerprint = units[0] ? package_fingerprint_database() : 0;

    if (fingerprint == p->fingerprint || package_manager_runs())
        return;
    WORDLIST_FOREACH (unit, units) {
        if (!package_read_version(unit.word, p->version, sizeof p->version))
            return;
        if (p->version[0])
            break;
    }
    p->fingerprint = fingerprint;
}

/*
 * Reads the version, and checks whether the controller runs a replaced program. A replaced program is
 * reported only after the package manager has ended, because many packages restart their service at the very
 * end.
 */
static void poll_package(struct work *work, void *task)
{
    const struct packages *p = task;
    const struct config *c = p->ctx->config;
    struct package_report report = {};
    char program[PATH_MAX];

    do {
        read_version_if_changed(&report, c->controller_unit);
        report.epoch = guardian_epoch(p->uses.guardian);
        bool is_old = find_old_program(c->run_dir, program) && !package_manager_runs();

        utf8_copy(report.old_program, sizeof report.old_program, is_old ? program : "");
        work_report(work, &report);
    } while (pollers_pause(work, c));
}

/* ---------------------------------------------------------------- the poller's results */

static void on_poll(void *userdata, const void *report)
{
    struct packages *p = userdata;
    const struct package_report *r = report;
    bool was_old = packages_old_program(p)[0];

    utf8_copy(p->version, sizeof p->version, r->version);
    strcpy(p->old_program, r->old_program);
    p->old_program_epoch = r->epoch;
    if (!was_old && packages_old_program(p)[0])
        log_warning("package", "The controller's program was replaced, and the old one still runs",
                    advise("Run {restart}"), "lease=%s program=%s", p->ctx->config->name,
                    LOG_QUOTE(p->old_program));
}

const char *packages_version(const struct packages *p)
{
    return p->ctx->config->controller_version[0] ? p->ctx->config->controller_version : p->version;
}

const char *packages_old_program(const struct packages *p)
{
    bool still_runs = p->ctx->lease->role == LEASE_LEADER && p->ctx->lease->own.epoch == p->old_program_epoch;

    return still_runs ? p->old_program : "";
}

void packages_start(struct packages *p)
{
    if (package_stop_has(p->ctx->config->run_dir, PACKAGE_AWAITED)) /* the previous sidecar was waiting */
        packages_begin_wait(p);
    pollers_start(&p->poller, p->ctx, "package",
                  &(struct work_spec){.run = poll_package,
                                      .task = p,
                                      .on_report = on_poll,
                                      .userdata = p,
                                      .report_size = sizeof(struct package_report),
                                      .is_lazy = true});
}

void packages_end(struct packages *p)
{
    pollers_end(&p->poller);
}
