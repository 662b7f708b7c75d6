"""Three hosts go from the latest release to this package, with the steps of galera-lease(1)."""

import shutil

import activity
import pytest
from cmon_hosts import controller_pid
from steps import switch_over, wait_for

PROCESSES = "systemctl show -p MainPID --value cmon galera-lease@cmon; pgrep -f 'guardian [0-9]'"


@pytest.fixture
def released(hosts, released_package):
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
        yield hosts
    finally:
        hosts.reinstall()


def test_upgrade_restarts_nothing_until_one_handover(released):
    hosts, (leader, successor, third) = released, released.machines
    before = [machine.run(PROCESSES).stdout for machine in hosts.machines]

    hosts.on_all(lambda machine: machine.run("apt install -qy /root/build-deb/galera-lease_*.deb"))

    for machine in hosts.machines:
        assert not machine.run("galera-lease version").stdout.startswith("galera-lease 0.1.0")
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
