"""In a write stall, a member holds at most eight server threads on a node (sidecar/db/admission.h)."""
import collections
import threading
import time

import write_stall
from sidecars import wait_for

THREADS_MAX, WAITING_MAX = 8, 3


class Census(threading.Thread):
    """The most threads that the member had on one node. A thread counts if two samples in a row show it."""

    def __init__(self, lab):
        super().__init__(daemon=True)
        self.cursors = [node.connect().cursor() for node in lab.nodes]
        self.threads, self.waiting = [], []
        self.done = threading.Event()

    def run(self):
        before = collections.defaultdict(set)
        while not self.done.wait(0.1):
            for cursor in self.cursors:
                cursor.execute("SELECT id, time, LEFT(info, 60) FROM information_schema.processlist "
                               "WHERE user = 'sidecar'")
                rows = cursor.fetchall()
                self.threads = max(self.threads, [r for r in rows if r[0] in before[cursor]], key=len)
                self.waiting = max(self.waiting, [r for r in rows if r[1] >= 1 and r[2]], key=len)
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

    def assert_bounded(self):
        print(f"{len(self.threads)} threads, {len(self.waiting)} waiting")
        assert 1 <= len(self.waiting) <= WAITING_MAX, self.waiting
        assert len(self.threads) <= THREADS_MAX, self.threads


def held_leader(group, endpoints=None, ttl="2s"):
    """The only member. Under a hold it keeps renewing in any stall."""
    member = group.add(1, ttl=ttl)
    member.endpoints = endpoints
    group.init().start()
    group.wait_leader(10)
    held = member.cli("hold", "--for", "5m", "--reason", "stall", inside=True)
    assert held.returncode == 0, held.stderr
    return member


def counter(member, node=None):
    return (node or member.node).query("SELECT counter FROM galera_lease.lease WHERE name = %s",
                                       (member.group.lease,))[0][0]


def wait_renewal(member, timeout, node=None):
    """The first change may be a write that had waited."""
    before = counter(member, node)
    wait_for("a new renewal", lambda: counter(member, node) >= before + 2, timeout)


def test_threads_are_bounded(group, lab):
    member = held_leader(group)
    with Census(lab) as census, write_stall.Ddl(lab, 12) as stall:
        while stall.left_s() > 2:
            member.cli("check", "--timeout", "1s", inside=True)
            time.sleep(0.1)
    census.assert_bounded()
    wait_renewal(member, 5)
