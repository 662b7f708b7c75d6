"""Freezes a whole process, or freezes a single thread as a debugger does."""

import contextlib
import ctypes
import os
import pathlib
import signal
import time

SEIZE, INTERRUPT, DETACH, SYSCALL = 0x4206, 0x4207, 17, 24
WALL = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)
libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
libc.ptrace.restype = ctypes.c_long


def ptrace(request, thread):
    if libc.ptrace(request, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace", str(request))


def freeze(pid, timeout=10):
    """Sends SIGSTOP and waits until all threads have stopped. kill() returns earlier, while a thread may
    still answer requests."""
    os.kill(pid, signal.SIGSTOP)
    end = time.monotonic() + timeout
    while any(_state(task) not in "TtZX" for task in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        if time.monotonic() > end:
            raise TimeoutError(f"process {pid} was not stopped within {timeout} s")
        time.sleep(0.001)


def _state(task):
    try:
        return (task / "stat").read_text().rsplit(")", 1)[1].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return "X"


def _step_to_call(thread):
    """Returns the arguments of the next system call that the thread enters or leaves."""
    ptrace(SYSCALL, thread)
    os.waitpid(thread, WALL)
    return [int(word, 16) for word in pathlib.Path(f"/proc/{thread}/syscall").read_text().split()[1:]]


@contextlib.contextmanager
def frozen(thread, at_call=None):
    """THREAD is a thread id; the main thread's id is the pid. Enter and leave from the same thread. With
    AT_CALL, it runs until a system call whose arguments that function accepts."""
    ptrace(SEIZE, thread)
    ptrace(INTERRUPT, thread)
    os.waitpid(thread, WALL)
    try:
        assert not at_call or any(at_call(_step_to_call(thread)) for _ in range(2000)), "no such call"
        yield
    finally:
        ptrace(DETACH, thread)
