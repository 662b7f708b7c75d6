"""File sync under steady change: the pace, the binary log, the lag, and what the writer feels."""

import contextlib
import datetime
import os
import random
import shutil
import sqlite3
import statistics
import subprocess
import time

import pytest
from measure import server_counters
from members.sidecars import wait_for, wait_value
from members.synced import add_member, head, mark_as_seed, start_synced, sync_status, write
from observers.bench_table import SHORT, TTL_S, row, row_with_aim, row_with_limit
from programs.background import repeated
from programs import steady_writer

pytestmark = pytest.mark.alone

MB = 1 << 20
BURST = 72 * MB
WINDOW_S = 2 if SHORT else 30
SIZES_MB = (1,) if SHORT else (1, 8, 30)
QUIET_FILES = 900 if SHORT else 9000
LOG_SIZES_MB = (0,) if SHORT else (0, 40)  # a day's growth is 41 MB


def add_leader(group):
    member = add_member(group, 1, ttl=f"{TTL_S}s")
    member.derived_times, member.trace = True, None
    return member


def snapshots_since(member, number):
    """The number of each, and the Unix time of its commit."""
    sql = "SELECT number, stored_at FROM galera_lease.file_snapshot WHERE lease = %s AND number >= %s"
    rows = member.node.query(sql, (member.group.lease, number))
    return sorted((n, at.replace(tzinfo=datetime.timezone.utc).timestamp()) for n, at in rows)


def watch_snapshots(member):
    """Those of the next WINDOW_S. A prune may delete them meanwhile."""
    first, end, found = head(member)["snapshot"], time.monotonic() + WINDOW_S, set()
    while time.monotonic() < end or len(found) < 2:
        assert time.monotonic() < end + 30, "nothing is stored"
        found.update(snapshots_since(member, first))
        time.sleep(0.5)
    return sorted(found)


@contextlib.contextmanager
def growing(path):
    """Appends 500 bytes a second, in ten lines."""
    with open(path, "ab", buffering=0) as file:
        with repeated(lambda: 0.1 - time.monotonic() % 0.1, lambda: file.write(random.randbytes(49) + b"\n")):
            yield


@pytest.fixture
def logged_bytes(lab):
    """A function for the size of each node's binary log. The short form takes the replicated bytes."""

    def restart_nodes(binlog):
        lab.binlog = binlog
        for node in lab.nodes:
            node.stop()
            node.start()
            lab.wait_complete()
        lab.wait_min_uptime()

    if SHORT:
        yield lambda: [server_counters(lab)[1]] * 3
        return
    restart_nodes(True)
    yield lambda: [sum(log[1] for log in node.query("SHOW BINARY LOGS")) for node in lab.nodes]
    restart_nodes(False)


def wait_for_prune(member):
    if not SHORT:
        for is_full in True, False:
            while (len(snapshots_since(member, 0)) > 50) != is_full:
                assert head(member)["age_s"] < 30, "nothing is stored"
                time.sleep(1)
        time.sleep(2)  # the chunks go after the snapshots


@pytest.mark.parametrize("megabytes", LOG_SIZES_MB)
def test_cost_of_a_growing_log(logged_bytes, group, megabytes):
    """From one prune to the next, so the deletions count, too."""
    leader = add_leader(group)
    log = write(leader, "etc/app.log", random.randbytes(megabytes * MB))
    start_synced(leader)
    with growing(log):
        wait_for_prune(leader)
        began, before = time.monotonic(), logged_bytes()
        times = [at for _, at in watch_snapshots(leader)]
        wait_for_prune(leader)
        daily = [(b - a) * 86400 / (time.monotonic() - began) / 1e9 for a, b in zip(before, logged_bytes())]
    what = f"sync of a log of {megabytes} MB + 500 B/s:"
    row_with_limit(f"{what} snapshots", [(len(times) - 1) / (times[-1] - times[0])], "a second", 1)
    row_with_limit(f"{what} binary log with log_less", daily[:1], "GB a day", 2)
    # log_less is a setting of our session. Other nodes log with their own binlog_row_image.
    row_with_aim(f"{what} with log_slave_updates", daily[1:], "GB a day", 2)
    row(f"{what} what list shows", [head(leader)["bytes_per_day"] / 1e9], "GB a day")


def start_writer(leader, megabytes, rate):
    report = leader.dir / "report"
    leader.command = steady_writer.command("journal", leader.group.root / "etc", megabytes, rate, report)
    leader.group.init()
    mark_as_seed(leader)
    leader.start()
    wait_for("its first commits", lambda: (head(leader).get("snapshot") or 0) > 1, 90)
    return report


def change_three_chunks(database):
    """Each commit of the writer then changes the header and two random rows."""
    with contextlib.closing(sqlite3.connect(database)) as db:
        db.executescript("""
            DROP INDEX next;
            CREATE TRIGGER other AFTER UPDATE OF due ON job BEGIN
                UPDATE job SET body = randomblob(200) WHERE id = abs(new.due) % (SELECT max(id) FROM job) + 1;
            END""")


def spend_the_burst(leader):
    """Ends right after a push that has waited for the rate limit."""
    sent, has_waited = head(leader)["bytes"], False
    while not has_waited:
        size = max(MB, min(24 * MB, BURST - sent))
        expected = (leader.root / "etc/app.db").stat().st_size + size
        for is_there in True, False:
            if is_there:
                write(leader, "filler", os.urandom(size)).rename(leader.root / "etc/filler")
            else:
                (leader.root / "etc/filler").unlink()
            end = time.monotonic() + 120
            while ((status := sync_status(leader))["bytes"] >= expected) != is_there:
                assert time.monotonic() < end, status
                has_waited = has_waited or "128 KB/s" in status["problem"]
                time.sleep(0.1)
        sent += size


def last_commit_time(leader, number):
    target = leader.dir / "export"
    done = leader.cli("files", "export", str(number), str(target))
    assert done.returncode == 0, done.stderr
    modified = next(target.rglob("app.db")).stat().st_mtime
    shutil.rmtree(target)
    return modified


@pytest.mark.parametrize("megabytes", SIZES_MB)
def test_lag_of_sqlite_after_the_burst(group, megabytes):
    """The lag is from the first commit that a snapshot lacks until the next snapshot is stored."""
    leader = add_leader(group)
    steady_writer.create("journal", leader.root / "etc", megabytes)
    change_three_chunks(leader.root / "etc/app.db")
    start_writer(leader, megabytes, 1)
    if not SHORT:
        spend_the_burst(leader)
    first = watch_snapshots(leader)[0][0]
    pauses = sync_status(leader)["pauses"]["count"]
    last = head(leader)["snapshot"]
    assert leader.terminate() == 0
    found = dict(snapshots_since(leader, first))
    lags = [found[n + 1] - last_commit_time(leader, n) - 1 for n in found if n < last and n + 1 in found]
    row_with_limit(f"sync of SQLite, {megabytes} MB, 1 commit/s: lag", lags, "s", 3, f"{pauses} pauses")


@pytest.mark.parametrize("directories", (90, 1))
def test_one_busy_file_among_many_quiet_ones(group, directories):
    """The busy file grows by a byte each millisecond. So the size of a snapshot tells when it was read."""
    leader = add_leader(group)
    for i in range(QUIET_FILES):
        os.utime(write(leader, f"etc/{i % directories}/{i}", f"{i:8}"), (0, 0))
    began = time.time()
    (leader.dir / "busy.py").write_text(
        f"import time\nfile = open('{group.root}/etc/0/busy', 'wb')\n"
        f"while True:\n    file.truncate(int((time.time() - {began}) * 1000))\n    time.sleep(0.002)\n"
    )
    leader.command = f"/usr/bin/python3 {leader.dir}/busy.py"
    group.init()
    mark_as_seed(leader)
    leader.start()
    wait_for("its first snapshots", lambda: (head(leader).get("snapshot") or 0) > 2, 90)
    stored = dict(watch_snapshots(leader))
    sql = "SELECT number, bytes FROM galera_lease.file_snapshot WHERE lease = %s AND NOT torn"
    read = {n: began + (size - 8 * QUIET_FILES) / 1000 for n, size in leader.node.query(sql, (group.lease,))}
    pauses = sync_status(leader)["pauses"]
    what = f"sync of 1 busy and {QUIET_FILES} quiet files in {directories} dir.:"
    row_with_limit(f"{what} lag", [stored[n + 1] - read[n] for n in stored if n + 1 in stored], "s", 3)
    remark = f"{pauses['count']} pauses, {pauses['timeouts']} too short for the read"
    row(f"{what} mean pause", [pauses["total_us"] / 1000 / pauses["count"]], "ms", remark)


def read_commits(report):
    """For each second, the commits and the longest gap between two of them."""
    lines = [line.split() for line in report.read_text().splitlines()] if report.exists() else []
    return [(int(words[1]), float(words[2])) for words in lines if words[0] == "commits"]


def watch_commits(report):
    skipped = len(read_commits(report))
    time.sleep(WINDOW_S // 2)
    return wait_value("commits", lambda: read_commits(report)[skipped:], bool, 10)


@pytest.mark.parametrize("megabytes", SIZES_MB)
def test_what_a_busy_writer_feels(group, megabytes):
    """SQLite commits as fast as it can: first alone, then as the controller."""
    leader = add_leader(group)
    steady_writer.create("journal", leader.root / "etc", megabytes)
    command = steady_writer.command("journal", leader.root / "etc", megabytes, 0, leader.dir / "alone")
    with subprocess.Popen(command.split()) as writer:
        try:
            alone = watch_commits(leader.dir / "alone")
        finally:
            writer.kill()
    synced = watch_commits(start_writer(leader, megabytes, 0))
    status = sync_status(leader)
    pauses, rates = status["pauses"], [statistics.mean(n for n, _ in found) for found in (alone, synced)]
    what = f"sync of SQLite, {megabytes} MB, busy:"
    remark = f"{pauses['count']} pauses, {pauses['timeouts']} too short for the read"
    row(f"{what} mean pause", [pauses["total_us"] / 1000 / max(1, pauses["count"])], "ms", remark)
    row_with_limit(f"{what} longest pause", [pauses["max_us"] / 1000], "ms", 250)
    row(f"{what} slowdown", [100 * (1 - rates[1] / rates[0])], "%", f"alone {rates[0]:.0f} commits/s")
    remark = f"alone {max(gap for _, gap in alone) * 1000:.0f}"
    row(f"{what} longest commit", [max(gap for _, gap in synced) * 1000], "ms", remark)
    row(f"{what} lag at the end", [(status["unstored_ms"] or 0) / 1000], "s", status["problem"])
