"""Compares galera-lease and `etcdctl lock` under the same faults, with the same ttl and hosts.

The times come from the controllers' ticks (10 ms apart) and exits. After a fault, etcdctl may not stop its
controller. The bench then kills it, WATCH_S after the next one has started."""

import contextlib
import functools
import statistics
import time
from typing import NamedTuple

import pytest
import takeover_steps
from contenders import EtcdLock, GaleraLease, TracedGaleraLease, heal_host, running
from measure import cpu_s, cpu_with_children_s, gap_ms, memory_mb, next_span
from members.sidecars import boottime_ns, wait_for
from observers.bench_table import IDLE_S, QUICK_RUNS, RUNS, SHORT, TTL_S, row, row_with_aim, row_with_limit
from observers.bench_table import sleep_random_phase

WATCH_S = 5
# The short run does not need etcd.
CONTENDERS = [GaleraLease] if SHORT else [GaleraLease, EtcdLock]


@pytest.fixture(params=CONTENDERS, ids=lambda c: c.product.split()[0])
def contender(request, lab, tmp_path_factory):
    with running(request.param, lab, tmp_path_factory) as started:
        yield started


class Failover(NamedTuple):
    """The times count from the fault."""

    next_start_s: float
    old_end_s: float
    was_stopped: bool  # else the bench has ended the old controller
    hit_store_leader: bool


def wait_ended(contender, span):
    """Whether that controller ends within WATCH_S."""
    key = span.member, span.pid, span.epoch
    try:
        return wait_for("its end", lambda: key not in contender.observer.watched, WATCH_S, strict=True)
    except TimeoutError:
        return False


def measure_failover(contender, inject, heal):
    before = contender.observer.spans()
    old = before[-1]
    hit_store_leader = contender.hosts_store_leader(old.member)
    at = boottime_ns()
    inject(old.member)
    new = next_span(contender.observer, before, 4 * TTL_S)
    was_stopped = wait_ended(contender, old)
    end = contender.observer.spans()[len(before) - 1].end_ns
    heal(old.member)
    return Failover((new.start_ns - at) / 1e9, (end - at) / 1e9, was_stopped, hit_store_leader)


def report_failovers(contender, what, inject, heal):
    found = []
    for _ in range(RUNS):
        sleep_random_phase(TTL_S)
        found.append(measure_failover(contender, inject, heal))
        time.sleep(TTL_S / 2)  # let the system settle before the next fault
    starts, ends = [f.next_start_s for f in found], [f.old_end_s for f in found]
    overlaps = [max(0, f.old_end_s - f.next_start_s) for f in found]
    if contender.product == "galera-lease":
        row_with_aim(f"{what}: next controller starts after", starts, "s", TTL_S + 0.2, f"ttl {TTL_S} s")
        row(f"{what}: the old controller keeps acting for", ends, "s")
        row_with_limit(f"{what}: two act at once for", overlaps, "s", 0)
        return
    remark = f"ttl {TTL_S} s; {sum(f.hit_store_leader for f in found)} hosts ran etcd's own leader"
    row(f"{what}: next controller starts after", starts, "s", remark, contender.product)
    remark = f"the bench had to end it in {sum(not f.was_stopped for f in found)} of {len(found)}"
    row(f"{what}: the old controller keeps acting for", ends, "s", remark, contender.product)
    row(f"{what}: two act at once for", overlaps, "s", remark, contender.product)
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
    heal = functools.partial(heal_host, contender)
    report_failovers(contender, "host cut off", lambda name: contender.host(name).cut(), heal)


def measure_handover_ms(contender):
    before = contender.observer.spans()
    contender.hand_over(before[-1].member)
    gap = gap_ms(contender.observer, next_span(contender.observer, before, 2 * TTL_S))
    contender.recover(before[-1].member)
    time.sleep(1)
    return gap


@pytest.mark.alone
def test_hand_over_time(lab, tmp_path_factory):
    """One test measures both, because the aim is relative. They take turns, so a busy minute hits both."""
    what, gaps = "handover: gap between the controllers", {kind: [] for kind in CONTENDERS}
    with contextlib.ExitStack() as stack:
        contenders = [stack.enter_context(running(kind, lab, tmp_path_factory)) for kind in CONTENDERS]
        for contender in contenders * QUICK_RUNS:
            gaps[type(contender)].append(measure_handover_ms(contender))
    if EtcdLock not in gaps:
        row(what, gaps[GaleraLease], "ms", "step-down")
        return
    row_with_aim(
        what, gaps[GaleraLease], "ms", round(2 * statistics.median(gaps[EtcdLock]), 1), remark="step-down"
    )
    row(what, gaps[EtcdLock], "ms", "the command is ended", EtcdLock.product)


def trace_takeover(contender, cause):
    """Calls CAUSE with the leader. Returns the old and the new leader's events, and the call's time."""
    old, before = contender.group.leader(), contender.observer.spans()
    offset_ns, at = takeover_steps.clock_offset_ns(old), boottime_ns()
    cause(old)
    next_span(contender.observer, before, 4 * TTL_S)
    new = contender.group.wait_leader(other_than=old)
    time.sleep(1)  # a thread writes the trace
    old_events = takeover_steps.read_events(old, offset_ns)
    return old_events, takeover_steps.read_events(new, takeover_steps.clock_offset_ns(new)), at


def report_steps(what, samples):
    for step in samples[0]:
        row(f"{what}: until {step}", [sample[step] for sample in samples], "ms")
    row(f"{what}: all", [sum(sample.values()) for sample in samples], "ms")


@pytest.mark.alone
def test_steps_of_handover(lab, tmp_path_factory):
    samples = []
    with running(TracedGaleraLease, lab, tmp_path_factory) as contender:
        for _ in range(QUICK_RUNS):
            old, new, _ = trace_takeover(contender, lambda leader: contender.hand_over(leader.name))
            samples.append(takeover_steps.handover_ms(old, new, *contender.observer.spans()[-2:]))
            contender.wait_settled()
    report_steps("steps of a handover", samples)


def test_steps_after_network_cut(lab, tmp_path_factory):
    samples = []
    with running(TracedGaleraLease, lab, tmp_path_factory) as contender:
        for _ in range(RUNS):
            time.sleep(TTL_S / 2)
            sleep_random_phase(TTL_S)
            traced = trace_takeover(contender, lambda leader: leader.node.cut())
            old, new = contender.observer.spans()[-2:]
            samples.append(takeover_steps.failover_ms(*traced, new))
            heal_host(contender, old.member)
    report_steps("steps after a cut", samples)


def test_idle_cost_of_contenders(contender):
    names, is_galera_lease = contender.names, contender.product == "galera-lease"
    nodes = contender.lab.nodes
    time.sleep(2)

    def cpu_times():
        return [sum(map(cpu_with_children_s, contender.member_pids(m))) for m in names], [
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
