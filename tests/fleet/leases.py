"""A controller shape with its own lease on the first two hosts. Its work writes timestamps."""

import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import time

import activity
from steps import switch_over, wait_for, write

UNITS = "etc/systemd/system"
DROP_IN = "zz-galera-lease.conf"
SECOND = 1_000_000


def now():
    """In microseconds, like the logs. All machines share this clock."""
    return time.time_ns() // 1000


def kill(machine, pid):
    """Returns the time of death, in seconds."""
    assert pid > 1
    return float(machine.run(f"bash -c 'kill -KILL {pid} && echo $EPOCHREALTIME'").stdout)


@contextlib.contextmanager
def frozen_init(machine):
    pid = machine.pid1()
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


class Lease:
    def __init__(self, fleet, shape):
        self.shape, self.name, self.machines = shape, shape.name, fleet.machines[:2]
        self.first, self.second = self.machines
        self.units = " ".join(shape.units)
        self.sidecar, self.config = f"galera-lease@{self.name}", f"etc/galera-lease/{self.name}.conf"
        self.paths, self.checked_until = {self.config}, 0

    def write_files(self, files):
        """Writes files on both hosts. remove() deletes them."""
        for machine in self.machines:
            for name, text in files.items():
                path = os.path.join("/", UNITS, name)[1:]
                self.paths.add(path)
                write(machine, path, text, 0o755 if text.startswith("#!") else 0o644)
            machine.run("systemctl daemon-reload")

    def install(self):
        logs = [f"var/log/work/{self.name}.{part}" for part in self.shape.parts]
        self.paths.update(logs)
        self.write_files(self.shape.files)
        for machine in self.machines:
            for log in logs:
                write(machine, log, "", 0o666)
            machine.run(self.shape.prepare)
            if self.shape.client:
                machine.run(f"systemctl enable --no-reload --now {self.shape.client}")
        return self

    def start_by_hand(self):
        """Sets the unit up as without galera-lease: enabled on both hosts, and running on the first."""
        unit = self.shape.units[0]
        self.first.run(f"systemctl enable {unit} && systemctl start {unit}")  # --now ignores a SysV script
        if not self.shape.disabled_on_second:
            self.second.run(f"systemctl enable {unit}")

    def enable(self, extra="", check=True):
        options = self.shape.options or f"--unit {self.shape.units[0]}"
        return self.run(self.first, f"enable {options} {extra}", check=check)

    def join(self, stop_timeout=None):
        stop_timeout = stop_timeout or self.shape.stop_timeout
        text = (self.first.root / self.config).read_text() + f'stop_timeout = "{stop_timeout}s";\n'
        for machine in self.machines:
            write(machine, self.config, text)
        self.first.run(f"systemctl reload {self.sidecar}")
        self.wait_role(self.first, "leader")
        self.run(self.second, "enable")
        self.wait_role(self.second, "follower")

    def adopt(self, stop_timeout=None, works=True):
        """Returns what enable printed. WORKS: the work runs all the time."""
        self.start_by_hand()
        if works:
            self.wait_work(self.first)
        printed = self.enable().stdout
        self.join(stop_timeout)
        return printed

    def remove(self):
        units = f"{self.units} {self.shape.client}"
        for machine in sorted(self.machines, key=lambda m: self.status(m).get("role") == "leader"):
            for log in machine.root.glob(f"var/log/work/{self.name}.*"):
                log.unlink()  # the work exits
            machine.run(
                f"systemctl disable --no-reload --now {self.sidecar}; systemctl stop {units}; "
                f"systemctl disable --no-reload {units}; "
                f"systemctl reset-failed {units} {self.sidecar}",
                check=False,
            )
            machine.run(f"rm -rf /var/lib/galera-lease/{self.name}/files")
            for path in self.paths:
                (machine.root / path).unlink(missing_ok=True)
            for unit in self.shape.units:
                shutil.rmtree(self.drop_in(machine, unit).parent, ignore_errors=True)
                (machine.root / f"usr/lib/systemd/system/{unit}.d" / DROP_IN).unlink(missing_ok=True)
            shutil.rmtree(machine.root / UNITS / f"{self.sidecar}.service.d", ignore_errors=True)
            (machine.root / f"etc/needrestart/conf.d/galera-lease-{self.name}.conf").unlink(missing_ok=True)
            machine.run("systemctl daemon-reload")

    def run(self, machine, args, **extra):
        return machine.run(f"galera-lease {args} --lease {self.name}", **extra)

    def drop_in(self, machine, unit=None):
        return machine.root / UNITS / f"{unit or self.shape.units[0]}.d" / DROP_IN

    def status(self, machine):
        """Reads the file, because a process for each poll of each lease would load the host."""
        try:
            with open(f"/proc/{machine.pid1()}/root/run/galera-lease/{self.name}/status.json") as file:
                return json.load(file)
        except OSError:  # the sidecar or the machine is off
            return {}

    def main_pid(self, machine, unit=None):
        unit = unit or next(member for member in self.shape.units if member.endswith(".service"))
        return int(machine.run(self.shape.main or f"systemctl show -p MainPID --value {unit}").stdout)

    def findings(self, machine, level):
        """What check reports about units at this level, as one text."""
        found = json.loads(self.run(machine, "check --json", check=False).stdout)["findings"]
        return "\n".join(
            f"{f['where']}: {f['text']}: {f['fix']}"
            for f in found
            if (f["topic"], f["level"]) == ("unit", level)
        )

    def warnings(self, machine):
        """The warnings of the report, by their code."""
        listed = json.loads(self.run(machine, "list --json", check=False).stdout)
        return {found["code"]: found for found in listed["warnings"]}

    def wait_warning(self, machine, code, seconds=20):
        return wait_for(f"{self.name}: {code}", lambda: self.warnings(machine).get(code), seconds, 0.3)

    def wait_clean(self, but=None):
        """On no host does check warn, except with the text `but`."""

        def is_clean(machine):
            said = self.run(machine, "check", check=False)
            problems = re.findall(r"(?m)^(?:WARN|FAIL).*", said.stdout)
            print(*problems, sep="\n")
            return said.returncode == 0 or bool(but and problems and all(but in line for line in problems))

        for machine in self.machines:
            wait_for(f"{self.name}: a clean check on {machine.name}", lambda: is_clean(machine), 30, 1)

    def journal(self, machine, since=0, units=()):
        named = " ".join(f"-u {unit}" for unit in (self.sidecar, *units))
        return machine.run(f"journalctl -q -o short-unix --since @{since / SECOND:.6f} {named}").stdout

    def print_journals(self, since=0):
        """pytest shows this if the test fails."""
        for machine in self.machines:
            lines = self.journal(machine, since, self.shape.units).splitlines()
            print(*[line for line in lines if "This is unsafe" not in line][-60:], sep="\n")

    def wait_role(self, machine, role):
        wait_for(
            f"{self.name}: {machine.name} as {role}", lambda: self.status(machine).get("role") == role, 60
        )

    def other(self, machine):
        return self.second if machine is self.first else self.first

    def wait_settled(self):
        """Waits for a leader that works and a follower. Returns both."""

        def roles():
            found = {self.status(machine).get("role"): machine for machine in self.machines}
            return set(found) == {"leader", "follower"} and (found["leader"], found["follower"])

        leader, follower = wait_for(f"{self.name}: a leader and a follower", roles, 60)
        self.wait_work(leader)
        return leader, follower

    def move_to(self, machine):
        switch_over(self.other(machine), machine, self.name)
        self.wait_role(machine, "leader")

    def fence(self, leader):
        """Only the guardian can stop the work: the sidecar is killed while systemd is frozen."""
        with frozen_init(leader):
            kill(leader, self.status(leader)["pid"])
            self.wait_work(self.other(leader), seconds=60)
        self.wait_role(leader, "follower")
        self.assert_exclusive()

    def spans(self, machine, part=None):
        return [
            span
            for name in ([part] if part else self.shape.parts)
            for span in activity.spans([machine], f"work/{self.name}.{name}")
        ]

    def has_worked(self, machine, since, started_after=0):
        return all(
            any(s.end > since and s.begin > started_after for s in self.spans(machine, part))
            for part in self.shape.parts
        )

    def wait_work(self, machine, started_after=0, seconds=30):
        """Waits until each part of the work has written a new timestamp."""
        since = now()
        wait_for(
            f"{self.name}: {'new ' if started_after else ''}work on {machine.name}",
            lambda: self.has_worked(machine, since, started_after),
            seconds,
        )

    def assert_crash_is_detected(self, leader, pid):
        """Kills a daemon. The sidecar detects that within a second, and restarts the set in a new epoch."""
        epoch, before = self.status(leader)["epoch"], now()
        killed = kill(leader, pid)
        self.wait_work(leader, started_after=before)
        seen = wait_for(
            "the change of role in the log",
            lambda: re.search(r"(?m)^(\S+) .*from=leader", self.journal(leader, before)),
            10,
        )
        assert float(seen[1]) - killed < 1, f"seen after {float(seen[1]) - killed:.2f} s"
        assert self.status(leader)["epoch"] == epoch + 1, "not exactly one new epoch"

    def assert_exclusive(self):
        """Only different parts of one start may overlap, and epochs rise. Reports each problem once."""
        since, self.checked_until = self.checked_until, now()
        spans = sorted(
            (span, part)
            for machine in self.machines
            for part in self.shape.parts
            for span in self.spans(machine, part)
        )
        for (a, a_part), (b, b_part) in itertools.combinations(spans, 2):
            known, which = "-" not in (a.epoch, b.epoch), f"{a_part} {a} and {b_part} {b}"
            if a.host != b.host or a_part == b_part or (known and a.epoch != b.epoch):
                end = min(a.end, b.end)
                assert end < max(b.begin, since), f"overlap of {(end - b.begin) / SECOND:.2f} s: {which}"
            if known and b.begin >= since:
                assert int(b.epoch) >= int(a.epoch) + (a.host != b.host), f"the epoch did not rise: {which}"
