"""Freezes a whole process, or freezes a single thread as a debugger does."""

import contextlib
import ctypes
import contextlib
import ctypes
import os
import pathlib
import signal
import time

SEIZE, INTERRUPT, DETACH = 0x4206, 0x4207, 17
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


@contextlib.contextmanager
def frozen(thread):
    """THREAD is a thread id; the main thread's id is the pid. Enter and leave from the same thread."""
    ptrace(SEIZE, thread)
    ptrace(INTERRUPT, thread)
    os.waitpid(thread, WALL)
    try:
        yield
    finally:
        ptrace(DETACH, thread)


@contextlib.contextmanager
def frozen_thread(thread, before_call=None):
    """Stops one thread, at once or before a system call whose arguments BEFORE_CALL accepts."""
    seize, interrupt, next_call, detach, any_thread = 0x4206, 0x4207, 24, 17, 0x40000000
    ptrace = ctypes.CDLL(None).ptrace

    def stop(request):
        assert ptrace(request, thread, None, None) == 0
        os.waitpid(thread, any_thread)
        with open(f"/proc/{thread}/syscall") as call:
            return [int(word, 16) for word in call.read().split()[1:]]

    assert ptrace(seize, thread, None, None) == 0
    try:
        stop(interrupt)
        assert not before_call or any(before_call(stop(next_call)) for _ in range(2000)), "no such call"
        yield
    finally:
        ptrace(detach, thread, None, None)
