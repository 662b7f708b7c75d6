"""Tests the notify and precheck hooks. Neither may disturb the lease."""

import os
import signal
import subprocess
import time

import pytest
from members.member_steps import write_script
from members.sidecars import wait_for


def receiver(member, name="notify"):
    return next((r for r in member.status().get("receivers", []) if r["name"] == name), {})


def read_notices(path):
    return [line.split("|") for line in path.read_text().splitlines()] if path.exists() else []


def test_notify_gets_roles_and_alarms_in_order(group):
    """The hook gets every role change without gaps, and an alarm."""
    log = group.dir / "notices"
    for i in (1, 2):
        m = group.add(i)
        m.options["notify"] = write_script(
            m.dir / "notify",
            f'echo "$GALERA_LEASE_MEMBER|$GALERA_LEASE_EVENT|$GALERA_LEASE_FROM|'
            f'$GALERA_LEASE_ROLE|$GALERA_LEASE_REASON|$GALERA_LEASE_EPOCH|$GALERA_LEASE_ALARM" >>{log}\n',
        )
    group.init().start()
    leader = group.wait_leader(15)
    other = next(m for m in group.members if m is not leader)
    wait_for(
        "the notice",
        lambda: any(notice[0] == leader.name and notice[3] == "leader" for notice in read_notices(log)),
        5,
    )
    role_notices = [
        notice for notice in read_notices(log) if notice[0] == leader.name and notice[1] == "role"
    ]
    assert [notice[2] for notice in role_notices] == ["boot"] + [notice[3] for notice in role_notices[:-1]]
    assert role_notices[-1][2:] == ["promoting", "leader", "free", "1", "0"]
    # A rogue controller on a follower raises an alarm. A booting member would stop it silently.
    wait_for("a follower", lambda: other.role() == "follower", 10)
    rogue = subprocess.Popen(
        ["sleep", "60"],
        env=os.environ
        | {
            "GALERA_LEASE_CONTROLLER": "1",
            "GALERA_LEASE_NAME": group.lease,
            "GALERA_LEASE_MEMBER": other.name,
        },
    )
    wait_for(
        "the alarm",
        lambda: (
            [notice[0] for notice in read_notices(log) if notice[1] == "rogue" and notice[6] == "1"]
            == [other.name]
        ),
        10,
    )
    rogue.wait(10)
    # The notices of the shutdown are delivered too.
    leader.terminate()
    wait_for(
        "its end",
        lambda: any(
            notice[0] == leader.name and notice[3] == "follower" and notice[4] == "shutdown"
            for notice in read_notices(log)
        ),
        5,
    )
    group.wait_leader(15, other_than=leader)


@pytest.mark.slice
def test_hung_notify_hook_does_not_affect_lease(group):
    for i in (1, 2):
        m = group.add(i)
        m.options |= {
            "notify_budget": "1h",
            "notify": write_script(m.dir / "notify", "trap '' TERM; sleep 600\n"),
        }
    group.init().start()
    leader = group.wait_leader(15)
    time.sleep(8)  # longer than the ttl
    assert group.leader() is leader and leader.status()["loop_stall_own_max_us"] < 300_000
    counts = receiver(leader)
    assert counts["delivered"] == 0 and counts["waiting"] == counts["put"] >= 3
    start = time.monotonic()
    assert leader.terminate() == 0  # the shutdown does not wait for the hook either
    assert time.monotonic() - start < 5
    group.wait_leader(15, other_than=leader)


def test_failed_notify_hook_is_counted(group):
    m = group.add(1)
    m.options |= {
        "notify_budget": "300ms",
        "notify": write_script(m.dir / "notify", '[ "$GALERA_LEASE_ROLE" = leader ] && exit 9\nsleep 600\n'),
    }
    group.init().start()
    group.wait_leader(15)
    wait_for(
        "the failure of all notices",
        lambda: receiver(m).get("failed", 0) == receiver(m).get("put", -1) >= 3,
        10,
    )
    assert "event=notice-lost" in m.log_text() and group.leader() is m


@pytest.mark.ci
def test_failed_precheck_prevents_election(group):
    """The precheck fails on the member with the highest priority. The member reports why, and leads once the
    precheck passes."""
    for i in (1, 2):
        group.add(i)
    first, second = group.members
    first.options |= {
        "priority": 500,
        "precheck": write_script(
            first.dir / "precheck", f'[ -e {first.dir}/ready ] || {{ echo "the disk is full"; exit 1; }}\n'
        ),
    }
    group.init()
    first.start()
    wait_for(
        "the failed precheck", lambda: "the disk is full" in first.status().get("why_not_leader", ""), 10
    )
    time.sleep(3)
    assert group.leader() is None
    second.start()
    assert group.wait_leader(15) is second
    comment = "Its precheck does not let it lead: the disk is full"
    wait_for("the list", lambda: comment in second.cli("list", "--long").stdout, 5)
    refused = second.cli("switchover", "--to", first.name, "--reason", "x")
    assert (
        refused.returncode == 1
        and "cannot take the lease now: Its precheck does not let it lead" in refused.stderr
    )
    (first.dir / "ready").touch()
    wait_for(
        "the passed precheck", lambda: "precheck" not in first.status().get("why_not_leader", "precheck"), 10
    )
    second.signal(signal.SIGTERM)
    assert group.wait_leader(15, other_than=second) is first
    # A failing precheck does not stop a leader.
    (first.dir / "ready").unlink()
    wait_for("the failed precheck", lambda: first.log_text().count("may_lead=no") >= 2, 10)
    time.sleep(2)
    assert group.leader() is first


def test_hung_precheck_prevents_election(group):
    first = group.add(1, precheck=write_script(group.dir / "hang", "sleep 600\n"))
    group.init().start()
    wait_for(
        "the failed precheck",
        lambda: "no answer within check_budget" in first.status().get("why_not_leader", ""),
        15,
    )
    assert group.leader() is None and first.status()["loop_stall_own_max_us"] < 300_000
    assert first.terminate() == 0
