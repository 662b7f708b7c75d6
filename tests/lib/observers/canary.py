"""Measures whether the machine is quiet enough for timing checks. The canary process imitates a sidecar's
loop: it sleeps briefly, replaces a small file, and starts a program without waiting. Its longest round shows
how long any process may be delayed here. Like the sidecar, it does not count the time that it waited for a
CPU."""

import os
import pathlib
import subprocess
import sys
import time

PAUSE = 0.02
# Spawn more often than the longest allowed stall. Then anything that blocks all forks for longer (such as the
# kernel's cgroup lock) also hits the canary. The measurement misses at most the time between two spawns.
SPAWN_EVERY = 2


def pressure():
    """Seconds since boot in which some process waited for a CPU. If the kernel does not report this, all time
    counts."""
    try:
        return int(pathlib.Path("/proc/pressure/cpu").read_text().split()[4].removeprefix("total=")) / 1e6
    except OSError:
        return time.monotonic()


class Canary:
    def __init__(self, directory):
        self.started, self.pressure_at_start = time.monotonic(), pressure()
        self.file = pathlib.Path(directory) / "canary"
        self.process = subprocess.Popen(
            [sys.executable, __file__, str(self.file)], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )

    def stop(self):
        """Stops the canary and returns its longest round in seconds. Returns infinity if a sabotaged test has
        already killed it."""
        out, _ = self.process.communicate()
        return float(out) if out else float("inf")

    def cpu_pressure(self):
        """The share of the time in which some process waited for a CPU."""
        return (pressure() - self.pressure_at_start) / (time.monotonic() - self.started)


def runqueue_wait_s():
    """Seconds that this thread has waited for a CPU."""
    return int(pathlib.Path("/proc/thread-self/schedstat").read_text().split()[1]) / 1e9


def run_loop(path):
    longest, count = 0.0, 0
    os.set_blocking(0, False)
    while True:
        started, before = time.monotonic(), runqueue_wait_s()
        time.sleep(PAUSE)
        pathlib.Path(path + ".new").write_text("alive\n")
        os.rename(path + ".new", path)
        count += 1
        child = os.fork() if count % SPAWN_EVERY == 0 else None
        if child == 0:
            os.execv("/bin/true", ["true"])
        longest = max(longest, time.monotonic() - started - PAUSE - (runqueue_wait_s() - before))
        if child:
            os.waitpid(child, 0)
        try:
            if os.read(0, 1) == b"":
                break
        except BlockingIOError:
            pass
    print(longest)


if __name__ == "__main__":
    run_loop(sys.argv[1])
