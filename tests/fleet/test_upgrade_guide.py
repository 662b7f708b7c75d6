"""The commands of docs/guides/upgrade.md, on hosts of the last release."""

import re

import activity
import drills
import pytest
from cmon_hosts import controller_pid
from released_site import (
    CHECK_CONFIG,
    CONFINE,
    ENABLE,
    GIVE_ROLE,
    INIT,
    INSTALL,
    INSTALL_OLDER,
    LOGS,
    MOVE,
    OLDER_SCHEMA,
    RESTART,
    SYNCED,
    TAKE_EXECUTE,
    assert_serves,
    lines,
    logged,
    run,
    run_script,
    running_release,
    sql,
    wait_check,
    wait_follower,
)

pytestmark = [pytest.mark.slice, pytest.mark.trixie]


@pytest.fixture
def site(hosts, package, released_package):
    with running_release(hosts, package, released_package):
        assert_serves(hosts, hosts.machines[0])
        yield hosts


def revision(machine):
    return int(*sql(machine, "SELECT MAX(revision) FROM galera_lease.schema_code"))


def assert_moved(hosts, old, new):
    """A planned move keeps all of the old leader's file. An earlier failover may have lost other jobs."""
    assert_serves(hosts, new, set(lines(old, f"{SYNCED}/done")))


def restart_sidecars(hosts):
    """Steps 3 to 5. Returns the new leader."""
    leader = hosts.leader()
    followers, pid = [machine for machine in hosts.machines if machine is not leader], controller_pid(leader)
    for machine in followers:
        run(machine, RESTART)
        wait_follower(machine)
    assert controller_pid(leader) == pid
    run(leader, MOVE.replace("node2", followers[0].name))
    wait_follower(leader)
    assert_moved(hosts, leader, followers[0])
    for machine in hosts.machines:
        run(machine, ENABLE)
    return followers[0]


def upgrade_schema(hosts):
    """Steps 6 to 8. The controller keeps running."""
    first, leader = hosts.machines[0], hosts.leader()
    pid = controller_pid(leader)
    assert revision(first) == 23
    assert re.search(r"(?m)^WARN  schema.*\n +do: .*galera-lease init", wait_check(first))
    assert "lease cmon is ready" in run(first, INIT)
    assert revision(first) > 23
    assert re.search(r"(?m)^WARN  rights.*\n +do: .*--confine cmon", wait_check(first))
    assert "dropped ROLE galera_lease_sidecar" in run(first, CONFINE)
    for machine in hosts.machines:
        assert "WARN" not in wait_check(machine)
    assert_moved(hosts, leader, leader)
    assert controller_pid(leader) == pid


def upgrade(hosts):
    first = hosts.leader()
    pid = controller_pid(first)
    hosts.on_all(lambda machine: run(machine, INSTALL))
    for machine in hosts.machines:
        assert "no mistakes found" in run(machine, CHECK_CONFIG)
    assert_moved(hosts, first, first)
    assert controller_pid(first) == pid
    restart_sidecars(hosts)


def assert_fails_over(hosts):
    leader = hosts.leader()
    jobs = set(lines(leader, f"{SYNCED}/done"))
    leader.run("galera-lease files push")
    drills.cut_leader_off(hosts, "all")
    assert_serves(hosts, hosts.wait_leader(other_than=leader), jobs)


def test_files_address_and_guard_survive_the_upgrade(site):
    third, starts = site.machines[2], len(activity.spans(site.machines))

    upgrade(site)
    upgrade_schema(site)

    assert_serves(site, site.machines[1])
    assert len(activity.spans(site.machines)) == starts + 1
    assert set(re.findall(r"ERROR (\d+)", " ".join(logged(site, "errors")))) <= {"1213"}
    assert {len(line.split()[2:]) for line in lines(third, f"{LOGS}/arp")} == {1}, "two holders, or none"
    assert "ALARM" not in run(third, "galera-lease list\n")
    assert_fails_over(site)
    site.assert_exclusive()


def reboot_all(hosts):
    """All are off at once. The first one is the last to leave the cluster, and bootstraps it again."""
    first, *others = hosts.machines
    first.run("systemctl disable --quiet mariadb")
    for machine in *others, first:
        machine.shut_down()
    first.boot()
    first.wait_up()
    first.run("systemctl enable --quiet mariadb && galera_new_cluster", timeout=300)
    for machine in others:
        machine.boot()
        machine.wait_up()
    hosts.wait_database()
    hosts.wait_settled()


def test_all_hosts_reboot_between_the_package_and_init(site):
    site.on_all(lambda machine: run(machine, INSTALL))

    reboot_all(site)

    first, leader = site.machines[0], site.leader()
    versions = sql(first, "SELECT DISTINCT sidecar FROM galera_lease.member")
    assert versions == first.run("galera-lease version").stdout.split()[1:]
    assert_serves(site, leader)
    successor = site.followers()[0]
    wait_follower(successor)
    run(leader, MOVE.replace("node2", successor.name))
    wait_follower(leader)
    assert_serves(site, successor)
    for machine in site.machines:
        run(machine, ENABLE)
    upgrade_schema(site)
    assert_fails_over(site)
    site.assert_exclusive()


def test_downgrade_after_init_and_the_next_upgrade(site):
    first = site.machines[0]
    upgrade(site)
    upgrade_schema(site)

    run_script(first, GIVE_ROLE)
    run(first, INIT)
    for machine in site.machines:
        assert "no mistakes found" in run(machine, INSTALL_OLDER)
    restart_sidecars(site)
    checked = first.run("galera-lease check", check=False)
    assert checked.stdout.count("\nFAIL") == 1 and "are missing: TABLE guard_receipt" in checked.stdout
    run(first, INSTALL + INSTALL_OLDER)  # that is no obstacle to the next upgrade
    newest = revision(first)
    assert "replaced PROCEDURE change_lease" in run(first, OLDER_SCHEMA) and revision(first) != newest
    run_script(first, TAKE_EXECUTE)
    checked = first.run("galera-lease check", check=False)
    assert "\nOK    schema" in checked.stdout and "\nOK    rights" in checked.stdout
    assert_fails_over(site)
    site.wait_settled()

    upgrade(site)
    assert "dropped TABLE writer" in run(first, INIT)
    site.assert_exclusive()
