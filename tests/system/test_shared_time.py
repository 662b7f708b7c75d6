"""The SQL views and the warnings are right although a database node or a member has a wrong wall clock."""

import json
import pathlib
import time

import pytest

from cluster.lab import BUILD
from cluster.topology import restarted
from faults.db_faults import applier_held, create_lock_target, global_variable
from members.check_report import CheckReport
from members.sidecars import wait_for, wait_value

pytestmark = pytest.mark.ci

HOUR_S = 3600


@pytest.fixture(params=[HOUR_S, pytest.param(-HOUR_S, marks=pytest.mark.slice)])
def skewed_node(request, group):
    """The third node's clock is an hour ahead, or behind."""
    node = group.lab.nodes[2]
    environment = {
        "LD_PRELOAD": str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
        "FAKETIME": f"{request.param:+}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0",
    }
    with restarted(node, environment=environment):
        assert abs(node.query("SELECT UNIX_TIMESTAMP()")[0][0] - time.time() - request.param) < 5
        yield node
        group.end()
        node.causal("DELETE FROM galera_lease.member")  # the shared time of later tests begins anew


def standings(group):
    """What the view says on each node."""
    sql = "SELECT name, standing FROM galera_lease.controllers WHERE lease = %s"
    return [dict(node.query(sql, (group.lease,))) for node in group.lab.nodes]


def stalls(node, group):
    return node.query("SELECT age_s FROM galera_lease.write_stalls WHERE lease = %s", (group.lease,))


def wait_standings(group, expected):
    wait_value(str(expected), lambda: standings(group), lambda seen: seen == 3 * [expected], 15)
    end = time.monotonic() + 4  # several heartbeats
    while time.monotonic() < end:
        assert standings(group) == 3 * [expected]
        assert not any(stalls(node, group) for node in group.lab.nodes)
        time.sleep(0.1)


def wait_leader_and_followers(group):
    leader = group.wait_leader(10)
    wait_standings(group, {m.name: "leader" if m is leader else "follower" for m in group.members})


@pytest.mark.slice
def test_views_agree_on_all_nodes(group, skewed_node):
    first = group.add(1)
    group.init().start().wait_leader(10)
    wait_standings(group, {"m1": "leader"})  # no member writes through the skewed node
    second, third = group.add(2).start(), group.add(3).start()
    wait_standings(group, {"m1": "leader", "m2": "follower", "m3": "follower"})
    third.kill()
    wait_standings(group, {"m1": "leader", "m2": "follower", "m3": "not seen"})
    second.kill()
    first.kill()
    wait_standings(group, dict.fromkeys(["m1", "m2", "m3"], "not seen"))


@pytest.mark.slice
def test_view_shows_a_stall_on_the_skewed_node(group, skewed_node):
    create_lock_target(skewed_node)
    group.add(1).ignore_stalls = True
    group.init().start().wait_leader(10)
    wait_standings(group, {"m1": "leader"})
    with applier_held(group.lab, skewed_node.index):
        assert wait_for("the stall", lambda: stalls(skewed_node, group), 10)[0][0] < 15


@pytest.mark.slice
def test_move_to_another_node_does_not_shift_the_time(group, skewed_node):
    members = [group.add(index) for index in (1, 3)]
    group.init().start()
    wait_leader_and_followers(group)
    sql = "SELECT now FROM galera_lease.shared_clock"
    before = skewed_node.query(sql)[0][0]
    for member in members:
        with global_variable(member.node, "wsrep_reject_queries", "ALL"):
            time.sleep(3)
    assert 5 < (skewed_node.query(sql)[0][0] - before).total_seconds() < 60


@pytest.mark.slice
def test_step_down_finds_a_new_member(group, skewed_node):
    leader = group.add(3)
    group.init().start().wait_leader(10)
    wait_standings(group, {"m3": "leader"})
    successor = group.add(1).start()
    sql = "SELECT name FROM galera_lease.member WHERE lease = %s AND name = 'm1' AND role = 'follower'"
    wait_for("its first heartbeat", lambda: skewed_node.query(sql, (group.lease,)), 10)
    assert leader.cli("step-down").returncode == 0
    assert group.wait_leader(10, other_than=leader) is successor


@pytest.mark.slice
def test_check_does_not_fail_at_once_without_a_leader(group, skewed_node):
    leader = group.add(1)
    group.init().start().wait_leader(10)
    idle = group.add(3, priority=0).start()
    wait_standings(group, {"m1": "leader", "m3": "follower"})
    assert leader.terminate() == 0
    wait_standings(group, {"m1": "ended", "m3": "follower"})
    report = CheckReport(idle, inside=True)
    assert report.has_finding("WARN", "members", "no member holds"), report.text


@pytest.mark.parametrize("seconds", [-24 * HOUR_S, pytest.param(24 * HOUR_S, marks=pytest.mark.slice)])
def test_crash_loop_is_found_with_a_wrong_host_clock(group, seconds):
    offset = group.dir / "offset"
    offset.write_text(str(seconds))
    member = group.add(1, restarts=5)
    member.environment = {
        "LD_PRELOAD": str(BUILD / "tests/lib/libwallclock.so"),
        "WALLCLOCK_OFFSET": str(offset),
    }
    member.command = "/bin/sleep 2"
    group.init().start()
    wait_for("the crash loop", lambda: json.loads(member.cli("list", "--json").stdout).get("crash_loop"), 40)


@pytest.mark.slice
def test_forget_member_revives_no_dead_member(running_group):
    """Its DELETE is the newest write to the member table, but no heartbeat."""
    group = running_group
    leader = group.leader()
    gone, *_ = (member for member in group.members if member is not leader)
    for member in sorted(group.members, key=lambda m: m is leader):
        member.kill()
    expected = {member.name: "not seen" for member in group.members}
    wait_standings(group, expected)
    leader.node.query("CALL galera_lease.forget_member(%s, %s, '')", (group.lease, gone.name))
    del expected[gone.name]
    assert standings(group)[leader.node.index - 1] == expected


@pytest.mark.slice
def test_row_from_the_future_hides_no_member(running_group):
    """A node once had a wrong clock. The member `old` has a sidecar that does not measure its offset."""
    node = running_group.lab.nodes[0]
    insert = (
        "REPLACE INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, role, seen_at) "
        "VALUES (%s, %s, '', 1, 1, 'follower', UTC_TIMESTAMP(3) + INTERVAL %s YEAR)"
    )
    try:
        node.query(insert, ("another-lease", "wrong", 1))
        node.query(insert, ("another-lease", "absurd", 7000))
        wait_leader_and_followers(running_group)
        node.query(insert, (running_group.lease, "old", 0))
        assert standings(running_group)[0]["old"] == "follower"
        for member in running_group.members:
            member.kill()
        with restarted(node):  # it forgets when it applied the last heartbeat
            wait_for("silence", lambda: set(standings(running_group)[0].values()) == {"not seen"}, 15)
    finally:
        running_group.end()
        node.causal("DELETE FROM galera_lease.member")  # the shared time of later tests begins anew
