"""The times and costs of file sync. Unless a row says otherwise, the tree has 1,000 files of 10 MB in all."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import threading
import time

import pytest
from handover import other_group, time_handover_ms
from measure import exact_cpu_s, log_times, memory_mb, server_counters
from members.member_http import HTTP_PORT, metrics
from members.member_steps import start_follower, start_leader
from members.sidecars import wait_for
from members.synced import (
    add_member,
    head,
    start_synced,
    switch_to,
    sync_status,
    tree,
    wait_ready,
    wait_state,
    worker_pid,
)
from observers.bench_table import IDLE_S, QUICK_RUNS, RUNS, SHORT, TTL_S, row, row_with_aim, row_with_limit

pytestmark = pytest.mark.alone

MB = 1 << 20
USUAL = (100, MB) if SHORT else (1000, 10 * MB)
LIMITS = (400, 4 * MB) if SHORT else (10_000, 64 * MB)
GROWTH_RUNS = max(1, RUNS // 5)
LARGE_PUSHES = 1 if SHORT else 4  # the fourth makes it prune
FOLLOWER_IDLE_S = 0.2 if SHORT else 180
FILES_PER_DIRECTORY = 50
RSYNC_PORT = 8873
TRANSACTION_MAX = 256 << 10
RENEW_S = 0.2  # so that a push meets many renewals


def file_path(directory, number):
    return directory / f"d{number // FILES_PER_DIRECTORY}" / f"f{number}"


def make_tree(directory, files, size):
    """The contents are random, so no two chunks are equal."""
    for number in range(files):
        file_path(directory, number).parent.mkdir(parents=True, exist_ok=True)
        file_path(directory, number).write_bytes(random.randbytes(size // files))
    os.sync()


def add_pair(group, paths=("etc",), **options):
    for index in (1, 2):
        member = add_member(group, index, paths, ttl=f"{TTL_S}s", **options)
        del member.options["check_interval"]
        member.derived_times, member.trace = True, None
    return group.members


def start_pair(group, size=USUAL, **options):
    first, second = add_pair(group, **options)
    make_tree(first.root / "etc", *size)
    start_synced(first, second)
    return first, second


def start_pair_without_sync(group):
    first, second = add_pair(group, paths=())
    group.init()
    start_leader(first)
    start_follower(second)
    return first, second


def time_change_ms(leader, follower, files):
    """From the write until the follower's node has the snapshot."""
    sql = "SELECT snapshot FROM galera_lease.file_head WHERE lease = %s"
    with follower.node.connect() as connection, connection.cursor() as cursor:

        def snapshot():
            cursor.execute(sql, (leader.group.lease,))
            return cursor.fetchone()[0]

        time.sleep(0.5 if SHORT else random.uniform(2, 2.5))  # sooner, it would be steady change
        before, began = snapshot(), time.monotonic()
        with open(file_path(leader.root / "etc", random.randrange(files)), "r+b") as file:
            file.write(random.randbytes(100))
        while snapshot() == before:
            assert time.monotonic() - began < 30, "the change was not stored"
            time.sleep(0.005)
        return (time.monotonic() - began) * 1000


def last_start_ms(member):
    """From the claim of the lease to the end of the promote hook."""
    text = member.log_text()
    claimed = log_times(text, r"level=\S+ event=acquired ")[-1]
    return (log_times(text, r"level=\S+ event=role .* to=leader ")[-1] - claimed) * 1000


def empty_host(member):
    assert member.terminate() == 0
    shutil.rmtree(member.root / "etc", ignore_errors=True)
    shutil.rmtree(member.state / "files", ignore_errors=True)
    os.sync()
    start_follower(member)
    wait_ready(member)


def time_empty_start_ms(leader, follower):
    empty_host(follower)
    switch_to(follower)
    took_ms = last_start_ms(follower)
    assert tree(follower) == tree(leader)
    return took_ms


def test_time_to_store_a_small_change(group):
    first, second = start_pair(group)
    found = [time_change_ms(first, second, USUAL[0]) for _ in range(QUICK_RUNS)]
    row_with_aim("sync: a small change is stored after", found, "ms", 300)


def test_handover_time_without_a_change(group):
    with other_group(group, "plain") as plain:
        pairs = {"with": list(start_pair(group)), "without": list(start_pair_without_sync(plain))}
        found = {name: [] for name in pairs}
        for _ in range(RUNS + 1):
            for name, pair in pairs.items():
                time.sleep(random.uniform(2, 2.5))  # the last leader has checked its files, and rests
                found[name].append(time_handover_ms(*pair))
                pair.reverse()
    for name, values in found.items():
        del values[0]  # that one copies the files
        row(f"sync: handover of a command {name} sync", values, "ms")
    added_ms = statistics.median(found["with"]) - statistics.median(found["without"])
    row_with_aim("sync: added to a handover without a change", [added_ms], "ms", 100, remark="of the medians")


@contextlib.contextmanager
def rsync_daemon(member):
    """Serves the member's files in the network namespace of its host. Yields the URL."""
    config = member.dir / "rsyncd.conf"
    config.write_text(f"log file=/dev/null\nreverse lookup=no\n[host]\npath={member.root}\nuid=0\ngid=0\n")
    address = member.node.address
    command = ["rsync", "--daemon", "--no-detach", f"--config={config}", f"--address={address}"]
    command += [f"--port={RSYNC_PORT}"]
    daemon = subprocess.Popen([*member.node.inside(), *command], stdin=subprocess.DEVNULL)
    url = f"rsync://{address}:{RSYNC_PORT}/host/"
    try:
        listing = [*member.node.inside(), "rsync", url]
        wait_for("rsync", lambda: subprocess.run(listing, capture_output=True).returncode == 0, 10)
        yield url
    finally:
        daemon.terminate()
        daemon.wait()


def time_rsync_ms(source, target):
    copy = target.dir / "copy"
    shutil.rmtree(copy, ignore_errors=True)
    with rsync_daemon(source) as url:
        os.sync()
        began = time.monotonic()
        subprocess.run([*target.node.inside(), "rsync", "-a", "--fsync", url, copy], check=True)
        took_ms = (time.monotonic() - began) * 1000
    assert tree(copy).keys() == tree(source).keys()
    return took_ms


def test_start_on_an_empty_host_against_rsync(group):
    leader, follower = start_pair(group)
    ours, theirs = [], []
    for _ in range(RUNS):
        theirs.append(time_rsync_ms(leader, follower))
        ours.append(time_empty_start_ms(leader, follower))
        leader, follower = follower, leader
    row("sync: copy to an empty host", theirs, "ms", product="rsync -a --fsync")
    row("sync: start on an empty host", ours, "ms")
    ratio = statistics.median(ours) / statistics.median(theirs)
    row_with_aim("sync: start on an empty host, against rsync", [ratio], "times", 2)


def pids(member):
    return [pid for pid in (member.process.pid, worker_pid(member)) if pid]


def written(member):
    """Changes with each write of file sync, to the database or to the disk."""
    sql = (
        "SELECT token, (SELECT COUNT(*) FROM galera_lease.file_member WHERE lease = h.lease) "
        "FROM galera_lease.file_head h WHERE lease = %s"
    )
    io = pathlib.Path(f"/proc/{worker_pid(member)}/io").read_text()
    return member.node.causal(sql, (member.group.lease,)), re.search(r"^write_bytes: (\d+)", io, re.M)[1]


def test_cost_of_sync_at_rest(group):
    with other_group(group, "plain") as plain:
        synced = start_pair(group, restart_window="2s")  # it shortens the minute until the proof
        unsynced = start_pair_without_sync(plain)
        wait_for("the proven snapshot", lambda: head(synced[0])["proven"], 20)
        time.sleep(1 if SHORT else TTL_S)  # a member sends extra queries just after its start
        members = [*synced, *unsynced]
        writes = [written(m) for m in synced]
        before = [sum(map(exact_cpu_s, pids(m))) for m in members]
        time.sleep(IDLE_S)
        cpu = [100 * (sum(map(exact_cpu_s, pids(m))) - b) / IDLE_S for m, b in zip(members, before)]
        memory = [sum(memory_mb(pid)[1] for pid in pids(m)) for m in members]
        assert [written(m) for m in synced] == writes, "it has written at rest"
        assert not any(worker_pid(m) for m in unsynced), "a worker runs without sync"
        for i, role in enumerate(("leader", "follower")):
            what = f"sync at rest: the {role}'s added"
            row_with_aim(f"{what} CPU", [cpu[i] - cpu[i + 2]], "% of a core", (0.5, 0.1)[i])
            resident_mb = memory_mb(worker_pid(synced[i]))[0]
            remark = f"the worker has {resident_mb:.0f} MB resident"
            row_with_aim(f"{what} private memory", [memory[i] - memory[i + 2]], "MB", 10, remark=remark)


@pytest.mark.parametrize("size", [USUAL] if SHORT else [USUAL, LIMITS], ids=lambda size: str(size[0]))
def test_cost_of_a_follower_that_has_the_files(group, size):
    """It has led, so it looks at its own copies. That is rare, and needs a long measurement."""
    first, second = start_pair(group, size)
    switch_to(second)
    wait_ready(first)
    time.sleep(0 if SHORT else 30)  # it looks at them three times after the handover
    before = exact_cpu_s(worker_pid(first))
    time.sleep(FOLLOWER_IDLE_S)
    cpu = 100 * (exact_cpu_s(worker_pid(first)) - before) / FOLLOWER_IDLE_S
    assert SHORT or head(first)["snapshot"] == 1, "the files, or the directories above them, have changed"
    row_with_aim(f"sync at rest: the worker of a follower with {size[0]} files", [cpu], "% of a core", 0.1)


def peak_memory_mb(member):
    status = pathlib.Path(f"/proc/{worker_pid(member)}/status").read_text()
    return int(re.search(r"^VmHWM:\s+(\d+)", status, re.M)[1]) / 1024


def measure_size(group, size):
    first, second = start_pair(group, size)
    return {
        ("first start, which stores all", "ms"): last_start_ms(first),
        ("peak memory of that worker", "MB"): peak_memory_mb(first),
        ("small change", "ms"): statistics.median(time_change_ms(first, second, size[0]) for _ in range(3)),
        ("start on an empty host", "ms"): time_empty_start_ms(first, second),
        ("peak memory of its worker", "MB"): peak_memory_mb(second),
    }


def test_sync_grows_no_faster_than_the_data(group):
    """The limit is for a step that has become quadratic: that would give 64 times."""
    parts = (8, 1) if SHORT else (8, 2, 1)
    found = {part: [] for part in parts}
    for repetition in range(GROWTH_RUNS):
        for part in parts:
            with other_group(group, f"part{part}.{repetition}") as sized:
                found[part].append(measure_size(sized, (LIMITS[0] // part, LIMITS[1] // part)))
            shutil.rmtree(sized.dir)
    for key in found[1][0]:
        what, unit = key
        values = {part: [result[key] for result in found[part]] for part in parts}
        for part in parts:
            size = f"{LIMITS[0] // part} files, {LIMITS[1] / part / MB:g} MB"
            row(f"sync of {size}: {what}", values[part], unit)
        growth = statistics.median(values[1]) / statistics.median(values[8])
        row_with_limit(f"sync of 8 times the data: {what}", [growth], "times", 24, aim=8)


@contextlib.contextmanager
def repeating(node, sql, args=None):
    """Runs the statement every 10 ms. Yields a list that gets the time of each answer, and its rows."""
    answers, errors, done = [], [], threading.Event()

    def run():
        try:
            with node.connect() as connection, connection.cursor() as cursor:
                while not answers or not done.wait(0.01):
                    began = time.monotonic()
                    cursor.execute(sql, args)
                    answers.append((began, time.monotonic(), cursor.fetchall()))
        except Exception as error:  # the test's thread raises it
            errors.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield answers
    finally:
        done.set()
        thread.join()
    assert errors == []


@contextlib.contextmanager
def limit_transactions(lab, size):
    """The nodes refuse a transaction whose write set is larger."""
    ((before,),) = lab.nodes[0].query("SELECT @@global.wsrep_max_ws_size")
    try:
        for node in lab.nodes:
            node.query(f"SET GLOBAL wsrep_max_ws_size = {size}")
        yield
    finally:
        for node in lab.nodes:
            node.query(f"SET GLOBAL wsrep_max_ws_size = {before}")


@pytest.fixture
def application(lab):
    """The statement of an application."""
    lab.nodes[0].query("CREATE DATABASE sync_bench")
    lab.nodes[0].query("CREATE TABLE sync_bench.t (id SERIAL PRIMARY KEY)")
    yield "INSERT INTO sync_bench.t () VALUES ()"
    lab.nodes[0].query("DROP DATABASE sync_bench")


def push_tree(leader, prepared):
    """Replaces all files at once. Returns the seconds until they are stored."""
    began = time.monotonic()
    (leader.root / "etc/tree").rename(leader.dir / "old")
    prepared.rename(leader.root / "etc/tree")
    (leader.run / "sync.fifo").write_text("p")  # as `files push`, which the rate limit does not delay
    stored = (LIMITS[0], LIMITS[1] // LIMITS[0] * LIMITS[0])
    asked_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - int((time.monotonic() - began) * 1e9)
    wait_for("the push", lambda: sync_status(leader)["last_push"]["boot_ns"] >= asked_ns, 120)
    status = wait_state(leader, "stored")
    assert status["last_push"]["ok"] and (status["files"], status["bytes"]) == stored
    return time.monotonic() - began


def latencies_ms(answers):
    return [(ended - began) * 1000 for began, ended, _ in answers]


def test_large_push_delays_no_renewal_and_no_application(group, lab, application):
    leader, follower = add_pair(group, renew=f"{RENEW_S * 1000:.0f}ms")
    leader.options["http_listen"] = f"{leader.node.address}:{HTTP_PORT}"
    make_tree(leader.root / "etc/tree", 1, 1)
    start_synced(leader, follower)
    counter = ("SELECT counter FROM galera_lease.lease WHERE name = %s", (group.lease,))
    pushes, delays, commits, replicated = [], [], [], []
    with repeating(lab.nodes[2], application) as quiet:
        time.sleep(1)
    with limit_transactions(lab, TRANSACTION_MAX):
        for _ in range(LARGE_PUSHES):
            make_tree(leader.dir / "new", *LIMITS)
            before = server_counters(lab)[1]
            with repeating(lab.nodes[2], application) as writes, repeating(leader.node, *counter) as reads:
                pushes.append(push_tree(leader, leader.dir / "new"))
                time.sleep(2 * RENEW_S)
            replicated.append((server_counters(lab)[1] - before) / LIMITS[1])
            changes = [b[1] for a, b in zip(reads, reads[1:]) if a[2] != b[2]]
            times = [reads[0][1], *changes, reads[-1][1]]
            delays.append(max(0, *(b - a - RENEW_S for a, b in zip(times, times[1:]))) * 1000)
            commits += latencies_ms(writes)
            shutil.rmtree(leader.dir / "old")
        values = metrics(leader)
    what = f"sync of {LIMITS[1] // MB} MB on a running leader:"
    row(f"{what} stored after", pushes, "s", f"no transaction above {TRANSACTION_MAX >> 10} KB")
    row(f"{what} replicated", replicated, "times the data")
    row_with_limit(f"{what} longest delay of a renewal", delays, "ms", 1000, remark="overdue at 1500")
    row("sync: an application's commit at rest", latencies_ms(quiet), "ms")
    row_with_limit(f"{what} an application's commit", commits, "ms", 1000, aim=100)
    outcomes = {name: n for name, n in values.items() if name.startswith("galera_lease_renewals_total") and n}
    assert list(outcomes) == ['galera_lease_renewals_total{outcome="confirmed"}']
    assert values["galera_lease_sync_failures_total"] == 0 and len(leader.starts()) == 1
