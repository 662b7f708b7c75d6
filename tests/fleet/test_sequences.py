"""Seeded random sequences of enable, disable, remove, reboot, stop and start, against a model."""

import random
import time

import pytest
from cmon_hosts import controller_pid
from steps import track_changes, wait_for

INSTALL = "cd && dpkg --install build-deb/galera-lease_*.deb"


class Model:
    def __init__(self, hosts):
        self.hosts, self.members, self.installed = hosts, set(hosts.machines), set(hosts.machines)
        self.last, self.stopped = None, False  # last: the host that runs the controller without the lease
        self.config = hosts.machines[0].run("tar -C /etc -c galera-lease | base64").stdout

    def ensure_installed(self, machine):
        if machine not in self.installed:
            machine.run(f"{INSTALL} && echo '{self.config}' | base64 -d | tar -C /etc -x")
            self.installed.add(machine)
        return machine

    def run_twice(self, machine, verb):
        self.ensure_installed(machine).run(f"galera-lease {verb}")
        with track_changes(machine) as changed:
            assert "Nothing to change" in machine.run(f"galera-lease {verb}").stdout
        assert not changed

    def mark_left(self, machine):
        if self.members == {machine} and not self.stopped:
            self.last = machine
        self.members.discard(machine)

    def enable(self, machine):
        if self.last not in (None, machine):
            assert "is retired" in self.ensure_installed(machine).run("! galera-lease enable").stderr
            return
        self.run_twice(machine, "enable")
        self.members.add(machine)
        self.last = None

    def disable(self, machine):
        self.run_twice(machine, "disable")
        self.mark_left(machine)

    def remove(self, machine, how="remove"):
        machine.run(f"dpkg --{how} galera-lease")
        self.installed.discard(machine)
        self.mark_left(machine)

    def purge(self, machine):
        self.remove(machine, "purge")

    def reboot(self, machine):
        machine.reboot()
        machine.wait_up()
        self.hosts.wait_database()

    def stop_or_start(self, machine):
        if self.members:
            self.ensure_installed(machine).run(
                "galera-lease " + ("start" if self.stopped else "stop --reason test")
            )
            self.stopped = not self.stopped

    def verify(self):
        """Every host tries to start the unit. Exactly the expected one runs it."""
        allowed = {self.last} if self.last else set() if self.stopped else self.members

        def matches_model():
            running = {m for m in self.hosts.machines if controller_pid(m) != "0"}
            return running <= allowed and len(running) == min(1, len(allowed))

        wait_for(f"one controller on {sorted(m.name for m in allowed)}", matches_model, 90)
        self.hosts.on_all(lambda m: m.run("systemctl start cmon"))
        time.sleep(0.2)  # a second controller would act
        assert matches_model()
        if not self.stopped:
            wait_for("members that can lead", lambda: self.electable() == {m.name for m in self.members}, 90)

    def electable(self):
        query = (
            "SELECT name FROM controllers "
            "WHERE lease = 'cmon' AND priority > 0 AND standing IN ('leader', 'follower')"
        )
        return set(self.hosts.machines[0].run(f'mariadb galera_lease -Ne "{query}"').stdout.split())

    def restore(self):
        for machine in sorted(self.hosts.machines, key=lambda m: m is not self.last):
            self.enable(machine)
        if self.stopped:
            self.stop_or_start(self.hosts.machines[0])
        self.hosts.wait_settled()


@pytest.mark.slice
@pytest.mark.parametrize("seed, length", [(10, 8), (1, 25), (9, 25), (12, 25)])
def test_random_sequence_matches_model(hosts, seed, length):
    hosts.may_run_without_lease = True
    model, rng = Model(hosts), random.Random(seed)
    weights = {
        model.enable: 5,
        model.disable: 4,
        model.remove: 2,
        model.purge: 2,
        model.reboot: 1,
        model.stop_or_start: 1,
    }
    for _ in range(length):
        [step] = rng.choices(list(weights), list(weights.values()))
        machine = rng.choice(hosts.machines)
        print(step.__name__, machine.name)
        step(machine)
        model.verify()
    model.restore()
