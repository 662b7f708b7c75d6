"""Procedures that need systemd and the package. Each is followed by the loss of the leader."""

import drills
import pytest
from cmon_hosts import REMOVE_CONFIG, controller_pid
from observers.failover import drill
from steps import wait_for, write

WORKER = "etc/systemd/system/cmon-worker.service"


@drill()
def test_restart_with_systemctl(drill_hosts, endpoints):
    leader = drill_hosts.leader()
    before = wait_for("the controller", lambda: int(controller_pid(leader)), 30)
    leader.run("systemctl restart cmon")
    wait_for("a new controller", lambda: int(controller_pid(leader)) not in (0, before), 30)
    assert drill_hosts.wait_leader() is leader
    drills.cut_leader_off(drill_hosts, endpoints)


@drill()
def test_member_leaves_and_a_new_one_joins(drill_hosts, endpoints):
    hosts = drill_hosts
    leader, (machine, other) = hosts.leader(), hosts.followers()
    machine.run("galera-lease disable")
    leader.run(f"galera-lease forget --member {machine.name}")
    assert f" {machine.name} " not in leader.run("galera-lease list").stdout
    machine.run(REMOVE_CONFIG)
    hosts.join([machine], first=leader)
    hosts.wait_settled()
    other.run("systemctl stop galera-lease@cmon")  # only the new member can take over
    try:
        drills.cut_leader_off(hosts, endpoints)
        assert hosts.leader() is machine
    finally:
        other.run("systemctl start galera-lease@cmon")


def set_units(hosts, old, new):
    leader = hosts.wait_leader()
    for machine in sorted(hosts.machines, key=lambda m: m is leader):
        text = (machine.root / drills.CONFIG).read_text()
        assert f"controller_unit = {old};" in text
        write(machine, drills.CONFIG, text.replace(f"controller_unit = {old};", f"controller_unit = {new};"))
        machine.run("galera-lease enable && systemctl restart galera-lease@cmon", timeout=120)
    hosts.wait_settled()


def hosts_with_worker(hosts):
    return [m for m in hosts.machines if not m.run("systemctl is-active cmon-worker", check=False).returncode]


@pytest.fixture
def worker_unit(drill_hosts):
    for machine in drill_hosts.machines:
        write(machine, WORKER, "[Service]\nExecStart=/bin/sleep 3600\n")
        machine.run("systemctl daemon-reload")
    yield
    for machine in drill_hosts.machines:
        machine.run("rm -rf /usr/lib/systemd/system/cmon-worker.service.d")
        machine.run(f"systemctl stop cmon-worker; rm -r /{WORKER}*; systemctl daemon-reload")


@drill()
def test_change_the_set_of_units(drill_hosts, endpoints, worker_unit):
    hosts, one, both = drill_hosts, '"cmon.service"', '("cmon.service", "cmon-worker.service")'
    set_units(hosts, one, both)
    try:
        wait_for("the worker", lambda: hosts_with_worker(hosts) == [hosts.leader()], 30)
        drills.cut_leader_off(hosts, endpoints)
        wait_for("the worker on the next leader", lambda: hosts_with_worker(hosts) == [hosts.leader()], 30)
    finally:
        set_units(hosts, both, one)
