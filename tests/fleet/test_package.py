"""What the Debian package's scripts do to a running controller."""

import shutil
import subprocess

import activity
import product
import drills
import pytest
from cmon_hosts import DROP_IN, SPARE, UNIT, assert_blocked, assert_ungated, controller_pid
from observers.failover import drill
from leases import now
from script_lease import ENABLE
from steps import apt, switch_over, wait_for, write

FIND_LEFTOVERS = "find / -xdev -name '*galera-lease*' -not -path '/root/*' -not -path '/proc/*'"


def wait_controller(machine):
    wait_for(f"the controller on {machine.name}", lambda: controller_pid(machine) != "0", 15)


def test_upgrade_on_leader_restarts_nothing(hosts, package, tmp_path):
    """Nothing stops at an upgrade. The new build begins when the sidecar is started again."""
    leader = hosts.leader()
    wait_controller(leader)
    shutil.copy(product.with_version(package, tmp_path, r"\1+later1"), leader.root / "root/later.deb")
    pids = "systemctl show -p MainPID --value cmon galera-lease@cmon; pgrep -f 'guardian [0-9]'"
    before = leader.run(pids).stdout
    apt(leader, "install ./later.deb")
    assert "+later1" in leader.run("dpkg-query -W galera-lease").stdout
    assert leader.run(pids).stdout == before and hosts.role(leader) == "leader"
    assert "another build is installed" in leader.run("galera-lease check", check=False).stdout
    leader.run("systemctl restart galera-lease@cmon")
    hosts.wait_settled()
    assert "another build is installed" not in leader.run("galera-lease check", check=False).stdout


@drill()
def test_last_host_keeps_controller_after_removal(hosts, endpoints):
    """Removes the package from a follower, the leader and the last member. After a purge, a new install
    works."""
    hosts.may_run_without_lease = True
    leader = hosts.leader()
    follower, last = hosts.followers()
    wait_controller(leader)
    pid = controller_pid(leader)

    apt(follower, "remove galera-lease")
    assert_blocked(follower)
    assert controller_pid(leader) == pid
    apt(leader, "remove galera-lease")
    assert_blocked(leader)
    assert hosts.wait_leader() is last
    wait_controller(last)
    assert "keeps running here without a lease" in apt(last, "remove galera-lease")
    assert_ungated(last)
    assert last.run("systemctl is-active cmon; systemctl is-enabled cmon").stdout == "active\nenabled\n"

    apt(last, "purge galera-lease")
    assert last.run(FIND_LEFTOVERS).stdout == ""
    last.run("systemctl disable --now cmon")
    for machine in (leader, follower):
        apt(machine, "purge galera-lease")
        assert machine.run(FIND_LEFTOVERS).stdout == DROP_IN + "\n"
        assert_blocked(machine)
        machine.run(f"rm {DROP_IN}; systemctl start cmon")
        assert controller_pid(machine) != "0"
        machine.run("systemctl disable --now cmon; systemctl daemon-reload")
    first = hosts.machines[0]
    first.run("systemctl enable --now cmon")
    pid = controller_pid(first)
    apt(first, "install ./build-deb/galera-lease_*.deb")
    assert controller_pid(first) == pid
    assert_ungated(first)

    enable = "galera-lease enable --unit cmon.service"
    # the purge has left the account in the database
    assert "add --change-password here" in first.run(enable, check=False).stderr
    first.run(enable + " --change-password --i-stopped-it")
    assert controller_pid(first) == pid
    for machine in hosts.machines[1:]:
        apt(machine, "install ./build-deb/galera-lease_*.deb")
    hosts.join(hosts.machines[1:])
    hosts.wait_settled()
    with drills.using(hosts, endpoints):  # only now, because the purge removes the configuration
        drills.cut_leader_off(hosts, endpoints)


@pytest.mark.slice
def test_removal_blocks_unit_without_database(hosts):
    """Only this host has lost the database, so another host leads."""
    leader = hosts.leader()
    wait_controller(leader)
    leader.set_link(False)
    leader.run("systemctl stop mariadb")
    try:
        apt(leader, "remove galera-lease")
        assert_blocked(leader)
        wait_controller(hosts.wait_leader(60, other_than=leader))
    finally:
        leader.set_link(True)
        leader.run("systemctl start mariadb")
    apt(leader, "install ./build-deb/galera-lease_*.deb")
    leader.run("galera-lease enable")
    hosts.wait_settled()


def test_removal_blocks_unit_despite_config_error(hosts):
    """disable fails, so the package stops the unit itself and leaves the gate in place."""
    leader = hosts.leader()
    wait_controller(leader)
    config = leader.root / "etc/galera-lease/cmon.conf"
    good = config.read_text()
    config.write_text(good + "nonsense = 1;\n")
    assert "could not be given up in order" in apt(leader, "remove galera-lease")
    assert_blocked(leader)
    leader.run(f"test ! -e {SPARE}")
    wait_controller(hosts.wait_leader(other_than=leader))
    config.write_text(good)
    apt(leader, "install ./build-deb/galera-lease_*.deb")
    leader.run("galera-lease enable")
    hosts.wait_settled()


@drill()
def test_reinstalled_host_rejoins(drill_hosts, endpoints):
    """The host has lost its state. galera-lease is installed first, so the vendor's package starts
    nothing."""
    hosts = drill_hosts
    leader, machine = hosts.leader(), hosts.followers()[0]
    machine.run("dpkg --purge galera-lease && rm /etc/systemd/system/cmon.service && systemctl daemon-reload")
    try:
        machine.run(
            "cd && dpkg --install build-deb/galera-lease_*.deb "
            f"&& scp -rp {leader.address}:/etc/galera-lease /etc/"
        )
        output = machine.run("galera-lease enable").stdout
        hosts.wait_settled()
    finally:
        write(machine, "etc/systemd/system/cmon.service", UNIT)
    machine.run("systemctl daemon-reload && systemctl enable --now cmon")
    assert controller_pid(machine) == "0" and activity.spans([machine]) == []
    switch_over(leader, machine)
    wait_controller(machine)
    assert "cmon.service is not installed here" in output
    drills.cut_leader_off(hosts, endpoints)


@pytest.mark.slice
@pytest.mark.bookworm
def test_build_with_another_prefix_works(hosts, built_for_opt):
    """systemd does not search that prefix for units."""
    program = "/opt/lease/bin/galera-lease"
    leader, machine = hosts.leader(), hosts.followers()[0]
    machine.run("dpkg --remove galera-lease")
    try:
        subprocess.run(["cp", "-a", built_for_opt / "opt", machine.root], check=True)
        machine.run("mv /opt/lease/lib /opt/lease/away")
        assert "galera-lease@.service is missing" in machine.run(f"{program} enable", check=False).stderr
        assert_blocked(machine)
        machine.run(f"mv /opt/lease/away /opt/lease/lib && {program} enable")
        switch_over(leader, machine)
        wait_controller(machine)
        machine.run(f"{program} disable")
        assert_blocked(machine)
    finally:
        machine.run(
            "systemctl disable --now galera-lease@cmon; "
            "rm -rf /opt/lease /usr/local/lib/systemd/system/galera-lease@.service"
        )
        machine.run("cd && dpkg --install build-deb/galera-lease_*.deb && galera-lease enable")
    hosts.wait_settled()


@pytest.mark.slice
def test_purge_keeps_operator_files(hosts):
    machine = hosts.followers()[0]
    own = {
        "/etc/galera-lease/queue-hook": "#!/bin/sh\n",
        "/var/lib/galera-lease/cmon/process.conf": "LOG=/x\n",
        "/etc/galera-lease/queue.cfg": 'password_file = "/etc/galera-lease/password";\n',
    }
    for path, text in own.items():
        write(machine, path[1:], text)
    try:
        machine.run(f"""echo 'floating_ip = "{machine.address_v6}/64";' >>/etc/galera-lease/cmon.conf""")
        machine.run("! systemctl reload galera-lease@cmon && ls /var/lib/galera-lease/cmon/refused")
        machine.run("touch /var/lib/galera-lease/cmon/late-fence")
        machine.run("dpkg --purge galera-lease")
        left = machine.run("find /etc/galera-lease /var/lib/galera-lease -type f").stdout.split()
        assert sorted(left) == sorted([*own, "/etc/galera-lease/password"])
        assert_blocked(machine)
    finally:
        machine.run(f"rm -f {' '.join(own)}; cd && dpkg --install build-deb/galera-lease_*.deb")
        hosts.join([machine], hosts.leader())


@pytest.mark.slice
def test_removal_from_the_last_host_keeps_a_controller_with_scripts(hosts, scripts):
    lease = scripts("kept")
    machine = lease.first
    machine.run(lease.renamed(ENABLE))
    lease.wait_work(machine)
    removed = now()
    try:
        assert "--start-as-before" not in apt(machine, "remove galera-lease")
        lease.wait_work(machine, started_after=removed)
    finally:
        apt(machine, "install ./build-deb/galera-lease_*.deb")
        machine.run("galera-lease enable --lease cmon")
    hosts.wait_settled()
