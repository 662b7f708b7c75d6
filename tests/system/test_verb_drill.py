"""galera-lease drill, with real members that work or fail."""

import json
import os
import pty
import re
import signal
import time

import pytest

from database.accounts import SIDECAR_THREADS
from database.lease_row import wait_marked
from faults import write_stall
from members.drill_steps import add, assert_refused, breakable, requests, route, run, start
from members.member_steps import hook_script, published_priority, reload
from members.sidecars import wait_for
from members.stall_steps import start_members
from members.synced import head, wait_state

pytestmark = [pytest.mark.any_server, pytest.mark.ci]


def test_controller_visits_the_standby_and_returns(group, begin_drill):
    first, slow = add(group, 2)
    group.add(3, priority=0)
    breakable(slow, fault="sleep 1").touch()
    start(group)
    drill = begin_drill()
    report = drill.report("passed passed skipped")
    assert route(group) == "m1 m2 m1" and requests(group, "drill") == ["m2", "m1"]
    gap_ms = (slow.starts()[0][2] - first.starts()[0][3]) / 1e6
    assert 900 < report["m2"]["downtime_ms"] < gap_ms + 2500 < report["worst_outage_ms"]
    moves = json.loads(run(first, "history --handovers --json"))[1:]
    assert [move["downtime_ms"] for move in moves] == [report[name]["downtime_ms"] for name in ("m2", "m1")]
    assert "m1 -> m2 -> m1" in drill.errors and "Worst outage" in drill.errors
    assert "(a drill moved the controller)" in run(first, "history")
    sql = "SELECT request_origin FROM galera_lease.history WHERE lease = %s AND what = 'released'"
    assert first.node.causal(sql, (group.lease,)) == (("drill",), ("drill",))


def test_refusals_move_nothing(group, begin_drill):
    first, second = add(group, 2)
    start(group)
    unasked = begin_drill("")
    assert unasked.output(2) == "" and "give --yes" in unasked.errors
    run(first, "hold", "--for", "1m", "--reason", "new disks")
    assert_refused(first, 1, "in a hold")
    first.node.query("CALL galera_lease.drill_switchover(%s, 'm2', 1)", (group.lease,))
    wait_for("the leader's refusal", lambda: "no drill during a hold" in run(first, "history"), 5)
    run(first, "unhold")
    reload(second, controller_version="2.4")
    wait_for("the version", lambda: "2.4" in run(first, "list"), 5)
    assert_refused(first, 1, 'versions differ: "" on m1, and "2.4" on m2')
    second.terminate()
    assert re.search(r"(?m)^m2 +failed +- +Its sidecar ended at", begin_drill("").output(1))
    run(first, "forget --member m2")
    assert_refused(first, 1, "no member but m1")
    run(first, "stop", "--reason", "an upgrade")
    assert_refused(first, 3, "stopped")
    assert route(group) == "m1" and len(requests(group, "drill")) == 1


@pytest.mark.slice
def test_question_on_a_terminal(group, begin_drill):
    first, _ = add(group, 2)
    start(group)
    keyboard, terminal = pty.openpty()
    for answer, meanwhile, words in (("", "list", "not confirmed"), ("y", "restart", "changed meanwhile")):
        drill = begin_drill("", terminal).wait_line("snapshot")
        run(first, meanwhile)
        os.write(keyboard, f"{answer}\n".encode())
        assert drill.output(1) == "" and words in drill.errors and requests(group, "drill") == []
    os.write(keyboard, b"yes\n")
    assert "Drill passed.\nm1 leads, as before." in begin_drill("", terminal).output(0)
    os.close(keyboard)
    os.close(terminal)


# ---- hosts that fail


@pytest.mark.slice
def test_failed_start_keeps_an_operators_choice(group, begin_drill):
    """R20. m3 is the best member. It takes over from m2, without a request."""
    first, second, best = add(group, 3)
    best.options["priority"] = 200
    breakable(second).touch()
    start(group)
    run(first, "switchover --to m3")
    run(first, "switchover --to m1")
    reload(best, failback_after="1s")
    report = begin_drill().report("passed failed passed")
    assert "promote" in report["m2"]["reason"] and "7" in report["m2"]["reason"]
    assert report["m2"]["downtime_ms"] > 0
    time.sleep(3)
    assert requests(group, "failback") == [] and best.status()["failback"]["state"] == "overruled"


@pytest.mark.slice
def test_failback_waits_for_the_drill_and_then_comes(group, begin_drill):
    """R20."""
    _, best, _ = add(group, 3)
    best.options["priority"] = 200
    start(group)
    drill = begin_drill().wait_line("m2: watching")
    reload(best, failback_after="1s")
    drill.report("passed passed passed")
    wait_for("the failback", lambda: route(group) == "m1 m2 m3 m1 m2", 10)
    assert requests(group, "failback") == ["m2"]


@pytest.mark.slice
def test_controller_dies_after_two_seconds(group, begin_drill):
    _, second = add(group, 2, restarts=100)
    second.command = hook_script(second, "dies", f"timeout 2 {second.command}\nexit 9\n")
    start(group)
    assert "9" in begin_drill().report("passed failed")["m2"]["reason"]
    assert len(second.starts()) <= 3


@pytest.mark.slice
def test_failure_stands_if_the_drill_ends_the_restart(group):
    first, second = add(group, 2, restarts=100)
    second.command = hook_script(second, "dies", f"timeout 8 {second.command}\nexit 9\n")
    start(group)
    run(first, "switchover --to m2")
    sql = (
        "SELECT start_result, start_epoch FROM galera_lease.member_detail WHERE lease = %s AND member = 'm2'"
    )
    wait_for("a good restart", lambda: first.node.query(sql, (group.lease,)) == (("good", 3),), 20)
    first.node.query("CALL galera_lease.drill_switchover(%s, 'm1', 3)", (group.lease,))
    wait_for("the failure", lambda: first.node.query(sql, (group.lease,)) == (("failed", 2),), 5)


@pytest.mark.slice
@pytest.mark.parametrize("limit, words", [("--timeout 3s", "not healthy within 3s"), ("", "check")])
def test_controller_is_never_healthy(group, begin_drill, limit, words):
    _, second = add(group, 2, start_timeout="8s")
    breakable(second, "check", f"{second.hook['check']} && exit 1").touch()
    start(group)
    host = begin_drill(f"--yes --json {limit}").report("passed failed")["m2"]
    assert words in host["reason"] and host["downtime_ms"] > 3000


@pytest.mark.slice
def test_standby_is_lost_while_it_is_watched(group, begin_drill):
    _, second = add(group, 2)
    start(group)
    drill = begin_drill().wait_line("m2: watching")
    second.kill()
    drill.report("passed failed")


@pytest.mark.slice
def test_return_fails(group, begin_drill):
    first, second = add(group, 2)
    broken = breakable(first)
    start(group)
    broken.touch()
    out = begin_drill("--yes").output(1)
    assert re.search(r"(?m)^m1 +failed .*promote", out) and "m2 leads, NOT m1" in out
    assert group.leader() is second


@pytest.mark.slice
def test_no_move_to_a_host_that_is_unfit_or_differs(group, begin_drill):
    first, unfit, other = add(group, 3)
    unfit.options["precheck"] = hook_script(unfit, "precheck", "exit 1\n")
    other.options["extra_hooks"] = hook_script(other, "mount", "exit 0\n")
    start_members(group)
    wait_for("both reasons", lambda: all(word in run(first, "list") for word in ("precheck", "extra")), 10)
    report = begin_drill().report("untested failed failed")
    assert "precheck" in report["m2"]["reason"] and "extra" in report["m3"]["reason"]
    assert route(group) == "m1"


@pytest.mark.slice
def test_unstored_files_are_never_forced(synced_pair, begin_drill):
    first, second = synced_pair
    wait_state(first, "stored")
    wait_for("a candidate", lambda: published_priority(second)[0], 10)
    drill = begin_drill().wait_line(f"files restore {head(first)['snapshot']} ").wait_line("m2: watching")
    with open(second.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    assert "files are not stored" in drill.report("untested failed", leader="m2")["reason"]
    assert_refused(first, 1, "m2 ")
    assert route(first.group) == "m1 m2"


# ---- disturbances


@pytest.mark.parametrize(
    "how",
    ["SIGINT", *(pytest.param(how, marks=pytest.mark.slice) for how in ("SIGTERM", "SIGHUP", "restart"))],
)
def test_interrupted_drill_returns(group, begin_drill, how):
    add(group, 3)
    start(group)
    drill = begin_drill().wait_line("m2: watching")
    if how == "restart":
        run(group.members[0], "restart --no-wait")
    else:
        drill.process.send_signal(signal.Signals[how])
    drill.wait_line("returning to m1").process.send_signal(signal.SIGHUP)
    assert drill.report("passed untested untested")["result"] == "interrupted"
    assert group.leader().name == "m1" and "m3" not in route(group)


@pytest.mark.slice
def test_closed_pipe_returns(group, begin_drill):
    add(group, 3)
    start(group)
    drill = begin_drill().wait_line("m2: asked")
    drill.process.stderr.close()
    assert "pipe was closed" in drill.report("passed untested untested")["reason"]


@pytest.mark.slice
def test_second_ctrl_c_ends_at_once(group, begin_drill):
    add(group, 2)
    start(group)
    drill = begin_drill()
    for line in ("m2: watching", "returning to m1"):
        drill.wait_line(line).process.send_signal(signal.SIGINT)
    assert "Ctrl-C" in drill.report("untested untested", leader=None)["reason"]


@pytest.mark.slice
def test_drill_yields_to_an_operator(group, begin_drill):
    first, _, third = add(group, 3, check_failures=10)
    start(group)
    drill = begin_drill().wait_line("m2: watching")
    recorded = "SELECT 1 FROM galera_lease.request WHERE lease = %s AND drill_until IS NOT NULL"
    wait_for("its record", lambda: third.node.query(recorded, (group.lease,)), 5)
    assert_refused(third, 1, "another drill")
    run(first, "switchover --to m3")
    assert "another request" in drill.report("untested untested untested", leader=None)["reason"]
    assert group.leader() is third and requests(group, "drill") == ["m2"]


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_stall_and_lost_connection_blame_no_host(group, lab, begin_drill):
    first, _ = add(group, 2)
    start(group)
    wait_marked(group)
    sessions = f"SELECT id FROM information_schema.processlist WHERE {SIDECAR_THREADS}"
    before = set(first.node.query(sessions))
    drill = begin_drill().wait_line("m2: watching")
    for (session,) in set(first.node.query(sessions)) - before:
        first.node.query(f"KILL {session}")
    wait_marked(group)
    with write_stall.Ddl(lab, 8):
        wait_for("the stall", lambda: "stalled" in first.cli("list").stdout, 5)
        assert_refused(first, 1, "stalled")
    drill.report("passed passed")
    assert route(group) == "m1 m2 m1"
