"""One lease with a growing number of members, on the three lab hosts.

Failed claims are counted in the database's general log, not by the sidecars: all compare-and-set statements
on the lease row, minus the rise of the row's counter. (Com_update would be cheaper, but on each node it also
counts replicated changes, including heartbeats.) The log is on only during elections.

All hosts share one machine. A check hook that scans /proc would run a hundred times as often as on a real
host, and dominate the result. So these members use a smaller hook that checks only the process that it
started."""

import json
import re
import time

import pytest
from builds import BY_PROCEDURE, COUNT, CPU, Figure, compare, statements_with_commits
from measure import server_counters, cpu_s, log_times, memory_mb, counter_overhead, rates_at_rest
from members.sidecars import TICKER, boottime_ns
from observers.bench_table import IDLE_S, RUNS, SHORT, TTL_S, row

KILLS = max(1, RUNS // 2)

HOOK = """#!/bin/sh
pid=$(cat "$GALERA_LEASE_RUNDIR/controller.pid" 2>/dev/null)
case $GALERA_LEASE_HOOK in
promote)
    setsid {ticker} "${{GALERA_LEASE_STATEDIR%/state}}/ticks" </dev/null &
    echo $! >"$GALERA_LEASE_RUNDIR/controller.pid" ;;
check) [ -n "$pid" ] && [ -e "/proc/$pid" ] && exit 0; exit 3 ;;
*)
    [ -z "$pid" ] || kill -9 "$pid"
    while [ -e "/proc/${{pid:-none}}" ]; do sleep 0.01; done
    rm -f "$GALERA_LEASE_RUNDIR/controller.pid" ;;
esac
"""


def add_members(group, count):
    for i in range(count):
        member = group.add(i % 3 + 1, name=f"m{i + 1:03}", ttl=f"{TTL_S}s", restarts=0)
        member.options.pop("check_interval")
        member.trace = None
    group.init()


def start_members(group):
    for node in group.lab.nodes:
        node.query("SET GLOBAL max_connections = 1000")  # the default of 151 is too low
    hook = group.dir / "hook"
    hook.write_text(HOOK.format(ticker=TICKER))
    hook.chmod(0o755)
    for member in group.members:
        member.hook = dict.fromkeys(member.hook, str(hook))
        member.start()
        time.sleep(0.02)  # spread the load: real members start on separate hosts
    wait_settled(group, 60 + len(group.members))


def wait_settled(group, timeout):
    """Waits until one member leads and all others follow. Polls rarely, because polling a hundred members
    adds load."""
    end = time.monotonic() + timeout
    while sorted(str(m.role()) for m in group.members) != ["follower"] * (len(group.members) - 1) + [
        "leader"
    ]:
        if time.monotonic() > end:
            raise TimeoutError(f"not settled: {sorted(str(m.role()) for m in group.members)}")
        time.sleep(0.5)


class Claims:
    """Counts the failed compare-and-set statements for this lease, within a `with` block.

    Each attempt begins with an UPDATE, which names the counter that it expects. One attempt wins for each
    counter. So a write that is under way at either end of the block does not disturb the count."""

    def __init__(self, group):
        self.group = group
        self.files = {node: node.dir / "general.log" for node in group.lab.nodes}

    def _counter(self):
        return self.group.lab.nodes[0].query(
            "SELECT counter FROM galera_lease.lease WHERE name = %s", (self.group.lease,)
        )[0][0]

    def __enter__(self):
        self.before = self._counter()
        for node, file in self.files.items():
            file.unlink(missing_ok=True)
            node.query(
                f"SET GLOBAL general_log_file = '{file}', GLOBAL log_output = 'FILE', GLOBAL general_log = ON"
            )
        return self

    def __exit__(self, *_):
        after = self._counter()
        for node in self.files:
            node.query("SET GLOBAL general_log = OFF")
        statement = re.compile(
            rf"Query\t.*CALL galera_lease\.(?:renew|write)_lease\('{re.escape(self.group.lease)}', \d+, (\d+)"
        )
        log = "".join(file.read_text(errors="replace") for file in self.files.values())
        expected = [int(counter) for counter in statement.findall(log)]
        self.failed = len(expected) - len({counter for counter in expected if counter >= self.before})
        assert after > self.before and after - 1 in expected, "the general log lacks the last write"


def report_idle_cost(group, what):
    members = group.members
    overhead, servers = counter_overhead(group.lab), [cpu_s(n.pid()) for n in group.lab.nodes]
    cpu = [cpu_s(m.process.pid) for m in members]
    sent, start_time = server_counters(group.lab), time.monotonic()
    time.sleep(IDLE_S)
    took = time.monotonic() - start_time
    statements, replicated = [b - a for a, b in zip(sent, server_counters(group.lab))]
    statements = (statements - overhead) / took
    row(f"{what}: statements at rest, all nodes", [statements], "/s")
    row(f"{what}: statements at rest, per member", [statements / len(members)], "/s")
    row(f"{what}: replicated at rest", [replicated / took / 1024], "KiB/s")
    row(
        f"{what}: CPU of a sidecar",
        [(cpu_s(m.process.pid) - c) / took * 100 for m, c in zip(members, cpu)],
        "% of a core",
    )
    row(
        f"{what}: CPU of a database node",
        [(cpu_s(n.pid()) - c) / took * 100 for n, c in zip(group.lab.nodes, servers)],
        "% of a core",
    )
    row(f"{what}: RSS of a sidecar", [memory_mb(m.process.pid)[0] for m in members], "MB")
    row(f"{what}: anonymous memory of a sidecar", [memory_mb(m.process.pid)[1] for m in members], "MB")
    connections = [n.counter("Threads_connected") - 1 for n in group.lab.nodes]
    row(
        f"{what}: connections of a node",
        connections,
        "",
        f"{sum(connections) / len(members):.1f} for each member",
    )


def report_list_time(group, what):
    times = []
    for _ in range(5):
        start_time = time.perf_counter()
        done = group.members[0].cli("list", "--json")
        times.append((time.perf_counter() - start_time) * 1000)
        listed = len(json.loads(done.stdout)["members"])
    row(f"{what}: list", times, "ms", f"{listed} members listed")


def report_failovers(group, what):
    waits, failed, claimed = [], [], []
    for _ in range(KILLS):
        spans = group.observer.spans()
        leader = next(m for m in group.members if m.name == spans[-1].member)
        with Claims(group) as claims:
            at, wall = boottime_ns(), time.time()
            leader.kill()
            deadline = time.monotonic() + 6 * TTL_S
            while len(group.observer.spans()) == len(spans):
                assert time.monotonic() < deadline, "no leader"
                time.sleep(0.05)
            time.sleep(2)  # let the failing claims finish
        waits.append((group.observer.spans()[len(spans)].start_ns - at) / 1e9)
        failed.append(claims.failed)
        claimed.append(
            sum(
                t > wall
                for m in group.members
                for t in log_times(m.log_text(), "level=info event=role .*to=acquiring")
            )
        )
        leader.start()
        wait_settled(group, 60 + len(group.members))
    row(f"{what}: leader killed, next controller starts after", waits, "s", f"ttl {TTL_S} s")
    row(f"{what}: members that claimed, in one election", claimed, "")
    row(f"{what}: failed CAS in one election", failed, "")


@pytest.mark.parametrize("count", [4] if SHORT else [3, 10, 30, pytest.param(100, marks=pytest.mark.alone)])
def test_cost_by_member_count(group, count):
    what = f"{count} members"
    try:
        start_time = time.monotonic()
        add_members(group, count)
        start_members(group)
        row(f"{what}: all started", [time.monotonic() - start_time], "s", "on one machine")
        report_idle_cost(group, what)
        report_list_time(group, what)
        report_failovers(group, what)
    finally:
        group.end()


@pytest.mark.alone
def test_cost_of_many_members_against_release(lab, tmp_path):
    count = 4 if SHORT else 100
    what = f"{count} members at rest"

    def measure(group):
        start_members(group)
        time.sleep(1 if SHORT else 2 * TTL_S)  # a member sends extra queries just after its start
        pids = [member.process.pid for member in group.members]
        sidecars, servers, statements, replicated = rates_at_rest(lab, pids)
        yield Figure(f"{what}: CPU of a sidecar, with its hooks", "% of a core", CPU), sidecars / count
        node_cpu = Figure(f"{what}: CPU of a database node", "% of a core", BY_PROCEDURE)
        yield node_cpu, servers / len(lab.nodes)
        yield Figure(f"{what}: statements", "/s", statements_with_commits(count)), statements
        yield Figure(f"{what}: replicated", "bytes/s", COUNT), replicated

    compare(lab, tmp_path, measure, count=count)
