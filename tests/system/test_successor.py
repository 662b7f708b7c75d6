"""step-down and switchover when no other member can lead, or one has only just led or booted."""

import time

import pytest

from members.member_steps import hook_script, published_priority, start_follower, use_controller_command
from members.sidecars import wait_for
from members.stall_steps import start_members

pytestmark = pytest.mark.ci


def start_leader(member):
    member.start()
    wait_for("its leadership", lambda: "Acting as leader." in member.cli("list").stdout, 10)
    wait_for("the controller", member.starts, 5)


@pytest.mark.parametrize("other", ["none", pytest.param("priority 0", marks=pytest.mark.slice)])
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


@pytest.mark.slice
def test_step_down_warns_if_controller_stays_stopped(group):
    member = group.add(1)
    program = use_controller_command(member)
    group.init()
    start_leader(member)
    program.unlink()
    wait_for("its priority 0", lambda: published_priority(member)[0] == 0, 5)
    done = member.cli("step-down", "--no-wait")
    assert done.returncode == 0 and "not even m1: the controller stays stopped" in done.stderr, done


@pytest.mark.slice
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


@pytest.mark.slice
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


def restart_node(member):
    member.node.stop()
    member.node.start()
    member.node.wait_synced()


def wait_watches(leader, member):
    sql = "SELECT 1 FROM galera_lease.member WHERE lease = %s AND name = %s AND reason_code = 'watches'"
    wait_for("its watch", lambda: leader.node.query(sql, (leader.group.lease, member.name)), 20)


@pytest.mark.slice
def test_switchover_waits_for_a_booted_target(group):
    """The others would take the lease a quarter of a ttl after its release."""
    leader, target = start_members(group, ttl="30s", poll="200ms", renew="1s"), group.members[2]
    target.terminate()
    restart_node(target)
    start_follower(target)
    wait_watches(leader, target)
    done = leader.cli("switchover", "--to", "m3", "--timeout", "60s", timeout=70)
    assert done.returncode == 0 and "m3 leads now with epoch 2" in done.stdout, done
    wait_for("the next controller", lambda: len(group.observer.spans()) == 2, 5)
    assert group.observer.longest_gap_s() < 5


@pytest.mark.slice
def test_switchover_is_refused_if_its_target_watches_for_a_whole_hold(group):
    leader, target = group.add(1), group.add(2)
    target.endpoints = [f"unix:{target.node.socket}"]
    start_members(group)
    assert leader.cli("hold", "--for", "10m", "--reason", "test").returncode == 0
    wait_for("a read of the hold", lambda: (target.status()["takeover_ms"] or 0) > 60_000, 10)
    restart_node(target)
    wait_watches(leader, target)
    done = leader.cli("switchover", "--to", "m2")
    assert done.returncode == 1 and "End any hold" in done.stdout, done
    assert "from=leader" not in leader.log_text(), "the controller was stopped"
    assert leader.cli("unhold").returncode == 0
    assert "m2 leads now with epoch 2" in leader.cli("switchover", "--to", "m2").stdout


@pytest.mark.slice
def test_switchover_ends_with_a_failed_start(group):
    leader, broken = group.add(1), group.add(2)
    broken.hook["promote"] = hook_script(broken, "promote", "exit 1\n")
    start_members(group)
    done = leader.cli("switchover", "--to", "m2")
    assert done.returncode == 1 and "start has failed on m2: the promote hook" in done.stderr, done


@pytest.mark.parametrize("verb", ["restart", "step-down", "start"])
def test_verb_ends_when_the_command_ends_at_once(group, verb):
    member = group.add(1, check_interval="5s")  # no check comes while the verb watches
    program = use_controller_command(member)
    group.init()
    start_leader(member)
    broken = member.dir / "broken"
    broken.write_text("#!/bin/sh\nsleep 0.1; exit 7\n")
    broken.chmod(0o755)
    broken.rename(program)
    if verb == "start":
        assert member.cli("stop", "--reason", "test").returncode == 0
    done = member.cli(verb)
    assert done.returncode == 1 and "leads" not in done.stdout, done
    assert "start has failed on m1: the controller ended: exit status 7" in done.stderr, done
