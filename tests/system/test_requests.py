"""Every request gets an outcome, even if the sidecar ends while handling it, or the leader is still
starting."""

import datetime
import json
import re
import signal
import subprocess

import pytest

from database.lease_row import send_request, wait_outcome
from faults.db_faults import update_trigger
from members.member_steps import hook_script
from members.sidecars import BINARY, wait_for

pytestmark = pytest.mark.any_server

UNKNOWN_OUTCOME = "unknown: the sidecar that had begun it ended; the history tells what came of it"
FAILED = 1


def request_row(group, request):
    """(standing, member, outcome, number of answers in the history), from the views."""
    query = group.lab.nodes[0].causal
    (row,) = query("SELECT standing, member, outcome FROM galera_lease.requests WHERE id = %s", (request,))
    ((found,),) = query(
        "SELECT COUNT(*) FROM galera_lease.history WHERE lease = %s AND what LIKE 'answered: %%'",
        (group.lease,),
    )
    return (*row, found)


def claimed_request(group):
    rows = group.lab.nodes[0].query(
        "SELECT id FROM galera_lease.request WHERE lease = %s AND claimed_by = 'm1' AND outcome = ''",
        (group.lease,),
    )
    return rows[0][0] if rows else None


@pytest.fixture
def slow_demote_group(group):
    """The leader, m1, takes a second to stop its controller, so a request stays claimed that long. m2
    follows."""
    leader = group.add(1)
    group.add(2)
    leader.hook["demote"] = hook_script(
        leader, "demote", f"[ $GALERA_LEASE_REASON = start ] || sleep 1\nexec {leader.hook['demote']}\n"
    )
    group.init()
    leader.start()
    group.wait_leader(15)
    group.members[1].start()
    group.members[1].wait_joined()
    return group


def insert_claimed_request(group, member):
    """Inserts a claimed request without an outcome."""
    group.lab.nodes[0].query(
        "INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at, "
        "claimed_by, claimed_at) VALUES (%s, 'step_down', 1, 'operator', "
        "UTC_TIMESTAMP(3), %s, UTC_TIMESTAMP(3))",
        (group.lease, member),
    )
    return group.lab.nodes[0].query(
        "SELECT MAX(id) FROM galera_lease.request WHERE lease = %s", (group.lease,)
    )[0][0]


def test_outcome_is_unknown_after_sidecar_kill(slow_demote_group):
    """The restarted sidecar reports the outcome, also to the waiting client. It leaves the requests of other
    members alone."""
    leader, other = slow_demote_group.members
    foreign = insert_claimed_request(slow_demote_group, "m3")
    client = subprocess.Popen(
        [BINARY, "step-down", "--config", other.config, "--timeout", "25s"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    request = wait_for("its claim", lambda: claimed_request(slow_demote_group), 5)
    leader.kill()
    leader.start()
    out, stderr = client.communicate(timeout=30)
    assert (client.returncode, out) == (FAILED, f"{leader.name}: {UNKNOWN_OUTCOME}\n"), (out, stderr)
    assert request_row(slow_demote_group, request) == ("unknown", leader.name, UNKNOWN_OUTCOME, 1)
    assert request_row(slow_demote_group, foreign)[:3] == ("claimed", "m3", "")
    # This applies only to requests of the previous run. New requests get their own outcome.
    slow_demote_group.wait_leader(20)
    assert wait_outcome(
        slow_demote_group, send_request(slow_demote_group, "step_down(%s, %s)", "next request")
    ).startswith("done: ")


def test_outcome_is_unknown_after_failed_write(slow_demote_group):
    leader, _ = slow_demote_group.members
    with update_trigger(
        slow_demote_group,
        "request",
        f"NEW.lease = '{slow_demote_group.lease}' AND NEW.outcome <> ''",
        "SIGNAL SQLSTATE '45000'",
    ):
        request = send_request(slow_demote_group, "step_down(%s, %s)", "its outcome is not stored")
        wait_for("its claim", lambda: claimed_request(slow_demote_group), 5)
        assert leader.terminate() == 0
    assert request_row(slow_demote_group, request)[0] == "claimed"
    leader.start()
    assert wait_outcome(slow_demote_group, request) == UNKNOWN_OUTCOME


@pytest.mark.slice
def test_outcome_write_is_retried(slow_demote_group):
    """The first writes of the outcome are refused, then one times out. The sidecar retries until the outcome
    is stored, exactly once."""
    leader, _ = slow_demote_group.members
    leader.signal(signal.SIGSTOP)  # or this run mistakes some requests for those of the previous run
    requests = [insert_claimed_request(slow_demote_group, leader.name) for _ in range(40)]
    leader.kill()
    with update_trigger(
        slow_demote_group,
        "request",
        f"NEW.id = {requests[0]} AND NEW.outcome LIKE 'unknown%'",
        "SIGNAL SQLSTATE '45000'",
    ):
        leader.start()
        wait_for("a refusal", lambda: "error=1644" in leader.log_text(), 15)
    with update_trigger(
        slow_demote_group, "request", f"NEW.id = {requests[1]} AND NEW.outcome LIKE 'unknown%'", "DO SLEEP(4)"
    ):
        wait_for("the lost answer", lambda: "no answer in time" in leader.log_text(), 15)
    for request in requests:
        assert wait_outcome(slow_demote_group, request) == UNKNOWN_OUTCOME
    assert request_row(slow_demote_group, requests[0])[3] == len(requests)


def test_switchover_returns_when_next_controller_runs(slow_demote_group):
    leader, other = slow_demote_group.members
    other.hook["promote"] = hook_script(other, "promote", f"sleep 1\nexec {other.hook['promote']}\n")
    other.terminate()
    other.start()
    other.wait_joined()
    listed = "SELECT 1 FROM galera_lease.member WHERE lease = %s AND role = 'follower' AND priority > 0"
    wait_for("its heartbeat", lambda: leader.node.causal(listed, (slow_demote_group.lease,)), 10)
    done = leader.cli("switchover", "--to", other.name)
    assert "to=leader" in other.log_text(), done.stderr  # it leads when the verb returns
    assert done.returncode == 0, done.stderr
    stopped, leads = done.stdout.splitlines()
    assert stopped == f"{leader.name}: done: the controller is stopped and the lease is given back"
    found = re.fullmatch(rf"{other.name} leads now with epoch 2; the downtime was (\d+\.\d) s", leads)
    assert found and float(found[1]) >= 1, leads
    # Hand the lease back, without a target and with JSON output.
    done = other.cli("step-down", "--json")
    answer = json.loads(done.stdout)
    assert (answer["done"], answer["member"], answer["leader"], answer["epoch"]) == (
        True,
        other.name,
        leader.name,
        3,
    ), done
    sql = "SELECT at FROM galera_lease.event WHERE lease = %s AND epoch = %s AND what = %s"
    stop, start = (
        slow_demote_group.lab.nodes[0].causal(sql, (slow_demote_group.lease, *event))[0][0]
        for event in ((2, "stopped"), (3, "leading"))
    )
    assert answer["gap_ms"] == (start - stop) // datetime.timedelta(milliseconds=1)
    there, back = json.loads(leader.cli("history", "--handovers", "--json").stdout)[1:]
    assert (there["text"]["downtime"], back["downtime_ms"]) == (f"{found[1]} s", answer["downtime_ms"])


def test_former_leader_publishes_priority_at_once(group):
    first, second = (group.add(index, ttl="8s", renew="2s") for index in (1, 2))
    # its heartbeats are 20 s apart
    first.options |= {"ttl": "60s", "renew": "20s", "poll": "200ms", "demote_budget": "2s"}
    group.init()
    first.start()
    group.wait_leader(10)
    second.start()
    second.wait_joined()
    assert first.cli("step-down").returncode == 0
    priority = "SELECT priority FROM galera_lease.member WHERE lease = %s AND name = %s AND role = 'follower'"
    wait_for(
        "a member that can be named",
        lambda: first.node.causal(priority, (group.lease, first.name)) == ((100,),),
        6,
        strict=True,
    )


@pytest.fixture
def slow_promote_group(group):
    """m1 leads as soon as its promote hook finds the file "go"; m2 follows."""
    leader = group.add(1, promote_budget="40s")
    leader.hook["promote"] = hook_script(
        leader,
        "promote",
        f'while [ ! -e "{leader.dir}/go" ]; do sleep 0.05; done\nexec {leader.hook["promote"]}\n',
    )
    group.add(2)
    group.init()
    leader.start()
    wait_for("its start", lambda: leader.role() == "promoting", 10)
    group.members[1].start()
    group.members[1].wait_joined()
    return group


@pytest.mark.parametrize("verb", [("step-down",), ("switchover", "--to", "m2")], ids=lambda v: v[0])
def test_operator_can_abort_hung_promote(slow_promote_group, verb):
    leader, other = slow_promote_group.members
    electable = (
        "SELECT 1 FROM galera_lease.member WHERE lease = %s AND name = %s AND priority > 0",
        (slow_promote_group.lease, other.name),
    )
    wait_for("a follower that can lead", lambda: other.node.query(*electable), 10)
    hold = send_request(slow_promote_group, "hold(%s, %s, %s)", "60", "not while it starts")
    done = other.cli(*verb, "--timeout", "12s")
    assert (
        done.returncode == 0 and "done: the controller is stopped and the lease is given back" in done.stdout
    ), (done.stdout, done.stderr)
    # No member led before, so there is no time to report.
    assert done.stdout.splitlines()[1:] == [f"{other.name} leads now with epoch 2"]
    # left alone by m1
    assert request_row(slow_promote_group, hold)[:2] in (
        ("open", ""),
        ("claimed", other.name),
        ("refused", other.name),
    )
    assert slow_promote_group.wait_leader(15) is other
    assert wait_outcome(slow_promote_group, hold) == "refused: it was meant for another epoch"
    wait_for("its controller", slow_promote_group.observer.spans, 5)
    assert {span[0] for span in slow_promote_group.observer.spans()} == {other.name}


def test_hold_waits_until_promotion_ends(slow_promote_group):
    leader, other = slow_promote_group.members
    request = send_request(slow_promote_group, "hold(%s, %s, %s)", "60", "once it leads")
    with pytest.raises(TimeoutError):
        wait_for("its claim", lambda: request_row(slow_promote_group, request)[0] != "open", 1)
    assert leader.role() == "promoting"
    (leader.dir / "go").touch()
    assert wait_outcome(slow_promote_group, request).startswith("done: the lease lasts for")
    assert slow_promote_group.leader() is leader


@pytest.mark.slice
def test_switchover_reports_hung_successor(slow_demote_group):
    """The successor's promote hook hangs. The old leader has released, and the verb reports what blocks the
    start."""
    leader, other = slow_demote_group.members
    other.hook["promote"] = hook_script(
        other,
        "promote",
        f'while [ ! -e "{other.dir}/go" ]; do sleep 0.05; done\nexec {other.hook["promote"]}\n',
    )
    other.options["promote_budget"] = "60s"
    other.terminate()
    other.start()
    other.wait_joined()
    done = leader.cli("switchover", "--to", other.name, "--timeout", "8s")
    assert (done.returncode, len(done.stdout.splitlines())) == (0, 1), done
    assert (
        "no new leader is seen yet" in done.stderr
        and f"  {other.name}: promoting: Its promote hook is running.\n" in done.stderr
    ), done.stderr
    assert other.role() == "promoting"
    (other.dir / "go").touch()
    assert slow_demote_group.wait_leader(10) is other
