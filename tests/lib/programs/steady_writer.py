"""Controllers that write all the time, and whose files survive a power cut, but not a torn read.

    steady_writer.py KIND DIRECTORY MEGABYTES COMMITS_PER_S REPORT

KIND is `wal` or `journal` for SQLite. `pair` keeps an invariant across two files, and `mmap` does that
without a system call. A rate of 0 has no limit. Each start appends "found VERDICT" to the file REPORT, and
each second "commits COUNT LONGEST_GAP_S".
"""

import contextlib
import itertools
import mmap
import os
import pathlib
import random
import sqlite3
import sys
import time

KINDS = "wal", "journal", "pair", "mmap"
SQLITE = KINDS[:2]
ROWS_PER_MB = 4300


def command(kind, directory, megabytes, rate, report):
    return f"/usr/bin/python3 {__file__} {kind} {directory} {megabytes} {rate} {report}"


def create(kind, directory, megabytes):
    directory.mkdir(parents=True, exist_ok=True)
    if kind not in SQLITE:
        for name in "a", "b":
            (directory / name).write_bytes(bytes(megabytes << 19))
        return
    with contextlib.closing(sqlite3.connect(directory / "app.db")) as db:
        db.executescript(f"""
            PRAGMA journal_mode = {"WAL" if kind == "wal" else "DELETE"};
            CREATE TABLE job(id INTEGER PRIMARY KEY, due, body);
            CREATE INDEX next ON job(due);
            WITH s(i) AS (SELECT 1 UNION SELECT i + 1 FROM s WHERE i < {megabytes * ROWS_PER_MB})
            INSERT INTO job SELECT i, random(), randomblob(200) FROM s""")


def counters(directory):
    return [int.from_bytes((directory / name).read_bytes()[:8], sys.byteorder) for name in ("a", "b")]


def verdict(kind, directory):
    """Returns "ok", or the damage. SQLite first recovers, as after a power cut."""
    if kind not in SQLITE:
        a, b = counters(directory)
        return "ok" if a - b in (0, 1) else f"a is at {a}, and b at {b}"
    try:
        with contextlib.closing(sqlite3.connect(directory / "app.db")) as db:
            db.execute("SELECT 1 FROM job LIMIT 1").fetchall()
            return db.execute("PRAGMA integrity_check(1)").fetchone()[0].replace("\n", " ")
    except sqlite3.Error as error:
        return str(error)


def sqlite_commits(directory, megabytes, rate):
    db = sqlite3.connect(directory / "app.db", isolation_level=None)
    db.execute("PRAGMA wal_autocheckpoint = 50")  # only a checkpoint changes both files
    if rate > 1000:  # more than most disks can sync
        db.execute("PRAGMA synchronous = OFF")
    while True:
        db.execute("UPDATE job SET due = random() WHERE id = ?", [random.randint(1, megabytes * ROWS_PER_MB)])
        yield


def pair_commits(directory, mapped):
    files = [os.open(directory / name, os.O_RDWR) for name in ("a", "b")]
    words = [memoryview(mmap.mmap(fd, 8)).cast("Q") for fd in files]
    for count in itertools.count(counters(directory)[1] + 1):
        for fd, word in zip(files, words):
            if mapped:
                word[0] = count
            else:
                os.pwrite(fd, count.to_bytes(8, sys.byteorder), 0)
        yield


def run(kind, directory, megabytes, rate, report):
    if not any(directory.glob("*")):
        create(kind, directory, megabytes)
    print("found", verdict(kind, directory), file=report, flush=True)
    if kind in SQLITE:
        work = sqlite_commits(directory, megabytes, rate)
    else:
        work = pair_commits(directory, kind == "mmap")
    count, gap = 0, 0.0
    last = reported = due = time.monotonic()
    for _ in work:
        now = time.monotonic()
        count, gap, last = count + 1, max(gap, now - last), now
        if now - reported >= 1:
            print("commits", count, f"{gap:.4f}", file=report, flush=True)
            count, gap, reported = 0, 0.0, now
        if rate:
            due = max(due + 1 / rate, now)
            time.sleep(due - now)


if __name__ == "__main__":
    run(sys.argv[1], pathlib.Path(sys.argv[2]), int(sys.argv[3]), float(sys.argv[4]), open(sys.argv[5], "a"))
