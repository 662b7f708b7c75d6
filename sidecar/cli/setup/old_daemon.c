#include "cli/setup/old_daemon.h"

#include <string.h>

#include "cli/output.h"
#include "cli/setup/stray_command.h"
#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/subprocess.h"
#include "util/utf8.h"
#include "util/wait.h"

#define SHOW_SIZE       65536
#define SHOW_TIMEOUT_MS 10000
#define LEFTOVERS_NS    (2 * NS_PER_S) /* workers often end just after their main process */
#define POLL_NS         (100 * NS_PER_MS)

static const char *read_name(pid_t pid, char ret[NAME_MAX])
{
    if (!fsio_read_beginning(FORMAT(64, "/proc/%d/comm", (int)pid), ret, NAME_MAX))
        return "unknown";
    ret[strcspn(ret, "\n")] = '\0';
    utf8_sanitise(ret);
    return ret;
}

bool old_daemon_inspect(struct old_daemon *d, const struct config *c, pid_t pid)
{
    char service[SHOW_SIZE], name[NAME_MAX];

    d->config = c;
    d->is_guessed = pid == 0;
    d->pid = pid ?: stray_command_guess_daemon(c);
    int r = d->pid ? start_context_read(d->pid, &d->context) : 0;

    d->has_context = d->pid && r == 0;
    if (!d->has_context) {
        output_error(
            "warning: cannot look at the controller's process: %s. Your scripts will begin in /, without "
            "the environment, umask and limits of a login\n"
            "let the start and the stop set what they need",
            d->pid ? strerror(-r) : "no pid file names it");
        return true;
    }
    if (d->is_guessed)
        printf("Note: the controller seems to be process %d (%s)\n", (int)d->pid, read_name(d->pid, name));
    fflush(stdout);
    if (subprocess_run(ARGV("systemctl", "show", FORMAT(PATH_MAX, "galera-lease@%s.service", c->name)),
                       SUBPROCESS_STDOUT(service, sizeof service, SHOW_TIMEOUT_MS)) != 0)
        service[0] = '\0';
    return start_context_compare(&d->context, c, service, stderr) > 0;
}

int old_daemon_record(void *daemon)
{
    _cleanup_(pids_deinit) struct pids pids = {.excluded_pid = getpid()};
    struct old_daemon *d = daemon;
    const char *run_dir = d->config->run_dir;

    pids_add(&pids, d->pid);
    for (size_t i = 0; i < pids.count; i++) {
        pids_add_children(&pids, pids.list[i]);
        d->processes[d->process_count++] = pidref_from_pid(pids.list[i]);
    }
    start_context_forget(run_dir);
    /*
     * Do not save the context of a root process that we have only guessed. Through sudo, any user can create
     * such a process, with arguments and an environment of their choice.
     */
    if (!d->has_context || (d->is_guessed && d->context.uid == 0))
        return CLI_OK;
    int r = fsio_mkdir_public(run_dir) ?: start_context_save(run_dir, &d->context);

    return r == 0 ? CLI_OK
                  : output_fail(CLI_FAILED,
                                "cannot write to %s: %s. The controller runs on, without the lease\n"
                                "fix run_dir, and enable again",
                                run_dir, strerror(-r));
}

int old_daemon_name_leftovers(void *daemon)
{
    const struct old_daemon *d = daemon;
    const struct wait wait = wait_for(LEFTOVERS_NS, POLL_NS);
    char name[NAME_MAX];
    size_t count = 0;

    for (const uint64_t *p = d->processes; p < d->processes + d->process_count; p++) {
        while (pidref_alive(*p) && wait_again(&wait)) {
        }
        if (pidref_alive(*p))
            fprintf(stderr, "%s%d (%s)",
                    count++
                        ? ", "
                        : "galera-lease: WARNING: these processes of the old start have outlived its stop: ",
                    (int)pidref_pid(*p), read_name(pidref_pid(*p), name));
    }
    if (count > 0 && d->is_guessed)
        problem_print(stderr, ". No fence will find them, so THEIR WORK MAY RUN TWICE\n"
                              "if they belong to the controller, kill them now");
    else if (count > 0)
        fputc('\n', stderr);
    return CLI_OK;
}
