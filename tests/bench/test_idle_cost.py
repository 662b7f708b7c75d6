"""The cost at rest, against the latest release. The builds take turns, each with its own schema.

What the servers use without sidecars is subtracted."""

import statistics
import subprocess
import time

import pytest
import released
from lease_row import wait_marked
from measure import server_counters, cpu_s, exact_cpu_s, memory_mb, counter_overhead
from sidecars import BUILD, Group
from table import IDLE_S, RUNS, SHORT, row_with_aim, row

ROUNDS = max(1, RUNS // 5)
TTL_S = 10
GROWTH_MAX = 1.1
# Each renewal carries 120 bytes for a stop: its columns, and the description of the table that its trigger
# may write to.
REPLICATED_GROWTH_MAX = 1.2
UNITS = {
    "CPU of three sidecars": "% of a core",
    "CPU of three servers": "% of a core",
    "statements": "/s",
    "replicated": "bytes/s",
    "anonymous memory of three sidecars": "MB",
}


def totals(lab, members):
    pids = [pid for member in members for pid in (member.process.pid, member.guardian())]
    sidecars = sum(exact_cpu_s(pid) + cpu_s(pid, children=True) - cpu_s(pid) for pid in pids)
    return [100 * sidecars, 100 * sum(exact_cpu_s(node.pid()) for node in lab.nodes), *server_counters(lab)]


def measure(lab, members):
    """One value for each of UNITS."""
    overhead = counter_overhead(lab)
    before = totals(lab, members)
    before[2] += overhead
    time.sleep(IDLE_S)
    rates = [(b - a) / IDLE_S for a, b in zip(before, totals(lab, members))]
    return dict(zip(UNITS, [*rates, sum(memory_mb(member.process.pid)[1] for member in members)]))


def measure_build(lab, directory, root, marks):
    directory.mkdir()
    group, libexec = Group(lab, directory, f"rest.{lab.tag}"), root / "usr/local/libexec/galera-lease"
    for index in (1, 2, 3):
        member = group.add(index, ttl=f"{TTL_S}s", check_interval="5s", libexec_dir=str(libexec))
        member.binary, member.command = root / "usr/local/bin/galera-lease", "sleep infinity"
        member.hook = dict.fromkeys(member.hook, str(libexec / "hooks/process"))
        member.derived_times, member.trace = True, None
        member.write_config()
    member.node.query("DROP DATABASE IF EXISTS galera_lease")
    subprocess.run(
        [member.binary, "init", "--config", member.config, "--socket", member.node.socket],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    try:
        group.start().wait_leader()
        if marks:
            wait_marked(group)
        time.sleep(1 if SHORT else TTL_S)  # a member sends extra queries just after its start
        return measure(lab, group.members)
    finally:
        group.end()


@pytest.mark.alone
def test_idle_cost_against_release(lab, tmp_path):
    lab.repair()
    old_root, new_root = released.SECOND.tree(), released.installed(BUILD, tmp_path / "root")
    idle, old, new = [], [], []
    for repetition in range(ROUNDS):
        idle.append(measure(lab, []))
        old.append(measure_build(lab, tmp_path / f"old{repetition}", old_root, marks=False))
        new.append(measure_build(lab, tmp_path / f"new{repetition}", new_root, marks=True))
    for what, unit in UNITS.items():
        baseline = statistics.median(m[what] for m in idle)
        before, after = [m[what] - baseline for m in old], [m[what] - baseline for m in new]
        row(f"at rest: {what}", before, unit, product=released.SECOND.commit)
        row(f"at rest: {what}", after, unit)
        row_with_aim(
            f"at rest: {what}, against the release",
            [statistics.median(after) / statistics.median(before)],
            "times",
            REPLICATED_GROWTH_MAX if what == "replicated" else GROWTH_MAX,
            noise=1,
        )
