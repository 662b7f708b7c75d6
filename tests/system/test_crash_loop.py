"""A controller that crashes repeatedly causes a warning in list, check and the metrics of every member."""

import json
import os
import signal

import pytest

from members.member_http import add_http_member, metrics, read_dashboard
from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import wait_for

pytestmark = pytest.mark.any_server

CRASH_LOOP_METRIC = "galera_lease_crash_loop"


def listed_crash_loop(member):
    return json.loads(member.cli("list", "--json").stdout)["crash_loop"]


def crash_loop_warnings(member, verb):
    lines = member.cli(verb, inside=True).stdout.splitlines()
    return "\n".join(line for line in lines if line.startswith("WARN") and "is in a crash loop" in line)


def crashes(group):
    return list(
        group.lab.nodes[0].causal(
            "SELECT epoch, reason FROM galera_lease.event WHERE lease = %s AND what = 'crashed' "
            "ORDER BY epoch",
            (group.lease,),
        )
    )


def wait_controller(group, epoch):
    """Waits until a member leads with this epoch. Returns it, and the pid of its controller."""

    def find():
        leader = group.leader()
        if leader and leader.status().get("epoch") == epoch:
            return next(
                ((leader, pid) for pid, start_epoch, _, _ in leader.starts() if start_epoch == epoch), None
            )

    return wait_for(f"the controller of epoch {epoch}", find, 20)


@pytest.mark.slice
def test_crash_loop_across_hosts_is_reported_and_clears(group):
    members = [
        add_http_member(group, 1, restarts=1),
        add_http_member(group, 2, restarts=1),
        add_http_member(group, 3, priority=0),
    ]
    group.init().start()
    hosts = []
    for epoch in (1, 2, 3):
        leader, pid = wait_controller(group, epoch)
        assert listed_crash_loop(leader) is None and metrics(leader)[CRASH_LOOP_METRIC] == 0
        hosts.append(leader.name)
        os.kill(pid, signal.SIGKILL)
    assert len(set(hosts)) == 2
    wait_controller(group, 4)
    reason = "unhealthy: killed by signal 9"
    for member in members:
        wait_for("the metric", lambda: metrics(member)[CRASH_LOOP_METRIC] == 1, 10)
        assert metrics(member)[f'galera_lease_last_crash_info{{member="{hosts[-1]}",reason="{reason}"}}'] == 1
        for verb in ("list", "check"):
            assert f"on {hosts[-1]} with epoch 3 ({reason})" in crash_loop_warnings(member, verb)
        assert member.cli("list").returncode == 0
        for data in (json.loads(member.cli("list", "--json").stdout), read_dashboard(member)):
            assert "crash-loop" in [warning["code"] for warning in data["warnings"]]
    # The epochs 2 and 4 began with a restart on the same host.
    ((last_crash,),) = leader.node.query(
        "SELECT CAST(MAX(at) AS CHAR) FROM galera_lease.event WHERE lease = %s AND what = 'crashed'",
        (group.lease,),
    )
    wait_for("the time of the last start", lambda: read_dashboard(leader)["since"] >= last_crash, 10)

    for member in members:  # instead of waiting for ten minutes
        member.options["restart_window"] = "2s"
        member.write_config()
        member.signal(signal.SIGHUP)
    for member in members:
        wait_for("the end of the warning", lambda: metrics(member)[CRASH_LOOP_METRIC] == 0, 10)
        assert crash_loop_warnings(member, "list") == crash_loop_warnings(member, "check") == ""


@pytest.mark.ci
def test_failed_starts_count_as_crash_loop(group):
    for index in (1, 2, 3):
        member = add_http_member(group, index)
        # Only the start with epoch 2 finds its own status in this file.
        member.hook["promote"] = hook_script(
            member, "promote", r'printf "2 status \"7\"\033\n" >$GALERA_LEASE_RUNDIR/controller.exit; exit 1'
        )
    group.init().start()
    wait_for("the warning", lambda: listed_crash_loop(member), 20)
    assert crashes(group)[:3] == [
        (1, "promote-failed"),
        (2, 'promote-failed: status "7"?'),
        (3, "promote-failed"),
    ]
    assert "(promote-failed)" in crash_loop_warnings(member, "check")
    wait_for("the metric", lambda: metrics(member)[CRASH_LOOP_METRIC] == 1, 10)


@pytest.mark.slice
def test_third_host_is_tried_after_two_slow_failures(group):
    """R11.10: the second start fails only after the first host's back-off has ended."""
    first, second, third = (group.add(index, start_timeout="15s") for index in (1, 2, 3))
    for member in first, second:
        never_healthy = f'{member.hook["check"]} "$@" || exit; exit 1'
        member.hook["check"] = hook_script(member, "check", never_healthy)
    group.init()
    start_leader(first)
    start_follower(second)
    wait_for("the second start", second.starts, 40)
    start_follower(third)
    wait_for("the third start", lambda: third.starts() or len(first.starts()) > 1, 40)
    assert [len(member.starts()) for member in group.members] == [1, 1, 1]


@pytest.mark.ci
def test_immediate_exit_is_recorded_with_status(group):
    for index in (1, 2, 3):
        member = group.add(index)
        member.command = hook_script(member, "controller", "exit 7")
    group.init().start()
    wait_for("the warning", lambda: listed_crash_loop(member), 20)
    assert {reason.partition(": ")[2] for _, reason in crashes(group)} == {"exit status 7"}


@pytest.mark.ci
def test_step_down_and_follower_stop_are_not_crashes(group):
    broken = group.dir / "broken"
    first, follower = group.add(1), group.add(2, priority=0)
    follower.hook["check"] = hook_script(
        follower, "check", f'[ ! -e {broken} ] || exit 1\nexec {follower.hook["check"]} "$@"'
    )
    group.add(3)
    group.init().start()
    wait_controller(group, 1)
    group.wait_followers()
    assert first.cli("step-down", "--reason", "test").returncode == 0
    broken.touch()
    wait_for("the follower's stop", lambda: "to=demoting reason=unhealthy" in follower.log_text(), 10)
    broken.unlink()
    wait_for("its end", lambda: "to=follower reason=unhealthy" in follower.log_text(), 10)
    group.end()
    assert crashes(group) == []


def test_crash_loop_is_detected_from_history(group):
    member = group.add(1, restart_window="100s", ttl="20s")
    group.init()
    for reason, ages_s, count in [
        ("unhealthy", (1, 2), None),
        ("unhealthy", (1, 2, 3), 3),
        ("unhealthy", (50, 140, 230, 320), 4),  # a slow loop does not flap
        ("unhealthy", (1, 2, 150), None),
        ("unhealthy", (101, 102, 103), None),
        ("promote-failed: exit status 1", (330, 660, 990), 3),  # the longest back-off
        ("promote-failed", (500, 501, 502), None),
        ("unhealthy", (-30, 1, 2), 3),  # a member's clock is ahead
        ("unhealthy", (-9000, -9001, -9002), None),
    ]:
        member.node.causal("DELETE FROM galera_lease.event WHERE lease = %s", (group.lease,))
        for age_s in ages_s:
            member.node.causal(
                "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at) "
                "VALUES (%s, 1, 'm1', 'crashed', %s, UTC_TIMESTAMP(3) - INTERVAL %s SECOND)",
                (group.lease, reason, age_s),
            )
        assert (listed_crash_loop(member) or {}).get("crashes") == count, (reason, ages_s)
