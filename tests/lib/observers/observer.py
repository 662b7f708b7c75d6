"""Checks a run from outside. It uses the controllers' ticks and exits, never a sidecar's reports."""

import os
import select
import threading
import time
from typing import NamedTuple

from members.sidecars import wait_for
from observers.walltime import WallTime

# How often the ticks are read. They carry their own times, and an exit ends the wait at once.
POLL_MS, WATCHING_POLL_MS = 10, 25


class Span(NamedTuple):
    """One run of a controller. The times are those of CLOCK_BOOTTIME."""

    member: str
    pid: int
    epoch: int
    start_ns: int
    end_ns: int


class Observer:
    """Records when each controller process exits. It watches a pidfd from the first tick on."""

    def __init__(self, group):
        self.group = group
        self.tick_ranges = {}  # (member, pid, epoch) -> [first tick, last tick]
        self.ends = {}  # same key -> when the exit was seen
        self.alive = {}  # same key -> when an exited process was last seen alive
        self.watched = {}
        self.repeats = set()  # the keys of starts that a test has made repeat an epoch
        self.wall = WallTime()
        self.stopping = False
        self.poll = select.poll()
        self.lock = threading.Lock()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.offsets = {}
        self.thread.start()

    def _new_ticks(self):
        for m in self.group.members:
            if not os.access(m.ticks, os.F_OK):
                continue
            with open(m.ticks, "rb", buffering=0) as f:
                f.seek(self.offsets.get(m.ticks, 0))
                text = f.read()
            end = text.rfind(b"\n") + 1
            self.offsets[m.ticks] = self.offsets.get(m.ticks, 0) + end
            for line in text[:end].splitlines():
                at, pid, epoch = map(int, line.split())
                key = (m.name, pid, epoch)
                if key in self.tick_ranges:
                    self.tick_ranges[key][1] = at
                else:
                    self.tick_ranges[key] = [at, at]
                    self._watch(key, pid)

    def _watch(self, key, pid):
        try:
            fd = os.pidfd_open(pid)
        except ProcessLookupError:
            return  # its last tick is its end
        self.watched[key] = fd
        self.poll.register(fd, select.POLLIN)

    def _run(self):
        last_poll = 0
        while not self.stopping:
            self.wall.sample()
            with self.lock:
                self._new_ticks()
            poll_start = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
            ready = {fd for fd, _ in self.poll.poll(WATCHING_POLL_MS if self.watched else POLL_MS)}
            now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
            with self.lock:
                for key in [k for k, fd in self.watched.items() if fd in ready]:
                    self.ends[key] = now  # set before the removal, because tests read without the lock
                    self.alive[key] = last_poll
                    fd = self.watched.pop(key)
                    self.poll.unregister(fd)
                    os.close(fd)
            last_poll = poll_start

    def last_tick(self, member, pid, epoch):
        return self.tick_ranges[(member, pid, epoch)][1]

    def spans(self):
        """Sorted by start. The end is normally the last tick. If the process lived much longer without
        acting, the end is when it was last seen alive. For a live process, the end is now."""
        with self.lock:
            self._new_ticks()
            now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
            found = []
            for key, (first, last) in self.tick_ranges.items():
                end = now if key in self.watched else last
                if self.alive.get(key, last) - last > 100e6:
                    end = self.alive[key]
                found.append(Span(*key, first, end))
        return sorted(found, key=lambda s: s.start_ns)

    def longest_gap_s(self):
        """The longest gap between two controllers. None if there were fewer than two."""
        spans = self.spans()
        gaps = [after[3] - max(s[4] for s in spans[: i + 1]) for i, after in enumerate(spans[1:])]
        return round(max(gaps) / 1e9, 3) if gaps else None

    def stop(self):
        self.stopping = True
        self.thread.join()

    def violations(self):
        """No two controllers at once (S1), and a higher epoch at every start (S2)."""
        spans = self.spans()
        problems = []
        for before, after in zip(spans, spans[1:]):
            if after[2] <= before[2] and after[:3] not in self.repeats:
                problems.append(f"epoch did not rise: {before} then {after}")
        for i, a in enumerate(spans):
            for b in spans[i + 1 :]:
                if b[3] <= a[4] and a[1] != b[1]:
                    problems.append(f"overlap of {(a[4] - b[3]) / 1e6:.1f} ms: {a} and {b}")
        return problems


def spans(group):
    return group.observer.spans()


def wait_watched(group):
    wait_for("the watch on the controller", lambda: group.observer.watched, 5)


def wait_stopped(group, timeout):
    """The controller must stop within the timeout."""
    wait_for("the controller's end", lambda: not group.observer.watched, timeout, strict=True)
