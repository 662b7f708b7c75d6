"""Who replaces a leader and how soon, and what the members report about that beforehand (R9, R11, R17)."""

import json
import os
import re
import signal
import time

import pytest

from faults.db_faults import global_variable, update_trigger
from members.member_http import HTTP_PORT, add_http_member, metrics, read_dashboard
from members.member_steps import hook_script, published_priority, start_follower, start_leader
from members.sidecars import boottime_ns, wait_for

pytestmark = pytest.mark.ci

TAKEOVER, LIMIT = "galera_lease_takeover_seconds", "galera_lease_failover_limit_seconds"


def failover_warnings(member):
    """What list, check and the dashboard say about a missing failover."""
    listed = json.loads(member.cli("list", "--json").stdout)["warnings"]
    found = [
        " ".join(w["text"] for w in warnings if w["code"] == "no-failover")
        for warnings in (listed, read_dashboard(member)["warnings"])
    ]
    checked = member.cli("check", inside=True).stdout  # outside, it waits 5 s while the back-off runs out
    return [*found, " ".join(re.findall("WARN  members: (no other.*)", checked))]


def published_takeover_s(member):
    sql = "SELECT takeover_s FROM galera_lease.controllers WHERE lease = %s AND name = %s"
    return next(iter(member.node.causal(sql, (member.group.lease, member.name))), (None,))[0]


def start_with_failed_promote(member):
    """Its first start fails, so it backs off for two ttl."""
    failed = member.dir / "failed"
    member.hook["promote"] = hook_script(
        member, "promote", f'mkdir {failed} 2>/dev/null && exit 1\nexec {member.hook["promote"]} "$@"\n'
    )
    member.start()
    wait_for("its back-off", lambda: (published_takeover_s(member) or 0) > 30, 10)


@pytest.mark.slice
def test_backoff_is_reported_and_switchover_ends_it(long_ttl_group):
    failed, leader = long_ttl_group.members
    for member in (failed, leader):
        member.options["http_listen"] = f"{member.node.address}:{HTTP_PORT}"
    start_with_failed_promote(failed)
    start_leader(leader)
    expected = "no other member is sure to take over from m2 within 24.5 s: m1 needs up to "
    wait_for("the warnings", lambda: all(w.startswith(expected) for w in failover_warnings(leader)), 5)
    listed = leader.cli("list").stdout
    assert re.search(r"That ends in [0-9.]+ s", listed) and "galera-lease switchover --to m1" in listed
    assert metrics(failed)[TAKEOVER] > metrics(failed)[LIMIT] == 24.5 and TAKEOVER not in metrics(leader)

    done = leader.cli("switchover", "--to", "m1")
    assert done.returncode == 0 and "m1 leads now" in done.stdout, done
    assert long_ttl_group.observer.longest_gap_s() < 4  # the others wait 5 s for the target
    wait_for("no warning", lambda: not any(failover_warnings(failed)), 10)
    wait_for("the usual time", lambda: float(published_takeover_s(leader) or 0) == 20.7, 10)
    wait_for("that time in its status", lambda: leader.status()["takeover_ms"] == 20700, 10)
    assert failed.status()["takeover_ms"] is None


@pytest.mark.slice
def test_switchover_ends_backoff_without_leader(long_ttl_group):
    member = long_ttl_group.members[0]
    start_with_failed_promote(member)
    asked = time.monotonic()
    done = member.cli("switchover", "--to", "m1")
    assert done.returncode == 0 and "m1 leads now" in done.stdout, done
    assert time.monotonic() - asked < 15  # the back-off had more than 30 s left


@pytest.mark.slice
def test_switchover_to_a_dead_member_without_leader_fails(long_ttl_group):
    member = long_ttl_group.members[0]
    start_with_failed_promote(member)
    member.kill()
    done = member.cli("switchover", "--to", "m1", "--timeout", "5s")
    assert done.returncode == 3 and "If its sidecar runs" in done.stdout, done
    assert "no new leader is seen" in done.stderr and "old controller" not in done.stderr


@pytest.mark.slice
def test_follower_that_may_not_lead_is_named(group):
    leader, follower = add_http_member(group, 1), group.add(2, priority=0)
    group.init()
    start_leader(leader)
    expected = "no other member could lead if m1 failed"
    wait_for("the warnings", lambda: failover_warnings(leader) == [f"{expected}: none is seen"] * 3, 10)
    start_follower(follower)
    expected += ". m2: Its priority is 0: it never leads."
    wait_for("its reason", lambda: failover_warnings(leader) == [expected] * 3, 10)
    assert published_takeover_s(follower) is None


def crash_when_outranked(leader):
    """A leader hands over only to a member that it knows to be alive. That takes two heartbeats."""
    wait_for("a live member that ranks higher", lambda: leader.status().get("rank") == 1, 10)
    os.kill(leader.starts()[-1][0], signal.SIGKILL)


def test_crash_during_backup_hands_over_at_once(group):
    leader, follower = group.add(1, restarts=3), group.add(2, priority=101)
    group.init()
    start_leader(leader)
    start_follower(follower)
    with leader.node.connect() as backup, backup.cursor() as cursor:
        cursor.execute("BACKUP STAGE START")
        cursor.execute("BACKUP STAGE BLOCK_COMMIT")
        wait_for("the leader to notice", lambda: "may_lead=no" in leader.log_text(), 20)
        crash_when_outranked(leader)
        wait_for("the next controller", follower.starts, 10)
    assert group.observer.longest_gap_s() < 3  # a restart in place would wait for a ttl of 6 s


@pytest.mark.slice
def test_crash_on_a_read_only_node_hands_over_at_once(group):
    leader, follower = group.add(1, restarts=3), group.add(2, priority=101)
    group.init()
    start_leader(leader)
    start_follower(follower)
    with global_variable(leader.node, "read_only", 1):
        wait_for("the leader to notice", lambda: published_priority(leader)[0] == 0, 20)
        crash_when_outranked(leader)
        wait_for("the next controller", follower.starts, 10)
    assert len(leader.starts()) == 1


@pytest.mark.slice
def test_first_candidate_replaces_lost_leader(group):
    """With a long poll, the reads of the two followers are far apart. Chance would pass once in 30 runs."""
    for index in (1, 2, 3):
        group.add(index, priority=100 + index, poll="1s")
    group.init().start()
    for _ in range(6):
        leader = group.wait_leader(20)
        followers = [m for m in group.members if m is not leader]
        wait_for("the ranks", lambda f=followers: [m.status().get("rank") for m in f] == [1, 0], 20)
        time.sleep(1)
        leader.signal(signal.SIGSTOP)
        lost = boottime_ns()
        assert group.wait_leader(20, other_than=leader) is followers[-1]
        assert followers[-1].status()["reason"] == "expired" and boottime_ns() - lost < 10.6e9
        leader.signal(signal.SIGCONT)
        wait_for("its return", lambda m=leader: m.role() == "follower", 20)


def test_takeover_time_is_listed_with_any_clock_offset(group):
    """With equal clocks the offset is about -1 ms. That must not be taken for a missing time."""
    leader, follower = group.add(1), group.add(2)
    group.init()
    start_leader(leader)
    start_follower(follower)
    row = "SELECT 1 FROM galera_lease.member WHERE lease = %s AND name = %s AND clock_offset_ms = -1"
    with update_trigger(group, "member", f"NEW.lease = '{group.lease}'", "SET NEW.clock_offset_ms = -1"):
        wait_for("its takeover time", lambda: published_takeover_s(follower), 10)
        wait_for("the offset", lambda: leader.node.query(row, (group.lease, follower.name)), 10)
        listed = json.loads(leader.cli("list", "--json").stdout)["members"]
    assert next(m["takeover_ms"] for m in listed if m["name"] == follower.name)
