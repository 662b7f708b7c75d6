"""File sync (R18) in list, status, check, the dashboard and the metrics."""

import json
import os
import signal

import pytest

from members.check_report import OK, CheckReport, settled_report, use_sockets
from members.member_http import HTTP_PORT, metrics, read_dashboard
from members.member_steps import start_follower, start_leader
from members.sidecars import wait_for, wait_value
from members.synced import (
    add_member,
    alarms,
    head,
    start_synced,
    sync_option,
    wait_state,
    worker_pid,
    write,
    write_and_store,
)

UNSTORED = "galera_lease_sync_unstored_seconds"


def add_watched(group, index, **options):
    m = add_member(group, index, **options)
    m.options["http_listen"] = f"{m.node.address}:{HTTP_PORT}"
    use_sockets(m)
    return m


@pytest.fixture
def pair(group):
    first, second = add_watched(group, 1), add_watched(group, 2)
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    return first, second


def listed(member):
    done = member.cli("list", "--json")
    assert done.stderr == ""
    return json.loads(done.stdout)


def warning(report, code):
    return next((w for w in report["warnings"] if w["code"] == code), None)


def check(member):
    return CheckReport(member, inside=True)


def assert_finding(member, *finding, **more):
    report = check(member)
    assert report.has_finding(*finding, **more), report.problems()
    return report


@pytest.mark.slice
def test_every_host_shows_the_snapshot_and_why_a_push_fails(pair):
    first, second = pair
    report = settled_report(second, inside=True)
    assert report.code == OK and report.has_finding("OK", "sync", "snapshot 1, stored"), report.problems()
    assert "Files: snapshot 1, stored " in second.cli("list").stdout
    assert "all files of this host are stored" in first.cli("status").stdout
    for shown in (listed(second), read_dashboard(first), read_dashboard(second)):
        assert shown["warnings"] == [] and shown["sync"]["age_ms"] < 60_000
        assert [shown["sync"][k] for k in ("state", "snapshot", "bytes", "unstored_ms")] == ["on", 1, 4, None]
    values = metrics(first)
    assert (values[UNSTORED], values["galera_lease_sync_pushes_total"]) == (0, 1)
    assert values["galera_lease_sync_snapshot_age_seconds"] < 60

    with open(first.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    remedy = wait_for("the problem", lambda: head(second)["remedy"], 10)
    for m in pair:
        for read in (listed, read_dashboard):
            w = wait_for("the warning", lambda m=m, read=read: warning(read(m), "files-unstored"), 10)
            assert w["text"].startswith("m1 has not stored") and "etc/huge" in w["text"]
            assert w["action"] == f"verify, and then follow what m1 has published: {remedy}"
    assert len(assert_finding(second, "WARN", "sync", "etc/huge", fix=remedy).problems()) == 1
    assert all(words in first.cli("status").stdout for words in ("NOT STORED", "etc/huge", remedy))
    values = metrics(first)
    assert 0 < values[UNSTORED] < 60 and metrics(second)[UNSTORED] == 0
    assert any(name.startswith("galera_lease_sync_problem_info") and "etc/huge" in name for name in values)

    (first.root / "etc/huge").unlink()
    for read in (listed, read_dashboard):
        wait_for("the end of the warning", lambda read=read: read(second)["warnings"] == [], 10)


@pytest.mark.ci
def test_nothing_is_shown_without_sync(group):
    only = add_watched(group, 1, paths=())
    group.init()
    start_leader(only)
    assert "sync" not in listed(only) and "sync" not in read_dashboard(only)
    assert not any("sync" in name or "files-" in name for name in metrics(only))
    assert not any(f["topic"] == "sync" for f in check(only).findings)
    assert "iles" not in only.cli("list").stdout + only.cli("status").stdout


@pytest.mark.slice
def test_check_names_each_fault_of_this_host(group):
    first, second = add_watched(group, 1, paths=("etc", "more")), add_watched(group, 2, paths=("etc", "own"))
    write(first, "etc/a.cnf", "a\n")
    start_synced(first)
    second.write_config()
    report = assert_finding(second, "FAIL", "sync", "host/more, but the option sync of this host lacks it")
    assert report.has_finding("WARN", "sync", "host/own, but the stored files lack it", fix="enable --sync")

    second.options["sync"] = sync_option(group, ("etc", "more"))
    second.key.write_text("f" * 64)
    start_follower(second)
    wait_for("its report", lambda: "another key" in first.cli("list").stdout, 10)
    report = wait_value(
        "its remedy",
        lambda: check(first),
        lambda r: r.has_finding("WARN", "sync", "another key", where="m2", fix="key file"),
        10,
    )
    assert not report.has_finding("WARN", "members", "", where="m2")
    report = assert_finding(second, "FAIL", "sync", "another key", where=str(second.key))
    assert report.has_finding("WARN", "sync", "another key", where="m2")  # as on each other host
    assert metrics(second)["galera_lease_sync_may_lead"] == 0

    second.key.chmod(0o644)
    assert_finding(second, "FAIL", "sync", f"The key file {second.key}")
    second.key.unlink()
    assert_finding(second, "FAIL", "sync", f"The key file {second.key}", fix="scp")


@pytest.mark.ci
def test_member_without_the_option_is_named(group):
    first, second = add_watched(group, 1), add_watched(group, 2, paths=())
    write(first, "etc/a.cnf", "a\n")
    start_synced(first)
    start_follower(second)
    wait_for("its reason", lambda: "lacks the option sync" in first.cli("list").stdout, 10)
    assert_finding(first, "WARN", "sync", "cannot take over", where="m2", fix="galera-lease enable")
    assert_finding(second, "FAIL", "sync", "this host lacks the option sync")
    assert listed(second)["sync"]["snapshot"] == 1
    assert metrics(second)["galera_lease_sync_may_lead"] == 0


@pytest.mark.ci
def test_unseeded_and_turned_off_are_warnings(group):
    only = add_watched(group, 1)
    group.init()
    start_follower(only)
    wait_state(only, "unseeded")
    for code, words in (("files-unseeded", "no host has stored"), ("files-off", "turned off")):
        for read in (listed, read_dashboard):
            w = wait_for(code, lambda read=read, code=code: warning(read(only), code), 10)
            assert "files seed" in w["action"]
        assert_finding(only, "WARN", "sync", words)
        only.node.query("CALL galera_lease.files_off(%s, 'test')", (group.lease,))


@pytest.mark.ci
def test_check_knows_what_sync_needs_of_the_database(group):
    only = add_watched(group, 1)
    group.init()
    node = only.node
    ((packet,),) = node.query("SELECT @@global.max_allowed_packet")
    try:
        node.query("SET GLOBAL max_allowed_packet = 524288")
        node.query("DROP PROCEDURE galera_lease.files_write")
        node.query("DROP VIEW galera_lease.files")
        report = assert_finding(only, "FAIL", "sync", "max_allowed_packet is 524288", where=str(node.socket))
        assert report.has_finding("FAIL", "schema", "PROCEDURE files_write")
        assert report.has_finding("FAIL", "schema", "VIEW files")
    finally:
        node.query(f"SET GLOBAL max_allowed_packet = {packet}")
        group.init()


@pytest.mark.slice
def test_worker_that_hangs_is_reported_and_counted(pair):
    first, _ = pair
    os.kill(worker_pid(first), signal.SIGSTOP)
    wait_for("the alarm", lambda: alarms(first, "files-unstored"), 45)
    counter = 'galera_lease_alarms_total{alarm="files-unstored"}'
    wait_for("its metrics", lambda: metrics(first)[counter] == 1 and metrics(first)[UNSTORED] >= 30, 5)
    assert "does not answer" in warning(listed(first), "files-unstored")["text"]
    assert_finding(first, "WARN", "sync", "does not answer", fix="disk")
    os.kill(worker_pid(first), signal.SIGCONT)
    wait_for("its end", lambda: not warning(listed(first), "files-unstored"), 10)


@pytest.mark.ci
def test_start_that_fails_for_its_files_is_no_crash(pair):
    first, second = pair
    write_and_store(first, "etc/key", os.urandom(20_000))
    key = (first.group.lease,)
    first.node.query("DELETE FROM galera_lease.file_chunk WHERE lease = %s AND size > 20000", key)
    second.cli("switchover", "--to", second.name, "--reason", "test")
    counter = 'galera_lease_alarms_total{alarm="files-failed"}'
    wait_for("the alarm", lambda: metrics(second)[counter] == 1, 10)
    wait_for("the owner's second start", lambda: len(first.starts()) == 2, 15)
    events = first.node.causal("SELECT what, reason FROM galera_lease.event WHERE lease = %s", key)
    assert any(reason == "files" for _, reason in events) and all(what != "crashed" for what, _ in events)
