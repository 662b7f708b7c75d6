"""Checks the rules from outside, with the controllers' ticks, exits and commit results, and the database.

S1  No two controllers act at once.
S2  The epoch rises at every start.
S3  No guarded row of an old epoch is committed after a takeover.
S4  No release is sent before the controller has ended.
S5  Promote runs at most once for an epoch.

chaos.py checks L1 (a member leads after the healing), L2 (the controller survives a write stall) and L4 (a
lost leader is replaced).
"""

import re
from collections import Counter
from datetime import datetime, timezone

LINE = re.compile(r"^ts=(\S+) level=(\S+) event=(\S+) (.*)$")


class LineReader:
    """Reads the new, complete lines of a growing file."""

    def __init__(self, path):
        self.path = path
        self.offset = 0

    def lines(self):
        if not self.path.exists():
            return []
        with open(self.path, "rb") as file:
            file.seek(self.offset)
            data = file.read()
        complete = data[: data.rfind(b"\n") + 1]
        self.offset += len(complete)
        return complete.decode(errors="replace").splitlines()


def wall_ns(text):
    at = datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%fZ").replace(tzinfo=timezone.utc)
    return int(at.timestamp() * 1000) * 1_000_000


class Log:
    """What a sidecar and its guardian logged."""

    def __init__(self, member, wall):
        self.member = member
        self.wall = wall
        self.reader = LineReader(member.log)
        self.events = []  # (boottime, event, text)

    def read(self):
        new = []
        for line in self.reader.lines():
            if m := LINE.match(line):
                new.append((self.wall.boottime_ns(wall_ns(m.group(1))), m.group(3), m.group(4)))
        self.events += new
        return new


class Jobs:
    """The last outcome of each controller transaction, by key (epoch, pid, writer, seq)."""

    def __init__(self, members):
        self.readers = [LineReader(m.dir / "jobs") for m in members]
        self.outcomes = {}
        self.last_ok_ns = 0

    def read(self):
        for reader in self.readers:
            for line in reader.lines():
                at, pid, epoch, writer, seq, what, _ = line.split()
                self.outcomes[(int(epoch), int(pid), int(writer), int(seq))] = what
                if what == "ok":
                    self.last_ok_ns = max(self.last_ok_ns, int(at))


class Checker:
    def __init__(self, group, observer, commit_order, causal):
        self.group = group
        self.causal = causal
        self.observer = observer
        self.commit_order = commit_order
        self.logs = [Log(m, observer.wall) for m in group.members]
        self.jobs = Jobs(group.members)
        self.promotes = [(m, LineReader(m.dir / "promotes")) for m in group.members]
        self.promoted = {}
        self.reported = set()
        self.counts = Counter()

    def problems(self, supported=True):
        """Returns the new problems since the last call. Every node must be up. Unless @supported,
        overlapping controllers are only counted."""
        problems = (
            self.check_controllers()
            + self.check_releases()
            + self.check_history()
            + self.check_promotes()
            + self.check_rows()
        )
        new = [p for p in problems if p not in self.reported]
        self.reported.update(new)
        if not supported:
            self.counts["overlaps in unsupported rounds"] += sum(p.startswith("S1") for p in new)
            new = [p for p in new if not p.startswith("S1")]
        return new

    def check_controllers(self):
        return [("S1: " if p.startswith("overlap") else "S2: ") + p for p in self.observer.violations()]

    # ------------------------------------------------------------ S4

    def check_releases(self):
        """Finds releases that a member sent while its controller was still alive or acting."""
        problems = []
        for log in self.logs:
            for at, event, text in log.read():
                if event == "write" and "kind=release" in text:
                    self.counts["releases"] += 1
                    problems += self._check_release(log.member.name, at, text)
        return problems

    def _check_release(self, name, at, text):
        end_of_ms = at + 1_000_000
        for member, pid, epoch, first, end in self.observer.spans():
            acted = self.observer.last_tick(member, pid, epoch)
            if member == name and first < at and max(acted, end) > end_of_ms:
                return [
                    f"S4: {name} sends a release at {at / 1e9:.3f} ({text}), its controller {pid} of epoch "
                    f"{epoch} lives at {end / 1e9:.3f}"
                ]
        return []

    def check_history(self):
        """In the history, in each sidecar's own order, the stop of an epoch must come before its release."""
        rows = self.causal(
            "SELECT member, epoch, what, origin, number FROM galera_lease.event WHERE lease = %s"
            " AND what IN ('stopped', 'released')",
            (self.group.lease,),
        )
        stopped = {}
        for _, epoch, what, origin, number in rows:
            if what == "stopped":
                stopped[(origin, epoch)] = min(number, stopped.get((origin, epoch), number))
        started = {(member, epoch) for member, _, epoch, _, _ in self.observer.spans()}
        return [
            f"S4: in the history, {member} releases epoch {epoch} (event {number}) without a stop before"
            for member, epoch, what, origin, number in rows
            if what == "released"
            and (member, epoch) in started
            and stopped.get((origin, epoch), number) >= number
        ]

    # ------------------------------------------------------------ S5

    def check_promotes(self):
        problems = []
        for member, reader in self.promotes:
            for line in reader.lines():
                epoch = int(line.split()[0])
                if epoch in self.promoted:
                    problems.append(
                        f"S5: promote ran twice for epoch {epoch}: on {self.promoted[epoch]} and on "
                        f"{member.name}"
                    )
                self.promoted[epoch] = member.name
        return problems

    # ------------------------------------------------------------ S3

    def check_rows(self):
        """The order of the reads matters: outcomes, rows, commit positions, and the outcomes again."""
        self.jobs.read()
        outcomes = dict(self.jobs.outcomes)
        present = set(
            self.causal("SELECT epoch, pid, writer, seq FROM chaos.job WHERE lease = %s", (self.group.lease,))
        )
        for node in self.group.lab.nodes:
            self.commit_order.collect(node, running=True)
        self.jobs.read()
        problems = [
            f"S3: a guarded row (epoch {key[0]}, pid {key[1]}, writer {key[2]}, number {key[3]}) is "
            f"committed at position {position}, "
            f"after epoch {epoch} began at position {epoch_position}"
            for key, position, epoch, epoch_position in self.commit_order.stale_rows()
        ]
        problems += [f"S3: the nodes' histories differ: {text}" for text in self.commit_order.diverged]
        problems += [
            f"S3: an acknowledged row is missing: {key}"
            for key, what in outcomes.items()
            if what == "ok" and key not in present
        ]
        problems += [
            f"S3: a refused row exists: {key}"
            for key, what in outcomes.items()
            if what == "refused" and key in present
        ]
        problems += [
            f"S3: a row exists whose COMMIT was never sent: {key}"
            for key in present
            if key not in self.jobs.outcomes
        ]
        problems += [
            f"S3: a row exists but is in no node's binary log: {key}"
            for key in present
            if key not in self.commit_order.jobs
        ]
        self._update_counts(outcomes, present)
        return problems

    def _update_counts(self, outcomes, present):
        unknown = [key for key, what in outcomes.items() if what in ("unknown", "send")]
        self.counts["guarded rows"] = len(present)
        self.counts["refused at COMMIT"] = sum(1 for what in outcomes.values() if what == "refused")
        self.counts["unknown outcomes"] = len(unknown)
        self.counts["of these committed"] = sum(1 for key in unknown if key in present)
