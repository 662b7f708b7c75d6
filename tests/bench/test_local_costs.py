"""The times of step-down and fence, and the cost of an idle member."""

import pathlib
import tempfile
import time

import pytest
from measure import server_counters, cpu_s, log_times, memory_mb, counter_overhead
from sidecars import wait_for
from table import CPU_NOISE, FEWER_RUNS, IDLE_S, RUNS, row_with_aim, row


@pytest.fixture(scope="module")
def tmpfs_dir():
    """A tmpfs for run_dir, like /run on a real host. On a disk, each status file would add to the times."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
        yield pathlib.Path(directory)


@pytest.fixture
def running_group(group, tmpfs_dir):
    for index in (1, 2, 3):
        member = group.add(index)
        member.run, member.trace = tmpfs_dir / member.name, None
    return group.init().start()


@pytest.mark.alone
def test_step_down_time(running_group):
    gaps = []
    for _ in range(RUNS):
        leader = running_group.wait_leader(15)
        time.sleep(2)  # until all members have read the member table
        leader.cli("step-down")
        other = running_group.wait_leader(15, other_than=leader)
        stopped = log_times(leader.log_text(), "level=info event=stopped .*reason=step-down")[-1]
        started = log_times(other.log_text(), "level=info event=hook-start .*hook=promote")[-1]
        gaps.append((started - stopped) * 1000)
    row_with_aim("step-down: stopped to next promote", gaps, "ms", 20)


def record_fence_times(member):
    """Makes the fence hook store its start time. The log shows a fence only after the first attempt has
    ended."""
    hook = member.dir / "fence"
    hook.write_text(f"#!/bin/sh\ndate +%s.%N >>{member.dir}/fences\nexec {member.hook['fence']}\n")
    hook.chmod(0o755)
    member.hook["fence"] = str(hook)


def fence_times(member):
    path = member.dir / "fences"
    return [float(line) for line in path.read_text().split()] if path.exists() else []


@pytest.mark.alone
def test_fence_time(group):
    waits = []
    for index in (1, 2, 3):
        record_fence_times(group.add(index))
    group.init().start()
    for _ in range(FEWER_RUNS):
        leader = group.wait_leader(20)
        killed = time.time()
        leader.kill()
        fenced = wait_for("the fence", lambda m=leader, t=killed: [x for x in fence_times(m) if x >= t], 5)
        waits.append((fenced[0] - killed) * 1000)
        leader.start()
        group.wait_leader(20)
    row_with_aim("sidecar kill -9: fence started", waits, "ms", 20)


def cpu_with_hooks(member):
    return cpu_s(member.process.pid, children=True) + cpu_s(member.guardian(), children=True)


@pytest.mark.alone
@pytest.mark.parametrize("traced", [False, True], ids=["untraced", "traced"])
def test_idle_cpu_and_memory(group, traced):
    for index in (1, 2, 3):
        member = group.add(index, ttl="10s", check_interval="5s")
        member.derived_times = True
        if not traced:
            member.trace = None
    group.init().start()
    leader = group.wait_leader(20)
    time.sleep(IDLE_S / 5)  # a member sends extra queries just after its start
    overhead = counter_overhead(group.lab)
    before, sent = cpu_s(leader.process.pid), server_counters(group.lab)
    hooks = {m: cpu_with_hooks(m) for m in group.members}
    before_size = leader.trace.stat().st_size if traced else 0
    start_time = time.monotonic()
    time.sleep(IDLE_S)
    took = time.monotonic() - start_time
    used = (cpu_s(leader.process.pid) - before) / took * 100
    hooks = {m: (cpu_with_hooks(m) - h) / took * 100 for m, h in hooks.items()}
    statements, bytes_ = [(b - a) / took for a, b in zip(sent, server_counters(group.lab))]
    rss, anonymous = memory_mb(leader.process.pid)
    prefix = "at rest, traced: " if traced else "at rest: "
    if traced:
        row(
            prefix + "written by one member",
            [(leader.trace.stat().st_size - before_size) / took],
            "bytes/s",
            "32 MB in all",
        )
    row(prefix + "RSS", [rss], "MB", "mostly pages of shared libraries")
    row_with_aim(prefix + "anonymous", [anonymous], "MB", 3)
    row_with_aim(prefix + "guardian, anonymous", [memory_mb(leader.guardian())[1]], "MB", 0.3)
    row(prefix + "CPU of the leader's sidecar alone", [used], "% of a core")
    if traced:  # with a trace, as used for debugging
        return
    row_with_aim(
        prefix + "the leader's CPU with its hooks", [hooks.pop(leader)], "% of a core", 0.2, noise=CPU_NOISE
    )
    row_with_aim(
        prefix + "a follower's CPU with its hooks", list(hooks.values()), "% of a core", 0.2, noise=CPU_NOISE
    )
    row_with_aim(prefix + "statements of all three members", [statements - overhead / took], "/s", 12)
    row_with_aim(prefix + "replicated by all three members", [bytes_], "bytes/s", 2000)
