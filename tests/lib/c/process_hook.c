#include "process_hook.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/command.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/parse.h"

struct next_hook next_hook;
char base_dir[] = "/tmp/galera-lease-process-XXXXXX";
char last_output[4096];
char lease_names[3][48];

static void append_output(void *userdata, const char *line)
{
    (void)userdata;
    if (strlen(last_output) + strlen(line) + 2 < sizeof last_output)
        strcat(strcat(last_output, line), "|");
}

static enum hook_outcome quick_check(void)
{
    const struct command c = {.run_dir = base_dir,
                              .state_dir = base_dir,
                              .lease = next_hook.lease,
                              .member = "node1",
                              .scan_rogue = command_rogue_possible(next_hook.role, next_hook.reason)};

    return command_known_running(&c) ? HOOK_OK : command_known_stopped(&c) ? HOOK_STOPPED : HOOK_NOT_RUN;
}

enum hook_outcome run_hook(enum hook_kind kind, uint64_t budget_ns)
{
    static const uint8_t nonce[16];
    struct hook_facts facts = {.lease = next_hook.lease,
                               .member = "node1",
                               .role = next_hook.role,
                               .reason = next_hook.reason,
                               .previous = "",
                               .run_dir = base_dir,
                               .state_dir = base_dir,
                               .libexec_dir = getenv("LIBEXEC"),
                               .promote_cgroup = next_hook.cgroup,
                               .epoch = 42,
                               .nonce = nonce};
    struct hook_spec spec = {.kind = kind,
                             .path = getenv("HOOK"),
                             .launcher = getenv("LAUNCHER"),
                             .cgroup = kind == HOOK_PROMOTE && strstr(next_hook.cgroup, "/galera-lease/")
                                           ? next_hook.cgroup
                                           : NULL,
                             .page_fd = -1,
                             .budget_ns = budget_ns};

    last_output[0] = '\0';
    if (kind != HOOK_CHECK)
        return hook_run_blocking(&spec, &facts, append_output, NULL);
    enum hook_outcome known = quick_check();
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, append_output, NULL);

    /* In every tested state, the built-in check must agree with the hook. */
    if (known != outcome)
        known = quick_check(); /* a process may have begun since */
    assert_true(known == HOOK_NOT_RUN || known == outcome);
    return outcome;
}

void write_file(const char *name, unsigned mode, const char *text)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    assert_int_equal(fsio_replace(path, text, strlen(text), mode, false), 0);
}

void set_command(const char *text)
{
    char line[512];

    snprintf(line, sizeof line, "COMMAND=\"%s\"\n", text);
    write_file("process.conf", 0600, line);
}

pid_t wait_pid_file(const char *name)
{
    char path[256], text[32];
    uint64_t pid = 0;

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    for (int i = 0; i < 500; i++, poll(NULL, 0, 10)) {
        if (fsio_read(path, text, sizeof text, NULL) < 0 || !strchr(text, '\n'))
            continue;
        *strchr(text, '\n') = '\0';
        assert_int_equal(parse_u64(text, &pid), 0);
        return (pid_t)pid;
    }
    fail_msg("the controller never wrote %s", path);
    return 0;
}

int is_alive(pid_t pid)
{
    char path[64], text[1024];

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    return fsio_read(path, text, sizeof text, NULL) == 0 && !strstr(text, ") Z ") && !strstr(text, ") X ");
}

static int empty_base_dir(void)
{
    char text[256];

    snprintf(text, sizeof text, "rm -f %s/*", base_dir);
    return system(text);
}

int process_hook_setup(void **state)
{
    (void)state;
    next_hook.lease = lease_names[0];
    next_hook.cgroup = "";
    next_hook.role = "leader";
    next_hook.reason = "test";
    return empty_base_dir();
}

int process_hook_teardown(void **state)
{
    (void)state;
    next_hook.cgroup = "";
    for (unsigned i = 0; i < 3; i++) {
        next_hook.lease = lease_names[i];
        run_hook(HOOK_FENCE, 5 * S);
    }
    return 0;
}

static const char ignores_sigterm[] =
    "#!/bin/sh\ntrap '' TERM INT HUP\n"
    "setsid sh -c '(setsid sh -c \"echo \\$\\$ >$GALERA_LEASE_RUNDIR/grandchild; "
    "while :; do sleep 600; done\" &)'\n"
    "echo $$ >$GALERA_LEASE_RUNDIR/pid\nwhile :; do sleep 600; done\n";

void assert_stopped_despite_ignored_sigterm(enum hook_kind kind)
{
    assert_int_equal(empty_base_dir(), 0);
    write_file("c", 0755, ignores_sigterm);
    set_command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = wait_pid_file("pid"), grandchild = wait_pid_file("grandchild");

    assert_true(is_alive(pid) && is_alive(grandchild));
    uint64_t start = clocks_boot_ns();

    assert_int_equal(run_hook(kind, 4 * S), HOOK_OK);
    uint64_t took_ns = clocks_boot_ns() - start;

    assert_false(is_alive(pid) || is_alive(grandchild));
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    if (kind == HOOK_DEMOTE) {
        assert_true(took_ns >= 27 * S / 10); /* it gets 2.8 s, on a clock with steps of 10 ms */
    } else {
        assert_true(took_ns < 27 * S / 10);
    }
}

int process_hook_group_setup(void **state)
{
    static const char *const forms[] = {"unit-%d", "unit-%d.b", "unit-%dxb"};

    (void)state;
    for (unsigned i = 0; i < 3; i++)
        snprintf(lease_names[i], sizeof lease_names[i], forms[i], (int)getpid());
    return getenv("LAUNCHER") && getenv("HOOK") && mkdtemp(base_dir) ? 0 : -1;
}

int process_hook_group_teardown(void **state)
{
    char text[256];

    (void)state;
    snprintf(text, sizeof text, "rm -rf %s", base_dir);
    return system(text);
}
