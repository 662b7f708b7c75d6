#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/fsio.h"
#include "fixture.h"

static char root[] = "/root/galera-lease-hook-XXXXXX";
char base_dir[256], output[8192];
const char *role = "leader";
unsigned output_line_count;
struct hook_run last_run;

void append_output(void *userdata, const char *line)
{
    (void)userdata;
    output_line_count++;
    if (strlen(output) + strlen(line) + 2 < sizeof output)
        strcat(strcat(output, line), "|");
}

/*
 * Stores the line with the name of the script that printed it. After the end, hook_part_name() names the
 * script that failed.
 */
static void append_step_output(void *userdata, const char *line)
{
    char text[HOOK_LINE_MAX + 64];

    snprintf(text, sizeof text, "%s:%s", hook_part_name(&last_run), line);
    append_output(userdata, text);
}

void write_hook(const char *name, const char *body)
{
    char path[512], dir[512], text[2048];

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    snprintf(dir, sizeof dir, "%s", path);
    *strrchr(dir, '/') = '\0';
    assert_int_equal(fsio_mkdir_p(dir, 0755), 0);
    int n = snprintf(text, sizeof text, "#!/bin/sh\n%s\n", body);

    assert_int_equal(fsio_replace(path, text, (size_t)n, 0755, false), 0);
}

enum hook_outcome start_or_run(enum hook_kind kind, const char *name, uint64_t budget_ns,
                               struct hook_run *running, hook_line_fn line_fn)
{
    static const uint8_t nonce[16] = {0xab, 1};
    char path[512];
    struct hook_facts facts = {.lease = "cmon",
                               .member = "node1",
                               .role = role,
                               .reason = "test",
                               .previous = "node2",
                               .run_dir = base_dir,
                               .state_dir = base_dir,
                               .promote_cgroup = "",
                               .epoch = 42,
                               .nonce = nonce,
                               .event = kind == HOOK_NOTIFY ? "rogue" : NULL,
                               .from = "follower",
                               .alarm = true};
    struct hook_spec spec = {
        .kind = kind, .path = path, .launcher = getenv("LAUNCHER"), .page_fd = -1, .budget_ns = budget_ns};

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    output[0] = '\0';
    output_line_count = 0;
    if (running)
        return hook_start(running, &spec, &facts, line_fn, NULL) == 0 ? HOOK_PENDING : HOOK_NOT_RUN;
    return hook_run_blocking(&spec, &facts, line_fn, NULL);
}

enum hook_outcome run_hook(enum hook_kind kind, const char *name, uint64_t budget_ns)
{
    return start_or_run(kind, name, budget_ns, NULL, append_output);
}

enum hook_outcome run_as_last_run(enum hook_kind kind, const char *name)
{
    enum hook_outcome outcome = start_or_run(kind, name, 5 * S, &last_run, append_step_output);

    while (outcome == HOOK_PENDING) {
        poll(&(struct pollfd){.fd = last_run.child.pidfd, .events = POLLIN}, 1, 1000);
        outcome = hook_dispatch(&last_run);
    }
    return outcome;
}

enum tree_state kill_trees(void)
{
    controller_kill_wait(&(struct controller_ref){.run_dir = base_dir}, 5 * S);
    return tree_probe_all(base_dir);
}

int set_up(void **state)
{
    (void)state;
    /* Not under a directory that others can write, where the tests run as root. */
    const char *base = geteuid() == 0 ? root : strcpy(root, "/tmp/galera-lease-hook-XXXXXX");

    if (!getenv("LAUNCHER") || !mkdtemp(root))
        return -1;
    snprintf(base_dir, sizeof base_dir, "%s", base);
    return 0;
}

int tear_down(void **state)
{
    char command[300];

    (void)state;
    snprintf(command, sizeof command, "rm -rf %s", base_dir);
    return system(command);
}
