"""The commands of docs/guides/upgrade.md, on released hosts with files, an address and guarded writes."""

import contextlib
import re
import shutil

import activity
import drills
import machines
import pytest
from cmon_hosts import controller_pid
from cmon_site import code_blocks, page_section, run_lines
from floating_lease import CLIENT
from members import released
from product import ROOT
from steps import wait_for, write

pytestmark = pytest.mark.slice

GUIDE = "docs/guides/upgrade.md"
(AFFECTED,) = code_blocks(page_section(GUIDE, "Faults of older versions"))
_, INSTALL, CHECK_CONFIG, RESTART, MOVE, ENABLE, INIT = code_blocks(page_section(GUIDE, "From 0.2.0"))
VERSIONS, STOP, MAKE_PLAIN, START = code_blocks(page_section(GUIDE, "Make the lease table plain"))
(INSTALL_OLDER,) = code_blocks(page_section(GUIDE, "Downgrade"))
FLOATING = f"{machines.ADDRESS}142"
SYNCED, LOGS = "var/lib/jobs", "var/log/jobs"
FILES = {
    "usr/local/sbin/guarded-job": """#!/bin/sh
exec mariadb -u jobs -pjobs -e "START TRANSACTION;
    CALL galera_lease.guard('cmon', $1); INSERT INTO jobs.done VALUES ('$1.$2'); COMMIT"
""",
    "usr/local/sbin/guarded-jobs": f"""#!/bin/sh
while sleep 0.2; do
    guarded-job $GALERA_LEASE_EPOCH $((n += 1)) 2>>/{LOGS}/errors || continue
    echo $GALERA_LEASE_EPOCH.$n >>/{SYNCED}/done
    echo $GALERA_LEASE_EPOCH.$n >>/{LOGS}/done
done
""",
    "etc/systemd/system/cmon.service.d/jobs.conf": "[Service]\nExecStart=\n"
    "ExecStart=/bin/sh -c 'guarded-jobs & exec vendor'\n",
}
ACCOUNT = """CREATE DATABASE jobs; CREATE TABLE jobs.done (job VARCHAR(40) PRIMARY KEY);
    CREATE USER jobs@localhost IDENTIFIED BY 'jobs'; GRANT INSERT ON jobs.* TO jobs@localhost;
    GRANT galera_lease_controller TO jobs@localhost;
    SET DEFAULT ROLE galera_lease_controller FOR jobs@localhost"""
TRIGGERS = "SELECT trigger_name FROM information_schema.triggers WHERE event_object_table = 'lease'"
OFFERS = "SHOW COLUMNS FROM galera_lease.lease LIKE 'quick_offer'"

# Release.package() builds for this host's release. /src in that root has the package under test.
BUILD_ON_TRIXIE = f"""root='{released.BUILD}/bare-trixie'
    '{ROOT}/tests/runner/debian' make "$root" trixie
    rm -rf "$root/released"
    cp -a src "$root/released"
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEB_CFLAGS_SET=-O0 unshare --mount --pid --fork --kill-child \\
        --root="$root" --mount-proc /released/packaging/deb
    cp "$root"/released/build-deb/galera-lease_*.deb ."""


def sql(machine, text):
    return machine.run(f'mariadb -Ne "SET wsrep_sync_wait = 1; {text}"').stdout.split()


def run(machine, block):
    said = run_lines(machine, "exec 2>&1\n" + block.replace("node2", "h2").replace("@app", "@cmon"))
    print(f"{machine.name}# {block}{said}")
    return said


def lines(machine, path):
    return (machine.root / path).read_text().split("\n")[:-1]


def logged(hosts, name):
    return {line for machine in hosts.machines for line in lines(machine, f"{LOGS}/{name}")}


def wait_follower(machine):
    follows = re.compile(rf"(?m)^f .* {machine.name} .*Accepting heartbeats")
    wait_for("its f", lambda: follows.search(machine.run("galera-lease list", check=False).stdout), 60, 0.5)


def wait_job(leader):
    """Returns the epoch of the next job that commits."""
    before = len(lines(leader, f"{LOGS}/done"))
    jobs = wait_for("a guarded commit", lambda: lines(leader, f"{LOGS}/done")[before:], 60)
    return int(jobs[-1].split(".")[0])


def holders(hosts):
    return [machine for machine in hosts.machines if f" {FLOATING}/" in machine.run("ip address").stdout]


def assert_serves(hosts, leader, jobs=None):
    """It commits, has the address and the jobs of all hosts, and the epoch before its own is fenced."""
    epoch = wait_job(leader)
    jobs = jobs or logged(hosts, "done")
    assert jobs <= set(lines(leader, f"{SYNCED}/done"))
    assert jobs <= set(sql(leader, "SELECT job FROM jobs.done"))
    assert holders(hosts) == [leader]
    assert "ERROR 1452" in leader.run(f"guarded-job {epoch - 1} late", check=False).stderr


def wait_check(machine):
    def passes():
        done = machine.run("galera-lease check", check=False)
        print(*re.findall(r"(?m)^(?:LEASE|WARN|FAIL).*", done.stdout), sep="\n")
        return done.returncode == 0 and done.stdout

    said = wait_for(f"a good check on {machine.name}", passes, 60, 2)
    assert said.startswith("LEASE OK"), said
    return said


@contextlib.contextmanager
def running_older(hosts, package, older_package):
    first, *others = hosts.machines
    hosts.purge()
    try:
        for machine in hosts.machines:
            shutil.copy(older_package, machine.root / "root/older.deb")
            shutil.copy(package, machine.root / "root/galera-lease.deb")
            for path, text in {**FILES, f"{LOGS}/done": "", f"{LOGS}/errors": ""}.items():
                write(machine, path, text, 0o755 if text.startswith("#!") else 0o644)
        hosts.on_all(lambda m: m.run("apt-get install -qy /root/older.deb && systemctl daemon-reload"))
        write(first, f"{SYNCED}/done", "")
        first.run(f"galera-lease enable --unit cmon.service --sync /{SYNCED} --floating-ip {FLOATING}/24")
        sql(first, ACCOUNT)
        wait_job(first)
        first.run("galera-lease restart")  # now there is an old epoch
        hosts.join(others)
        hosts.wait_settled()
        write(first, f"{LOGS}/errors", "")  # from the time without the account
        write(others[1], CLIENT, (ROOT / "tests/fleet/address_client.py").read_text())
        others[1].run(f"systemd-run --collect -u jobs-client python3 /{CLIENT} /{LOGS}/arp 0.1 {FLOATING}")
        yield
    finally:
        for machine in hosts.machines:
            print(machine.run("journalctl -q -n 60 -u galera-lease@cmon").stdout)
        remove = f"systemctl stop jobs-client galera-lease@cmon; cd /; rm -rf {SYNCED} {LOGS} "
        hosts.on_all(lambda machine: machine.run(remove + " ".join(FILES)))
        sql(first, "DROP DATABASE IF EXISTS jobs; DROP USER IF EXISTS jobs@localhost")
        hosts.reinstall()
        # The last member to leave keeps the address for good.
        hosts.on_all(lambda machine: machine.run(f"ip address flush to {FLOATING}"))


def upgrade(hosts, release):
    first, second, third = hosts.machines
    pid = controller_pid(first)
    hosts.on_all(lambda machine: run(machine, INSTALL))
    for machine in hosts.machines:
        assert "no mistakes found" in run(machine, CHECK_CONFIG)
    for machine in second, third:
        run(machine, RESTART)
        wait_follower(machine)
    assert_serves(hosts, first)
    assert controller_pid(first) == pid

    run(first, MOVE)
    wait_follower(first)
    assert_serves(hosts, second)
    pid = controller_pid(second)
    for machine in hosts.machines:
        run(machine, ENABLE)
    checked = first.run("galera-lease check", check=False)
    assert checked.returncode == (release in released.BREAK_DUMPS)
    assert ("can crash a node" in checked.stdout) == (machines.RELEASE == "trixie")
    assert "lease cmon is ready" in run(first, INIT)
    for machine in hosts.machines:
        said = wait_check(machine)
        assert ("the table has triggers" in said) == (release.form == "triggers")
        assert "can crash a node" not in said
    assert_serves(hosts, second)
    assert controller_pid(second) == pid


def make_plain(hosts):
    first = hosts.machines[0]
    assert run(first, VERSIONS).count(first.run("galera-lease version").stdout.split()[1]) == 3
    assert sql(first, TRIGGERS)
    run(first, STOP)
    assert holders(hosts) == []
    run(first, MAKE_PLAIN)
    run(first, START)
    assert_serves(hosts, hosts.wait_leader())
    for machine in hosts.machines:
        assert "WARN  schema" not in wait_check(machine)
        assert sql(machine, TRIGGERS) == []


def follow_the_guide(hosts, release):
    first, _, third = hosts.machines
    assert_serves(hosts, first)
    starts = len(activity.spans(hosts.machines))

    upgrade(hosts, release)
    if release.form == "triggers":
        make_plain(hosts)
        starts += 1

    assert len(activity.spans(hosts.machines)) == starts + 1
    assert set(re.findall(r"ERROR (\d+)", " ".join(logged(hosts, "errors")))) <= {"1213"}
    assert {len(line.split()[2:]) for line in lines(third, f"{LOGS}/arp")} == {1}, "two holders, or none"
    assert "ALARM" not in run(third, "galera-lease list\n")

    leader, jobs = hosts.leader(), logged(hosts, "done")
    leader.run("galera-lease files push")
    drills.cut_leader_off(hosts, "all")
    assert_serves(hosts, hosts.wait_leader(other_than=leader), jobs)
    hosts.assert_exclusive()


def assert_moved(hosts, old, new):
    """A planned move keeps all of the old leader's file. An earlier failover may have lost other jobs."""
    assert_serves(hosts, new, set(lines(old, f"{SYNCED}/done")))


def add_quick_ttl(hosts):
    assert sql(hosts.machines[0], OFFERS) == [], "the upgrade itself adds no column to the lease table"
    for machine in hosts.machines:
        run(machine, "galera-lease enable --quick-ttl 3200ms\n")
        hosts.wait_settled()
    assert sql(hosts.machines[0], OFFERS)
    leader, show_pid = hosts.leader(), "systemctl show -p MainPID --value galera-lease@cmon"
    old_pid = leader.run(show_pid).stdout
    run(leader, "galera-lease switchover\n")
    wait_for("its restart", lambda: leader.run(show_pid).stdout not in (old_pid, "0\n"), 60, 0.5)
    wait_follower(leader)
    assert_moved(hosts, leader, hosts.wait_leader(other_than=leader))
    wait_for("an offer", lambda: sql(leader, "SELECT quick_offer FROM galera_lease.lease"), 60, 0.5)


def acknowledge_lost_jobs(machine):
    """A leader that was cut off may have had jobs in no snapshot."""
    listed = machine.run("galera-lease list", check=False).stdout
    alarms = set(re.findall(r"(?m)^ALARM .*? h\d: ([\w-]+)", listed))
    assert alarms <= {"files-kept", "files-old"}, listed
    if alarms:
        machine.run("galera-lease alarm ack --reason 'the cut'")


def downgrade(hosts):
    leader = hosts.wait_leader()
    followers = [machine for machine in hosts.machines if machine is not leader]
    acknowledge_lost_jobs(leader)
    for machine in hosts.machines:
        machine.run("sed -i '/^quick_ttl /d' /etc/galera-lease/cmon.conf")
        assert "no mistakes found" in run(machine, INSTALL_OLDER)
    for machine in followers:
        run(machine, RESTART)
        wait_follower(machine)
    run(leader, MOVE.replace("node2", followers[0].name))
    wait_follower(leader)
    assert_moved(hosts, leader, followers[0])
    for machine in hosts.machines:
        wait_check(machine)


@pytest.mark.bookworm
@released.each((released.FIFTH, released.SIXTH, released.LATEST))
def test_files_address_and_guard_survive_the_upgrade(hosts, package, release):
    with running_older(hosts, package, release.package()):
        follow_the_guide(hosts, release)


@pytest.fixture(scope="session")
def latest_for_trixie():
    return next(released.LATEST.build("package-trixie", BUILD_ON_TRIXIE).glob("galera-lease_*.deb"))


@pytest.mark.trixie
def test_upgrade_and_downgrade_on_mariadb_11(latest_for_trixie, hosts, package):
    with running_older(hosts, package, latest_for_trixie):
        for machine in hosts.machines:
            assert "MariaDB 11" in run(machine, AFFECTED)
        follow_the_guide(hosts, released.LATEST)
        add_quick_ttl(hosts)
        downgrade(hosts)
