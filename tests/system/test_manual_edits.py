"""Manual changes to the schema, rows and versions, with and without a leader."""

import re
import time

import pytest

from faults.db_faults import kill_sessions
from members.sidecars import boottime_ns, wait_for
from observers.expected_events import (
    LEADS,
    MISSES_DEADLINE,
    SIDECAR_DIES,
    THEN_EXPIRES,
    THEN_HANDS_OVER,
    UNDISTURBED,
    expect_events,
    expect_events_by_case,
)
from observers.observer import spans, wait_stopped, wait_watched

TTL = 6.0


@pytest.mark.slice
@expect_events(MISSES_DEADLINE + "; * acquired free 2; * promoting free 2")
def test_controller_stops_when_schema_is_dropped(running_group, lab):
    leader = running_group.leader()
    wait_watched(running_group)
    lab.nodes[0].query("DROP DATABASE galera_lease")
    wait_stopped(running_group, TTL)
    assert all(m.process.poll() is None for m in running_group.members)
    time.sleep(TTL)
    assert running_group.leader() is None
    assert leader.cli("init", "--socket", str(lab.nodes[0].socket)).returncode == 0
    running_group.wait_leader(30)
    wait_for("the next controller", lambda: len(spans(running_group)) == 2, 10)


@expect_events(UNDISTURBED)
def test_sidecar_exits_on_unknown_schema_version(group, set_schema_version):
    """Waiting cannot fix this, so the sidecar prints one line and exits with the code for a bad
    configuration."""
    member = group.add(1)
    group.init()
    set_schema_version(99)
    group.start()
    assert member.process.wait(10) == 2
    (line,) = re.findall("level=error .*", member.log_text())
    assert (
        "event=schema " in line
        and "the database's schema has version 99, this program knows 1" in line
        and "this sidecar ends" in line
    )
    assert spans(group) == []
    set_schema_version(1)
    member.start()
    group.wait_leader(10)


@pytest.mark.slice
@expect_events(LEADS + "; L demoting deadline 1; * acquired * 2; * promoting * 2")
def test_controller_stops_on_unknown_schema_version(group, lab, set_schema_version):
    """Open connections keep working. Running sidecars refuse to use new connections, but do not exit."""
    for index in (1, 2):
        group.add(index)
    group.init().start()
    leader = group.wait_leader(10)
    wait_watched(group)
    set_schema_version(99)
    kill_sessions(lab.nodes)
    wait_stopped(group, TTL + 1)
    for m in group.members:
        wait_for("its report", lambda m=m: "schema has version 99" in m.status().get("last_error", ""), 5)
    time.sleep(TTL)
    assert group.leader() is None and all(m.process.poll() is None for m in group.members)
    assert "reason=deadline" in leader.log_text()
    set_schema_version(1)
    group.wait_leader(30)
    wait_for("the next controller", lambda: len(spans(group)) == 2, 10)


def run_init(group):
    assert group.members[1].cli("init", "--socket", str(group.lab.nodes[1].socket)).returncode == 0


def release_by_hand(group):
    """Even an absurd ttl is respected, because a holder may rely on it. An operator must confirm that the
    holder is gone."""
    time.sleep(TTL)
    assert group.leader() is None and "silent for" in group.members[1].status()["why_not_leader"]
    assert float(group.members[1].status()["why_not_leader"].split(" in ")[-1].split()[0]) > 86000
    done = group.members[1].cli("release", "--i-stopped-it", "--reason", "its host is switched off")
    assert done.returncode == 0, done.stderr


# The edit made while no member leads, the follower's message, and the repair.
EDITS = {
    "row_deleted": (
        (
            "DELETE FROM galera_lease.epoch WHERE name = '{0}'",
            "DELETE FROM galera_lease.lease WHERE name = '{0}'",
        ),
        "does not exist",
        run_init,
    ),
    "row_edited": (
        (
            "UPDATE galera_lease.lease SET nonce = REPEAT('x', 16), claimed_nonce = 'xxxx', mark = NULL, "
            "counter = counter + 1 WHERE name = '{0}'",
        ),
        "silent for",
        None,
    ),
    "schema_dropped": (("DROP DATABASE galera_lease",), "doesn't exist", run_init),
    "epoch_lowered": (
        ("UPDATE galera_lease.lease SET epoch = 0, counter = counter - 1 WHERE name = '{0}'",),
        "silent for",
        None,
    ),
    "ttl_absurd": (
        ("UPDATE galera_lease.lease SET ttl_ms = 86400000 WHERE name = '{0}'",),
        "silent for",
        release_by_hand,
    ),
}


@pytest.mark.slice
@pytest.mark.parametrize("what", EDITS)
@expect_events_by_case(
    {
        "row_deleted": SIDECAR_DIES + "; O regression regression *; O acquired free 2; O promoting free 2",
        "row_edited": SIDECAR_DIES + THEN_EXPIRES,
        "schema_dropped": SIDECAR_DIES + "; O acquired free 2; O promoting free 2",
        "epoch_lowered": SIDECAR_DIES
        + "; O regression regression *; O acquired expired 2; O promoting expired 2",
        "ttl_absurd": SIDECAR_DIES + THEN_HANDS_OVER,
    }
)
def test_follower_takes_over_after_manual_edit(group, lab, what):
    statements, message, repair = EDITS[what]
    for index in (1, 2):
        group.add(index)
    group.init()
    group.members[0].start()
    group.wait_leader(10)
    follower = group.members[1].start()
    wait_for("a follower", lambda: follower.role() == "follower" and follower.status()["holder"] == "m1", 10)
    wait_for("its memory of epoch 1", lambda: follower.status().get("epoch", 0) >= 1, 10)
    group.members[0].kill()
    time.sleep(TTL / 3)
    edited = boottime_ns()
    for sql in statements:
        lab.nodes[0].query(sql.format(group.lease))
    wait_for(
        "its report",
        lambda: (
            message
            in "".join(
                [
                    follower.status().get("why_not_leader", ""),
                    follower.status().get("last_error", ""),
                    follower.log_text(),
                ]
            )
        ),
        10,
    )
    time.sleep(1)
    assert follower.process.poll() is None and follower.role() == "follower"
    if repair:
        repair(group)
    group.wait_leader(4 * TTL)
    wait_for("the next controller", lambda: len(spans(group)) == 2, 10)
    name, _, epoch, start, *_ = spans(group)[-1]
    assert name == "m2" and epoch > 1
    if what == "row_edited":
        assert (start - edited) / 1e9 >= TTL  # the writer of the row may rely on a lease from that moment
