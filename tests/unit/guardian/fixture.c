#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "controller/hook/hook.h"
#include "controller/proc/pidref.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "fixture.h"

static char base_dir[] = "/tmp/galera-lease-guardian-XXXXXX";
struct page_config config;
struct page *page;
struct guardian_process guardian_process;
struct clocks sidecar_clock;
int page_fd = -1, lock_fd = -1;
char dir[128];
static unsigned serial;

char *in_dir(const char *name)
{
    static char path[4][256];
    static unsigned next;
    char *p = path[next++ % 4];

    snprintf(p, 256, "%s/%s", dir, name);
    return p;
}

void write_hook(const char *name, const char *body)
{
    char text[2048];
    int n =
        snprintf(text, sizeof text,
                 "#!/bin/sh\nD=$GALERA_LEASE_RUNDIR\n"
                 "[ $GALERA_LEASE_HOOK = check ] || "
                 "echo $GALERA_LEASE_HOOK epoch=$GALERA_LEASE_EPOCH reason=$GALERA_LEASE_REASON >>$D/log\n"
                 "%s\n",
                 body);

    assert_int_equal(fsio_replace(in_dir(name), text, (size_t)n, 0755, false), 0);
}

void touch(const char *name)
{
    assert_int_equal(fsio_replace(in_dir(name), "", 0, 0644, false), 0);
}

const char *file_text(const char *name)
{
    static char text[65536];

    return fsio_read(in_dir(name), text, sizeof text, NULL) < 0 ? "" : text;
}

bool exists(const char *name)
{
    return access(in_dir(name), F_OK) == 0;
}

int set_up(void **state)
{
    (void)state;
    snprintf(dir, sizeof dir, "%s/%u", base_dir, serial++);
    if (mkdir(dir, 0755) < 0)
        return -1;
    config = (struct page_config){
        .kill_budget_ns = S, .margin_ns = S / 2, .check_budget_ns = S, .lease = "cmon", .member = "node1"};
    snprintf(config.fence_hook, sizeof config.fence_hook, "%s", in_dir("fence"));
    snprintf(config.check_hook, sizeof config.check_hook, "%s", in_dir("check"));
    snprintf(config.launcher, sizeof config.launcher, "%s", getenv("LAUNCHER"));
    snprintf(config.run_dir, sizeof config.run_dir, "%s", dir);
    snprintf(config.state_dir, sizeof config.state_dir, "%s", dir);
    write_hook("fence", DEFAULT_FENCE_BODY);
    write_hook("check", DEFAULT_CHECK_BODY);
    touch("runs");
    clocks_init(&sidecar_clock);
    sidecar_clock.fast_ns += 30000000 * S;
    return 0;
}

void prepare_guardian(void)
{
    assert_int_equal(page_create(&config, &page, &page_fd), 0);
    lock_fd = open(in_dir("lock"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(flock(lock_fd, LOCK_EX | LOCK_NB), 0);
    assert_int_equal(guardian_process_init(&guardian_process, getenv("GUARDIAN"), page_fd, lock_fd), 0);
}

void arm(uint64_t epoch, uint64_t ns)
{
    clocks_sample(&sidecar_clock);
    page_arm(page, epoch, sidecar_clock.fast_ns + config.kill_budget_ns + config.margin_ns + ns,
             &sidecar_clock);
    guardian_process_wake(&guardian_process);
}

void start_guardian(void)
{
    assert_int_equal(guardian_process_start(&guardian_process), 0);
}

bool guardian_runs(void)
{
    struct pollfd ended = {.fd = guardian_process.pidfd, .events = POLLIN};

    return poll(&ended, 1, 0) == 0;
}

void wait_until(const char *what, bool (*done)(void))
{
    uint64_t end = clocks_boot_ns() + TIMEOUT_NS;

    while (!done()) {
        if (clocks_boot_ns() > end)
            fail_msg("not within %llu s: %s; log:\n%s", (unsigned long long)(TIMEOUT_NS / S), what,
                     file_text("log"));
        poll(&(struct pollfd){.fd = guardian_process.notify_fd, .events = POLLIN}, 1, 5);
    }
}

bool is_stopped(void)
{
    uint64_t epoch;

    return page_is_stopped(page, &epoch);
}

bool is_fencing(void)
{
    return page_is_fencing(page);
}

bool fence_tried(void)
{
    return file_text("log")[0] != '\0';
}

bool guardian_has_exited(void)
{
    return !guardian_runs();
}

int tear_down(void **state)
{
    (void)state;
    guardian_process_kill(&guardian_process);
    guardian_process_deinit(&guardian_process);
    page = page_unmap(page);
    close(page_fd);
    if (lock_fd >= 0)
        close(lock_fd);
    lock_fd = -1;
    return 0;
}

int group_set_up(void **state)
{
    (void)state;
    return getenv("LAUNCHER") && getenv("GUARDIAN") && mkdtemp(base_dir) ? 0 : -1;
}

int group_tear_down(void **state)
{
    char command[128];

    (void)state;
    snprintf(command, sizeof command, "rm -rf %s", base_dir);
    return system(command);
}
