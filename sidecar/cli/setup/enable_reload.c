#include "cli/setup/enable_reload.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>

#include "cli/files/files.h"
#include "cli/sandbox.h"
#include "cli/setup/floating_ip_setup.h"
#include "cli/setup/setup.h"
#include "config/refusal.h"
#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/thread.h"
#include "util/wait.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define RELOAD_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define POLL_NS           (20 * NS_PER_MS)

static int write_restart_file(void *context)
{
    const struct enable_reload *r = context;

    return service_write_file(FSIO_PATH(r->config->run_dir, RUN_RESTART), "", 0600);
}

/*
 * If the sidecar needs a restart to get a new sandbox or quick ttl, plans a marker file in run_dir. The file
 * stays until the sidecar's next start, so a second enable also knows that a restart is due.
 */
void enable_reload_plan_restart_file(struct plan *plan, struct enable_reload *r)
{
    const struct config *c = r->config;

    if (!r->service->running)
        return;
    r->restarts = fsio_exists(FSIO_PATH(c->run_dir, RUN_RESTART));
    bool lacks_rights = !r->restarts && service_lacks_network_rights(c);

    if (r->changes_quick_ttl && !r->restarts) {
        r->restarts = r->new_restart = true;
        plan_call_quietly(plan, write_restart_file, r);
        return;
    }
    if (!lacks_rights && !sandbox_would_change(c))
        return;
    if (!lacks_rights && c->sync.count == 0 && !sandbox_is_outdated(c)) {
        printf("a change of the sidecar's sandbox takes effect at its next restart\n");
        return;
    }
    r->restarts = r->new_restart = true;
    plan_call_quietly(plan, write_restart_file, r);
}

static bool follows(const struct config *c)
{
    char role[ROWS_WORD_MAX + 1];

    return strcmp(service_read_role(c, role), "follower") == 0;
}

static bool needs_reload(const struct config *c)
{
    struct config_changes changes;

    return config_running_compare(c, &changes) && !changes.reloaded;
}

/* Returns a descriptor, or -1. A reload also works without the lock. */
static int take_lock(const struct config *c)
{
    _cleanup_(closep) int fd =
        open(FSIO_PATH(c->run_dir, RUN_RELOAD_LOCK), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    return fd >= 0 && lockf(fd, F_TLOCK, 0) == 0 ? steal_fd(&fd) : -1;
}

static int signal_sidecar(struct enable_reload *r)
{
    r->signalled = true;
    return kill(r->sidecar, SIGHUP) == 0
               ? CLI_OK
               : output_fail(CLI_FAILED, "the sidecar cannot be told to reload: %m");
}

static int reload_service(const struct enable_reload *r)
{
    int lock = take_lock(r->config);
    int result = plan_systemctl_now(ARGV("reload", r->service->name));

    closep(&lock);
    return result;
}

static int reload_sidecar(void *context)
{
    struct enable_reload *r = context;
    const struct wait wait = wait_for(RELOAD_TIMEOUT_NS, POLL_NS);
    int result = r->sidecar ? signal_sidecar(r) : reload_service(r);

    while (result == CLI_OK && needs_reload(r->config))
        if (!wait_again(&wait))
            return output_fail(CLI_FAILED,
                               "the sidecar has not taken the new options, and runs on with the "
                               "old ones. To see why: galera-lease status --lease %s",
                               r->config->name);
    return result;
}

static int restart_follower(void *context)
{
    const struct enable_reload *r = context;

    if (follows(r->config))
        return plan_systemctl_now(ARGV("restart", r->service->name));
    printf("this member leads now, so its sidecar only reloads\n");
    return reload_sidecar(context);
}

static int end_refusal(void *context)
{
    const struct enable_reload *r = context;
    int error = config_refusal_remove(r->config);

    return error == 0
               ? CLI_OK
               : output_fail(CLI_FAILED, "%s cannot be written: %s", r->config->state_dir, strerror(-error));
}

void enable_reload_plan(struct plan *plan, struct enable_reload *r)
{
    const struct config *c = r->config;

    plan_call_quietly(plan, end_refusal, r); /* all checks have passed */
    if (!r->service->running)
        return;
    if (r->sidecar) { /* a follower then restarts by itself, if it must */
        plan_call_quietly(plan, reload_sidecar, r);
        return;
    }
    if (r->restarts && follows(c)) {
        plan_call(plan, restart_follower, r, "systemctl restart %s", r->service->name);
        plan_set_progress(plan, "restarting the sidecar");
        return;
    }
    if (r->new_restart)
        printf("%s %s. The sidecar restarts %s once another member leads\n", setup_subject(c),
               config_driver(c)->words->stays,
               r->changes_quick_ttl ? "with its new times" : "in its new sandbox");
    if (r->new_restart || needs_reload(c) || (c->sync.count > 0 && !files_worker_is_current(c))) {
        plan_call(plan, reload_sidecar, r, "systemctl reload %s", r->service->name);
        plan_set_progress(plan, "reloading the sidecar");
    }
}

void enable_reload_print_note(const struct enable_reload *r, const char *added)
{
    struct config_changes changes;

    if (!r->service->running || (r->changes_quick_ttl && r->restarts))
        return;
    const char *waiting = config_running_compare(r->config, &changes) ? changes.need_restart : added;

    if (waiting[0])
        problem_print(
            stdout,
            "Note: the sidecar keeps the old value of %s until it is restarted. On the leader a restart "
            "moves %s\n"
            "systemctl restart %s",
            waiting, setup_subject(r->config), r->service->name);
}

/* ---------------------------------------------------------------- as the service's reload */

/*
 * A thread that ends this process if the sidecar dies. While the reload command runs, systemd would neither
 * clean up after the sidecar nor restart it.
 */
static void *exit_with_sidecar(void *pidfd)
{
    struct pollfd end = {.fd = (int)(intptr_t)pidfd, .events = POLLIN};

    if (end.fd >= 0 && poll(&end, 1, -1) > 0)
        _exit(CLI_FAILED);
    return NULL;
}

/*
 * Must this reload run the checks and steps of enable? Only if an OPTION_SETUP has changed, because they need
 * the database, which may be down. Not if a list lacks a comma: the sidecar refuses that file anyway.
 */
static bool needs_setup(const struct config *c, const struct config_errors *errors,
                        struct config_changes *ret)
{
    if (!config_running_compare(c, ret))
        output_error("warning: the sidecar runs another build, or another file, so it only gets the signal. "
                     "For a new address, path or hook, run: galera-lease enable --lease %s",
                     c->name);
    else if (!ret->need_setup[0])
        config_refusal_remove(c); /* the edit was undone */
    return !errors->comma_missing && ret->need_setup[0] &&
           !fsio_is_locked(FSIO_PATH(c->run_dir, RUN_RELOAD_LOCK));
}

static bool record_refusal(const struct config *c, const struct config_changes *changes)
{
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);
    struct config_refusal refusal = {};

    strcpy(refusal.options, changes->need_setup);
    for (const struct floating_ip *ip = ips.list; ip < ips.list + ips.count; ip++) {
        _cleanup_(freep) char *other = floating_ip_setup_find_other_lease(c, &ip->address);

        if (other)
            wordlist_add(refusal.reserved, sizeof refusal.reserved, ADDRESS_TEXT(&ip->address));
    }
    int r = config_refusal_save(c, &refusal);

    if (r < 0)
        output_error("%s cannot be written: %s. So no option changes", c->state_dir, strerror(-r));
    return r == 0;
}

/*
 * Checks both USER, which systemd sets from User=, and the uid of the process. The uid alone is no proof: an
 * unprivileged sidecar could have executed a setuid program.
 */
static bool sidecar_is_root(pid_t sidecar)
{
    const char *user = getenv_or_empty("USER");
    char status[1024];

    return (!user[0] || strcmp(user, "root") == 0) &&
           fsio_read_beginning(FORMAT(64, "/proc/%d/status", (int)sidecar), status, sizeof status) &&
           strstr(status, "\nUid:\t0\t0\t");
}

int enable_reload_serve(const struct cli_options *o, struct enable_reload *r, plan_fn prepare, void *context)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    struct config config;
    struct config_changes changes;
    const char *file = basename(o->config_path), *suffix = strrchr(file, '.');

    r->sidecar = (pid_t)strtol(getenv_or_empty("MAINPID"), NULL, 10);
    if (r->sidecar <= 1 || o->dry_run)
        return output_verb_fail(CLI_USAGE, "enable",
                                "only systemd runs --reload. Type: systemctl reload galera-lease@%.*s",
                                suffix ? (int)(suffix - file) : INT_MAX, suffix ? file : "NAME");
    /*
     * R28: root must not open files that another user's configuration names, so only send the signal. The
     * unit has already run this command as that user.
     */
    if (geteuid() == 0 && !sidecar_is_root(r->sidecar))
        return signal_sidecar(r);
    /* The sidecar logs any errors itself. A missing file is no error: a drop-in then names another one. */
    if (config_load(o->config_path, NULL, &config, &errors) != 0)
        return signal_sidecar(r) ?: fsio_exists(o->config_path) ? CLI_USAGE : CLI_OK;
    if (!needs_setup(&config, &errors, &changes))
        return signal_sidecar(r);
    take_lock(&config); /* until this process ends */
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the thread outlives @r
    thread_start_detached(exit_with_sidecar, (void *)(intptr_t)pidref_open_pid(r->sidecar),
                          THREAD_DEFAULT_STACK);
    int result = prepare(context);

    if (!r->signalled && record_refusal(&config, &changes))
        signal_sidecar(r);
    return result;
}
