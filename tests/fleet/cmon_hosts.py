"""The hosts of the lease `cmon`, which every fleet has: installs it, finds its leader, checks its gate."""

import concurrent.futures
import os
import re
import time

import activity
import product
from steps import wait_for

UNIT = """[Unit]
Description=A vendor's controller
[Service]
ExecStart=/usr/local/sbin/vendor
Restart=always
KillMode=mixed
TimeoutStopSec=2
[Install]
WantedBy=multi-user.target
"""
DROP_IN = "/etc/systemd/system/cmon.service.d/zz-galera-lease.conf"
SPARE = DROP_IN.replace("/etc", "/usr/lib")
REMOVE_CONFIG = f"rm -rf /etc/galera-lease /var/lib/galera-lease {DROP_IN} {SPARE}; systemctl daemon-reload"
DROP_SCHEMA = (
    "DROP DATABASE IF EXISTS galera_lease; "
    + "; ".join(
        f"DROP ROLE IF EXISTS galera_lease_{role}" for role in ("reader", "operator", "sidecar", "controller")
    )
    + "; DROP USER IF EXISTS galera_lease@'%', galera_lease@localhost, galera_lease_owner@localhost"
)


def drop_schema(machines):
    """Waits for all nodes: enable would take an account that is left for that of another host."""
    machines[0].run(f'mariadb -e "{DROP_SCHEMA}"')
    for machine in machines[1:]:
        machine.run("mariadb -e 'SET wsrep_sync_wait = 1; SELECT 1 FROM mysql.user LIMIT 0'")


def controller_pid(machine):
    """The controller's pid, or "0" if it does not run."""
    return machine.run("systemctl show -p MainPID --value cmon").stdout.strip()


def assert_no_sidecar(machine):
    assert machine.run("systemctl list-units --no-legend --state=active 'galera-lease@*'").stdout == ""
    assert machine.run("systemctl is-enabled galera-lease@cmon", check=False).stdout != "enabled\n"
    assert machine.run("pgrep -a galera-lease", check=False).stdout == ""


def assert_ungated(machine):
    """The unit is no longer tied to the lease, so it starts normally."""
    assert_no_sidecar(machine)
    assert "galera-lease" not in machine.run("systemctl cat cmon").stdout


def assert_blocked(machine):
    """The host has left, and cannot start the controller."""
    assert_no_sidecar(machine)
    machine.run("systemctl start cmon")
    assert controller_pid(machine) == "0"


class Hosts:
    """The three machines and their leader."""

    def __init__(self, fleet):
        self.fleet, self.machines = fleet, fleet.machines
        self.may_run_without_lease = False  # the controller may run without an epoch

    def install(self):
        """Follows docs/guides/install.md. Returns how many seconds each host took."""
        (_, install), first_host, _ = product.install_section()
        first, seconds = self.machines[0], []
        pid = controller_pid(first)
        for machine in self.machines:
            begin = time.monotonic()
            machine.run(f"cd && {install}")
            if machine is first:
                machine.run(f"cd && {first_host[0]}")
            else:
                self.join([machine])
            seconds.append(time.monotonic() - begin)
        assert controller_pid(first) == pid != "0", "install.md: it runs on, and this host leads"
        assert self.leader() is first
        return seconds

    def join(self, machines, first=None):
        """Runs the guide's commands for additional hosts."""
        for machine in machines:
            for line in product.install_section()[2]:
                machine.run("cd && " + line.replace("FIRST-HOST", (first or self.machines[0]).address))

    def on_all(self, what):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(what, self.machines))

    def purge(self):
        """Removes galera-lease from all hosts and from the database, and stops the controller."""
        purge = f"apt-get purge -qy galera-lease; systemctl disable --now cmon; {REMOVE_CONFIG}"
        self.on_all(lambda m: m.run(purge))
        drop_schema(self.machines)
        self.clear_activity()

    def reinstall(self):
        self.purge()
        self.machines[0].run("systemctl enable --quiet --now cmon")
        self.install()
        self.clear_activity()  # drop the start without the lease

    def assert_exclusive(self):
        problems = activity.problems(self.machines, self.may_run_without_lease)
        self.clear_activity()
        assert problems == [], "\n".join(problems)

    def role(self, machine):
        found = re.search(
            r'"role": "(\w+)"', machine.run("galera-lease status --lease cmon --json", check=False).stdout
        )
        return found and found[1]

    def leader(self):
        return next((m for m in self.machines if m.pid1() and self.role(m) == "leader"), None)

    def wait_leader(self, seconds=30, other_than=None):
        return wait_for("a leader", lambda: (m := self.leader()) and m is not other_than and m, seconds)

    def followers(self):
        return [m for m in self.machines if self.role(m) == "follower"]

    def clear_activity(self):
        for machine in self.machines:
            if (log := machine.root / "var/log/activity").exists():
                os.truncate(log, 0)  # a running controller keeps writing to this file

    def wait_database(self):
        query = """mariadb -Ne 'SHOW STATUS LIKE "wsrep_local_state_comment"'"""
        wait_for(
            "three synced nodes",
            lambda: all("Synced" in m.run(query, check=False).stdout for m in self.machines),
            120,
        )

    def wait_settled(self):
        wait_for("two followers", lambda: self.leader() and len(self.followers()) == 2, 60)
