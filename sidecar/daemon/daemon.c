/* Start and end of the sidecar: the lock, the state file, the loop, and the guardian's page. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "controller/freezer.h"
#include "controller/proc/priority.h"
#include "controller/unit.h"
#include "daemon/confinement.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/daemon.h"
#include "daemon/directories.h"
#include "daemon/sidecar.h"
#include "database/link/worker.h"
#include "lease/state/adoption.h"
#include "optional/files/local.h"
#include "optional/files/protocol.h"
#include "util/build_version.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/service.h"
#include "util/run_dir.h"

#define BOOT_ID_LENGTH   (CLOCKS_BOOT_ID_SIZE - 1)
#define INCARNATION_SIZE (BOOT_ID_LENGTH + LEASE_NONCE_SIZE)

#define FLUSH_CONNECTED_NS   LEASE_NS_PER_S          /* wait for the last writes, while connected */
#define FLUSH_UNCONNECTED_NS (200 * LEASE_NS_PER_MS) /* the same, while not connected */
#define FLUSH_RETRY_NS       (100 * LEASE_NS_PER_MS) /* from one try to the next */
#define FLUSH_POLL_MS        10

static char guardian_path[CONFIG_PATH_MAX + 32];

/* Returns an empty record if file sync is off, or if the read fails. The sync worker reports that failure. */
static struct sync_record load_sync_record(const struct config *c)
{
    struct sync_record record;
    struct problem ignored;

    if (c->sync.count == 0 || local_load_record(c->state_dir, &record, &ignored) != SYNC_OK)
        return (struct sync_record){};
    return record;
}

static void load_state(const struct config *c, struct lease_saved_state *ret, struct clocks_instant *ret_at)
{
    clocks_instant_now(ret_at);
    int r = state_load(c->state_dir, ret);

    ret->epoch_started = state_load_started(c->state_dir, c->member);
    if (r < 0 || r == STATE_DAMAGED || r == STATE_OTHER_VERSION)
        log_error(
            "state",
            "The state file can't be used and is ignored. The controller is stopped, and no lease is resumed",
            NULL, "lease=%s folder=%s why=\"%s\"", c->name, c->state_dir, state_result_text(r));
    else
        log_info("state",
                 ret->rebooted ? "This host was restarted while it held the lease. The lease is released, "
                                 "unless another member has taken it"
                               : "The sidecar has looked for a saved state",
                 NULL, "lease=%s found=%s epoch_seen=%" PRIu64 " resume=%s", c->name,
                 r == STATE_OK       ? "yes"
                 : r == STATE_ABSENT ? "no"
                                     : "other-boot",
                 ret->epoch_seen, ret->remaining_ns > 0 ? "maybe" : "no");
}

/*
 * Opens the helper program as @target_fd, and changes @path to name that descriptor. So the old build is
 * still used after a package upgrade, until the sidecar restarts. A script keeps its path, because its
 * interpreter opens it by that path.
 */
static void pin_helper(char *path, size_t size, int target_fd)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    char magic[2] = "";

    if (fd >= 0 && read(fd, magic, sizeof magic) == sizeof magic && memcmp(magic, "#!", 2) != 0 &&
        dup3(fd, target_fd, O_CLOEXEC) == target_fd)
        snprintf(path, size, "/proc/self/fd/%d", target_fd);
    if (fd >= 0)
        close(fd);
}

/* Logs a missing helper. Without the guardian we cannot lead; without the launcher no hook can run. */
static bool find_and_pin_helpers(struct sidecar *sc)
{
    const struct config *c = sc->ctx.config;
    const char *libexec = config_libexec_dir(c);
    const char *paths[] = {guardian_path, sc->ctx.launcher_path};
    bool found = true;

    snprintf(guardian_path, sizeof guardian_path, "%s/galera-lease-guardian", libexec);
    snprintf(sc->ctx.launcher_path, sizeof sc->ctx.launcher_path, "%s/galera-lease-launch", libexec);
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        if (access(paths[i], X_OK) == 0)
            continue;
        log_error("libexec", "The sidecar cannot start without this program",
                  "Install it again, or fix libexec_dir", "lease=%s path=%s error=\"%s\"", c->name, paths[i],
                  strerror(errno));
        found = false;
    }
    if (found) {
        pin_helper(guardian_path, sizeof guardian_path, GUARDIAN_PROGRAM_FD);
        pin_helper(sc->ctx.launcher_path, sizeof sc->ctx.launcher_path, LAUNCHER_PROGRAM_FD);
    }
    return found;
}

static void fill_lease_config(const struct config *c, bool has_job, struct lease_config *ret)
{
    *ret = (struct lease_config){.timing = c->timing,
                                 .settings = config_lease_settings(c),
                                 .endpoint_count = c->standalone ? 0 : (uint32_t)c->endpoint_count,
                                 .prechecked = true,
                                 /* systemd sets this variable for its services. */
                                 .asks_host = getenv("INVOCATION_ID") && !has_job,
                                 .takes_turns = has_job};
    memcpy(ret->member, c->member, sizeof ret->member);
}

/*
 * Writes this sidecar's random id to @path. The file starts with the boot id, so that a file from another
 * boot can be recognised.
 */
static int write_incarnation(const struct sidecar *sc, const char *path)
{
    char text[INCARNATION_SIZE + 1];
    int r = clocks_boot_id(text);

    if (r < 0)
        return r;
    memcpy(text + BOOT_ID_LENGTH, sc->lease.config.incarnation.bytes, LEASE_NONCE_SIZE);
    return fsio_replace(path, text, INCARNATION_SIZE, 0600, false);
}

/*
 * Reads the id ("incarnation") of the previous sidecar from run_dir, and stores ours there. We have the lock,
 * so that sidecar is gone, and we can take its member name at once (R10). An id from another boot is ignored:
 * this host may be a copy of a disk image, and the original may still run.
 */
static void swap_incarnation(const struct sidecar *sc, struct lease_saved_state *saved)
{
    const char *path = FSIO_PATH(sc->ctx.config->run_dir, RUN_INCARNATION);
    char boot[CLOCKS_BOOT_ID_SIZE];
    char previous[INCARNATION_SIZE + 1];
    size_t length = 0;

    if (fsio_read(path, previous, sizeof previous, &length) == 0 && length == INCARNATION_SIZE &&
        clocks_boot_id(boot) == 0 && memcmp(previous, boot, BOOT_ID_LENGTH) == 0)
        memcpy(saved->incarnation.bytes, previous + BOOT_ID_LENGTH, LEASE_NONCE_SIZE);
    int r = write_incarnation(sc, path);

    if (r < 0)
        log_warning(
            "identity",
            "Cannot save this sidecar's identity. The next one waits before it takes the member's name",
            "Check run_dir", "lease=%s path=%s error=\"%s\"", sc->ctx.config->name, path, strerror(-r));
}

static void take_adoption_request(const struct config *c, struct lease_saved_state *saved)
{
    unsigned flags;

    saved->adopt = adoption_take_request(c->run_dir, &flags);
    saved->adopt_graceful = flags & ADOPTION_GRACEFUL;
    saved->adopt_restart = flags & ADOPTION_RESTART;
}

/* Takes the lock, loads what the previous sidecar left, and creates the loop. Returns 0 or an exit code. */
static int prepare_sidecar(struct sidecar *sc, struct lease_saved_state *saved)
{
    const struct config *c = sc->ctx.config;
    uint64_t predecessor = 0;
    int lock_fd = -1;

    if (!find_and_pin_helpers(sc) || !confinement_allows_config(c))
        return EXIT_RUN_CONFIG;
    /* Not sooner: beside a thread, the kernel needs 8 ms to make room for the pinned descriptors. */
    if (sc->ctx.job)
        worker_begin_init_library();
    service_notify("READY=1\nSTATUS=it makes sure that no controller of an earlier run is left");
    int r = directories_acquire(c, &lock_fd, &predecessor);

    if (r != 0)
        return r;
    sc->machine = machine_read_fingerprint(MACHINE_SYS, c->state_dir);
    load_state(c, saved, &sc->state_read_at);
    if (sc->ctx.job) /* what an earlier run has left is another command */
        saved->remaining_ns = 0;
    saved->fencing = predecessor != 0;
    swap_incarnation(sc, saved);
    take_adoption_request(c, saved);
    freezer_end(c->run_dir); /* R23: the last sidecar may have died while the controller was frozen */
    cgroups_init(&sc->ctx.cgroups, c);
    if (!saved->fencing)
        cgroups_take_over(&sc->ctx.cgroups);
    saved->mid_promote = crash_cleanup_kill_promote(&sc->ctx);
    escapes_init(&sc->escapes, saved);
    saved->unrecorded = config_driver(c)->needs_drop_ins && !unit_has_record(c->run_dir);
    const struct sync_record record = load_sync_record(c);

    protocol_amend_saved_state(&record, saved);
    r = guardian_init(&sc->guardian, guardian_path, lock_fd, predecessor);
    if (r != 0)
        return r;
    r = loop_new(&sc->ctx.loop);
    return r < 0 ? directories_log_start_error(c, "-", "no event loop", r) : 0;
}

/*
 * Waits briefly for the last writes. After an outage, all history of that time may still be queued here, and
 * would be lost. Does not wait long for an unreachable database.
 */
static void flush_writes(struct sidecar *sc)
{
    uint64_t started = clocks_boot_ns(), retried = 0;

    while (!client_queue_is_empty(sc->ctx.client)) {
        uint64_t now = clocks_boot_ns();
        bool patient = history_is_of_handover(&sc->history) && client_unstored_count(sc->ctx.client) > 0;

        if (!patient &&
            now - started >= (client_connected(sc->ctx.client) ? FLUSH_CONNECTED_NS : FLUSH_UNCONNECTED_NS))
            break;
        if (now - retried >= FLUSH_RETRY_NS) {
            client_retry_now(sc->ctx.client);
            retried = now;
        }
        poll(&(struct pollfd){.fd = client_fd(sc->ctx.client), .events = POLLIN}, 1, FLUSH_POLL_MS);
        client_dispatch(sc->ctx.client);
    }
    if (client_unstored_count(sc->ctx.client) > 0)
        log_warning("history",
                    "The sidecar ends before the database has stored all history entries, alarms and "
                    "outcomes of requests. The lease is not affected",
                    "Read them in the log above", "lease=%s dropped=%zu", sc->ctx.config->name,
                    client_unstored_count(sc->ctx.client));
}

/* Waits briefly for running statements. The server logs a warning if we disconnect during one. */
static void await_answers(struct sidecar *sc)
{
    uint64_t until_ns = clocks_boot_ns() + FLUSH_UNCONNECTED_NS;

    while (client_awaits_answer(sc->ctx.client) && clocks_boot_ns() < until_ns)
        poll(NULL, 0, 1);
}

/* Cleans up. The lease does not depend on any of this. */
static void clean_up_sidecar(struct sidecar *sc)
{
    /*
     * If we started no controller and the check hook cannot confirm that none runs, kill the guardian.
     * Otherwise it would try for ever to stop one.
     */
    if (!sc->lease.controller.stopped && !sc->lease.stop.required)
        guardian_kill(&sc->guardian);
    heartbeats_send(&sc->heartbeats);
    status_write(&sc->status);
    once_end(&sc->once);
    monitors_end(&sc->monitors);
    fitness_end(&sc->fitness);
    packages_end(&sc->packages);
    http_child_end(&sc->http_child);
    sync_child_end(&sc->sync);
    flush_writes(sc);
    notifications_end(&sc->notifications); /* a stored run may have added a notice */
    tracing_end(&sc->tracing);
    saver_free(sc->saver);
    await_answers(sc);
    client_free(sc->ctx.client);
    log_info("end", "The sidecar has ended", NULL, "lease=%s member=%s", sc->ctx.config->name,
             sc->ctx.config->member);
}

static void init_log(const struct config *c)
{
    signal(SIGPIPE, SIG_IGN); /* the reader of our log may exit */
    log_set_nonblocking();
    journal_init(c->name, JOURNAL_SOCKET);
    log_set_level_by_name(c->log_level);
    log_info("start", "The sidecar starts", NULL, "version=%s lease=%s member=%s ttl_ms=%" PRIu64,
             build_version, c->name, c->member, c->timing.ttl_ns / LEASE_NS_PER_MS);
    warnings_check_config(c);
}

int daemon_run(struct config *c, const char *trace, struct once_job *job)
{
    static struct sidecar sidecar; /* static: its trace alone is 128 KiB */
    struct sidecar *sc = &sidecar;
    struct lease_config lease_config;
    struct lease_saved_state saved = {};

    signal(SIGCHLD, SIG_DFL); /* with SIG_IGN the exit status of hooks is lost */
    init_log(c);
    if (!job)
        config_set_sidecar_advice(c);
    priority_raise(); /* before there are other threads */
    priority_oom_protect();
    mallopt(M_ARENA_MAX, 2); /* or each connection's thread keeps a heap of its own */
    pthread_mutex_init(&sc->ctx.config_lock, NULL);
    sc->ctx.config = c;
    sc->ctx.job = job;
    sc->ctx.is_unlisted = job != NULL;
    wiring_connect(sc);
    fill_lease_config(c, job != NULL, &lease_config);
    if (getrandom(lease_config.incarnation.bytes, sizeof lease_config.incarnation.bytes, 0) !=
        (ssize_t)sizeof lease_config.incarnation.bytes)
        return directories_log_start_error(c, "-", "no random numbers", -errno);
    clocks_mix_into_random(clocks_boot_ns(), lease_config.incarnation.bytes);
    lease_init(&sc->lease, &lease_config);
    clocks_init(&sc->ctx.clocks);
    int r = prepare_sidecar(sc, &saved);

    if (r != 0)
        return r;
    if (tracing_start(&sc->tracing, trace) < 0)
        return EXIT_RUN_CONFIG;
    r = reload_start(&sc->reload, c);
    if (r >= 0)
        r = sidecar_start(sc, &saved);
    if (r < 0) {
        log_error("start", "The sidecar cannot start its threads or connections",
                  "Check the limits on processes and open files", "lease=%s error=\"%s\"", c->name,
                  strerror(-r));
        return r == -EINVAL ? EXIT_RUN_CONFIG : EXIT_RUN_FAILED;
    }
    r = loop_run(sc->ctx.loop);
    clean_up_sidecar(sc);
    if (sc->lease.name.state == LEASE_NAME_DUPLICATE)
        return EXIT_RUN_DUPLICATE;
    if (sc->schema_foreign)
        return EXIT_RUN_CONFIG;
    return r < 0 || shutdown_restarts(&sc->shutdown) || !sc->lease.controller.stopped ? EXIT_RUN_FAILED : 0;
}
