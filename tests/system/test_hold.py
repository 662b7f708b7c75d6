"""Holds (R12), which lengthen the lease. Duplicate names (R10): the newer of two sidecars exits."""

import json
import re
import shutil
import signal
import time

import pytest

from database.lease_row import send_request, wait_outcome
from faults.db_faults import update_trigger
from faults.disks import change_boot_id, reset_host
from members.sidecars import Sidecar, wait_for
from observers.expected_events import LEADS, THEN_RESUMES, expect_events

pytestmark = pytest.mark.any_server

TTL = 6.0


def read_lease_row(group, node=None):
    return (node or group.lab.nodes[0]).causal(
        "SELECT state, holder, ttl_ms, hold_until IS NOT NULL, "
        "hold_reason FROM galera_lease.lease WHERE name = %s",
        (group.lease,),
    )[0]


@pytest.mark.slice
@expect_events(LEADS + "; L hold hold 1; L unhold hold 1")
def test_hold_survives_cluster_outage(running_group):
    """The database is down for more than two ttl. The controller is not even restarted."""
    leader = running_group.leader()
    done = leader.cli("hold", "--for", "110s", "--reason", "upgrade of the database")
    assert done.returncode == 0, done.stderr
    assert "done: the lease lasts for" in done.stdout
    state, holder, ttl_ms, until, reason = read_lease_row(running_group)
    assert (state, holder, until) == ("held", leader.name, 1)
    assert 105000 < ttl_ms <= 110000 and reason.endswith(": upgrade of the database")
    assert leader.status()["hold_left_ms"] > 100000
    assert re.search(r"^hold: +for 1[01]\d s more$", leader.cli("status").stdout, re.M)
    assert json.loads(leader.cli("list", "--json").stdout)["hold"]["reason"] == reason
    assert re.search(
        r"^Held until \d{4}-\S+ \S+ \(UTC\), .*upgrade of the database$", leader.cli("list").stdout, re.M
    )
    for node in running_group.lab.nodes:
        node.kill()
    time.sleep(2.5 * TTL)
    assert running_group.leader() is leader
    running_group.lab.start_cluster()
    wait_for("a renewal", lambda: read_lease_row(running_group)[2] < 110000 - 2500 * TTL, 15)
    assert leader.cli("unhold").returncode == 0
    state, holder, ttl_ms, until, reason = read_lease_row(running_group)
    assert (state, holder, ttl_ms, until, reason) == ("held", leader.name, TTL * 1000, 0, "")
    assert len(running_group.observer.spans()) == 1
    refused = leader.cli("unhold")
    assert refused.returncode == 1 and "there is no hold to end" in refused.stdout


@expect_events(LEADS + "; L hold hold 1; L fence sidecar-died 1; L hold hold 1" + THEN_RESUMES)
def test_hold_survives_sidecar_restart(running_group):
    leader = running_group.leader()
    assert leader.cli("hold", "--for", "60s", "--reason", "new sidecar").returncode == 0
    leader.kill()
    time.sleep(1)
    leader.start()
    wait_for("the resume", lambda: leader.role() == "leader", TTL)
    assert leader.status()["hold_left_ms"] > 40000, "the hold has ended with its sidecar"
    assert read_lease_row(running_group)[4].endswith(": new sidecar")


@pytest.mark.slice
@expect_events(LEADS + "; L hold hold 1; L demoting shutdown 1; L stopped shutdown 1" + THEN_RESUMES)
def test_hold_resumes_after_shutdown_without_database(two_member_group):
    """As in a reboot of the leader's host: the sidecar exits after one ttl. Its next start resumes the lease
    without waiting for the hold to end."""
    leader = two_member_group.leader()
    assert leader.cli("hold", "--for", "120s", "--reason", "upgrade of everything").returncode == 0
    for node in two_member_group.lab.nodes:
        node.kill()
    leader.signal(signal.SIGTERM)
    assert leader.process.wait(4 * TTL) == 0
    assert not two_member_group.observer.watched
    two_member_group.lab.start_cluster()
    leader.start()
    wait_for("the resume", lambda: leader.role() == "leader", 5 * TTL)
    assert leader.status()["epoch"] == 2 and leader.status()["hold_left_ms"] > 0
    assert {span[0] for span in two_member_group.observer.spans()} == {leader.name}


@pytest.mark.ci
@expect_events(LEADS + "; L hold hold 1; * released start *; * acquired free 2; * promoting free 2")
def test_lease_is_released_after_host_reset_in_hold(two_member_group):
    """Other hosts cannot know that the controller is dead, and would wait ten minutes. The reset host knows,
    and releases the lease."""
    leader = two_member_group.leader()
    assert leader.cli("hold", "--for", "600s", "--reason", "new kernel").returncode == 0
    reset_host(leader)
    leader.start()
    two_member_group.wait_leader(2 * TTL)
    assert "This host was restarted while it held the lease" in leader.log_text()
    assert read_lease_row(two_member_group)[2:4] == (TTL * 1000, 0)


@pytest.mark.ci
@expect_events(LEADS + "; L hold hold 1")
@pytest.mark.mariadb_only("several nodes")
def test_cloned_disk_does_not_release_held_lease(two_member_group):
    """The original is cut off and keeps leading, as the hold allows. The copy has the same name and state
    file, and sees no renewals. It must not release the lease."""
    leader = two_member_group.leader()
    assert leader.cli("hold", "--for", "600s", "--reason", "new switch").returncode == 0
    leader.node.cut()
    try:
        copy = Sidecar(
            two_member_group,
            next(
                n for n in two_member_group.lab.nodes if n not in [m.node for m in two_member_group.members]
            ),
            name=leader.name,
            directory="copy",
            cgroup="off",
        )
        # The lab's hosts share one kernel, so the shipped hook would find the original's controller.
        hook = copy.dir / "hook"
        hook.write_text('#!/bin/sh\n[ "$GALERA_LEASE_HOOK" != check ] || exit 3\n')
        hook.chmod(0o755)
        copy.hook = dict.fromkeys(copy.hook, str(hook))
        shutil.copytree(leader.state, copy.state)
        change_boot_id(copy.state / "state")
        two_member_group.members.append(copy.start())
        wait_for("the copy as a follower", lambda: copy.role() == "follower", 10)
        time.sleep(2 * TTL)
        assert (
            read_lease_row(two_member_group, copy.node)[:2] == ("held", leader.name)
            and leader.role() == "leader"
        )
    finally:
        leader.node.heal()


@expect_events(LEADS + "; L acquired free 2")
def test_status_gives_the_wait_after_a_restored_hold(group):
    """The row is from an earlier epoch, and has the ttl of a hold. The wait is that long."""
    member = group.add(1)
    group.init().start().wait_leader(10)
    assert member.terminate() == 0
    member.start()
    wait_for("the second start", lambda: len(member.starts()) == 2, 15)
    assert member.terminate() == 0
    member.node.query_retry(
        "UPDATE galera_lease.lease SET epoch = 1, ttl_ms = 600000 WHERE name = %s", (group.lease,)
    )
    member.start()
    wait = re.compile(r"commits may have been lost.* It may be taken in ([\d.]+) s")
    found = wait_for("the wait in the status", lambda: wait.search(member.cli("status").stdout), 10)
    assert 550 < float(found[1]) <= 607


def assert_steps_down(group, leader):
    """A leader with an open request accepts no other request."""
    assert wait_outcome(group, send_request(group, "step_down(%s, %s)", "next request")).startswith("done: ")
    group.wait_leader(15, other_than=leader)


@expect_events(LEADS)
def test_unconfirmed_hold_is_refused(two_member_group):
    """No write with the hold succeeds, and the core does not report the hold's end. The next request must
    still be handled."""
    leader = two_member_group.leader()
    with update_trigger(
        two_member_group,
        "lease",
        f"NEW.name = '{two_member_group.lease}' AND NEW.hold_until IS NOT NULL",
        "SIGNAL SQLSTATE '45000'",
    ):
        request = send_request(two_member_group, "hold(%s, %s, %s)", "1", "short")
        assert (
            wait_outcome(two_member_group, request)
            == "refused: the hold was over before the database confirmed it"
        )
    assert leader.role() == "leader"
    assert_steps_down(two_member_group, leader)


@pytest.mark.mariadb_only("a call that commits after its client has gone")
@expect_events(LEADS)
def test_request_gets_outcome_after_claim_timeout(two_member_group):
    """The claim is applied after the sidecar gave up on it. The request is not executed, but still gets an
    outcome."""
    leader = two_member_group.leader()
    with update_trigger(
        two_member_group,
        "request",
        f"NEW.lease = '{two_member_group.lease}' AND OLD.claimed_by = ''",
        f"DO SLEEP({0.75 * TTL})",
    ):
        request = send_request(two_member_group, "hold(%s, %s, %s)", "600", "long")
        assert wait_outcome(two_member_group, request).startswith("refused: the database did not say in time")
    assert read_lease_row(two_member_group)[3] == 0 and leader.role() == "leader"
    assert_steps_down(two_member_group, leader)


@expect_events(LEADS + "; * double double *; L released shutdown 1")
def test_newcomer_with_duplicate_name_exits(running_group):
    follower = next(m for m in running_group.members if m is not running_group.leader())
    other_node = next(n for n in running_group.lab.nodes if n is not follower.node)
    twin = Sidecar(running_group, other_node, name=follower.name, directory="twin").start()
    running_group.members.append(twin)
    assert twin.process.wait(15) == 6
    text = twin.log_text()
    assert f'this_host="{other_node.address}"' in text and f'other_host="{follower.node.address}"' in text
    time.sleep(1)
    assert follower.role() == "follower"
    assert len(running_group.observer.spans()) == 1
