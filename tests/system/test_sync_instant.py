"""R23: a snapshot is one instant, and no fault of ours leaves the controller paused."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time

import pytest

from faults.disks import reset_host
from faults.freezer import freeze
from members.member_http import HTTP_PORT, metrics
from members.member_steps import start_follower
from members.sidecars import wait_for
from members.synced import (
    add_member,
    alarms,
    head,
    start_synced,
    sync_status,
    wait_ready,
    worker_pid,
    write,
    write_and_store,
)
from programs import steady_writer

RATE = 2000  # commits a second: some reads of 1 MB fit between two, and others need a pause


def add_writer(group, index, kind, megabytes=1, **options):
    """Its controller is a ticker and a steady writer. The first member has the files."""
    m = add_member(group, index, paths=("data",), **options)
    m.kind, m.report = kind, m.dir / "report"
    m.report.touch()
    if index == 1:
        steady_writer.create(kind, m.root / "data", megabytes)
    writer = steady_writer.command(kind, group.root / "data", megabytes, RATE, m.report)
    (m.dir / "controller").write_text(f"{writer} &\nexec {m.command}\n")
    m.command = f"/bin/sh {m.dir}/controller"
    return m


def verdicts(member):
    """What each start of its writer has found."""
    return re.findall(r"found (.*)\n", member.report.read_text())


def start_writer(first, *others):
    start_synced(first, *others, busy=True)
    wait_for("the writer", lambda: verdicts(first), 10)
    return first


def pauses(member):
    return sync_status(member)["pauses"]


def cgroup(member):
    return pathlib.Path(re.findall(r"kind=cgroup path=(\S+)", member.log_text())[-1], "controller")


def cut_power(member):
    freeze(worker_pid(member))
    pids = (cgroup(member) / "cgroup.procs").read_text().split()
    reset_host(member)
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)


# ------------------------------------------------------------------ sound files


def judge_snapshots(member, count):
    """Yields the verdicts on COUNT different snapshots."""
    seen, copy = set(), member.dir / "export"
    while len(seen) < count:
        wait_for("a push", lambda: member.cli("files", "push").returncode == 0, 30)
        number = head(member)["snapshot"]
        if number not in seen:
            seen.add(number)
            done = member.cli("files", "export", str(number), str(copy))
            assert done.returncode == 0, done.stderr
            yield steady_writer.verdict(member.kind, next(copy.rglob("data")))
            shutil.rmtree(copy)


@pytest.mark.parametrize(
    "kind, count",
    [("journal", 5)]
    + [pytest.param(kind, 4, marks=pytest.mark.ci) for kind in ("wal", "mmap")]
    + [pytest.param(kind, 334, marks=pytest.mark.slice) for kind in steady_writer.KINDS],
)
def test_snapshots_of_a_steady_writer_are_sound(group, kind, count):
    m = start_writer(add_writer(group, 1, kind))
    began = time.monotonic()
    for verdict in judge_snapshots(m, count):
        assert verdict == "ok"
        assert not head(m)["torn"]
    paused, took_s = pauses(m), time.monotonic() - began
    print(f"{kind}: {count} sound snapshots in {took_s:.0f} s; pauses: {paused}")
    assert paused["total_us"] - 2 * paused["max_us"] <= 0.05 * took_s * 1e6


@pytest.mark.parametrize(
    "kind, count",
    [pytest.param("wal", 1, marks=pytest.mark.ci)]
    + [pytest.param(kind, 10, marks=pytest.mark.slice) for kind in ("wal", "journal", "pair")],
)
def test_takeover_after_a_power_cut_finds_sound_files(group, kind, count):
    leader, other = add_writer(group, 1, kind), add_writer(group, 2, kind)
    start_writer(leader, other)
    for left in reversed(range(count)):
        before, starts = head(leader)["snapshot"], len(verdicts(other))
        wait_for("a snapshot", lambda: head(leader)["snapshot"] > before, 20)
        time.sleep(random.random())
        cut_power(leader)
        assert wait_for("the takeover", lambda: verdicts(other)[starts:], 20) == ["ok"]
        leader, other = other, leader
        if left:
            start_follower(other)
            wait_ready(other)
    assert alarms(leader, "files-torn") == []


def test_quiet_files_need_no_pause(group):
    m = add_member(group, 1)
    write(m, "etc/a.cnf", "a=1\n")
    start_synced(m)
    write_and_store(m, "etc/a.cnf", "a=2\n")
    assert pauses(m)["count"] == 0


# ------------------------------------------------------------------ torn snapshots


@contextlib.contextmanager
def outside_writer(member):
    command = steady_writer.command("pair", member.root / "data", 16, RATE, member.dir / "report")
    with subprocess.Popen(["nice", "-n", "-15", *command.split()]) as writer:
        try:
            yield
        finally:
            writer.kill()


@pytest.mark.slice
def test_start_on_a_torn_snapshot_names_the_last_whole_one(group):
    first, second = (add_member(group, index, paths=("data",)) for index in (1, 2))
    steady_writer.create("pair", first.root / "data", 16)
    start_synced(first, second)

    def stop_at_torn_head():
        freeze(worker_pid(first))
        time.sleep(0.3)  # for a commit that is under way
        return head(first)["torn"] or os.kill(worker_pid(first), signal.SIGCONT)

    with outside_writer(first):
        wait_for("a torn head", lambda: head(first)["torn"] and stop_at_torn_head(), 30)
    assert pauses(first)["count"] >= 2
    cut_power(first)
    torn = head(second)["snapshot"]
    sql = "SELECT MAX(snapshot) FROM galera_lease.file_snapshots WHERE lease = %s AND NOT torn"
    [(whole,)] = second.node.causal(sql, (group.lease,))
    assert wait_for("the alarm", lambda: alarms(second, "files-torn"), 20) == [
        f"Snapshot {torn} is torn. The last whole snapshot is {whole}"
    ]
    assert f"files restore {whole}" in second.log_text()


@pytest.mark.slice
def test_restore_of_a_torn_snapshot_raises_the_alarm(group):
    m = add_member(group, 1, paths=("data",), sync_pause=False)
    steady_writer.create("pair", m.root / "data", 16)
    start_synced(m)
    with outside_writer(m):
        torn = wait_for("a torn head", lambda: (h := head(m))["torn"] and h["snapshot"], 30)
    write(m, "data/later", "")
    assert m.cli("files", "push").returncode == 0
    whole = head(m)["snapshot"]
    done = m.cli("files", "restore", str(torn), timeout=60)
    assert done.returncode == 0 and f"warning: snapshot {torn} is torn" in done.stderr, done.stderr
    assert wait_for("the alarm", lambda: alarms(m, "files-torn"), 10) == [
        f"Snapshot {torn} is torn. The last whole snapshot is {whole}"
    ]
    assert m.cli("files", "push").returncode == 0
    assert head(m)["torn"]


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"sync_pause": False}, marks=pytest.mark.ci),
        pytest.param({"cgroup": "off"}, marks=pytest.mark.slice),
    ],
)
def test_without_pauses_a_busy_snapshot_is_torn(group, options):
    m = start_writer(add_writer(group, 1, "pair", 30, **options))
    wait_for("a torn head", lambda: head(m)["torn"], 20)
    assert pauses(m)["count"] == 0


# ------------------------------------------------------------------ faults in a pause


def is_paused(flag):
    try:
        return flag.read_text() == "1\n"
    except OSError:  # the guardian has removed the cgroup
        return False


@pytest.fixture
def busy(group):
    """A leader whose snapshots need pauses. Its suspended processes go on when the test ends."""
    m = add_writer(group, 1, "pair", 30)
    m.options["http_listen"] = f"{m.node.address}:{HTTP_PORT}"
    start_writer(m)
    m.flag, m.ignore_stalls = cgroup(m) / "cgroup.freeze", True
    m.pids = {"worker": worker_pid(m), "sidecar": m.process.pid, "guardian": m.guardian()}
    pidfds = [os.pidfd_open(pid) for pid in m.pids.values()]
    yield m
    for pidfd in pidfds:
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(pidfd, signal.SIGCONT)
        os.close(pidfd)


def hang_in_a_pause(member, *names):
    """Suspends these processes early in a pause. Returns the pauses before that one."""
    end = time.monotonic() + 60
    running_at = 0.0
    while (now := time.monotonic()) < end:
        if not is_paused(member.flag):
            running_at = now
            time.sleep(0.001)
            continue
        for name in names:
            freeze(member.pids[name])
        time.sleep(0.02)  # for a request that is under way
        if is_paused(member.flag) and time.monotonic() - running_at < 0.06:
            return pauses(member)
        for name in names:
            os.kill(member.pids[name], signal.SIGCONT)
        wait_thaw(member)
    raise TimeoutError("no pause was caught")


def wait_thaw(member):
    wait_for("the thaw", lambda: not is_paused(member.flag), 1)


def next_pauses(member, before):
    return wait_for("its count", lambda: (now := pauses(member))["count"] > before["count"] and now, 5)


def check_pause_ends_although_hung(member, *names):
    before = hang_in_a_pause(member, *names)
    wait_thaw(member)
    time.sleep(0.3)
    for name in names:
        os.kill(member.pids[name], signal.SIGCONT)
    after = next_pauses(member, before)
    print(after)
    assert after["timeouts"] == before["timeouts"] + 1
    assert 200_000 <= after["total_us"] - before["total_us"] < 400_000  # 250 ms, unless the machine stalls
    assert len(member.starts()) == 1


def test_guardian_ends_the_pause_of_a_hung_sidecar(busy):
    check_pause_ends_although_hung(busy, "sidecar")


@pytest.mark.ci
def test_sidecar_ends_the_pause_of_a_hung_worker(busy):
    check_pause_ends_although_hung(busy, "worker", "guardian")
    wait_for("the metrics", lambda: metrics(busy)["galera_lease_sync_pause_timeouts_total"] >= 1, 5)
    found = metrics(busy)
    assert found["galera_lease_sync_pauses_total"] >= 1
    assert found["galera_lease_sync_paused_seconds_total"] >= 0.2
    assert found["galera_lease_sync_pause_max_seconds"] >= 0.2


@pytest.mark.slice
@pytest.mark.parametrize("name, number", [("worker", signal.SIGKILL), ("sidecar", signal.SIGTERM)])
def test_pause_ends_early(busy, name, number):
    before = hang_in_a_pause(busy, "worker")
    os.kill(busy.pids[name], number)
    wait_thaw(busy)
    assert next_pauses(busy, before)["timeouts"] == before["timeouts"]


@pytest.mark.slice
def test_pause_ends_although_the_guardian_dies(busy):
    hang_in_a_pause(busy, "worker")
    os.kill(busy.pids["guardian"], signal.SIGKILL)
    wait_thaw(busy)


@pytest.mark.ci
def test_fence_in_a_pause_kills_the_controller(busy):
    hang_in_a_pause(busy, "sidecar")
    busy.kill()
    wait_for("the fence", lambda: "event=stopped" in busy.log_text().partition("event=fence")[2], 5)
    assert "fence-unconfirmed" not in busy.log_text() and not is_paused(busy.flag)
    assert not os.path.exists(f"/proc/{busy.starts()[-1][0]}")


@pytest.mark.ci
def test_next_sidecar_ends_the_pause_after_a_double_fault(busy):
    hang_in_a_pause(busy, "sidecar", "guardian")
    os.kill(busy.pids["guardian"], signal.SIGKILL)
    busy.kill()
    assert is_paused(busy.flag)
    busy.options["sync_pause"] = False
    busy.start()
    wait_for("its status", busy.status, 10)
    assert not is_paused(busy.flag)
    busy.group.wait_leader()


@pytest.mark.slice
def test_freeze_of_another_program_stays(group):
    m = add_member(group, 1, paths=("data",))
    steady_writer.create("pair", m.root / "data", 16)
    start_synced(m)
    wait_for("the controller", m.starts, 5)
    flag = cgroup(m) / "cgroup.freeze"
    flag.write_text("1")
    with outside_writer(m):
        wait_for("a torn head", lambda: head(m)["torn"], 20)
    assert is_paused(flag) and pauses(m)["count"] == 0
    flag.write_text("0")
