#include "cli/setup/start_as_before.h"

#include <errno.h>
#include <grp.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-journal.h>

#include "cli/inspect/hook_probe.h"
#include "cli/membership.h"
#include "cli/setup/start_context.h"
#include "controller/hook/pid_directory.h"
#include "controller/pid_file.h"
#include "controller/proc/child.h"
#include "controller/proc/user.h"
#include "util/cleanup.h"
#include "util/executable.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wait.h"
#include "util/run_dir.h"

#define POLL_NS NS_PER_S
#define LATE_NS (10 * NS_PER_S) /* for a pid file that comes after the script's end */

static int refuse(const char *reason, const char *remedy)
{
    return output_fail(CLI_FAILED, "%s. Nothing was changed\n%s", reason, remedy);
}

int start_as_before_verify(struct session *s, const struct service *service)
{
    const struct config *c = s->config;
    struct problem problem = {};
    struct membership lease;

    if (!config_driver(c)->wraps_scripts)
        return output_verb_fail(CLI_USAGE, "disable",
                                "--start-as-before is only for a start script (--promote)");
    if (scripts_find_problem(&c->scripts, &problem))
        return refuse(problem.text, problem.remedy);
    int r = session_connect(s, SESSION_CURRENT) ?: membership_read(s, &lease);

    if (r != CLI_OK || membership_retired_here(&lease, c))
        return r;
    if (lease.has_other_members || membership_other_holds(&lease, c))
        return refuse("the lease has other members, which may run the controller",
                      advise("run {disable} on those hosts first. For a dead one: {forget} --member NAME"));
    if (lease.held && !service->running) /* a sidecar on another host may have our name */
        return refuse("the lease is held, but no sidecar runs here", advise("see {list}"));
    if (lease.held || s->options->dry_run)
        return CLI_OK;
    /* R4: watch the free row first. If another member takes it meanwhile, the retirement will fail. */
    return membership_watch_free_row(s, &(struct lease_version){}) == LIVENESS_UNKNOWN
               ? refuse("it is unknown whether another member leads", "repeat this command")
               : CLI_OK;
}

int start_as_before_retire(struct session *s)
{
    bool retired = false;
    int r = membership_retire(s, &retired);

    if (r != CLI_OK || retired)
        return r;
    return refuse("the lease is stopped, or another member has taken or retired it", advise("see {list}"));
}

/* The daemon must outlive our terminal, and must not keep our pipe open. */
static bool detach(const char *lease)
{
    int log = sd_journal_stream_fd(lease, LOG_INFO, false);

    signal(SIGPIPE, SIG_DFL);
    return log >= 0 && setsid() >= 0 && freopen("/dev/null", "r", stdin) && dup2(log, STDOUT_FILENO) >= 0 &&
           dup2(log, STDERR_FILENO) >= 0;
}

/* @old may be NULL. Its directory and its environment apply only after the change of user. */
[[noreturn]] static void exec_start(const struct config *c, const struct user *user,
                                    const struct start_context *old)
{
    bool has_environment = old && old->has_environment;

    for (int i = 0; old && i < RLIM_NLIMITS; i++)
        if (setrlimit(i, &old->limits[i]) < 0)
            output_error("warning: a resource limit of the old start cannot be set: %m");
    clearenv();
    if (!detach(c->name) || user_become(user) < 0 || setenv("PATH", EXECUTABLE_PATH, 1) < 0)
        _exit(CHILD_EXIT_SETUP);
    if (old) {
        umask(old->umask);
        if (chdir(old->directory) < 0 && chdir("/") < 0)
            _exit(CHILD_EXIT_SETUP);
        START_CONTEXT_FOREACH (entry, old)
            putenv((char *)entry);
    }
    /* Pass the command in a variable, as under the lease, so that pgrep -f cannot match this shell. */
    if (setenv("_L", c->scripts.promote_command, 1) == 0)
        execl("/bin/sh", "sh", has_environment ? "-c" : "-lc", "eval \"unset _L; $_L\"", (char *)NULL);
    _exit(CHILD_EXIT_EXEC);
}

/*
 * Asks the check hook whether the daemon runs. If not, forgets the daemon's recorded identity, and asks
 * again: a failed start may have recorded a shell, and the real daemon would then count as foreign.
 */
static enum controller_state find_daemon(const struct config *c, char ret_reason[PROBLEM_TEXT_SIZE])
{
    if (hook_probe_without_sidecar(c, ret_reason) == CONTROLLER_RUNNING)
        return CONTROLLER_RUNNING;
    unlink(FSIO_PATH(c->run_dir, RUN_IDENTITY));
    unlink(FSIO_PATH(c->run_dir, RUN_HOLDER_IDENTITY));
    return hook_probe_without_sidecar(c, ret_reason);
}

/*
 * Records the daemon's identity for the next enable. The database may have a wrong one, from a failed start.
 */
static void record_daemon(const struct config *c)
{
    const struct pid_file f = pid_file_probe(c->scripts.pid_file, c->scripts.run_as, c->run_dir, "");

    if (f.owner == PID_PROBABLE && f.evidence.user_fits && f.evidence.file_fits)
        identity_record(c->run_dir, f.process, IDENTITY_MIN_AGE_MS, f.writer);
}

/*
 * Waits for the check hook to find the daemon, not for the script to end. The script may be slow, or stay in
 * the foreground: that may be why it failed under the lease.
 */
static int await_daemon(const struct config *c, pid_t script)
{
    char reason[PROBLEM_TEXT_SIZE];
    struct wait wait = wait_for(c->start_timeout_ns, POLL_NS);

    while (wait_again(&wait)) {
        if (hook_probe_without_sidecar(c, reason) == CONTROLLER_RUNNING) {
            record_daemon(c);
            start_context_forget(c->run_dir);
            return CLI_OK;
        }
        if (waitpid(script, NULL, WNOHANG) == script)
            wait.until_ns = clocks_boot_ns() + LATE_NS;
    }
    return output_fail(
        CLI_FAILED,
        "this host has left the lease, and ran promote_command. But its check finds no controller\n"
        "if none runs, start it yourself. The script's output: journalctl -t %s",
        c->name);
}

/* Looks the user up anew. The record in run_dir is not trusted: with User=, another user can write there. */
static int find_user(const struct config *c, struct user *ret)
{
    int r = user_find(c->scripts.run_as[0] ? c->scripts.run_as : "root", ret);

    ret->group_count = USER_GROUPS_MAX;
    return r == 0 && getgrouplist(ret->name, ret->gid, ret->groups, &ret->group_count) < 0 ? -E2BIG : r;
}

int start_as_before_run(void *config)
{
    static struct start_context old;
    const struct config *c = config;
    char reason[PROBLEM_TEXT_SIZE];
    struct user user;
    enum controller_state state = find_daemon(c, reason);

    if (state == CONTROLLER_RUNNING) {
        puts("the controller still runs, so it is not started");
        return CLI_OK;
    }
    if (state != CONTROLLER_STOPPED || find_user(c, &user) < 0)
        return output_fail(CLI_FAILED,
                           "this host has left the lease, but the controller is not started: %s\n"
                           "if it does not run, start it yourself",
                           state == CONTROLLER_STOPPED ? "its user cannot be looked up" : reason);
    bool is_known = start_context_load(c->run_dir, user.uid, &old);

    if (!is_known || !old.has_environment)
        printf("the old environment is not known, so the script gets that of a login%s\n",
               is_known ? "" : ", and your directory");
    fflush(stdout);
    pid_directory_provide(&c->scripts, c->state_dir, true);
    pid_t pid = fork();

    if (pid == 0)
        exec_start(c, &user, is_known ? &old : NULL);
    return pid > 0 ? await_daemon(c, pid)
                   : output_fail(CLI_FAILED, "cannot start a process: %m. Repeat this command");
}
