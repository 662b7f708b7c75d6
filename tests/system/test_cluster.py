"""Faults of the Galera nodes and of the network."""

import json
import time

import pytest

from members.sidecars import boottime_ns, wait_for
from observers.event_log import event_time
from observers.expected_events import LEADS, MISSES_DEADLINE, THEN_EXPIRES, UNDISTURBED, expect_events

TTL = 6.0


@expect_events(UNDISTURBED)
def test_leader_stays_when_its_node_is_killed(running_group, lab):
    leader = running_group.leader()
    leader.node.kill()
    time.sleep(TTL)
    assert running_group.leader() is leader
    assert len(running_group.observer.spans()) == 1  # the controller was not restarted


@pytest.mark.slice
@expect_events(LEADS + "; L demoting shutdown 1")
def test_leader_stays_when_another_node_is_killed(running_group, lab):
    leader = running_group.leader()
    next(n for n in lab.nodes if n is not leader.node).kill()
    time.sleep(TTL)
    assert running_group.leader() is leader
    assert len(running_group.observer.spans()) == 1


@expect_events(LEADS + "; L demoting deadline 1" + THEN_EXPIRES)
def test_lease_fails_over_when_leader_is_cut_off(running_group, lab):
    leader = running_group.leader()
    cut = boottime_ns()
    leader.node.cut()
    other = running_group.wait_leader(20, other_than=leader)
    spans = wait_for(
        "the next controller",
        lambda: len(running_group.observer.spans()) > 1 and running_group.observer.spans(),
        5,
    )
    # ttl * (1 + epsilon) + poll + 0.3 s after the last renewal, plus a margin for a busy machine.
    assert (spans[1][3] - cut) / 1e9 < TTL * 1.01 + 0.15 + 0.3 + 2.0
    leader.node.heal()
    wait_for("the old leader to follow", lambda: leader.role() == "follower", 30)
    assert running_group.leader() is other
    # Events from the time without a database reach the history later, with their original times.

    def late_events():
        done = other.cli("history", "--json")  # refused while the view changes
        events = json.loads(done.stdout) if done.returncode == 0 else []
        during_cut = {
            e["what"]
            for e in events
            if e["member"] == leader.name and e["epoch"] == 1 and e["reason"] == "deadline"
        }
        return {"demoting", "stopped"} <= during_cut and events

    events = wait_for("its late events", late_events, 20)
    assert (
        event_time(events, leader.name, "demoting")
        <= event_time(events, leader.name, "stopped", epoch=1)
        <= event_time(events, other.name, "acquired")
    )


@pytest.mark.ci
@expect_events(MISSES_DEADLINE + "; * acquired * 2; * leading * *")
def test_lease_recovers_after_cluster_restart(running_group, lab):
    wait_for("the watch on its controller", lambda: running_group.observer.watched, 5)
    lab.flush_grant_tables()
    for node in lab.nodes:
        node.kill()
    wait_for("the controller's end", lambda: not running_group.observer.watched, TTL + 1, strict=True)
    lab.start_cluster()
    running_group.wait_leader(40)
    wait_for("the next controller", lambda: len(running_group.observer.spans()) >= 2, 15)
