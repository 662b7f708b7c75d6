#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/fsio.h"
#include "kit.h"

static char root[] = "/root/galera-lease-hook-XXXXXX";
char home[256], output[8192];
const char *role = "leader";
unsigned lines;
struct hook_run kept;

void remember(void *userdata, const char *line)
{
    (void)userdata;
    lines++;
    if (strlen(output) + strlen(line) + 2 < sizeof output)
        strcat(strcat(output, line), "|");
}

/*
 * Stores the line with the name of the script that printed it. After the end, hook_step() names the script
 * that failed.
 */
static void remember_step(void *userdata, const char *line)
{
    char text[HOOK_LINE_MAX + 64];

    snprintf(text, sizeof text, "%s:%s", hook_step(&kept), line);
    remember(userdata, text);
}

void script(const char *name, const char *body)
{
    char path[512], folder[512], text[2048];

    snprintf(path, sizeof path, "%s/%s", home, name);
    snprintf(folder, sizeof folder, "%s", path);
    *strrchr(folder, '/') = '\0';
    assert_int_equal(fsio_mkdir_p(folder, 0755), 0);
    int n = snprintf(text, sizeof text, "#!/bin/sh\n%s\n", body);

    assert_int_equal(fsio_replace(path, text, (size_t)n, 0755, false), 0);
}

enum hook_outcome go(enum hook_kind kind, const char *name, uint64_t budget_ns, struct hook_run *running,
                     hook_line_fn line_fn)
{
    static const uint8_t nonce[16] = {0xab, 1};
    char path[512];
    struct hook_facts facts = {.lease = "cmon",
                               .member = "node1",
                               .role = role,
                               .reason = "test",
                               .previous = "node2",
                               .run_dir = home,
                               .state_dir = home,
                               .promote_cgroup = "",
                               .epoch = 42,
                               .nonce = nonce,
                               .event = kind == HOOK_NOTIFY ? "rogue" : NULL,
                               .from = "follower",
                               .alarm = true};
    struct hook_spec spec = {
        .kind = kind, .path = path, .launcher = getenv("LAUNCHER"), .page_fd = -1, .budget_ns = budget_ns};

    snprintf(path, sizeof path, "%s/%s", home, name);
    output[0] = '\0';
    lines = 0;
    if (running)
        return hook_start(running, &spec, &facts, line_fn, NULL) == 0 ? HOOK_RUNNING : HOOK_NOT_RUN;
    return hook_run_blocking(&spec, &facts, line_fn, NULL);
}

enum hook_outcome run(enum hook_kind kind, const char *name, uint64_t budget_ns)
{
    return go(kind, name, budget_ns, NULL, remember);
}

enum hook_outcome run_kept(enum hook_kind kind, const char *name)
{
    enum hook_outcome outcome = go(kind, name, 5 * S, &kept, remember_step);

    while (outcome == HOOK_RUNNING) {
        poll(&(struct pollfd){.fd = kept.child.pidfd, .events = POLLIN}, 1, 1000);
        outcome = hook_dispatch(&kept);
    }
    return outcome;
}

enum tree_state kill_trees(void)
{
    controller_kill_wait(&(struct controller_ref){.run_dir = home}, 5 * S);
    return tree_probe_all(home);
}

int set_up(void **state)
{
    (void)state;
    /* Not under a folder that others can write, where the tests run as root. */
    const char *base = geteuid() == 0 ? root : strcpy(root, "/tmp/galera-lease-hook-XXXXXX");

    if (!getenv("LAUNCHER") || !mkdtemp(root))
        return -1;
    snprintf(home, sizeof home, "%s", base);
    return 0;
}

int tear_down(void **state)
{
    char command[300];

    (void)state;
    snprintf(command, sizeof command, "rm -rf %s", home);
    return system(command);
}
