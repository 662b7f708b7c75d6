"""No silent loss (R18, R22): what a failover would lose, what file sync costs, and a start on old files."""

import json
import os
import re
import signal
import time

import pytest

from members.check_report import CheckReport, use_sockets
from members.member_http import HTTP_PORT, fetch, metrics, read_dashboard
from members.sidecars import wait_for, wait_value
from members.synced import (
    add_member,
    alarms,
    head,
    start_synced,
    switch_to,
    wait_ready,
    worker_pid,
    write,
    write_and_store,
)

MB = 1 << 20


@pytest.fixture
def pair(group):
    first, second = add_member(group, 1), add_member(group, 2)
    for m in first, second:
        m.options["http_listen"] = f"{m.node.address}:{HTTP_PORT}"
        if not group.lab.standalone:
            use_sockets(m)
    write(first, "etc/state", "old\n")
    start_synced(first, second)
    return first, second


def as_json(member, verb):
    return json.loads(member.cli(verb, "--json").stdout)


def update(member, table, changes):
    member.node.causal(f"UPDATE galera_lease.{table} SET {changes} WHERE lease = %s", (member.group.lease,))


def exceed_the_limit(leader):
    """Returns a time before the first change that is not stored."""
    began = time.monotonic()
    with open(leader.root / "huge", "wb") as huge:
        huge.truncate(65 * MB)
    (leader.root / "huge").rename(leader.root / "etc/huge")
    write(leader, "etc/state", "new\n")
    return began


def fail_over(leader, follower):
    leader.kill()
    assert leader.group.wait_leader(30, other_than=leader) is follower


def old_files_alarm(member):
    """Its text, and its age in seconds. It has the epoch of the start."""
    sql = (
        "SELECT e.reason, e.files_age_ms FROM galera_lease.event e JOIN galera_lease.lease l ON l.name = "
        "e.lease AND l.epoch = e.epoch WHERE e.lease = %s AND e.what = 'files-old' AND e.alarm"
    )
    ((text, age_ms),) = wait_for("the alarm", lambda: member.node.causal(sql, (member.group.lease,)), 10)
    return text, age_ms / 1000


def assert_no_alarm(member):
    write_and_store(member, "etc/later", os.urandom(8))
    assert "event=files-old" not in member.log_text() and alarms(member, "files-old") == []


@pytest.mark.any_server
def test_every_host_shows_the_loss_and_the_next_start_raises_an_alarm(pair):
    first, second = pair
    began = exceed_the_limit(first)
    wait_for("the report", lambda: head(second)["problem"], 10)
    update(first, "file_member", "unstored_at = unstored_at - INTERVAL 400 DAY")  # before the host's boot
    os.kill(worker_pid(first), signal.SIGKILL)
    write(first, "etc/large", bytes(MB))  # another text makes the next worker write the report again
    wait_for("its next report", lambda: "etc/large" in head(second)["problem"], 10)

    def is_true(age_s):
        return 0 <= age_s - 400 * 86400 <= time.monotonic() - began + 1

    for m in pair:
        wait_value("the metric", lambda m=m: metrics(m)["galera_lease_sync_loss_seconds"], is_true, 10)
        wait_value("the list", lambda m=m: as_json(m, "list")["sync"]["loss_ms"] / 1000, is_true, 10)
        assert is_true(read_dashboard(m)["sync"]["loss_ms"] / 1000)
        assert is_true(as_json(m, "files")["loss_ms"] / 1000) and is_true(head(m)["loss_s"])
    for verb in "list", "files", "check":
        assert "failover now loses up to 400d of changes" in second.cli(verb, inside=True).stdout

    switch_to(second, "--force")
    text, age_s = old_files_alarm(second)
    assert text.startswith("The files are 400d old: snapshot 1 lacks what m1") and "64 MB" in text
    assert is_true(age_s) and (second.root / "etc/state").read_text() == "old\n"
    assert re.search(r"^ALARM .* m2: files-old", second.cli("list").stdout, re.M)


@pytest.mark.ci
def test_failover_above_a_limit_raises_the_alarm(pair):
    first, second = pair
    began = exceed_the_limit(first)
    wait_for("the report", lambda: head(second)["problem"], 10)
    fail_over(first, second)
    assert 1 < old_files_alarm(second)[1] < time.monotonic() - began + 1


@pytest.mark.slice
def test_forced_handover_right_after_a_change_raises_the_alarm(pair):
    first, second = pair
    exceed_the_limit(first)
    switch_to(second, "--force")
    assert "64 MB" in old_files_alarm(second)[0]


@pytest.mark.slice
def test_sidecar_reports_for_a_worker_that_hangs(pair):
    first, second = pair
    os.kill(worker_pid(first), signal.SIGSTOP)
    write(first, "etc/state", "new\n")
    wait_for("the report", lambda: "does not answer" in head(second)["problem"], 22, strict=True)
    fail_over(first, second)
    text, age_s = old_files_alarm(second)
    assert "does not answer" in text and age_s >= 10


@pytest.mark.slice
def test_sidecar_reports_pushes_that_the_database_refuses(pair, lab):
    first, second = pair
    lab.nodes[0].query(
        "CREATE TRIGGER galera_lease.refuse BEFORE INSERT ON galera_lease.file_chunk FOR EACH ROW "
        "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = 'The table is full'"
    )
    try:
        write(first, "etc/state", "new\n")
        wait_for("the report", lambda: "is full" in head(second)["problem"], 20)
        fail_over(first, second)
    finally:
        lab.nodes[0].query("DROP TRIGGER galera_lease.refuse")
    assert old_files_alarm(second)[1] >= 4


@pytest.mark.slice
@pytest.mark.parametrize("planned", [False, True])
def test_rate_limit_warns_first_and_only_a_failover_loses_files(pair, planned):
    first, second = pair
    for _ in range(4):
        (first.root / "next").write_bytes(os.urandom(21 * MB))
        before = head(second)
        (first.root / "next").rename(first.root / "etc/data")
        after = wait_value(
            "its push",
            lambda: head(second),
            lambda h, b=before: h["snapshot"] > b["snapshot"] or h["problem"],
            90,
        )
    assert before["rate_percent"] >= 75 and not before["problem"] and "128 KB/s" in after["problem"]
    if planned:
        switch_to(second)
        assert_no_alarm(second)
    else:
        fail_over(first, second)
        assert "128 KB/s" in old_files_alarm(second)[0]


@pytest.mark.slice
@pytest.mark.parametrize(
    "report",
    [
        pytest.param(None, marks=pytest.mark.slice, id="quiet"),
        pytest.param("2, 3500, '', ''", marks=pytest.mark.slice, id="brief"),
        pytest.param("1, 9e9, 'too fast', 'wait'", id="obsolete"),
    ],
)
def test_ordinary_failover_raises_no_alarm(pair, report):
    """The snapshot is a week old. The leader may die before it has withdrawn a report."""
    first, second = pair
    assert write_and_store(first, "etc/more", "") == 2
    update(first, "file_snapshot", "stored_at = stored_at - INTERVAL 7 DAY")
    assert "loses no known change" in first.cli("list").stdout and head(first)["loss_s"] == 0
    os.kill(worker_pid(first), signal.SIGSTOP)
    write(first, "etc/state", "new\n")
    if report:
        first.node.query(f"CALL galera_lease.files_report(%s, 'm1', 1, 0, {report})", (first.group.lease,))
    fail_over(first, second)
    assert_no_alarm(second)


@pytest.mark.slice
@pytest.mark.any_server
def test_cost_is_shown_and_only_the_key_names_the_busiest_file(pair):
    first, second = pair
    assert head(first)["bytes_per_day"] == 0, "a seed is no daily cost"
    update(first, "file_head", "counted_from = counted_from - INTERVAL 30 DAY")
    write_and_store(first, "etc/once", os.urandom(150_000))
    for _ in range(2):
        write_and_store(first, "etc/secret-name", os.urandom(100_000))
    switch_to(second)
    wait_ready(first)
    write_and_store(second, "etc/state", "new\n")

    def is_true(daily):
        return 350_000 < daily < 360_000

    for m in pair:
        wait_value("the metric", lambda m=m: metrics(m)["galera_lease_sync_daily_bytes"], is_true, 10)
        for shown in as_json(m, "list")["sync"], as_json(m, "files"):
            assert is_true(shown["bytes_per_day"]) and shown["busiest_file"].endswith("/etc/secret-name")
        assert is_true(read_dashboard(m)["sync"]["bytes_per_day"])
        assert "secret-name" not in str([read_dashboard(m), metrics(m), m.status()])
    for verb in "list", "files", "check":
        text = first.cli(verb, inside=True).stdout
        assert "KB a day" in text and re.search(r"busiest file is \S+/secret-name", text)
    assert "secret-name" not in str(first.node.query("SELECT * FROM galera_lease.file_head"))
    first.key.write_text("f" * 64)
    assert as_json(first, "list")["sync"]["busiest_file"] is None
    update(second, "file_head", "counted_at = counted_at - INTERVAL 1 DAY")
    assert 125_000 < head(second)["bytes_per_day"] < 135_000


LIMITS = {
    "bytes": ("file_snapshot", "bytes", 64 * MB, "64 MB"),
    "files": ("file_snapshot", "files", 10_000, "10,000 files"),
    "directories": ("file_head", "directories", 10_000, "10,000 directories"),
    "rate": ("file_head", "counted_at = '2999-01-01', burst_bytes", 580 << 17, "128 KB/s"),  # no decay
    "tables": ("file_head", "chunk_bytes", 320 * MB, "320 MB"),
}


@pytest.mark.slice
def test_each_limit_warns_at_80_percent(pair):
    first, second = pair
    write_and_store(first, "etc/sub/file", "x")
    wait_for("the directories", lambda: head(first)["directories"] == 2 and head(first)["files"] == 2, 10)

    def near(report):
        return [w["text"] for w in report["warnings"] if w["code"] == "files-near-limit"]

    for table, column, limit, words in LIMITS.values():
        for percent in 80, 79:
            update(second, table, f"{column} = {limit * percent // 100 + 1}")
            assert head(second)["limit_percent"] == percent
            found = near(as_json(second, "list"))
            assert [f"80 % of the limit of {words}" in text for text in found] == [True] * (percent == 80)

    for table, column, limit, _ in LIMITS.values():
        update(second, table, f"{column} = {limit * 9 // 10 + 1}")
    update(second, "file_head", "token = token ^ 2")  # as each write does
    texts = near(as_json(second, "list"))
    for m in pair:
        wait_for("the dashboard", lambda m=m: near(read_dashboard(m)) == texts, 10)
        assert [metrics(m)[f'galera_lease_sync_limit_ratio{{limit="{n}"}}'] for n in LIMITS] == [0.9] * 5
    report, files = CheckReport(second, inside=True), second.cli("files").stdout
    assert fetch(second, "/metrics").body.count('code="files-near-limit"') == 1
    assert len(texts) == 5 and all(report.has_finding("WARN", "sync", t) and t in files for t in texts)


@pytest.mark.slice
def test_loss_on_the_leader_grows_between_two_status_files(group):
    first, second = (add_member(group, n, ttl="20s", poll="2s", renew="2s") for n in (1, 2))
    write(first, "etc/state", "old\n")
    wait_for("a server that was up for a ttl (R4)", lambda: first.node.age_s() > 27, 30)
    start_synced(first, second)
    exceed_the_limit(first)
    wait_for("the report", lambda: head(second)["problem"], 10)
    file = first.run / "status.json"

    def two_answers():
        written, before = file.stat().st_mtime_ns, as_json(first, "files")["loss_ms"]
        time.sleep(0.05)
        after = as_json(first, "files")["loss_ms"]
        return file.stat().st_mtime_ns == written and (before, after)

    before, after = wait_for("two answers from one status file", two_answers, 30)
    assert after - before >= 50
