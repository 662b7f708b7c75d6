"""Measures whether the machine is quiet enough for timing checks. The longest round of programs/canary.c
shows how long any process may be delayed here."""

import pathlib
import subprocess
import time

from members.sidecars import BUILD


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
            [BUILD / "tests/lib/canary", self.file], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )

    def stop(self):
        """Stops the canary and returns its longest round in seconds. Returns infinity if a sabotaged test has
        already killed it."""
        out, _ = self.process.communicate()
        return float(out) if out else float("inf")

    def cpu_pressure(self):
        """The share of the time in which some process waited for a CPU."""
        return (pressure() - self.pressure_at_start) / (time.monotonic() - self.started)
