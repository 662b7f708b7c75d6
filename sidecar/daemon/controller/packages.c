#include "daemon/controller/packages.h"

#include <inttypes.h>
#include <sys/socket.h>

#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "controller/record.h"
#include "controller/systemd/package.h"
#include "controller/systemd/package_stop.h"
#include "controller/unit.h"
#include "daemon/controller/guardian.h"
#include "daemon/pollers.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/log.h"
#include "util/thread.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define STACK_SIZE ((size_t)512 * 1024)

/* ---------------------------------------------------------------- the wait */

/* Owned by the thread. */
struct wait_task {
    int fd;
    const char *units; /* the option controller_unit; no reload changes it */
};

static void *wait_thread(void *userdata)
{
    _cleanup_(freep) struct wait_task *t = userdata;

    package_await_start(t->units, t->fd);
    close(t->fd);
    return NULL;
}

void packages_end_wait(struct packages *p)
{
    if (p->waits_since_ns == 0)
        return;
    loop_unwatch(p->ctx->loop, p->wait_fd);
    close(p->wait_fd);
    p->waits_since_ns = 0;
    package_stop_unset(p->ctx->config->run_dir, PACKAGE_AWAITED);
}

static void on_wait_end(void *userdata)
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
    struct wait_task *t = p->waits_since_ns == 0 ? malloc(sizeof *t) : NULL;
    int fds[2];

    if (!t || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0) {
        free(t);
        return;
    }
    *t = (struct wait_task){fds[1], p->ctx->config->controller_unit};
    p->wait_fd = fds[0];
    p->waits_since_ns = clocks_boot_ns();
    p->restarts = true;
    package_stop_set(p->ctx->config->run_dir, PACKAGE_AWAITED);
    if (loop_watch(p->ctx->loop, fds[0], on_wait_end, p) < 0 ||
        thread_start_detached(wait_thread, t, STACK_SIZE) < 0) {
        packages_end_wait(p);
        close(fds[1]);
        free(t);
    }
}

/*
 * Ends the wait for a package upgrade when the controller starts. Losing the lease does not end that wait:
 * the member keeps waiting as a follower, and cannot be elected meanwhile.
 */
void packages_update(struct packages *p)
{
    bool runs = p->ctx->lease->role == LEASE_PROMOTING || p->ctx->lease->role == LEASE_LEADER;

    if (runs && !p->controller_runs)
        package_stop_clear(p->ctx->config->run_dir);
    p->controller_runs = runs;
    if (p->ctx->lease->role == LEASE_BOOT || p->ctx->lease->role == LEASE_DEMOTING ||
        p->ctx->lease->role == LEASE_ACQUIRING)
        return;
    if (runs)
        packages_end_wait(p);
    p->restarts = false;
}

bool packages_wait_is_overdue(const struct packages *p)
{
    uint64_t since_ns = p->waits_since_ns;

    return since_ns != 0 && clocks_until_ns(since_ns + p->ctx->config->start_timeout_ns) == 0;
}

/* ---------------------------------------------------------------- in the poller's thread */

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
static void read_version_if_changed(struct packages *p, const char *units)
{
    uint64_t fingerprint = units[0] ? package_fingerprint_database() : 0;

    if (fingerprint == p->polled_fingerprint || package_manager_runs())
        return;
    WORDLIST_FOREACH (unit, units) {
        if (!package_read_version(unit.word, p->polled_version, sizeof p->polled_version))
            return;
        if (p->polled_version[0])
            break;
    }
    p->polled_fingerprint = fingerprint;
}

/*
 * Reads the version, and checks whether the controller runs a replaced program. A replaced program is
 * reported only after the package manager has ended, because many packages restart their service at the very
 * end.
 */
static void poll_package(void *userdata, struct poller_result *ret)
{
    struct packages *p = userdata;
    const struct config *c = p->ctx->config;
    char program[PATH_MAX];

    read_version_if_changed(p, c->controller_unit);
    ret->tag = guardian_epoch(p->uses.guardian);
    ret->ok = !find_old_program(c->run_dir, program) || package_manager_runs();
    snprintf(ret->text, sizeof ret->text, "%s\n%.*s", p->polled_version, DETAIL_TEXT_SIZE,
             ret->ok ? "" : program);
}

/* ---------------------------------------------------------------- the poller's results */

static void on_poll(void *userdata)
{
    struct packages *p = userdata;
    struct poller_result result;
    char *program = result.text;
    bool was_old = packages_old_program(p)[0];

    if (!poller_take_result(p->poller, &result))
        return;
    utf8_copy(p->version, sizeof p->version, strsep(&program, "\n"));
    utf8_copy(p->old_program, sizeof p->old_program, program);
    p->old_program_epoch = result.tag;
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
    pollers_start(p->ctx, "package", poll_package, on_poll, p, &p->poller);
}

void packages_end(struct packages *p)
{
    if (p->poller)
        poller_stop_and_free(p->poller, POLLERS_END_TIMEOUT_NS);
}
