"""The commands of docs/guides/upgrade.md, on hosts of the last release."""

import re

import activity
import drills
import pytest
from cmon_hosts import controller_pid
from released_site import (
    CHECK_CONFIG,
    CONFINE,
    DROP_ROLES,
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
from steps import wait_for, write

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


PERIOD_S = 10
TIMER = {
    "etc/systemd/system/report.timer": f"[Timer]\nOnCalendar=*:*:0/{PERIOD_S}\nAccuracySec=1ms\n"
    "Persistent=true\n",
    "etc/systemd/system/report.service": "[Service]\nType=oneshot\n"
    f"ExecStart=/bin/sh -c 'date +%%s >>/{LOGS}/reports'\n",
    f"{LOGS}/reports": "",
}
OPERATOR = """CREATE USER alice@'%' IDENTIFIED BY 'horse'; GRANT galera_lease_operator TO alice@'%';
    SET DEFAULT ROLE galera_lease_operator FOR alice@'%'"""
OWN_GRANTS = """GRANT SELECT, EXECUTE ON galera_lease.* TO alice@'%'; SET DEFAULT ROLE NONE FOR alice@'%';
    GRANT EXECUTE ON PROCEDURE galera_lease.guard TO jobs@localhost;
    SET DEFAULT ROLE NONE FOR jobs@localhost"""


@pytest.fixture
def two_leases(site):
    """The last release also runs the timer `report`, and the user `worker` has the operators' role."""
    first, *others = site.machines
    try:
        for machine in site.machines:
            for path, text in TIMER.items():
                write(machine, path, text)
            machine.run("systemctl daemon-reload")
        first.run("galera-lease enable --lease report --unit report.timer")
        for machine in others:
            machine.run(f"scp -p {first.address}:/etc/galera-lease/report.conf /etc/galera-lease/")
            machine.run("galera-lease enable --lease report")
            wait_follower(machine, "report")
        sql(first, OPERATOR)
        first.run(
            "cd /var/tmp; echo horse | install -m 600 -o worker /dev/stdin password; "
            """sed 's|^user = .*|user = "alice";|; s|/etc/galera-lease/password|/var/tmp/password|' """
            "/etc/galera-lease/cmon.conf >alice.conf"
        )
        yield site
    finally:
        for machine in reversed(site.machines):
            print(machine.run("journalctl -q -n 40 -u galera-lease@report").stdout)
            machine.run("galera-lease disable --lease report; systemctl stop report.timer", check=False)
            machine.run("rm -rf /{etc,usr/lib}/systemd/system/report.* /etc/galera-lease/report.conf")
        sql(first, "DROP USER IF EXISTS alice@'%'")


def run_for(lease, machine, block):
    """As the guide says for several leases."""
    block = re.sub(r"(?m)^galera-lease .*", rf"\g<0> --lease {lease}", block.replace("@app", f"@{lease}"))
    return run(machine, block)


def as_operator(machine, words):
    return machine.run(f"runuser -u worker -- galera-lease {words} --config /var/tmp/alice.conf").stdout


def assert_operator_steers(machine):
    assert "Acting as leader" in as_operator(machine, "list")
    as_operator(machine, "hold --for 1m --reason trial")
    as_operator(machine, "unhold")
    assert "alice@" in as_operator(machine, "history")


def wait_report(machine):
    before = len(lines(machine, f"{LOGS}/reports"))
    wait_for("a run of the timer", lambda: lines(machine, f"{LOGS}/reports")[before:], 3 * PERIOD_S)


def test_two_leases_with_a_timer_and_an_operator_of_the_old_role(two_leases):
    site, (first, second, third), leases = two_leases, two_leases.machines, ("cmon", "report")
    wait_report(first)
    assert_operator_steers(first)
    starts = len(activity.spans(site.machines))

    site.on_all(lambda machine: run(machine, INSTALL))
    for lease in leases:
        for machine in site.machines:
            assert "no mistakes found" in run_for(lease, machine, CHECK_CONFIG)
        for machine in second, third:
            run_for(lease, machine, RESTART)
            wait_follower(machine, lease)
        assert_operator_steers(first)
        run_for(lease, first, MOVE)
        wait_follower(first, lease)
        for machine in site.machines:
            run_for(lease, machine, ENABLE)
    assert_moved(site, first, second)
    wait_report(second)
    assert "lease cmon is ready" in run_for("cmon", first, INIT)
    assert_operator_steers(first)
    run_for("cmon", first, CONFINE.replace("app", ",".join(leases)))
    for machine in site.machines:
        assert "WARN" not in wait_check(machine)
    assert_operator_steers(first)
    wait_report(second)

    assert_moved(site, second, second)
    assert len(activity.spans(site.machines)) == starts + 1
    assert set(re.findall(r"ERROR (\d+)", " ".join(logged(site, "errors")))) <= {"1213"}
    periods = sorted(int(at) // PERIOD_S for m in site.machines for at in lines(m, f"{LOGS}/reports"))
    assert periods == list(range(periods[0], periods[-1] + 1)), "a run is missing or double"
    assert sql(first, "SELECT member, outcome FROM galera_lease.jobs") == [second.name, "good"]

    sql(first, OWN_GRANTS)
    run_script(first, DROP_ROLES)
    run_for("cmon", first, INIT)
    as_operator(first, f"switchover --to {third.name}")
    assert_moved(site, second, third)
    first.run("galera-lease drill --all --yes", timeout=600)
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
