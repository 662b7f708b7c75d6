"""galera-lease restart: the same host, a new epoch, no pause, and no crash."""

import json
import os
import signal

import pytest

from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import boottime_ns, wait_for

pytestmark = pytest.mark.any_server


def events(group, what):
    sql = "SELECT epoch, reason FROM galera_lease.event WHERE lease = %s AND what = %s ORDER BY epoch"
    return list(group.lab.nodes[0].causal(sql, (group.lease, what)))


def outcome(node, request):
    sql = "SELECT action, standing, outcome FROM galera_lease.requests WHERE id = %s AND outcome <> ''"
    return wait_for("the outcome", lambda: node.causal(sql, (request,)), 10)[0]


def test_restart_keeps_the_host_and_is_no_crash(group):
    """The other member has the higher priority, and the leader has only one restart for a crash."""
    leader, other = group.add(1, restarts=1), group.add(2, priority=200)
    group.init()
    start_leader(leader)
    start_follower(other)
    done = other.cli("restart", "--reason", "new settings")
    assert done.returncode == 0 and "m1 leads again with epoch 2" in done.stdout and not done.stderr, done
    answer = json.loads(other.cli("restart", "--json").stdout)
    assert (answer["done"], answer["member"], answer["leader"], answer["epoch"]) == (True, "m1", "m1", 3)
    ((request,),) = other.node.query("CALL galera_lease.restart(%s, '')", (group.lease,))
    assert outcome(other.node, request) == (
        "restart",
        "done",
        "done: the controller was stopped, and starts again with epoch 4",
    )
    wait_for("the fourth start", lambda: len(leader.starts()) == 4 and leader.role() == "leader", 10)
    history = other.node.causal(
        "SELECT epoch, what FROM galera_lease.history WHERE lease = %s AND reason = 'new settings'",
        (group.lease,),
    )
    assert history == ((1, "asked: restart"),)
    assert events(group, "demoting")[0][1].startswith("restart, asked by ")
    assert events(group, "crashed") == events(group, "released") == []
    assert "must stop its controller" not in leader.log_text()

    os.kill(leader.starts()[-1][0], signal.SIGKILL)
    wait_for("the restart after the crash", lambda: len(leader.starts()) == 5, 10)
    assert [epoch for epoch, _ in wait_for("the crash", lambda: events(group, "crashed"), 10)] == [4]


def test_unfit_leader_refuses_restart(group):
    leader, full = group.add(1), group.dir / "full"
    leader.options["precheck"] = hook_script(leader, "precheck", f"! cat {full} 2>/dev/null")
    group.init()
    start_leader(leader)
    full.write_text("the disk is full\n")
    wait_for("the failed precheck", lambda: 'why="the disk is full' in leader.log_text(), 10)
    done = leader.cli("restart")
    assert done.returncode == 1 and "nothing was stopped" in done.stdout, done
    assert "Its precheck does not let it lead: the disk is full" in done.stdout
    assert leader.status()["epoch"] == 1 and events(group, "demoting") == []


@pytest.mark.slice
def test_restart_waits_for_slow_controller(group):
    """The controller needs longer than demote_budget, and than the 3 s of a failed one."""
    leader = group.add(1, stop_timeout="30s")
    leader.command += " --ends-after 5000"
    group.init()
    start_leader(leader)
    wait_for("the controller", group.observer.spans, 5)
    asked_ns = boottime_ns()
    first, second = [
        leader.node.query("CALL galera_lease.restart(%s, '')", (group.lease,))[0][0] for _ in range(2)
    ]
    assert outcome(leader.node, first)[1] == "done"
    assert outcome(leader.node, second)[2] == "refused: the controller was started again after this was asked"
    assert group.observer.spans()[0][4] - asked_ns >= 5e9


@pytest.mark.ci
def test_restart_fails_if_another_member_takes_over(group):
    leader, other = group.add(1), group.add(2)
    leader.hook["promote"] = hook_script(
        leader, "promote", f'[ $GALERA_LEASE_REASON != restart ] && exec {leader.hook["promote"]} "$@"'
    )
    group.init()
    start_leader(leader)
    start_follower(other)
    done = leader.cli("restart")
    assert done.returncode == 1 and "start has failed on m1" in done.stderr, done
    assert group.wait_leader(10) is other
