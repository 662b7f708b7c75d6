"""Three hosts run the released version as its own manual says, and get this package."""

import re
import shutil
import subprocess

import activity
import drills
import pytest
from cmon_hosts import Hosts
from members import released
from observers.failover import drill
from steps import apt, wait_for, write

pytestmark = pytest.mark.bookworm

SERVICE = "sidecar-of-cmon"  # users chose this name themselves


def released_unit_file():
    """The unit file from the released manual."""
    manual = released.FIRST.source("packaging/man/galera-lease.1.scd")
    return manual.split("\n# UNDER SYSTEMD\n")[1].split("```\n")[1]


def released_sample_config(machine, machines):
    """The released sample configuration, with the settings that every user must change."""
    text = released.FIRST.source("packaging/galera-lease.conf.sample")
    others = [m.address for m in machines if m is not machine]
    values = {
        "address": f'"{machine.address}"',
        "endpoints": f'("unix:/run/mysqld/mysqld.sock", "{others[0]}:3306", "{others[1]}:3306")',
        "tls_ca": '"/etc/mysql/tls/ca.pem"',
        "ttl": '"10s"',
    }
    for name, value in values.items():
        text, found = re.subn(
            rf"(?m)^(# )?{name} = .*?;", lambda _, new=f"{name} = {value};": new, text, count=1
        )
        assert found == 1, name
    return text


@pytest.fixture(scope="module")
def released_hosts(fleet):
    """Hosts with the released version from "ninja install", and without the package."""
    hosts, tree = Hosts(fleet), released.FIRST.tree()
    hosts.purge()
    for machine in hosts.machines:
        subprocess.run(["cp", "-a", f"{tree}/.", str(machine.root)], check=True)
        write(machine, f"etc/systemd/system/{SERVICE}.service", released_unit_file())
        write(machine, "etc/galera-lease/cmon.conf", released_sample_config(machine, hosts.machines))
        write(machine, "etc/galera-lease/password", "0123456789abcdef\n", 0o600)
        write(
            machine,
            "var/lib/galera-lease/cmon/process.conf",
            'COMMAND="/usr/local/sbin/vendor --sigterm-ends-child"\n',
            0o600,
        )
    hosts.machines[0].run("galera-lease init --lease cmon --socket /run/mysqld/mysqld.sock")
    yield hosts
    hosts.purge()  # first: the sidecars still use the old hooks
    hosts.on_all(
        lambda m: m.run(
            f"systemctl disable --now {SERVICE}; rm -f /etc/systemd/system/{SERVICE}.service; "
            "find /usr/local -name '*galera-lease*' -prune -exec rm -rf {} +",
            check=False,
        )
    )
    hosts.reinstall()


@pytest.fixture
def old_hosts(released_hosts, endpoints):
    """Runs the released version. The second time, it runs after the package, on the package's schema."""
    for machine in released_hosts.machines:
        machine.run("systemctl disable --now galera-lease@cmon", check=False)
        if not (program := machine.root / "usr/local/bin/galera-lease").exists():
            shutil.copy2(released.FIRST.tree() / "usr/local/bin/galera-lease", program)
        machine.run(f"systemctl daemon-reload; systemctl enable --now {SERVICE}")
    released_hosts.wait_settled()
    released_hosts.assert_exclusive()  # this checks the downgrade, too
    wait_for("its controller", lambda: len(activity.spans(released_hosts.machines)) == 1, 10)
    with drills.using(released_hosts, endpoints, SERVICE):
        yield released_hosts
    released_hosts.assert_exclusive()


def migrate(machine):
    """Follows docs/guides/upgrade.md."""
    machine.run(
        f"systemctl disable --now {SERVICE} && rm /usr/local/bin/galera-lease && /usr/bin/galera-lease enable"
    )


@drill("upgrade.md: From /usr/local to the package")
def test_rolling_upgrade_causes_one_handover(old_hosts, endpoints):
    leader = old_hosts.leader()
    before = activity.spans(old_hosts.machines)
    for machine in old_hosts.machines:
        if not (machine.root / "usr/bin/galera-lease").exists():  # an earlier case leaves it installed
            said = apt(machine, "install ./build-deb/galera-lease_*.deb")
            assert "type /usr/bin/galera-lease enable" in said
        refused = machine.run("/usr/bin/galera-lease enable", check=False)
        assert refused.returncode == 1 and "Stop and disable what runs it" in refused.stderr
    for machine in [*old_hosts.followers(), leader]:
        assert [s.run for s in activity.spans(old_hosts.machines)] == [s.run for s in before]
        migrate(machine)
        old_hosts.wait_settled()
    wait_for("the next controller", lambda: len(activity.spans(old_hosts.machines)) == 2, 10)
    [gap] = activity.gaps(old_hosts.machines)
    print(f"nobody acted for {gap:.1f} s")
    assert gap < 5
    leader.run("galera-lease init")
    assert " 0 failed" in leader.run("galera-lease check", check=False).stdout
    drills.cut_leader_off(old_hosts, endpoints)


@pytest.mark.slice
@pytest.mark.parametrize("endpoints", ["all"])
def test_simultaneous_upgrade_causes_one_handover(old_hosts):
    old_hosts.on_all(lambda m: apt(m, "install ./build-deb/galera-lease_*.deb"))
    old_hosts.on_all(migrate)
    old_hosts.wait_settled()
    wait_for("the next controller", lambda: len(activity.spans(old_hosts.machines)) == 2, 10)
    [gap] = activity.gaps(old_hosts.machines)
    print(f"nobody acted for {gap:.1f} s")
    assert gap < 10
