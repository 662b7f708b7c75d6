"""stop, start and a retired lease, with running sidecars (R16). test_stop_sql.py tests the SQL alone."""

import json
import time

import pytest

from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import wait_for
from observers.observer import wait_stopped, wait_watched

pytestmark = [pytest.mark.ci, pytest.mark.any_server]

REASON_ARGS = ("--reason", "vendor's upgrade")


def stop(member):
    done = member.cli("stop", *REASON_ARGS, timeout=90)
    assert done.returncode == 0 and done.stdout.endswith("the controller is stopped\n"), done
    return done.stdout


def call_procedure(group, procedure, *arguments):
    placeholders = ", ".join(["%s"] * (1 + len(arguments)))
    return group.lab.nodes[0].query_retry(
        f"CALL galera_lease.{procedure}({placeholders})", (group.lease, *arguments)
    )


def wait_blocked(members, reason):
    wait_for(reason, lambda: all(m.status().get("why_not_leader") == reason for m in members), 15)


def assert_no_claims(group, seconds):
    """No member claims the lease, or logs a rejected write."""
    logged = [len(m.log_text()) for m in group.members]
    time.sleep(seconds)
    for member, length in zip(group.members, logged):
        assert "event=role" not in member.log_text()[length:] and "error=1644" not in member.log_text()
    assert not group.observer.watched


def test_controller_stays_stopped_until_start(group):
    first, second = group.add(1), group.add(2)
    first.hook["demote"] = hook_script(
        first, "demote", f'[ "$GALERA_LEASE_REASON" = start ] || sleep 1\nexec {first.hook["demote"]} "$@"\n'
    )
    group.init()
    start_leader(first)
    start_follower(second)
    assert first.cli("hold", "--for", "10m", "--reason", "disks").returncode == 0
    assert " is stopped: " in stop(second)
    assert not group.observer.watched and "reason=step-down" in first.log_text()
    assert "was stopped already" in stop(first)
    assert first.terminate() == 0
    wait_blocked([first.start(), second], "The lease is stopped.")
    assert_no_claims(group, 2)

    listed = second.cli("list")
    assert listed.returncode == 3 and "No member holds" not in listed.stdout
    assert "by sidecar@localhost: vendor's upgrade\n      do: when the controller may" in listed.stdout
    shown = json.loads(second.cli("list", "--json").stdout)
    assert (
        shown["stopped"]["reason"] == REASON_ARGS[1]
        and shown["stopped"]["confirmed"]
        and not shown["retired"]
    )
    wait_for("their rows", lambda: second.cli("list").stdout.count("The lease is stopped.") == 2, 10)
    assert "galera-lease start" in second.cli("status").stdout
    assert "WARN  members: the lease is stopped" in second.cli("check").stdout

    started = json.loads(second.cli("start", "--json").stdout)
    assert (started["changed"], started["done"], started["epoch"]) == (True, True, 2)
    assert started["leader"] == group.wait_leader(5).name
    assert second.cli("start").stdout.endswith(f"was not stopped\n{started['leader']} leads with epoch 2\n")
    wait_watched(group)


def test_restarted_sidecar_completes_stop(group):
    member = group.add(1)
    group.init()
    start_leader(member)
    member.kill()
    call_procedure(group, "stop", "upgrade")
    member.start()
    stop(member)
    assert "reason=resume" in member.log_text() and "to=fenced" not in member.log_text()
    assert not group.observer.watched


@pytest.mark.slice
def test_dead_holder_does_not_confirm_stop(group):
    dead, other = group.add(1), group.add(2)
    group.init()
    start_leader(dead)
    start_follower(other)
    dead.kill()
    done = other.cli("stop", *REASON_ARGS)
    assert done.returncode == 1 and "m1 holds the lease and is silent" in done.stderr
    assert "m1 has not confirmed the stop" in other.cli("list").stdout
    wait_stopped(group, 10)
    assert_no_claims(group, 2)
    assert other.cli("release", "--i-stopped-it", "--reason", "as advised").returncode == 0
    stop(other)
    assert other.cli("start").stdout.endswith("m2 leads with epoch 2\n")


@pytest.mark.slice
def test_next_sidecar_of_dead_holder_confirms_stop(group):
    member = group.add(1)
    group.init()
    start_leader(member)
    member.kill()
    done = member.cli("stop", *REASON_ARGS)
    assert done.returncode == 1 and "Start its sidecar, and repeat this" in done.stderr
    member.start()
    stop(member)
    assert "reason=resume" not in member.log_text() and len(group.observer.spans()) == 1


@pytest.mark.slice
def test_stop_survives_full_restart(running_group, lab):
    stop(running_group.members[0])
    running_group.end()
    for node in lab.nodes:
        node.stop()
    lab.repair()
    wait_blocked(running_group.start().members, "The lease is stopped.")
    assert_no_claims(running_group, 8)
    assert running_group.members[1].cli("start", timeout=60).returncode == 0


def test_retired_lease_waits_for_last_member(group, adoptable_controller):
    last, other = group.add(1), group.add(2)
    group.init()
    call_procedure(group, "retire", last.name)
    controller = adoptable_controller(last, observed=False)
    wait_blocked([other.start()], "The lease is retired.")
    for args in (("list",), ("status",), ("check",)):
        assert f"run galera-lease enable --config {other.config} on m1" in other.cli(*args).stdout
    done = other.cli("stop", *REASON_ARGS)
    assert done.returncode == 1 and "may run on m1, outside the lease's control" in done.stderr
    done = other.cli("start")
    assert done.returncode == 3 and f"run galera-lease enable --config {other.config} on m1" in done.stderr
    call_procedure(group, "revive", last.name)
    assert_no_claims(group, 1)
    last.start()
    assert group.wait_leader(20) is last and last.status()["reason"] == "adopt" and controller.poll() is None
    assert json.loads(other.cli("list", "--json").stdout)["retired"] is None
