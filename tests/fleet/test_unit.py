"""A vendor's systemd unit as the controller. It runs only on the leader, whatever else starts or stops it."""

import os
import signal
import time

import activity
import drills
import pytest
from cmon_hosts import DROP_IN, assert_blocked
from observers.failover import drill
from steps import switch_over, wait_for

REASON = "only-galera-lease-starts-it"


def starts(machine):
    return activity.spans([machine])


def wait_started(machine, count, seconds=10):
    wait_for(f"start {count} on {machine.name}", lambda: len(starts(machine)) == count, seconds)


def log_of(machine):
    return machine.run("journalctl -u galera-lease@cmon --no-pager -o cat").stdout


def test_follower_cannot_start_unit(hosts):
    follower = hosts.followers()[0]
    follower.run("systemctl start cmon; systemctl restart cmon")
    assert follower.run("systemctl is-active cmon", check=False).stdout == "inactive\n"
    assert REASON in follower.run("systemctl status cmon --no-pager", check=False).stdout
    assert starts(follower) == []


def test_crashed_unit_is_restarted(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    leader.run("systemctl kill --signal KILL cmon")
    wait_started(leader, 2)
    first, second = starts(leader)
    assert second.begin - first.end < 2_000_000


def test_manually_stopped_unit_is_restarted(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    leader.run("systemctl stop cmon")
    wait_started(leader, 2)
    assert "step-down" in log_of(leader)


def test_step_down_hands_over(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    leader.run("galera-lease step-down")
    assert hosts.wait_leader(10, other_than=leader)


@pytest.mark.slice
def test_switchover_works_when_dbus_hangs(hosts):
    """D-Bus hangs on all hosts. One must stop the unit, and another must start it."""
    leader, successor = hosts.leader(), hosts.followers()[0]
    wait_started(leader, 1)
    hosts.on_all(lambda m: m.run("systemctl start dbus && systemctl kill --signal STOP dbus"))
    try:
        assert leader.run("timeout 0.5 busctl list", check=False).returncode == 124
        switch_over(leader, successor)
        wait_started(successor, 1)
    finally:
        hosts.on_all(lambda m: m.run("systemctl kill --signal CONT dbus"))


def test_guardian_fences_when_systemd_hangs(hosts):
    """systemd is frozen and the host is cut off, so the guardian must kill the controller itself."""
    leader = hosts.leader()
    wait_started(leader, 1)
    pid1 = leader.pid1()
    os.kill(pid1, signal.SIGSTOP)
    try:
        leader.set_link(False)
        successor = wait_for(
            "another leader",
            lambda: next((m for m in hosts.machines if m is not leader and hosts.role(m) == "leader"), None),
            60,
        )
        wait_started(successor, 1)
    finally:
        os.kill(pid1, signal.SIGCONT)
        leader.set_link(True)


def test_orphan_is_fenced_despite_config_error(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    config = leader.root / "etc/galera-lease/cmon.conf"
    good = config.read_text()
    config.write_text(good + "nonsense = 1;\n")
    # Freeze the sidecar first, or it starts another guardian. The brackets keep pkill from matching its own
    # shell.
    leader.run(
        "pkill -STOP -f 'galera-lease [r]un'; pkill -KILL -f 'galera-lease-guardian [0-9]'; "
        "pkill -KILL -f 'galera-lease [r]un'",
        check=False,
    )
    assert hosts.wait_leader(30, other_than=leader)
    config.write_text(good)
    leader.run("systemctl restart galera-lease@cmon")


def test_reboot_releases_lease(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    crashes = leader.run("galera-lease history").stdout.count(" crashed ")
    leader.reboot()
    successor = hosts.wait_leader(30, other_than=leader)
    wait_started(successor, 1)
    leader.wait_up()
    before, after = activity.spans(hosts.machines)
    assert after.begin - before.end < 5_000_000  # released, not expired: the ttl is 10 s
    assert successor.run("galera-lease history").stdout.count(" crashed ") == crashes


@pytest.mark.slice
def test_lease_fails_over_after_power_cut(hosts):
    leader = hosts.leader()
    wait_started(leader, 1)
    leader.power_off()
    successor = hosts.wait_leader(60, other_than=leader)
    wait_started(successor, 1)
    leader.boot()
    leader.wait_up()
    time.sleep(1)  # its unit is enabled, and must not have started
    assert len(starts(leader)) == 1


@drill(in_ci="no-cut")
def test_disable_hands_over_and_blocks_unit(drill_hosts, endpoints):
    hosts = drill_hosts
    leader = hosts.leader()
    wait_started(leader, 1)
    output = leader.run("galera-lease disable").stdout
    assert "cmon.service is stopped and blocked here" in output
    wait_started(hosts.wait_leader(10, other_than=leader), 1)
    assert f"remove {DROP_IN}" in output
    assert_blocked(leader)
    leader.run("galera-lease enable")
    hosts.wait_settled()
    drills.cut_leader_off(hosts, endpoints)


def test_enable_stops_second_controller(hosts):
    """Two controllers ran before the lease existed. The second host stops its controller."""
    leader = hosts.leader()
    other = hosts.followers()[0]
    other.run(f"galera-lease disable; rm {DROP_IN}; systemctl daemon-reload; systemctl enable --now cmon")
    assert "is stopped now" in other.run("galera-lease enable").stdout
    hosts.wait_settled()
    assert hosts.leader() is leader
    assert other.run("systemctl is-active cmon", check=False).stdout == "inactive\n"
    hosts.clear_activity()  # the overlap was expected
