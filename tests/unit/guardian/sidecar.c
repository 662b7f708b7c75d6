/* Tests what the guardian does when the sidecar dies, and which signals it obeys. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/fsio.h"
#include "fixture.h"

static pid_t fake_sidecar; /* plays the sidecar that dies */

static void start_fake_sidecar(void)
{
    fake_sidecar = fork();
    if (fake_sidecar == 0) {
        pause();
        _exit(0);
    }
    close(guardian_process.self_fd);
    guardian_process.self_fd = (int)syscall(SYS_pidfd_open, fake_sidecar, 0);
    assert_true(guardian_process.self_fd >= 0);
}

static void kill_fake_sidecar(void)
{
    kill(fake_sidecar, SIGKILL);
    waitpid(fake_sidecar, NULL, 0);
}

/* It fences, holds the lock until the stop is confirmed, clears up the cgroup directories, and ends. */
static void test_sidecar_death_triggers_fence(void **state)
{
    char base[300];
    int other;

    (void)state;
    write_hook("fence", "[ -e $D/may ] && rm -f $D/runs; true");
    snprintf(base, sizeof base, "%s/hook", in_dir("cgroup"));
    assert_int_equal(fsio_mkdir_p(base, 0755), 0);
    snprintf(base, sizeof base, "%s/controller", in_dir("cgroup"));
    assert_int_equal(fsio_mkdir_p(base, 0755), 0);
    snprintf(config.cgroup_base, sizeof config.cgroup_base, "%s", in_dir("cgroup"));
    prepare_guardian();
    start_fake_sidecar();
    start_guardian();
    arm(7, 3600 * S);
    close(lock_fd);
    lock_fd = -1;
    kill_fake_sidecar();
    wait_until("a fence", fence_tried);
    assert_non_null(strstr(file_text("log"), "reason=sidecar-died"));
    other = open(in_dir("lock"), O_RDWR | O_CLOEXEC);
    assert_int_equal(flock(other, LOCK_EX | LOCK_NB), -1);
    assert_true(exists("cgroup"));
    touch("may");
    wait_until("its end", guardian_has_exited);
    assert_int_equal(flock(other, LOCK_EX | LOCK_NB), 0);
    close(other);
    assert_true(is_stopped());
    assert_false(exists("cgroup"));
}

static void test_sidecar_death_does_not_fence_while_disarmed(void **state)
{
    (void)state;
    prepare_guardian();
    start_fake_sidecar();
    start_guardian();
    kill_fake_sidecar();
    wait_until("its end", guardian_has_exited);
    assert_string_equal(file_text("log"), "");
    assert_true(exists("runs"));
}

/*
 * The guardian must not keep other descriptors. For example, the peer of a connection must see when the
 * sidecar dies.
 */
static void test_other_descriptors_are_closed(void **state)
{
    (void)state;
    prepare_guardian();
    int low = open(in_dir("theirs"), O_RDWR | O_CREAT, 0600); /* both would be inherited */
    int high = fcntl(low, F_DUPFD, 200);

    start_guardian();
    touch("runs");
    arm(1, 3600 * S);
    kill(guardian_process.pid, SIGTERM); /* once it fences, it has started */
    wait_until("stopped", is_stopped);
    for (int fd = 0; fd <= high; fd++) {
        char path[64], target[512] = "";

        snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)guardian_process.pid, fd);
        if (readlink(path, target, sizeof target - 1) > 0)
            assert_null(strstr(target, "/theirs"));
    }
    close(low);
    close(high);
}

/* The signal arrives before main() begins. It must also work if the sidecar started with signals ignored. */
static void test_early_sigterm_triggers_fence(void **state)
{
    static const int signals[] = {SIGTERM, SIGINT};

    (void)state;
    prepare_guardian();
    for (unsigned i = 0; i < 12; i++) {
        if (i % 2) {
            signal(signals[i / 2 % 2], SIG_IGN);
            signal(SIGCHLD, SIG_IGN); /* inherited, it would lose the end of every hook */
        }
        touch("runs");
        arm(i, 3600 * S);
        start_guardian();
        kill(guardian_process.pid, signals[i / 2 % 2]);
        signal(signals[i / 2 % 2], SIG_DFL);
        signal(SIGCHLD, SIG_DFL);
        wait_until("stopped", is_stopped);
        assert_true(guardian_runs());
        assert_int_equal(page_disarm(page), PAGE_OK);
        kill(guardian_process.pid, SIGKILL);
        guardian_process_reap(&guardian_process);
    }
    assert_non_null(strstr(file_text("log"), "fence epoch=0 reason=sigterm\nfence epoch=1 reason=sigterm\n"));
}

/* The guardian ignores SIGHUP. The sidecar handles a closed terminal or a reload. */
static void test_sighup_is_ignored(void **state)
{
    (void)state;
    prepare_guardian();
    touch("runs");
    arm(1, 3600 * S);
    start_guardian();
    kill(guardian_process.pid, SIGHUP); /* maybe before its main has begun ... */
    poll(NULL, 0, 200);
    kill(guardian_process.pid, SIGHUP); /* ... and surely afterwards */
    poll(NULL, 0, 200);
    assert_true(guardian_runs());
    assert_string_equal(file_text("log"), "");
    assert_true(exists("runs"));
    assert_int_equal(page_disarm(page), PAGE_OK);
}

static void test_sigterm_is_ignored_while_disarmed(void **state)
{
    (void)state;
    prepare_guardian();
    start_guardian();
    kill(guardian_process.pid, SIGTERM);
    poll(NULL, 0, 200);
    assert_true(guardian_runs());
    arm(7, 3600 * S); /* the earlier signal is not remembered */
    poll(NULL, 0, 200);
    assert_false(page_is_fencing(page));
}

int sidecar_tests(void)
{
    const struct CMUnitTest tests[] = {
        FIXTURE_TEST(test_sidecar_death_triggers_fence),
        FIXTURE_TEST(test_sidecar_death_does_not_fence_while_disarmed),
        FIXTURE_TEST(test_other_descriptors_are_closed),
        FIXTURE_TEST(test_early_sigterm_triggers_fence),
        FIXTURE_TEST(test_sighup_is_ignored),
        FIXTURE_TEST(test_sigterm_is_ignored_while_disarmed),
    };

    return cmocka_run_group_tests_name("sidecar", tests, NULL, NULL);
}
