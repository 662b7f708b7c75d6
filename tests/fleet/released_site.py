"""Three hosts with the last release, whose controller has synced files, an address and guarded writes."""

import contextlib
import re
import shutil
import textwrap

import machines
from cmon_site import code_blocks, page_section, run_lines
from floating_lease import CLIENT
from product import ROOT
from steps import wait_for, write

FLOATING = f"{machines.ADDRESS}142"
SYNCED, LOGS = "srv/site/jobs", "var/log/jobs"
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


def guide_blocks(heading):
    return code_blocks(page_section("docs/guides/upgrade.md", heading))


_, INSTALL, CHECK_CONFIG, RESTART, MOVE, ENABLE, INIT, CONFINE = guide_blocks("From 0.7.0")
INSTALL_OLDER, OLDER_SCHEMA = guide_blocks("Downgrade")
GIVE_ROLE, TAKE_EXECUTE = re.findall(
    r"(?s)```sql\n(.*?)```", page_section("docs/guides/upgrade.md", "Downgrade")
)
[DROP_ROLES] = re.findall(r"(?s)```sql\n(.*?)```", page_section("docs/guides/upgrade.md", "The roles of"))


def sql(machine, text):
    return machine.run(f'mariadb -Ne "SET wsrep_sync_wait = 1; {text}"').stdout.split()


def run_script(machine, text):
    write(machine, "root/step.sql", textwrap.dedent(text))
    machine.run("mariadb </root/step.sql")


def run(machine, block):
    said = run_lines(machine, "exec 2>&1\n" + re.sub(r"\bapp\b", "cmon", block.replace("node2", "h2")))
    print(f"{machine.name}# {block}{said}")
    return said


def lines(machine, path):
    return (machine.root / path).read_text().split("\n")[:-1]


def logged(hosts, name):
    return {line for machine in hosts.machines for line in lines(machine, f"{LOGS}/{name}")}


def wait_follower(machine, lease="cmon"):
    follows = re.compile(rf"(?m)^f .* {machine.name} .*Accepting heartbeats")
    listing = f"galera-lease list --lease {lease}"
    wait_for("its f", lambda: follows.search(machine.run(listing, check=False).stdout), 60, 0.5)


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
def running_release(hosts, package, released_package):
    first, *others = hosts.machines
    hosts.purge()
    try:
        for machine in hosts.machines:
            shutil.copy(released_package, machine.root / "root/older.deb")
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
        remove = f"systemctl stop jobs-client galera-lease@cmon; cd /; rm -rf srv/site {LOGS} "
        hosts.on_all(lambda machine: machine.run(remove + " ".join(FILES)))
        sql(first, "DROP DATABASE IF EXISTS jobs; DROP USER IF EXISTS jobs@localhost")
        hosts.reinstall()
        # The last member to leave keeps the address for good.
        hosts.on_all(lambda machine: machine.run(f"ip address flush to {FLOATING}"))
