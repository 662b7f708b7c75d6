"""Other kinds of controllers. Each gets a second lease on two hosts, beside the lease of cmon."""
import re

import acts
import pytest
from conftest import switch_over, wait_for, write

VENDOR = "/usr/local/sbin/vendor"
COMMON = """[Install]
WantedBy=multi-user.target
[Service]
Environment=ACTS=/var/log/{lease}
ExecReload=/bin/true
ExecStop=/usr/bin/touch /run/{lease}.stopped
KillMode=mixed
"""
UNITS = {
    "forking-in-a-slice": ("forks.service", f"Type=forking\nRestart=always\nSlice=vendor-apps.slice\nPIDFile=/run/forks.pid\n"
                                            f"ExecStart={VENDOR} --pidfile /run/forks.pid\n"),
    # systemd escapes the dash in the name of the template's slice.
    "notify-template": ("my-app@one.service", f"Type=notify\nRestart=always\nNotifyAccess=all\nExecStart=/bin/sh -c 'systemd-notify --ready; exec {VENDOR}'\n"),
    "oneshot": ("remains.service", f"Type=oneshot\nRemainAfterExit=yes\nExecStart={VENDOR} --pidfile /run/remains.pid\n"),
}


class Lease:
    def __init__(self, name, machines):
        self.name, self.machines = name, machines

    def run(self, machine, words, **more):
        return machine.run(f"galera-lease {words} --lease {self.name}", **more)

    def wait_role(self, machine, role):
        wait_for(f"{machine.name} as {role}", lambda: f'"role": "{role}"' in self.run(machine, "status --json", check=False).stdout, 60)

    def wait_starts(self, count):
        wait_for(f"start {count}", lambda: len(acts.spans(self.machines, self.name)) >= count, 60)

    def join(self):
        first, second = self.machines
        path = f"etc/galera-lease/{self.name}.conf"
        write(second, path, (first.root / path).read_text())
        self.run(second, "enable")
        self.wait_role(second, "follower")

    def hand_over(self):
        first, second = self.machines
        switch_over(first, second, self.name)
        self.wait_role(second, "leader")
        self.wait_starts(2)

    def fence(self):
        """The sidecar of the second host dies. Its guardian ends the controller before the next one starts."""
        self.machines[1].run(f"systemctl kill --kill-who=main --signal KILL galera-lease@{self.name}")
        self.wait_starts(3)


@pytest.fixture
def lease(hosts, name):
    lease = Lease(name, hosts.machines[:2])
    yield lease
    for machine in lease.machines:
        machine.run(f"systemctl disable --now galera-lease@{name}; rm -rf /etc/galera-lease/{name}.conf")
        if name in UNITS:
            machine.run(f"systemctl stop {UNITS[name][0]}; rm -rf /etc/systemd/system/{UNITS[name][0]}.d")
    assert acts.problems(lease.machines, log=name) == []


@pytest.mark.parametrize("name", UNITS)
def test_unit(lease, name):
    """It is adopted, refused on a follower, handed over, reloaded and fenced."""
    (unit, text), (first, second) = UNITS[name], lease.machines
    for machine in lease.machines:
        write(machine, "etc/systemd/system/" + re.sub(r"@\w+", "@", unit), COMMON.format(lease=name) + text)
    first.run(f"systemctl start {unit}")
    assert "keeps running" in lease.run(first, f"enable --unit {unit}").stdout
    lease.join()
    assert second.run(f"systemctl start {unit}; systemctl is-active {unit}", check=False).stdout == "inactive\n"
    assert [(s.host, s.epoch) for s in acts.spans(lease.machines, name)] == [(first.name, "-")]
    lease.hand_over()
    first.run(f"test -e /run/{name}.stopped")  # the vendor's own commands run although the gate is closed
    second.run(f"systemctl reload {unit}")
    lease.fence()


@pytest.mark.parametrize("name", ["command"])
def test_command(lease, name):
    """enable cannot adopt it, and refuses while it runs."""
    first, program = lease.machines[0], "/usr/local/sbin/scheduler"
    for machine in lease.machines:
        write(machine, program[1:], f"#!/bin/sh\nACTS=/var/log/$1 {VENDOR} --gentle\n", 0o755)
    enable = f"enable --command '{program} {name}'"
    first.run(f"systemd-run --service-type=exec --unit by-hand {program} by-hand")
    refused = lease.run(first, enable, check=False)
    first.run("systemctl stop by-hand")
    assert refused.returncode == 1 and f"{program} runs already" in refused.stderr
    lease.run(first, enable)
    lease.wait_starts(1)
    lease.join()
    lease.hand_over()
    lease.fence()
    for machine in lease.machines:
        lease.run(machine, "disable")
        assert machine.run("pgrep -f 'vendor [-]-gentle'", check=False).stdout == ""
