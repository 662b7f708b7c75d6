"""The view handovers: one row for each change of leader, with its cause, its downtime and its files."""

import json
import os
import signal
import socket
import time

import pytest

from members.member_http import HTTP_PORT, read_dashboard
from members.sidecars import wait_for, wait_value
from members.synced import add_member, start_synced, switch_to, wait_ready, worker_pid, write
from observers.observer import spans, wait_watched

pytestmark = pytest.mark.any_server


def handovers(member):
    done = member.cli("history", "--handovers", "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def releases(member):
    sql = "SELECT last_push, request_origin FROM galera_lease.event WHERE lease = %s AND what = 'released'"
    return member.node.causal(sql + " ORDER BY epoch", (member.group.lease,))


def test_switchover_and_failover_are_explained(group, monkeypatch):
    monkeypatch.setenv("SUDO_USER", "o'ps")
    first, second = add_member(group, 1), add_member(group, 2)
    first.options["http_listen"] = f"{first.node.address}:{HTTP_PORT}"
    write(first, "etc/state", "1\n")
    start_synced(first, second)
    switch_to(second)
    wait_ready(first)
    wait_watched(group)
    os.kill(worker_pid(second), signal.SIGSTOP)
    write(second, "etc/unstored", "2\n")
    second.kill()
    group.wait_leader(30, other_than=second)
    began, planned, lost = wait_value("three rows", lambda: handovers(first), lambda rows: len(rows) == 3, 10)

    def has(row, **expected):
        return {key: row[key] for key in expected} == expected

    assert has(began, from_member=None, to_member="m1", downtime_ms=None, files=None), began
    assert has(planned, from_member="m1", to_member="m2", cause="switchover", reason="test"), planned
    assert has(planned, login=f"o'ps@{socket.gethostname()}", downtime_estimated=False, files="complete")
    assert has(lost, from_member="m2", cause="expired", who="", downtime_estimated=True, files="recent"), lost
    assert releases(first) == (("stored", "operator"),)
    # The controllers' own ticks show the real gap. The last heartbeat came up to 1.2 s before the kill.
    _, old, new = wait_value("three runs", lambda: spans(group), lambda runs: len(runs) == 3, 10)
    assert abs(lost["downtime_ms"] - (new.start_ns - old.end_ns) / 1e6) < 2500
    text = first.cli("history", "--handovers").stdout.splitlines()[-1]
    assert "  about " in text and "m2 was lost" in text and "on m2 may be missing" in text
    wait_for("the dashboard", lambda: read_dashboard(first)["handovers"] == [lost, planned, began], 10)

    second.start()
    wait_for("the missing file", lambda: "etc/unstored" in handovers(first)[-1]["text"]["files"], 20)

    for words in ("stop", "--reason", "migration"), ("start",):
        assert first.cli(*words).returncode == 0
    stopped = wait_value("a fourth row", lambda: handovers(first), lambda rows: len(rows) == 4, 10)[-1]
    assert has(stopped, cause="stop", reason="migration", login=planned["login"], files="complete"), stopped


@pytest.mark.slice
def test_sidecar_that_dies_in_its_last_push_leaves_no_complete_files(group):
    """It raises no alarm. Its next sidecar releases the lease."""
    first, second = add_member(group, 1), add_member(group, 2)
    write(first, "etc/state", "1\n")
    start_synced(first, second)
    os.kill(worker_pid(first), signal.SIGSTOP)
    write(first, "etc/unstored", "2\n")
    assert first.cli("stop", "--reason", "test", "--no-wait").returncode == 0
    sql = "SELECT 1 FROM galera_lease.event WHERE lease = %s AND what = 'stopped' AND request_origin = 'stop'"
    wait_for("the stop", lambda: first.node.query(sql, (group.lease,)), 10)
    first.kill()
    time.sleep(7)  # within its lease, the next sidecar would resume, and push
    first.options["priority"] = 0
    first.start()
    wait_for("the release", lambda: releases(first), 20)
    assert first.cli("start").returncode == 0
    row = wait_value("two rows", lambda: handovers(second), lambda rows: len(rows) == 2, 10)[-1]
    assert releases(first)[0][0] == "unknown" and row["files"] in ("recent", "old"), row


# Events are "SECOND MEMBER EPOCH WHAT REASON", and host b's clock is an hour ahead. The result is the last
# row: "FROM TO CAUSE DOWNTIME FILES AGE", where ~ marks an estimate. "/LAST_PUSH" may follow a reason.
LEADS = "0 a 1 leading free; "
STEPS_DOWN = LEADS + "10 a 1 demoting shutdown; 11 a 1 released shutdown; "
IS_LOST = LEADS + "10 a 1 last-seen x; 20 b 2 leading expired; "
HISTORIES = {
    "planned": (STEPS_DOWN + "12 b 2 leading free", "a b shutdown 2 complete 0"),
    "lost": (IS_LOST, "a b expired ~10 recent ~13"),
    "taken over by an older sidecar": (LEADS + "20 b 2 leading expired", "a b expired - recent ~-"),
    "frozen": (IS_LOST + "90 a 1 fenced deadline", "a b expired ~10 recent ~13"),
    "frozen, late claim": (
        LEADS + "10 a 1 last-seen x; 20 b 3 leading free; 90 a 1 fenced deadline",
        "a b expired ~10 recent ~13",
    ),
    "cut off": (IS_LOST + "15 a 1 demoting deadline", "a b deadline 5 recent ~8"),
    "late fence": (IS_LOST + "15 a 1 demoting deadline; 29 a 1 late-fence x", "a b deadline ~5 recent ~8"),
    "restarted by enable": (
        "0 a 1 acquired adopt; 0 a 1 demoting restart; 2 a 2 leading restart",
        "a a restart 2 complete 0",
    ),
    "rebooted": (IS_LOST + "15 a 1 demoting start", "a b expired ~10 recent ~13"),
    "lost in its stop": (IS_LOST + "11 a 1 demoting shutdown", "a b shutdown 9 recent ~12"),
    "crash": (LEADS + "10 a 1 demoting unhealthy; 11 b 2 leading free", "a b unhealthy ~1 recent ~4"),
    "same host": (LEADS + "10 a 1 demoting deadline; 70 a 2 leading expired", "a a deadline 60 complete 0"),
    "restart": (LEADS + "10 a 1 demoting restart; 11 a 2 leading restart", "- a free - - -"),
    "dead sidecar in a hold": (
        LEADS + "10 a 1 fenced sidecar-died; 49 a 2 promoting resume; 49 a 2 leading resume",
        "a a sidecar-died ~39 complete 0",
    ),
    "resume and adoption": (
        IS_LOST + "30 b 2 leading resume; 40 b 2 leading adopt",
        "a b expired ~10 recent ~13",
    ),
    "failed start between": (
        STEPS_DOWN + "13 c 2 demoting promote-failed; 15 b 3 leading free",
        "a b shutdown 5 complete 0",
    ),
    "slow start": (
        STEPS_DOWN + "12 b 2 leading free; 13 b 2 starting free; 50 b 2 started free",
        "a b shutdown ~40 complete 0",
    ),
    "early crash": (
        STEPS_DOWN + "12 b 2 leading free; 13 b 2 demoting unhealthy",
        "a b shutdown ~2 complete 0",
    ),
    "never healthy": (STEPS_DOWN + "1 a 1 starting free; 12 b 2 leading free", "a b shutdown ~2 complete 0"),
    "fenced in its stop": (
        STEPS_DOWN + "11 a 1 fenced guardian; 12 b 2 leading free",
        "a b shutdown 2 recent ~5",
    ),
    "corrected files": (IS_LOST + "19 b 2 files-corrected x", "a b expired ~10 corrected -"),
    "still starting": (STEPS_DOWN + "12 b 2 leading free; 13 b 2 starting free", "a b shutdown - complete 0"),
    "pruned start": (STEPS_DOWN.replace(LEADS, "") + "12 b 2 leading free", "a b shutdown 2 complete 0"),
    "pruned start, lost": (IS_LOST.replace(LEADS, ""), "a b expired ~10 recent ~13"),
    "old files": (IS_LOST + "19 b 2 files-old x", "a b expired ~10 old 45"),
    "torn files": (IS_LOST + "19 b 2 files-torn x", "a b expired ~10 torn -"),
    "failed push": (STEPS_DOWN + "11 a 1 files-unstored x; 12 b 2 leading free", "a b shutdown 2 old -"),
    "lost alarm": (STEPS_DOWN.rstrip("; ") + "/failed; 12 b 2 leading free", "a b shutdown 2 old -"),
    "unknown push": (STEPS_DOWN.rstrip("; ") + "/unknown; 12 b 2 leading free", "a b shutdown 2 recent ~5"),
    "mended push": (STEPS_DOWN + "5 a 1 files-unstored x; 12 b 2 leading free", "a b shutdown 2 complete 0"),
    "before the seed": (IS_LOST + "30 b 2 files-seeded x", "a b expired ~10 - -"),
}
INSERT = (
    "INSERT INTO galera_lease.event (lease, at, member, epoch, what, reason, last_push, clock_offset_ms, "
    "files_age_ms) VALUES (%s, '2026-01-01' + INTERVAL %s SECOND, %s, %s, %s, %s, %s, %s, 45000)"
)


def summary(row):
    def seconds(name):
        ms = row[f"{name}_ms"]
        return "~" * row[f"{name}_estimated"] + ("-" if ms is None else f"{ms / 1000:g}")

    words = row["from_member"], row["to_member"], row["cause"], seconds("downtime"), row["files"]
    return " ".join(word or "-" for word in (*words, seconds("files_age")))


def test_histories(group):
    member = group.add(1)
    group.init()
    member.node.causal("UPDATE galera_lease.lease SET sync = 1 WHERE name = %s", (group.lease,))
    found = {}
    for name, (events, _) in HISTORIES.items():
        member.node.query("DELETE FROM galera_lease.event WHERE lease = %s", (group.lease,))
        for second, host, *rest in map(str.split, events.rstrip("; ").split(";")):
            ahead_s = 3600 * (host == "b")
            rest[-1:] = rest[-1].partition("/")[::2]
            member.node.query(INSERT, (group.lease, int(second) + ahead_s, host, *rest, -1000 * ahead_s))
        found[name] = summary(handovers(member)[-1])
    assert found == {name: expected for name, (_, expected) in HISTORIES.items()}
