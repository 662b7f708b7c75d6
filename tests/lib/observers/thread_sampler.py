"""Counts the server threads that a member holds in a write stall (sidecar/database/client/route_stall.h)."""

import collections
import threading

from database.accounts import SIDECAR_THREADS

THREADS_MAX, WAITING_MAX = 8, 3


class ThreadSampler(threading.Thread):
    """Records the member's peak of threads on one node. A thread counts if two samples in a row show it."""

    def __init__(self, lab):
        super().__init__(daemon=True)
        self.cursors = [node.connect().cursor() for node in lab.nodes]
        self.threads, self.waiting = [], []
        self.done = threading.Event()

    def run(self):
        before = collections.defaultdict(set)
        while not self.done.wait(0.1):
            for cursor in self.cursors:
                cursor.execute(
                    "SELECT id, time, LEFT(info, 60) FROM information_schema.processlist "
                    f"WHERE {SIDECAR_THREADS}"
                )
                rows = cursor.fetchall()
                self.threads = max(self.threads, [r for r in rows if r[0] in before[cursor]], key=len)
                # A pulse waits only for a donor's lock, and that wait times out.
                waiting = [r for r in rows if r[1] >= 1 and r[2] and "galera_lease.pulse" not in r[2]]
                self.waiting = max(self.waiting, waiting, key=len)
                before[cursor] = {r[0] for r in rows}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        assert self.is_alive()
        self.done.set()
        self.join()
        for cursor in self.cursors:
            cursor.connection.close()

    def assert_bounded(self, syncs=False):
        print(f"{len(self.threads)} threads, {len(self.waiting)} waiting")
        assert 1 <= len(self.waiting) <= WAITING_MAX + (1 if syncs else 0), self.waiting
        assert len(self.threads) <= THREADS_MAX + (2 if syncs else 0), str(self.threads)
