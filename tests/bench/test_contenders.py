"""Compares galera-lease and `etcdctl lock` under the same faults, with the same ttl and hosts.

The times come from the controllers' ticks (10 ms apart) and exits. After a fault, etcdctl may not stop its
controller. The bench then kills it, WATCH_S after the next one has started."""

import contextlib
import statistics
import time

import pytest
from contenders import EtcdLock, GaleraLease
from measure import cpu_s, log_times, memory_mb
from sidecars import boottime_ns, wait_for
from table import FEWER_RUNS, IDLE_S, SHORT, TTL_S, row_with_aim, sleep_random_phase, row

WATCH_S = 5
# The short run does not need etcd.
CONTENDERS = [GaleraLease] if SHORT else [GaleraLease, EtcdLock]


@contextlib.contextmanager
def running(kind, lab, tmp_path_factory):
    lab.repair()
    directory = tmp_path_factory.mktemp("contender")
    for parent in (directory, *directory.parents):
        if str(parent).startswith("/tmp/"):
            parent.chmod(0o755)
    contender = kind(lab, directory)
    try:
        contender.start()
        yield contender
    finally:
        contender.end()
        lab.repair()


@pytest.fixture(params=CONTENDERS, ids=lambda c: c.product.split()[0])
def contender(request, lab, tmp_path_factory):
    with running(request.param, lab, tmp_path_factory) as started:
        yield started


def next_start(contender, before, timeout):
    """Waits for the first controller that starts after those in `before`."""
    spans = wait_for(
        "the next start",
        lambda: len(contender.observer.spans()) > len(before) and contender.observer.spans(),
        timeout,
    )
    return spans[len(before)]


def end_time(contender, span):
    """When that controller ended, or now if it still runs."""
    return next(s[4] for s in contender.observer.spans() if s[:3] == span[:3])


def wait_ended(contender, span):
    """Whether that controller ends within WATCH_S."""
    try:
        return wait_for("its end", lambda: span[:3] not in contender.observer.watched, WATCH_S)
    except TimeoutError:
        return False


def measure_failover(contender, inject, heal):
    """Injects one fault. Returns the seconds to the next start, the seconds to the old controller's end, and
    how long both acted. Also returns whether the old controller was stopped, and whether the fault hit the
    store's own leader."""
    before = contender.observer.spans()
    old = before[-1]
    hit_store_leader = contender.hosts_store_leader(old[0])
    at = boottime_ns()
    inject(old[0])
    new = next_start(contender, before, 4 * TTL_S)
    ended = wait_ended(contender, old)
    end = end_time(contender, old)
    heal(old[0])
    return (new[3] - at) / 1e9, (end - at) / 1e9, max(0, end - new[3]) / 1e9, ended, hit_store_leader


def report_failovers(contender, what, inject, heal):
    found = []
    for _ in range(FEWER_RUNS):
        sleep_random_phase(TTL_S)
        found.append(measure_failover(contender, inject, heal))
        time.sleep(TTL_S / 2)  # let the system settle before the next fault
    not_stopped, hit_store_leader = sum(not f[3] for f in found), sum(f[4] for f in found)
    remark = f"not stopped in {not_stopped} of {len(found)}: the bench ended it" if not_stopped else ""
    starts, ttl = [f[0] for f in found], f"ttl {TTL_S} s"
    if contender.product == "galera-lease":
        row_with_aim(f"{what}: next controller starts after", starts, "s", TTL_S, remark=ttl)
    else:
        row(
            f"{what}: next controller starts after",
            starts,
            "s",
            ttl
            + (
                f"; {hit_store_leader} of {len(found)} hosts ran etcd's own leader"
                if hit_store_leader and "host" in what
                else ""
            ),
            contender.product,
        )
    row(f"{what}: the old controller keeps acting for", [f[1] for f in found], "s", remark, contender.product)
    row(f"{what}: two act at once for", [f[2] for f in found], "s", remark, contender.product)
    if contender.full_restarts:
        row(
            f"{what}: restarts of all clients",
            [contender.full_restarts],
            "",
            f"of {len(found)}: a healthy holder lost its lease, or a waiter gave up",
            contender.product,
        )
        contender.full_restarts = 0


def test_failover_time_after_kill(contender):
    report_failovers(contender, "kill -9 without restart", contender.kill, contender.recover)


def test_failover_time_after_network_cut(contender):
    def heal(name):
        contender.host(name).heal()
        contender.lab.repair()
        contender.recover(name)

    report_failovers(contender, "host cut off", lambda name: contender.host(name).cut(), heal)


def measure_handovers(contender, trigger):
    """Yields the gap between two controllers in milliseconds, and the names of their members."""
    for _ in range(FEWER_RUNS):
        before = contender.observer.spans()
        name = before[-1][0]
        trigger(name)
        new = next_start(contender, before, 2 * TTL_S)
        yield (new[3] - end_time(contender, before[-1])) / 1e6, name, new[0]
        contender.recover(name)
        time.sleep(1)


@pytest.mark.alone
def test_hand_over_time(lab, tmp_path_factory):
    """One test measures both, because the aim is relative."""
    what, gaps = "handover: gap between the controllers", {}
    for kind in CONTENDERS:
        with running(kind, lab, tmp_path_factory) as contender:
            gaps[kind] = [gap for gap, _, _ in measure_handovers(contender, contender.hand_over)]
    if EtcdLock not in gaps:
        row(what, gaps[GaleraLease], "ms", "step-down")
        return
    row_with_aim(
        what, gaps[GaleraLease], "ms", round(2 * statistics.median(gaps[EtcdLock]), 1), remark="step-down"
    )
    row(what, gaps[EtcdLock], "ms", "the command is ended", EtcdLock.product)


@pytest.mark.alone
def test_switchover_time(contender):
    if contender.product != "galera-lease":
        row("switchover --to M", [], "ms", "not supported", contender.product)
        return
    members, gaps, hooks = contender.members, [], []

    def switch(name):
        target = sorted(m for m in members if m != name)[-1]
        done = members[name].cli("switchover", "--to", target, "--reason", "bench")
        assert done.returncode == 0, done.stderr

    for gap, old, new in measure_handovers(contender, switch):
        gaps.append(gap)
        stopped = log_times(members[old].log_text(), "level=info event=stopped ")[-1]
        started = log_times(members[new].log_text(), "level=info event=hook-start .*hook=promote")[-1]
        hooks.append((started - stopped) * 1000)
    row("switchover --to M: gap between the controllers", gaps, "ms", "", contender.product)
    row("switchover --to M: from confirmed stopped to promote", hooks, "ms", "", contender.product)


@pytest.mark.alone
def test_idle_cost_of_contenders(contender):
    names, is_galera_lease = contender.names, contender.product == "galera-lease"
    nodes = contender.lab.nodes
    time.sleep(2)

    def cpu_times():
        return [sum(cpu_s(p, children=True) for p in contender.member_pids(m)) for m in names], [
            cpu_s(contender.store_pid(n)) for n in nodes
        ]

    start_time, before = time.monotonic(), cpu_times()
    time.sleep(IDLE_S)
    took, after = time.monotonic() - start_time, cpu_times()
    member_cpu, store_cpu = [[(b - a) / took * 100 for a, b in zip(x, y)] for x, y in zip(before, after)]
    row(
        "at rest: RSS of a member",
        [sum(memory_mb(p)[0] for p in contender.member_pids(m)) for m in names],
        "MB",
        "with its guardian" if is_galera_lease else "",
        contender.product,
    )
    row(
        "at rest: RSS of a member, private part",
        [sum(memory_mb(p)[1] for p in contender.member_pids(m)) for m in names],
        "MB",
        "anonymous",
        contender.product,
    )
    row(
        "at rest: CPU of a member",
        member_cpu,
        "% of a core",
        "with its hooks" if is_galera_lease else "",
        contender.product,
    )
    remark = "MariaDB, which runs anyway" if is_galera_lease else "etcd"
    row(
        "at rest: RSS of the store on a host",
        [memory_mb(contender.store_pid(n))[0] for n in nodes],
        "MB",
        remark,
        contender.product,
    )
    row("at rest: CPU of the store on a host", store_cpu, "% of a core", remark, contender.product)
