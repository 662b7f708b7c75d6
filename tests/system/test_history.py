"""After an incident, history, alarms and log must agree. Also tests the emergency release."""

import json
import os
import signal
import time

import pytest

from database.sql_session import Session
from members.sidecars import wait_for, wait_value
from observers.event_log import event_time
from observers.expected_events import (
    FINDS_TWIN,
    LEADS,
    MISSES_DEADLINE,
    THEN_HANDS_OVER,
    UNDISTURBED,
    expect_events,
    stop_sequences,
)
from observers.observer import wait_watched

pytestmark = [pytest.mark.any_server, pytest.mark.ci]

TTL = 6.0


def history(member):
    done = member.cli("history", "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def assert_in_order(events, *sequence):
    """The sequence's (member, what, part of the reason) occur in this order. Other events may come in
    between."""
    rest = iter(events)
    for member, what, reason in sequence:
        for e in rest:
            if (e["member"], e["what"]) == (member, what) and reason in e["reason"]:
                break
        else:
            raise AssertionError(
                f"{member}, {what}, {reason} is missing or out of order: "
                + "\n".join(
                    f"{e['at']} {e['member']} {e['epoch']} {e['what']}: {e['reason']} ({e['who']})"
                    for e in events
                )
            )


def edit_lease_row(group, sql):
    return group.lab.nodes[0].query(
        "UPDATE galera_lease.lease SET " + sql + " WHERE name = %s", (group.lease,)
    )


def alarms(group):
    return [
        what
        for (what,) in group.lab.nodes[0].causal(
            "SELECT what FROM galera_lease.alarms WHERE lease = %s", (group.lease,)
        )
    ]


@expect_events(UNDISTURBED)
def test_history_is_pruned_after_history_days(group):
    """The leader deletes older events, but keeps unacknowledged alarms."""
    member = group.add(1, history_days=7)
    group.init()
    node = group.lab.nodes[0]
    for what, days, alarm in (("old", 8, False), ("young", 6, False), ("old alarm", 8, True)):
        node.query(
            "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) VALUES (%s, 0, "
            "'m1', %s, UTC_TIMESTAMP() - INTERVAL %s DAY, %s)",
            (group.lease, what, days, alarm),
        )
    member.start()
    group.wait_leader(10)

    def remaining():
        return {
            what
            for (what,) in node.causal("SELECT what FROM galera_lease.event WHERE lease = %s", (group.lease,))
        }

    wait_for("the pruning", lambda: "old" not in remaining(), 5)
    assert {"young", "old alarm", "acquired"} <= remaining()


@expect_events(*stop_sequences("step-down"))
def test_history_records_step_down(running_group):
    leader = running_group.leader()
    assert leader.cli("step-down", "--reason", "new disk").returncode == 0
    other = running_group.wait_leader(10, other_than=leader)
    last = {(leader.name, "released"), (leader.name, "answered: step_down"), (other.name, "leading")}
    wait_for("the last events", lambda: last <= {(e["member"], e["what"]) for e in history(leader)}, 5)
    events = history(leader)
    assert_in_order(
        events,
        (leader.name, "acquired", "free"),
        (leader.name, "promoting", "free"),
        (leader.name, "leading", "free"),
        ("", "asked: step_down", "new disk"),
        (leader.name, "demoting", "step-down, asked by sidecar@"),
        (leader.name, "stopped", "step-down, asked by"),
        (leader.name, "released", "step-down"),
    )
    assert_in_order(
        events,
        (leader.name, "stopped", "step-down, asked by"),
        (leader.name, "answered: step_down", "done: the controller is stopped"),
    )
    # A fast successor takes the lease before the old leader's release is confirmed.
    assert_in_order(
        events,
        (leader.name, "leading", "free"),
        (other.name, "acquired", "free"),
        (other.name, "leading", "free"),
    )
    assert event_time(events, leader.name, "stopped", epoch=1) <= event_time(
        events, other.name, "acquired", epoch=2
    )
    assert [e["epoch"] for e in events if e["what"] == "leading"] == [1, 2]
    table = leader.cli("history", "--since", "1h").stdout
    assert table.startswith("AT") and "new disk" in table
    assert "free (it took the free lease)" in table
    assert {e["explanation"] for e in events if e["what"] == "leading"} == {"it took the free lease"}
    assert leader.cli("history", "--since", "soon").returncode == 2


@expect_events(
    *stop_sequences(
        "step-down",
        then=THEN_HANDS_OVER + "; O lost regression 2; O regression regression 2; "
        "O fenced regression *; O stopped regression *; * acquired expired 3; "
        "* promoting expired 3",
    )
)
def test_lowered_epoch_raises_lasting_alarm(running_group):
    """An epoch lowered by hand, as after a restore of an old copy."""
    leader = running_group.leader()
    assert leader.cli("step-down").returncode == 0
    second = running_group.wait_leader(10, other_than=leader)
    wait_for("the next controller", lambda: len(running_group.observer.spans()) == 2, 5)
    wait_for(
        "epoch 2 on all members",
        lambda: all(m.status().get("epoch", 0) >= 2 for m in running_group.members),
        10,
    )
    edit_lease_row(running_group, "epoch = 1, counter = counter - 1")
    wait_for("the controller's end", lambda: not running_group.observer.watched, 5)
    wait_for("the next leader", lambda: len(running_group.observer.spans()) == 3, 4 * TTL)
    assert running_group.observer.spans()[-1][2] == 3
    wait_for("the alarm", lambda: "regression" in alarms(running_group), 5)
    listed = wait_value("the list", lambda: second.cli("list").stdout, lambda out: "ALARM" in out, 5)
    assert "regression" in listed
    assert "galera-lease alarm ack" in listed
    assert "regression" in [a["what"] for a in json.loads(second.cli("list", "--json").stdout)["alarms"]]
    assert second.cli("alarm ack").returncode == 2
    # An event that is being written aborts an acknowledgement.
    wait_for("the last event", lambda: [e["what"] for e in history(second)].count("leading") == 3, 5)
    done = second.cli("alarm ack", "--reason", "restored from the backup of monday")
    assert done.returncode == 0 and "acknowledged" in done.stdout, done.stderr
    assert alarms(running_group) == [] and "ALARM" not in second.cli("list").stdout
    assert any(e["what"].startswith("ALARM: regression") for e in history(second))
    again = second.cli("alarm ack", "--reason", "x")
    assert again.returncode == 1 and "there is no open alarm" in again.stdout


@expect_events(
    LEADS + "; L no-row row-missing 1; L lost row-missing 1; L fenced row-missing *; "
    "L fence ordered 1; L stopped row-missing *; * acquired free *; * promoting free *"
)
def test_controller_stops_when_row_is_deleted(running_group):
    leader = running_group.leader()
    wait_watched(running_group)
    running_group.lab.nodes[0].query("DELETE FROM galera_lease.epoch WHERE name = %s", (running_group.lease,))
    running_group.lab.nodes[0].query("DELETE FROM galera_lease.lease WHERE name = %s", (running_group.lease,))
    wait_for("the controller's end", lambda: not running_group.observer.watched, 5)
    wait_for("the alarm", lambda: "no-row" in alarms(running_group), 5)
    wait_for("the reason", lambda: "does not exist" in leader.status().get("why_not_leader", ""), 5)
    assert leader.cli("list").returncode == 3
    assert leader.cli("init", "--socket", str(running_group.lab.nodes[0].socket)).returncode == 0
    wait_for("the next leader", lambda: len(running_group.observer.spans()) == 2, 4 * TTL)
    # Above every remembered epoch. If this cluster has ever loaded a dump, init raises it further.
    assert running_group.observer.spans()[-1][2] > 1


@expect_events(UNDISTURBED)
def test_edited_ttl_is_overwritten(running_group):
    leader = running_group.leader()
    edit_lease_row(running_group, "ttl_ms = 3600000")
    wait_for(
        "the leader's own ttl",
        lambda: (
            running_group.lab.nodes[0].query(
                "SELECT ttl_ms FROM galera_lease.lease WHERE name = %s", (running_group.lease,)
            )
            == ((TTL * 1000,),)
        ),
        5,
    )
    wait_for("its controller", running_group.observer.spans, 5)
    assert running_group.leader() is leader and len(running_group.observer.spans()) == 1


@expect_events(FINDS_TWIN + "; * acquired expired 2; * promoting expired 2")
def test_edited_counter_counts_as_twin(running_group):
    wait_watched(running_group)
    edit_lease_row(running_group, "counter = counter + 1000")
    wait_for("the controller's end", lambda: not running_group.observer.watched, 5)
    wait_for("the next leader", lambda: len(running_group.observer.spans()) == 2, 4 * TTL)
    wait_for("the alarm", lambda: "lost" in alarms(running_group), 5)


@expect_events(LEADS + "; L hold hold 1" + THEN_HANDS_OVER)
def test_release_frees_lease_of_dead_host(running_group):
    """The leader's host dies during a long hold. Only an operator can confirm the stop."""
    leader = running_group.leader()
    assert leader.cli("hold", "--for", "10m", "--reason", "long upgrade").returncode == 0
    other = next(m for m in running_group.members if m is not leader)
    refused = other.cli("release", "--i-stopped-it", "--reason", "too early")
    assert refused.returncode == 1 and "its sidecar is alive" in refused.stderr
    assert other.cli("release", "--reason", "x").returncode == 2
    guardian = leader.guardian()
    leader.signal(signal.SIGSTOP)
    os.kill(guardian, signal.SIGKILL)
    leader.kill()
    for _, pid, _, _, _ in running_group.observer.spans():
        os.kill(pid, signal.SIGKILL)
    time.sleep(1.5 * TTL)  # longer than the ttl without a hold
    assert running_group.leader() is None
    done = other.cli("release", "--i-stopped-it", "--reason", "the host is switched off")
    assert done.returncode == 0 and "is released" in done.stdout, done.stderr
    running_group.wait_leader(5, other_than=leader)
    wait_for("its controller", lambda: len(running_group.observer.spans()) == 2, 5)
    assert_in_order(history(other), ("", "asked: release", "switched off"), ("", "answered: release", "done"))


@pytest.mark.parametrize("last_role", ["leader", "follower", "demoting"])
@expect_events(UNDISTURBED)
def test_release_refuses_leader_without_heartbeat(group, last_role):
    """The member table shows the leader as gone, or in its earlier role. The lease row shows that it is
    alive."""
    leader = group.add(1)
    group.init().start().wait_leader(10)
    node = group.lab.nodes[0]
    node.query(
        "CREATE TRIGGER galera_lease.silenced BEFORE UPDATE ON galera_lease.member FOR EACH ROW "
        f"IF NEW.lease = '{group.lease}' AND NEW.heartbeat <> OLD.heartbeat "
        "THEN SIGNAL SQLSTATE '45000'; END IF"
    )
    try:
        node.query("UPDATE galera_lease.member SET role = %s WHERE lease = %s", (last_role, group.lease))
        silent = "SELECT 1 FROM galera_lease.controllers WHERE lease = %s AND seen_s > 4"
        wait_for("its silence", lambda: node.query(silent, (group.lease,)), 15)
        listed = leader.cli("list", "--long").stdout
        assert ("Acting as leader" if last_role == "leader" else "Not seen") in listed, listed
        refused = leader.cli("release", "--i-stopped-it", "--reason", "it looks gone")
        assert refused.returncode == 1 and "renewed the lease just now" in refused.stderr, (
            refused.stdout + refused.stderr
        )
        short = leader.cli("release", "--i-stopped-it", "--reason", "it looks gone", "--timeout", "1s")
        assert short.returncode == 2 and "give --timeout 1700ms or more" in short.stderr, short.stderr
    finally:
        node.query("DROP TRIGGER galera_lease.silenced")
    assert leader.role() == "leader" and len(group.observer.spans()) == 1


@expect_events(MISSES_DEADLINE)
def test_history_is_flushed_at_exit_after_outage(group):
    """No node takes writes until the leader has stopped. Then writes work again, and the sidecar gets
    SIGTERM at once. At that moment its unsent events are waiting for a retry."""
    leader = group.add(1)
    group.init().start()
    group.wait_leader(10)
    nodes = [node.connect() for node in group.lab.nodes]

    def read_only(value):
        for admin in nodes:
            with admin.cursor() as cursor:
                cursor.execute(f"SET GLOBAL read_only = {value}")

    try:
        read_only(1)
        wait_for(
            "the stop",
            lambda: (
                "event=stopped lease=%s member=%s reason=deadline" % (group.lease, leader.name)
                in leader.log_text()
            ),
            10,
        )
        time.sleep(1.1)  # at least one more try has failed
    finally:
        read_only(0)
    started = time.monotonic()
    assert leader.terminate() == 0
    assert time.monotonic() - started < 2 + 2  # 2 s extra for a busy machine
    assert_in_order(
        history(leader), (leader.name, "demoting", "deadline"), (leader.name, "stopped", "deadline")
    )
    assert "event=history " not in leader.log_text()


@pytest.mark.ci
@expect_events(UNDISTURBED + "; L released shutdown 1")
def test_ending_leader_waits_for_the_events_of_its_handover(group):
    """The events commit late, as when many leases move at once."""
    leader = group.add(1)
    group.init().start()
    group.wait_leader(10)
    wait_for("the history", lambda: "leading" in leader.cli("history").stdout, 10)
    lockers = [Session(node) for node in group.lab.nodes]
    try:
        for locker in lockers:
            locker("LOCK TABLES galera_lease.event WRITE")
        leader.process.terminate()
        wait_for("the release", lambda: "event=released " in leader.log_text(), 10)
        time.sleep(1.5)  # longer than any other ending sidecar waits
    finally:
        for locker in lockers:
            locker.connection.close()
    assert leader.process.wait(30) == 0
    assert_in_order(history(leader), (leader.name, "released", "shutdown"))
