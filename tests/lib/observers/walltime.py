"""Converts the wall-clock times of logs to CLOCK_BOOTTIME, which the rest of the tests use."""

import time

MIN_STEP_NS = 200_000
MAX_SAMPLE_NS = 50_000


class WallTime:
    """The wall clock may be set while a test runs, so call sample() often."""

    def __init__(self):
        self.changes = []  # (since when in CLOCK_BOOTTIME, the wall clock's offset from it)
        self.sampled_ns = 0
        while not self.changes:
            self.sample()

    def sample(self):
        before = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        wall = time.clock_gettime_ns(time.CLOCK_REALTIME)
        if time.clock_gettime_ns(time.CLOCK_BOOTTIME) - before > MAX_SAMPLE_NS:
            return  # preempted between the reads; the next sample will do
        self.record(before, wall - before)

    def record(self, boottime_ns, offset_ns):
        """A change is dated to the previous sample."""
        if not self.changes or abs(offset_ns - self.changes[-1][1]) > MIN_STEP_NS:
            self.changes.append((self.sampled_ns, offset_ns))
        self.sampled_ns = boottime_ns

    def boottime_ns(self, wall_ns):
        """If the clock was set back, the wall time occurred twice. Returns the later moment."""
        for since_ns, offset_ns in reversed(self.changes):
            if wall_ns - offset_ns >= since_ns:
                return wall_ns - offset_ns
        return wall_ns - self.changes[0][1]
