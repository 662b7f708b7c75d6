"""The table of faults on another kind of site: three leases on two hosts without a database node, whose
controllers use no database. The cluster has two nodes at the setup, and the third joins later.

The tests share that site, and run in this order."""

import dataclasses
import json
import re
import time
import types

import pytest
from cmon_hosts import Hosts
from fault_table import COLUMNS, Table
from leases import SECOND, Lease, now
from observers.failover import bound_of_config_s
from shapes import daemon, target, timer
from steps import wait_for, write

pytestmark = pytest.mark.slice

SHAPES = daemon("far-daemon"), target("far-target"), timer("far-timer")
GALERA_PAUSE_S = 6.5  # after a node is lost; the bound counts from its end
START_S = 3  # from the promote hook to the first work, with three leases on a busy host
REHEARSALS_S = 55  # each member has tried each endpoint twice


def enable_flags(node):
    ca = "--tls-ca /root/ca.pem"
    return f"--endpoint {node.address}:3306 --user admin --password-file /root/admin {ca}"


@pytest.fixture(scope="module")
def site(fleet, hosts_without_a_node):
    first, _, late = fleet.machines
    write(hosts_without_a_node[0], "root/admin", "Trial-1\n", 0o600)
    write(hosts_without_a_node[0], "root/ca.pem", (first.root / "etc/mysql/tls/ca.pem").read_text())
    first.run("""mariadb -e "GRANT ALL ON *.* TO admin IDENTIFIED BY 'Trial-1' WITH GRANT OPTION" """)
    hosts = types.SimpleNamespace(machines=hosts_without_a_node)
    leases = [
        Lease(hosts, dataclasses.replace(shape, options=f"--unit {shape.units[0]} {enable_flags(first)}"))
        for shape in SHAPES
    ]
    table = Table(fleet, [(column, lease.name) for column in COLUMNS for lease in leases], leases)
    try:
        late.run("systemctl stop mariadb")
        for lease in leases:
            table.adopt(lease)
    finally:
        late.run("systemctl start mariadb")
    yield table
    for lease in leases:
        lease.remove()
    first.run("mariadb -e 'DROP USER admin'")
    Hosts(fleet).wait_settled()


def epochs(site):
    return [lease.status(lease.wait_settled()[0])["epoch"] for lease in site.leases.values()]


def gather_on(site, machine):
    for lease in site.leases.values():
        if lease.wait_settled()[0] is not machine:
            lease.move_to(machine)
            lease.wait_settled()


def promises_pulses(lease):
    return "would keep leading" in lease.run(lease.first, "check --long", check=False).stdout


def test_node_that_joins_later_is_one_command_away(site, fleet):
    def sidecars():
        return [lease.status(m)["pid"] for lease in site.leases.values() for m in lease.machines]

    before = epochs(site), sidecars()
    for lease in site.leases.values():
        remedy = lease.wait_warning(lease.second, "node-unlisted", 30)["action"]
        checked = lease.run(lease.first, "check", check=False)
        assert checked.returncode == 1 and "restart" not in checked.stdout, checked.stdout
        command = re.search("galera-lease enable .*", remedy)[0]
        assert command.endswith(f"--endpoint {fleet.machines[2].address}:3306")
        for machine in lease.machines:
            machine.run(command)
        wait_for("the promise", lambda lease=lease: promises_pulses(lease), 30)
    assert (epochs(site), sidecars()) == before


@pytest.mark.parametrize("name", [shape.name for shape in SHAPES])
@pytest.mark.parametrize("column", COLUMNS)
def test_lease_survives_fault(site, column, name):
    site.run_cell(column, name)


def test_healthy_leases_give_no_warning(site, fleet):
    for lease in site.leases.values():
        lease.run(lease.first, "alarm ack --reason 'the faults above'", check=False)
        lease.wait_clean()
    end = time.monotonic() + REHEARSALS_S
    while time.monotonic() < end:
        assert [lease.warnings(lease.first) for lease in site.leases.values()] == [{}] * len(SHAPES)
        assert json.loads(fleet.machines[0].run("galera-lease list --json").stdout)["warnings"] == []
        time.sleep(2)


@pytest.mark.parametrize("index", range(3))
def test_failover_needs_no_particular_node(site, fleet, index):
    """The leaders' host is lost together with one node. One of the three is the standby's first."""
    leader, node, leases = site.first, fleet.machines[index], site.leases.values()
    gather_on(site, leader)
    bound_s = max(bound_of_config_s(lease.run(leader, "run --print-config").stdout) for lease in leases)
    for lease in leases:
        wait_for("a ready standby", lambda lease=lease: "no-failover" not in lease.warnings(leader), 60)
    since = now()
    try:
        for machine in leader, node:
            machine.set_link(False)
        wait_for(
            "the failovers",
            lambda: all(lease.has_worked(site.second, since) for lease in leases),
            GALERA_PAUSE_S + bound_s + START_S,
        )
        print(f"the failovers took {(now() - since) / SECOND:.1f} s")
    finally:
        for machine in leader, node:
            machine.set_link(True)
        site.hosts.wait_database()
    for lease in leases:
        lease.wait_settled()
        lease.assert_exclusive()


def test_step_down_all_empties_a_host(site):
    host, other = site.first, site.second
    moves, elsewhere, alone = site.leases.values()
    gather_on(site, host)
    elsewhere.move_to(other)
    before = epochs(site)
    other.run(f"systemctl stop {alone.sidecar}")
    done = host.run("galera-lease step-down --all --reason kernel", check=False)
    assert done.returncode == 1 and "skipped: no other member can lead" in done.stderr, done
    assert re.findall(r"left: .* (\S+)", done.stderr) == [alone.name]
    other.run(f"systemctl start {alone.sidecar}")
    assert epochs(site) == [before[0] + 1, *before[1:]] and moves.wait_settled()[0] is other

    wait_for("a ready standby", lambda: "no-failover" not in alone.warnings(host), 30)
    listed = json.loads(host.run("galera-lease step-down --all --json").stdout)
    assert [(one["led"], one["left"]) for one in listed] == [(False, False), (False, False), (True, False)]
    assert [lease.wait_settled()[0] for lease in site.leases.values()] == [other] * len(SHAPES)


def test_step_down_all_names_a_lease_that_it_cannot_read(site):
    host, lease = site.first, next(iter(site.leases.values()))
    text = (host.root / lease.config).read_text().replace(lease.name, "unread").replace(":3306", ":3305")
    write(host, "etc/galera-lease/unread.conf", text)
    try:
        done = host.run("galera-lease step-down --all --json", check=False)
    finally:
        host.run("rm /etc/galera-lease/unread.conf")
    assert done.returncode == 1 and "it is unknown whether this host leads unread" in done.stderr, done
    assert json.loads(done.stdout)[-1] == {"lease": "unread", "led": None, "left": None, "exit": None}
