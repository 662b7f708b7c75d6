"""step-down and switchover when no other member can lead, or one has only just led."""

import time

import pytest

from member_steps import published_priority, use_controller_command
from sidecars import wait_for

pytestmark = pytest.mark.deep


def start_leader(member):
    member.start()
    wait_for("its leadership", lambda: "Acting as leader." in member.cli("list").stdout, 10)
    wait_for("the controller", member.starts, 5)


@pytest.mark.parametrize("other", ["none", pytest.param("priority 0", marks=pytest.mark.full)])
def test_step_down_without_successor_warns_and_restarts(long_ttl_group, other):
    leader, standby = long_ttl_group.members
    start_leader(leader)
    if other != "none":
        standby.options["priority"] = 0
        standby.start()
        wait_for("its reason", lambda: "Its priority is 0" in published_priority(standby)[1], 10)
        sql = "SELECT 1 FROM galera_lease.member WHERE lease = %s AND name = 'm2' AND epoch_seen = 1"
        wait_for("its epoch", lambda: leader.node.causal(sql, (long_ttl_group.lease,)), 10)
    done = leader.cli("step-down")
    assert done.returncode == 0 and "m1 leads again with epoch 2" in done.stdout, done
    assert done.stderr.splitlines() == [
        "galera-lease: warning: no other member can lead now, so m1 restarts the controller",
        *["  m2: Its priority is 0: it never leads."] * (other != "none"),
    ]
    wait_for("the next controller", lambda: len(long_ttl_group.observer.spans()) == 2, 5)
    assert long_ttl_group.observer.longest_gap_s() < 4  # half a ttl is 10 s


@pytest.mark.full
def test_step_down_warns_if_controller_stays_stopped(group):
    member = group.add(1)
    program = use_controller_command(member)
    group.init()
    start_leader(member)
    program.unlink()
    wait_for("its priority 0", lambda: published_priority(member)[0] == 0, 5)
    done = member.cli("step-down", "--no-wait")
    assert done.returncode == 0 and "not even m1: the controller stays stopped" in done.stderr, done


@pytest.mark.full
def test_step_down_finds_new_standby(long_ttl_group):
    leader, standby = long_ttl_group.members
    leader.options["priority"] = 200
    start_leader(leader)
    standby.start()
    wait_for(
        "its heartbeat", lambda: published_priority(standby)[0] > 0 and leader.node.causal("SELECT 1"), 10
    )
    done = leader.cli("step-down")
    assert "m2 leads now" in done.stdout and done.stderr == "", done


@pytest.mark.full
def test_immediate_switchover_back_succeeds(group):
    """The first leader has not read the row for over a ttl. It sees the second one at its next poll."""
    first, second = group.add(1, poll="600ms"), group.add(2)
    group.init()
    start_leader(first)
    second.start()
    time.sleep(7)
    assert first.cli("switchover", "--to", "m2", "--no-wait").returncode == 0
    reasons = set()
    wait_for(
        "the second leader",
        lambda: reasons.add(published_priority(first)[1]) or second.role() == "leader",
        10,
    )
    assert not any("database has not answered" in reason for reason in reasons), reasons
    done = first.cli("switchover", "--to", "m1")
    assert done.returncode == 0 and "m1 leads now" in done.stdout, done
