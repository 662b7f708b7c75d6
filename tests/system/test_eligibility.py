"""A temporary problem of a member's host or node must not exclude the member for long, or delay the
others."""

import shutil
import time

import pytest
from faults.db_faults import applier_held, create_lock_target, global_variable
from members.member_steps import hook_script
from members.sidecars import wait_for
from observers.expected_events import LEADS, UNDISTURBED, expect_events, stop_sequences

TTL = 6.0

pytestmark = pytest.mark.ci


def status_mtime(member):
    return (member.run / "status.json").stat().st_mtime_ns if member.status() else None


def wait_member_reads(member, count):
    """Waits until the member has read the member table COUNT times. It writes its status after each read."""
    for _ in range(count):
        before = status_mtime(member)
        wait_for(
            "another read of the members",
            lambda before=before: status_mtime(member) not in (None, before),
            10,
        )


def heartbeat(node, member):
    rows = node.query(
        "SELECT HEX(incarnation), heartbeat FROM galera_lease.member WHERE lease = %s AND name = %s",
        (member.group.lease, member.name),
    )
    return rows[0] if rows else (None, 0)


@pytest.mark.slice
@expect_events(UNDISTURBED)
def test_own_old_heartbeats_are_not_a_duplicate(group, lab):
    """The member's row changes while the node catches up. These are its own old heartbeats, not another
    sidecar with its name."""
    leader, member = group.add(3), group.add(1)
    group.init()
    leader.start()
    group.wait_leader(10)
    member.start()
    create_lock_target(lab.nodes[0])
    lagging = lab.nodes[1]
    wait_for("its heartbeat everywhere", lambda: heartbeat(lagging, member)[1] > 0, 10)
    with global_variable(lagging, "wsrep_desync", 1):
        with applier_held(lab, lagging.index):
            incarnation, seen = heartbeat(lagging, member)
            wait_for(
                "heartbeats that are not applied there",
                lambda: heartbeat(member.node, member)[1] > seen + 3,
                20,
            )
            guardian = member.guardian()
            member.kill()
            wait_for(
                "the end of its guardian", lambda: guardian not in [pid for pid, _ in group.leftovers()], 10
            )
            shutil.rmtree(member.run)  # as a reboot leaves it
            member.endpoints = [f"unix:{lagging.socket}"] + [
                f"{n.address}:3306" for n in lab.nodes if n is not lagging
            ]
            member.start()
            wait_for("a follower", lambda: member.role() == "follower", 10)
            wait_member_reads(member, 2)
            assert heartbeat(lagging, member) == (incarnation, seen)
        wait_for("its own heartbeat", lambda: heartbeat(lagging, member)[0] not in (None, incarnation), 20)
    wait_member_reads(member, 3)
    assert member.process.poll() is None and member.role() == "follower", member.log_text()


ENDPOINT_DOWN_REASON = "The database node that its controller uses does not answer: "


@expect_events(*stop_sequences("step-down"))
def test_member_is_not_elected_without_controller_endpoint(group):
    """Otherwise the member would hold the lease for a ttl and start nothing, while another member could
    act."""
    group.add(2)
    group.add(3)
    group.init().start()
    leader = group.wait_leader(10)
    first = group.add(1, priority=200).start()
    wait_for(
        "a follower that may lead",
        lambda: first.status().get("why_not_leader") == "Another member holds the lease.",
        10,
    )
    with global_variable(first.node, "wsrep_reject_queries", "ALL"):
        wait_for("its report", lambda: ENDPOINT_DOWN_REASON in first.status().get("why_not_leader", ""), 5)
        wait_for("the reason in the list", lambda: ENDPOINT_DOWN_REASON in leader.cli("list").stdout, 5)
        refused = leader.cli("switchover", "--to", first.name)
        assert refused.returncode == 1 and ENDPOINT_DOWN_REASON in refused.stderr, refused.stderr
        assert leader.cli("step-down").returncode == 0
        assert group.wait_leader(10, other_than=leader) is not first
        wait_for("the next controller", lambda: len(group.observer.spans()) == 2, 5)
        assert group.observer.longest_gap_s() < TTL / 2
    wait_for("its return", lambda: first.status()["why_not_leader"] == "Another member holds the lease.", 5)
    assert first.log_text().count("event=reach ") == 2  # once for each change


@expect_events(UNDISTURBED)
def test_election_waits_for_controller_endpoint(group):
    member = group.add(1)
    socket = group.dir / "own"
    member.endpoints = [f"unix:{socket}", f"unix:{member.node.socket}"]
    group.init().start()
    wait_for("its report", lambda: ENDPOINT_DOWN_REASON in member.status().get("why_not_leader", ""), 10)
    time.sleep(1)
    assert member.role() == "follower" and member.node.causal(
        "SELECT epoch FROM galera_lease.lease WHERE name = %s", (group.lease,)
    ) == ((0,),)
    assert (
        ENDPOINT_DOWN_REASON in member.cli("list").stdout
        and ENDPOINT_DOWN_REASON in member.cli("status").stdout
    )
    output = member.cli("check").stdout
    assert (
        f"this one says: {ENDPOINT_DOWN_REASON}" in output
        and "until it answers, this member is not eligible" in output
    ), output
    socket.symlink_to(member.node.socket)
    group.wait_leader(5)


@pytest.mark.slice
@expect_events(UNDISTURBED)
def test_switchover_to_dead_member_is_refused(running_group):
    """Otherwise the leader would stop its controller for a target that cannot start one."""
    leader = running_group.leader()
    dead, other = (m for m in running_group.members if m is not leader)
    dead.kill()
    wait_for("its silence", lambda: "Not seen since" in leader.cli("list").stdout, 15)
    time.sleep(TTL)  # the leader uses its own clock, and waits longer
    refused = other.cli("switchover", "--to", dead.name)
    assert (
        refused.returncode == 1 and f"refused: {dead.name} is not alive: last seen at 20" in refused.stdout
    ), refused.stdout + refused.stderr
    assert f"Alive and able to lead: {other.name}\n" in refused.stdout
    assert running_group.leader() is leader and len(running_group.observer.spans()) == 1


def start_leader_and_follower(group):
    first, second = group.members
    first.start()
    group.wait_leader(10)
    second.start()
    wait_for(
        "a follower that may lead",
        lambda: second.status().get("why_not_leader") == "Another member holds the lease.",
        10,
    )
    wait_for("the controller", group.observer.spans, 5)
    return first, second


@expect_events(
    LEADS + "; L demoting step-down 1; O acquired free 2; L acquired free 3; "
    "O acquired free 4; L acquired free 5"
)
def test_two_members_hand_over_without_delay(long_ttl_group):
    """Each member takes the lease at once, even the one that has just released it."""
    start_leader_and_follower(long_ttl_group)
    for count in range(2, 6):
        leader = long_ttl_group.wait_leader(10)
        assert leader.cli("step-down").returncode == 0
        wait_for("the next controller", lambda count=count: len(long_ttl_group.observer.spans()) == count, 20)
        long_ttl_group.wait_leader(10, other_than=leader)
    assert long_ttl_group.observer.longest_gap_s() < 4  # 0.2 s on an idle machine


@expect_events(
    LEADS + "; L demoting step-down 1; O acquired free 2; O demoting promote-failed 2; L acquired free 3"
)
def test_old_leader_returns_when_successor_fails(long_ttl_group):
    """The successor takes and releases the lease between two reads of the old leader. The old leader need not
    wait any longer."""
    for m in long_ttl_group.members:
        m.options["poll"] = "2s"
    broken = long_ttl_group.members[1]
    broken.hook["promote"] = hook_script(broken, "promote", "exit 1\n")
    first, _ = start_leader_and_follower(long_ttl_group)
    done = first.cli("step-down")
    assert done.returncode == 1 and "start has failed on m2" in done.stderr, done.stderr
    wait_for("its next controller", lambda: len(long_ttl_group.observer.spans()) == 2, 20)
    assert [span[2] for span in long_ttl_group.observer.spans()] == [
        1,
        3,
    ] and long_ttl_group.observer.longest_gap_s() < 7
