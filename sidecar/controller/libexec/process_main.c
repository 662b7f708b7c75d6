/*
 * galera-lease-process: starts, stops and checks a command for hooks/process.
 *
 *     galera-lease-process promote COMMAND LOG
 *     galera-lease-process demote | fence | check
 *     galera-lease-process scripts                    (for hooks/scripts)
 *     galera-lease-process recycle                    (for its own promote)
 *
 * The rest comes from the variables of the hook contract. Users copy the hook, so these arguments must stay.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/controller.h"
#include "controller/hook/hook.h"
#include "controller/libexec/process_hook.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"

#define LOG_WAIT_MS 100

static void print_last_line(const struct command *c, const char *log)
{
    _cleanup_(closep) int outer = pidref_open(command_read_start(c->run_dir).tree.outer);
    char text[4096];

    if (outer >= 0) /* it writes the last output after the stop is recorded */
        poll(&(struct pollfd){.fd = outer, .events = POLLIN}, 1, LOG_WAIT_MS);
    ssize_t n = fsio_read_end(log, text, sizeof text);

    if (n < 0)
        return;
    if (n > 0 && text[n - 1] == '\n')
        n--;
    text[n] = '\0';
    const char *newline = memrchr(text, '\n', (size_t)n);

    printf("the controller has ended. The last line in %s: %s\n", log, newline ? newline + 1 : text);
}

static int check(const struct command *c)
{
    const char *role = getenv_or_empty("GALERA_LEASE_ROLE");
    char log[PATH_MAX];

    /* On the leader, a dead main process is a failure. Other roles only ask whether any process is left. */
    if (strcmp(role, "leader") == 0 && process_main_died(c->run_dir)) {
        puts("the controller's main process has died, and has left other processes behind");
        return EXIT_FAILURE;
    }
    enum controller_state state = process_hook_probe(c);

    if (state == CONTROLLER_RUNNING)
        return EXIT_SUCCESS;
    if (state == CONTROLLER_UNKNOWN) {
        puts(
            "cannot search /proc, so the controller may still run. Check memory and the limit on open files");
        return EXIT_FAILURE;
    }
    if (command_take_log_path(c->run_dir, log))
        print_last_line(c, log);
    return HOOK_EXIT_STOPPED;
}

/* Most of the budget is for a graceful end, and the rest for killing. */
static int demote(const struct command *c, uint64_t budget_ms)
{
    char log[PATH_MAX];
    bool died = command_read_start(c->run_dir).tree.exit == TREE_EXIT_MAIN;
    bool unreported = command_take_log_path(c->run_dir, log);

    if (!process_hook_terminate(c, budget_ms * 7 / 10)) {
        puts("it did not end by itself: killing what is left");
        if (!process_hook_fence(c, budget_ms * 2 / 10))
            return EXIT_FAILURE;
        controller_record_force(
            c->run_dir, FORMAT(64, "it had not ended %.1f s after SIGTERM", (double)budget_ms * 0.7 / 1000));
    }
    if (died && unreported)
        print_last_line(c, log); /* only after the stop, because the log's disk may hang */
    return EXIT_SUCCESS;
}

static int fence(const struct command *c, uint64_t budget_ms)
{
    char log[PATH_MAX];

    if (!process_hook_fence(c, budget_ms * 9 / 10))
        return EXIT_FAILURE;
    command_take_log_path(c->run_dir, log);
    return EXIT_SUCCESS;
}

int main(int argc, char *argv[])
{
    const char *hook = argc > 1 ? argv[1] : "", *budget = getenv_or_empty("GALERA_LEASE_BUDGET_MS");
    const char *tagged = getenv("GALERA_LEASE_MARKED");
    struct command c = command_from_environment();
    struct hook_scripts scripts;
    uint64_t budget_ms;

    setlinebuf(stdout);
    scripts_take_from_environment(&scripts);
    if (!c.run_dir[0] || !c.state_dir[0] || !c.lease[0] || !c.member[0]) {
        puts("GALERA_LEASE_NAME, _MEMBER, _RUNDIR and _STATEDIR must be set: see galera-lease.conf(5)");
        return EXIT_FAILURE;
    }
    if (tagged && !tagged[0])
        c.scan_rogue = false; /* the launcher has just searched, and has found none */
    if (strcmp(hook, "promote") == 0 && argc == 4)
        return process_hook_promote(&c, argv[2], argv[3], scripts.run_as);
    if (strcmp(hook, "recycle") == 0)
        return process_hook_recycle(&c, getenv_or_empty(PROCESS_HOOK_LINE_VARIABLE), scripts.run_as);
    if (strcmp(hook, "check") == 0)
        return check(&c);
    if (strcmp(hook, "demote") != 0 && strcmp(hook, "fence") != 0 && strcmp(hook, "scripts") != 0) {
        printf("unknown hook %s\n", hook);
        return EXIT_FAILURE;
    }
    if (parse_u64(budget, &budget_ms) < 0) {
        puts("GALERA_LEASE_BUDGET_MS must be a number of milliseconds. Nothing is stopped");
        return EXIT_FAILURE;
    }
    if (strcmp(hook, "scripts") == 0)
        return process_hook_scripts(&c, &scripts, getenv_or_empty("GALERA_LEASE_HOOK"), budget_ms);
    return strcmp(hook, "demote") == 0 ? demote(&c, budget_ms) : fence(&c, budget_ms);
}
