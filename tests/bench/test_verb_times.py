"""The time of each verb, as a whole process, against the last release."""

import re
import subprocess
import time

import pytest
from builds import TTL_S, Figure, compare
from database.lease_row import wait_marked
from database.long_history import insert_requests, insert_starts
from members import own_etc, synced
from members.member_steps import start_follower
from members.sidecars import wait_for
from observers.bench_table import RUNS, SHORT, Tolerance

pytestmark = pytest.mark.alone

# A switchover has six events, and a restart four.
HISTORIES = {"100 events": (10, 10), "100,000 events": (100, 100) if SHORT else (10_000, 10_000)}
QUICK, WAITS = Tolerance(1.25, 10), Tolerance(1.25, 500)  # a verb that waits may just miss a renewal
STARTS = Tolerance(1.25, 1000)  # also, the last release does not watch the new controller
WATCHES = Tolerance(1.5, 3000)  # it may just miss a heartbeat

each_history = pytest.mark.parametrize("history", HISTORIES, ids=["small", "long"])

READS = (
    "status",
    "status --is-leader",
    "run --check-config",
    "list",
    "check",
    "history",
    "history --handovers",
)


class Stopwatch:
    """Each call runs a verb on the first member, and returns the pair for compare()."""

    def __init__(self, group, history):
        self.member, self.history = group.members[0], history

    def __call__(self, verb, *arguments, tolerance=WAITS, codes=(0,), config=True, prefix=()):
        m = self.member
        command = [*m.prefix, *m.node.inside(), *prefix, m.binary, *verb.split(), *arguments]
        began = time.perf_counter()
        done = subprocess.run(
            [*command, *(["--config", m.config] if config else [])],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=180,
        )
        took_ms = (time.perf_counter() - began) * 1000
        assert done.returncode in codes, f"{verb}: {done.stdout}{done.stderr}"
        self.output = done.stdout
        return Figure(f"verb {verb}, with {self.history}", "ms", tolerance), took_ms


def settle(group):
    """Until the first member has seen a heartbeat of each one, and all followers are ready."""

    def ready():
        return all(m.role() == "leader" or m.status().get("takeover_ms") for m in group.members)

    group.wait_leader(30)
    wait_for("the standbys", ready, 30)
    time.sleep(0.5 if SHORT else TTL_S / 4)


def start_with_history(group, history):
    node, (changes, restarts) = group.members[0].node, HISTORIES[history]
    insert_starts(node, group.lease, changes, restarts)
    insert_requests(node, group.lease, changes, restarts)
    for table in "lease", "epoch":
        node.query(f"UPDATE galera_lease.{table} SET epoch = {changes + restarts}")
    node.query("ANALYZE TABLE galera_lease.event, galera_lease.request")
    for member in group.members:
        member.command = "sleep infinity"
        member.options |= {"history_days": 3650, "restart_window": "2s"}
    group.members[0].start()
    group.wait_leader(60)
    for member in group.members[1:]:
        start_follower(member)
    wait_marked(group)
    settle(group)
    return Stopwatch(group, history)


def move_and_return(group, timed):
    first = group.members[0]
    settle(group)
    yield timed("restart", tolerance=STARTS)
    settle(group)
    yield timed("step-down", tolerance=STARTS)
    settle(group)
    yield timed("switchover", "--to", first.name, tolerance=STARTS)
    downtime_ms = float(re.search(r"downtime was ([0-9.]+) s", timed.output)[1]) * 1000
    yield Figure(f"the downtime of that switchover, with {timed.history}", "ms"), downtime_ms


def set_up_again(group, timed):
    """A new host without systemd, so `enable` and `disable` only plan. Its mounts count, too."""
    m = timed.member
    config = m.config.read_text().replace(str(m.run), f"{m.run}-new").replace(f'"{m.name}"', '"new"')
    (m.dir / "etc").mkdir()
    (m.dir / "etc" / f"{group.lease}.conf").write_text(config)
    own = {"prefix": ["unshare", "-m", "sh", "-c", own_etc.SCRIPT, "sh", m.dir / "etc"], "config": False}
    yield timed("enable --dry-run", "--lease", group.lease, **own)
    yield timed("disable --dry-run", "--lease", group.lease, **own)
    yield timed("init", "--socket", m.node.socket)


def remove_members(group, timed):
    """`release` waits, to prove that the leader is silent."""
    *others, last = group.members
    assert last.terminate() == 0
    yield timed("forget", "--member", last.name)
    for member in sorted(others, key=lambda member: member.role() == "leader"):
        member.kill()
    time.sleep(TTL_S * 2 / 5 + 1)
    yield timed("release", "--i-stopped-it", "--reason", "bench", tolerance=WATCHES)


@each_history
def test_verbs_against_release(lab, tmp_path, history):
    def measure(group):
        group.members[0].trace = trace = group.dir / "trace"
        timed = start_with_history(group, history)
        first_steps = trace.with_name("first-steps")
        first_steps.write_bytes(trace.read_bytes())
        for _ in range(RUNS):
            yield timed("version", tolerance=QUICK, config=False)
            yield timed("replay", first_steps, tolerance=QUICK, config=False)
            yield from (timed(verb, tolerance=QUICK, codes=(0, 1)) for verb in READS)
            yield timed("alarm ack", "--reason", "bench", tolerance=QUICK, codes=(0, 1))
            yield timed("hold", "--for", "1m", "--reason", "bench")
            yield timed("unhold")
        for _ in range(RUNS):
            yield from move_and_return(group, timed)
        yield from set_up_again(group, timed)
        if not SHORT:  # these two take long on purpose
            yield timed("selftest", codes=(0, 3), tolerance=WATCHES)
            settle(group)
            yield timed("drill", "--yes", tolerance=WATCHES)
        for _ in range(RUNS):
            settle(group)
            yield timed("stop", "--reason", "bench")
            yield timed("start", tolerance=STARTS)
        settle(group)
        yield from remove_members(group, timed)

    compare(lab, tmp_path, measure)


@each_history
def test_files_against_release(lab, tmp_path, history):
    """100 files of 10 KB."""

    def measure(group):
        first = group.members[0]
        for number in range(100):
            synced.write(first, f"etc/f{number}", bytes([number]) * 10_000)
        synced.mark_as_seed(first)
        timed = start_with_history(group, history)
        snapshot = str(synced.head(first)["snapshot"])
        for run in range(RUNS):
            yield timed("files", tolerance=QUICK)
            yield timed("files diff", tolerance=QUICK)
            yield timed("files export", snapshot, group.dir / f"export{run}")
            synced.write(first, "etc/f0", f"change {run}")
            yield timed("files push")
        yield timed("files restore", snapshot, tolerance=STARTS)

    compare(lab, tmp_path, measure, synced.add_member)
