"""R15: faults during a write stall. The observer of the `group` fixture rules out an overlap."""

import contextlib
import os
import signal
import time

import pytest

from cluster.lab import NO_UUID
from database.lease_row import wait_marked, wait_renewals
from faults import write_stall
from faults.db_faults import port_blocked
from members.sidecars import wait_for
from members.stall_steps import TTL, assert_recovers, assert_undisturbed, start_members
from observers.observer import spans, wait_stopped

pytestmark = pytest.mark.ci


@pytest.fixture
def leader(group):
    member = start_members(group)
    wait_marked(group)
    return member


@contextlib.contextmanager
def pulsing(group, kind=write_stall.Ddl, node=None, more_s=TTL + 2):
    """Enters when the last renewal has run out, so that only pulses keep the controller running."""
    stall = kind(group.lab, TTL + more_s, node).start()
    try:
        time.sleep(TTL)
        assert not stall.commits()
        assert group.observer.watched, "the controller has stopped before the fault"
        yield stall
    finally:
        stall.finish(prove=False)


def test_lease_fails_over_when_blocked_node_is_cut_off(group, leader):
    """The cut ends the stall for the others. They take over while the leader's node still reports Primary."""
    with pulsing(group, write_stall.FlowControl, leader.node):
        leader.node.cut()
        wait_stopped(group, TTL)
        assert_recovers(group)
        assert group.leader() is not leader


@pytest.mark.slice
@pytest.mark.parametrize(
    "index, kind",
    [(1, "ddl"), (1, "lagging-ddl"), (2, "ddl")],
    ids=["leader-ddl", "leader-lagging-ddl", "follower-ddl"],
)
def test_controller_stops_when_host_is_cut_off(group, leader, lab, kind, index):
    with pulsing(group, write_stall.KINDS[kind]):
        lab.nodes[index - 1].cut()
        wait_stopped(group, TTL)
    assert_recovers(group)


@pytest.mark.slice
def test_lease_recovers_when_lagging_node_is_cut_off(group, leader, lab):
    """The third node commits until flow control stops it. So the leader may renew there, or stop."""
    with pulsing(group, write_stall.LaggingDdl):
        lab.nodes[1].cut()
    wait_renewals(group)
    wait_for("a controller", lambda: group.leader() and group.observer.watched, 3 * TTL)


@pytest.mark.slice
def test_controller_stops_when_pulses_miss_a_node(group, leader, lab):
    """The view stays. The member on that node sees no pulse, and its claim waits for the stall's end."""
    with contextlib.ExitStack() as stack, pulsing(group):
        stack.enter_context(port_blocked(lab.nodes[1], 3306))
        wait_stopped(group, TTL)
    assert_recovers(group)


@pytest.mark.slice
@pytest.mark.parametrize("fault", ["kill", "kill-and-restart", "freeze", "terminate"])
def test_controller_stops_when_sidecar_fails(group, leader, fault):
    with pulsing(group):
        leader.signal({"freeze": signal.SIGSTOP, "terminate": signal.SIGTERM}.get(fault, signal.SIGKILL))
        if fault == "kill-and-restart":
            leader.process.wait()
            leader.start()
        wait_stopped(group, TTL)
    assert_recovers(group)


@pytest.mark.slice
def test_leader_stays_when_follower_restarts(group, leader):
    with pulsing(group, more_s=2 * TTL):
        group.members[1].kill()
        group.members[1].start()
    assert_undisturbed(group)


@pytest.mark.slice
def test_leadership_ends_when_controller_crashes(group, leader):
    with pulsing(group):
        os.kill(spans(group)[0][1], signal.SIGKILL)
        wait_for("the end of its role", lambda: leader.role() != "leader", TTL, strict=True)
    assert_recovers(group)


@pytest.mark.slice
@pytest.mark.parametrize("index", [1, 2], ids=["leader", "follower"])
def test_controller_stops_when_node_restarts(group, leader, lab, index):
    node = lab.nodes[index - 1]
    with pulsing(group):
        node.kill()
        node.start()
        wait_stopped(group, TTL)
    lab.wait_complete()
    assert_recovers(group)


@pytest.mark.slice
def test_lease_recovers_when_node_joins(group, leader, lab):
    """The joiner gets no pulses. The leader may stop or go on, depending on when it sees the new view."""
    joiner = lab.nodes[2]
    joiner.stop()
    wait_renewals(group, 15)  # the leader takes a node list once a ttl
    with pulsing(group, write_stall.LaggingDdl, lab.nodes[1], more_s=3 * TTL):
        joiner.start()
    lab.wait_complete()
    wait_renewals(group)
    wait_for("a controller", lambda: group.leader() and group.observer.watched, 3 * TTL)


@pytest.mark.slice
def test_controller_stops_when_quorum_is_lost(group, leader, lab):
    with pulsing(group):
        for node in lab.nodes[1:]:
            node.cut()
        wait_stopped(group, TTL)
    time.sleep(TTL)
    assert len(spans(group)) == 1
    lab.repair()
    assert_recovers(group)


@pytest.mark.slice
def test_controller_stops_when_replication_is_cut(group, leader, lab):
    """Only replication is cut. A blocked node reports that when its block ends."""
    with contextlib.ExitStack() as stack:
        with pulsing(group) as stall:
            for node in lab.nodes:
                stack.enter_context(port_blocked(node, 4567))
            wait_stopped(group, stall.left_s() + TTL)
        assert len(spans(group)) == 1
    lab.repair()
    assert_recovers(group)


def crash_all_nodes(group):
    with pulsing(group):
        for node in group.lab.nodes:
            node.signal(signal.SIGSTOP)
        for node in group.lab.nodes:
            node.kill()
        wait_stopped(group, TTL)
    assert all(NO_UUID in (node.dir / "data/grastate.dat").read_text() for node in group.lab.nodes)


@pytest.mark.slice
def test_lease_recovers_when_crashed_cluster_keeps_uuid(group, leader, lab):
    crash_all_nodes(group)
    lab.start_cluster()
    lab.wait_min_uptime()
    assert_recovers(group)


@pytest.mark.slice
def test_no_member_leads_on_cluster_without_uuid(group, leader, lab):
    """No member leads on nodes whose data may differ. The printed remedy helps."""
    cause, remedy = "this cluster has no uuid", "Remove their grastate.dat"
    crash_all_nodes(group)
    for node in lab.nodes:
        node.start(position=node.position()[1])
    lab.wait_complete()
    try:
        wait_for("its reason", lambda: cause in leader.status()["why_not_leader"], 2 * TTL)
        checked = leader.cli("check", inside=True)
        assert checked.returncode == 2 and cause in checked.stdout and remedy in checked.stdout
        for options in (), ("--accept-cluster",):
            refused = leader.cli("init", "--socket", str(leader.node.socket), *options)
            assert refused.returncode == 1 and cause in refused.stderr and remedy in refused.stderr
        assert len(spans(group)) == 1
    finally:
        for node in lab.nodes:
            node.stop()
            (node.dir / "data/grastate.dat").unlink()
        for node in lab.nodes:
            node.start(bootstrap=node is lab.nodes[0])
            node.wait_synced()
        accepted = leader.cli("init", "--socket", str(leader.node.socket), "--accept-cluster")
    assert accepted.returncode == 0, accepted.stderr
    lab.wait_min_uptime()
    assert_recovers(group)
