"""Three hosts go from the last release to this package, with the steps of docs/guides/upgrade.md."""

import shutil

import activity
import drills
import pytest
from cmon_hosts import controller_pid
from observers.failover import drill
from steps import switch_over, wait_for

pytestmark = pytest.mark.bookworm

PROCESSES = "systemctl show -p MainPID --value cmon galera-lease@cmon; pgrep -f 'guardian [0-9]'"
INSTALL = "apt install -qy /root/build-deb/galera-lease_*.deb"


@pytest.fixture
def released(hosts, released_package, endpoints):
    """The released package runs on all hosts, and the first one leads."""
    first, *others = hosts.machines
    hosts.may_run_without_lease = True
    hosts.purge()
    try:
        for machine in hosts.machines:
            shutil.copy(released_package, machine.root / "root/released.deb")
        hosts.on_all(lambda machine: machine.run("apt-get install -qy /root/released.deb"))
        first.run("systemctl enable --quiet --now cmon && galera-lease enable --unit cmon.service")
        hosts.join(others)
        hosts.wait_settled()
        with drills.using(hosts, endpoints):
            yield hosts
    finally:
        hosts.reinstall()


@drill(in_ci="no-cut")
def test_upgrade_restarts_nothing_until_one_handover(released, endpoints):
    hosts, leader, (successor, third) = released, released.leader(), released.followers()
    old_version = leader.run("galera-lease version").stdout
    before = [machine.run(PROCESSES).stdout for machine in hosts.machines]

    hosts.on_all(lambda machine: machine.run(INSTALL))

    for machine in hosts.machines:
        assert machine.run("galera-lease version").stdout != old_version
    assert [machine.run(PROCESSES).stdout for machine in hosts.machines] == before
    assert hosts.leader() is leader

    for machine in successor, third:
        machine.run("systemctl restart galera-lease@cmon")
        hosts.wait_settled()
    switch_over(leader, successor)
    leader.run("systemctl restart galera-lease@cmon")
    hosts.wait_settled()
    for machine in hosts.machines:
        machine.run("galera-lease enable")
    successor.run("galera-lease init")

    versions = "mariadb -Ne \"SELECT DISTINCT sidecar FROM galera_lease.member WHERE lease = 'cmon'\""
    wanted = leader.run("galera-lease version").stdout.split()[1:]
    wait_for("all heartbeats", lambda: leader.run(versions).stdout.split() == wanted, 30)
    assert controller_pid(successor) != "0"
    assert [span.host for span in activity.spans(hosts.machines)] == [leader.name, successor.name]
    assert activity.problems(hosts.machines, may_run_without_lease=True) == []
    drills.cut_leader_off(hosts, endpoints)


@pytest.mark.slice
@pytest.mark.parametrize("endpoints", ["all"])
def test_new_build_uses_the_released_drop_in_and_records(released, endpoints):
    """The old guardian fences with the new hooks. New sidecars start the unit behind the old gate."""
    hosts, leader, followers = released, released.leader(), released.followers()
    switch_over(leader, followers[0])  # the released hook starts the unit, and writes its records
    leader, followers = followers[0], [leader, followers[1]]
    wait_for("its controller", lambda: controller_pid(leader) != "0", 30)
    hosts.on_all(lambda machine: machine.run(INSTALL))
    for machine in followers:
        machine.run("systemctl restart galera-lease@cmon")
        # A starting sidecar stops the unit, which would cancel our start.
        wait_for("a follower", lambda m=machine: hosts.role(m) == "follower", 30)
        machine.run("systemctl start cmon")
        assert controller_pid(machine) == "0"
    pid = controller_pid(leader)
    leader.run("kill -KILL $(systemctl show -p MainPID --value galera-lease@cmon)")
    wait_for("the fence", lambda: controller_pid(leader) != pid, 30)
    wait_for("the next controller", lambda: any(controller_pid(m) != "0" for m in hosts.machines), 60)
    hosts.wait_settled()
    leader, starts = hosts.leader(), len(activity.spans(hosts.machines))
    leader.run("systemctl restart cmon")
    wait_for("a new start", lambda: len(activity.spans(hosts.machines)) > starts, 60)
    drills.cut_leader_off(hosts, endpoints)
    assert activity.problems(hosts.machines, may_run_without_lease=True) == []
