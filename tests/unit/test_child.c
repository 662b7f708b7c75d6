/*
 * A child must reach its exec even if another thread held a lock of libc during the fork. This program is
 * linked with lib/preload/leader_probe.c, whose execve() runs in that child, too.
 */
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/proc/child.h"

#define CHILDREN 200
#define HANG_MS  10000

static atomic_bool done;

/* Blocks of this size bypass the thread's cache, so the heap is locked most of the time. */
static void *allocate(void *unused)
{
    while (!atomic_load(&done)) {
        void *volatile block = calloc(1, 2000);

        free(block);
    }
    return unused;
}

static bool child_succeeds(void)
{
    char *envp[] = {(char *)"GALERA_LEASE_HOOK=demote", NULL};
    struct child_request request = {.launcher = "/bin/true", .path = "unused", .envp = envp, .page_fd = -1};
    struct child child;
    int status = -1;

    if (child_start(&request, &child) < 0)
        return false;
    if (poll(&(struct pollfd){.fd = child_exit_fd(&child), .events = POLLIN}, 1, HANG_MS) != 1)
        kill(child.pid, SIGKILL);
    waitpid(child.pid, &status, 0);
    close(child.pidfd);
    close(child.out_fd);
    return status == 0;
}

static void test_child_starts_while_another_thread_allocates(void **state)
{
    pthread_t thread;
    unsigned succeeded = 0;

    (void)state;
    mallopt(M_ARENA_MAX, 1); /* the sidecar's threads share heaps, too */
    setenv("LEADER_PROBE_LOG", "/dev/null", 1);
    assert_int_equal(pthread_create(&thread, NULL, allocate, NULL), 0);
    while (succeeded < CHILDREN && child_succeeds())
        succeeded++;
    atomic_store(&done, true);
    pthread_join(thread, NULL);
    assert_int_equal(succeeded, CHILDREN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_child_starts_while_another_thread_allocates)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
