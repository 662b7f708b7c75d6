/* Operations that fail in a confined process. Each succeeds without confine_self(). */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/proc/confine.h"

enum { OPEN, SOCKET, EXEC, SIGNAL, SET_SIGNAL_OWNER, CLEAR_DEATH_SIGNAL, OPERATIONS };

static int pipe_fds[2];

static long try_operation(int operation)
{
    switch (operation) {
    case OPEN: return open("/dev/null", O_RDONLY);
    case SOCKET: return socket(AF_UNIX, SOCK_STREAM, 0);
    case EXEC: return execl("/bin/true", "true", (char *)NULL);
    case SIGNAL: return kill(getpid(), 0);
    case SET_SIGNAL_OWNER: return fcntl(pipe_fds[0], F_SETOWN, getpid());
    default: return prctl(PR_SET_PDEATHSIG, 0);
    }
}

/* 0: it worked. Else the errno. */
static int errno_in_child(int operation, bool confined)
{
    pid_t parent = getpid(), pid = fork();
    int status;

    if (pid == 0 && confined && confine_self(parent) != 0)
        syscall(SYS_exit_group, EINVAL);
    if (pid == 0)
        syscall(SYS_exit_group, try_operation(operation) < 0 ? errno : 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_confined_process_cannot_open_exec_or_signal(void **state)
{
    (void)state;
    assert_int_equal(pipe(pipe_fds), 0);
    for (int operation = 0; operation < OPERATIONS; operation++) {
        assert_int_equal(errno_in_child(operation, false), 0);
        assert_int_equal(errno_in_child(operation, true), EPERM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_confined_process_cannot_open_exec_or_signal)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
