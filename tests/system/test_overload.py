"""Slow nodes must not make the members send more, or the overload never ends (route_slow.h)."""

import subprocess
import sys
import time

import pytest

from database.lease_row import wait_marked
from faults import slow_proxy, write_stall
from members.sidecars import wait_for

pytestmark = pytest.mark.ci
MEMBERS, TTL_S = 21, 5
AT_REST = 132  # their statements in a second, on an idle machine
LOGINS_MAX = 0.25  # of one member in a second


class SlowNodes:
    """A slow proxy before each node, on the first host."""

    def __init__(self, lab):
        self.process = subprocess.Popen(
            [*lab.nodes[0].inside(), sys.executable, slow_proxy.__file__, *(n.socket for n in lab.nodes)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.endpoints = [f"127.0.0.1:{port}" for port in self.process.stdout.readline().split()]
        self.counts, self.since = (0, 0), time.monotonic()

    def limit(self, per_second=float("inf")):
        """From now on all nodes together answer so many statements in a second. Returns the statements and
        the logins per second since the last call."""
        print(len(self.endpoints) / per_second, file=self.process.stdin, flush=True)
        before, self.counts = self.counts, [int(count) for count in self.process.stdout.readline().split()]
        began, self.since = self.since, time.monotonic()
        return [(b - a) / (self.since - began) for a, b in zip(before, self.counts)]


@pytest.fixture
def slow_nodes(lab, group):
    nodes = SlowNodes(lab)
    yield nodes
    nodes.limit()
    group.end()
    nodes.process.communicate(timeout=10)


def start_members(group, nodes, count, ttl_s=TTL_S):
    """Returns their statements per second at rest."""
    for i in range(count):
        member = group.add(1, name=f"m{i:02}", ttl=f"{ttl_s}s", check_interval="5s")
        member.endpoints = nodes.endpoints[i % 3 :] + nodes.endpoints[: i % 3]
        member.derived_times, member.trace, member.ignore_stalls = True, None, True
    group.init()
    group.members[0].start()
    wait_for("a leader", lambda: group.members[0].role() == "leader", 20)
    for member in group.members[1:]:
        member.start()
        time.sleep(0.05)
    wait_marked(group)
    wait_for("the ranks", lambda: group.members[-1].status().get("rank", 0) >= count - 2, 10)
    nodes.limit()
    time.sleep(2)
    return nodes.limit()[0]


@pytest.mark.slice
def test_failover_comes_on_overloaded_nodes(group, slow_nodes):
    """The nodes answer half of what the members send at rest. The next two members have claimed before."""
    at_rest = start_members(group, slow_nodes, MEMBERS)
    for member in reversed(group.members[:3]):
        member.node.query("CALL galera_lease.switchover(%s, %s, 'x')", (group.lease, member.name))
        wait_for(f"the move to {member.name}", lambda m=member: m.role() == "leader", 20)
    wait_marked(group)
    slow_nodes.limit()
    leader = group.leader()
    slow_nodes.limit(AT_REST / 2)
    time.sleep(TTL_S / 2)
    leader.kill()
    time.sleep(1)
    wait_for("the next leader", group.leader, 4 * TTL_S, strict=True)
    statements, logins = slow_nodes.limit()
    print(f"{at_rest:.0f} statements a second at rest, then {statements:.0f}, and {logins:.1f} logins")
    assert statements <= at_rest and logins <= LOGINS_MAX * MEMBERS


@pytest.mark.slice
def test_logins_stay_rare_while_statements_time_out(group, slow_nodes):
    """The nodes answer an eighth. No member can lead through that, but one does soon after it."""
    at_rest = start_members(group, slow_nodes, MEMBERS)
    slow_nodes.limit(AT_REST / 8)
    time.sleep(4 * TTL_S)
    statements, logins = slow_nodes.limit()
    print(f"{at_rest:.0f} statements a second at rest, then {statements:.0f}, and {logins:.1f} logins")
    assert statements <= at_rest and logins <= LOGINS_MAX * MEMBERS
    group.wait_leader(4 * TTL_S)


@pytest.mark.slice
def test_statements_stay_bounded_in_stall(group, lab, slow_nodes):
    """Reads are quick, so nothing slows down the queries of a member that waits for its lane."""
    at_rest = start_members(group, slow_nodes, 6, ttl_s=10)
    with write_stall.Ddl(lab, 30) as stall:
        slow_nodes.limit()
        time.sleep(stall.left_s() - 1)
        statements, logins = slow_nodes.limit()
    print(f"{at_rest:.0f} statements a second at rest, then {statements:.0f}, and {logins:.1f} logins")
    assert statements <= 3 * at_rest and logins <= LOGINS_MAX * 6
