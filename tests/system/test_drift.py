"""Drift: the controller's files differ between hosts. The member is reported and ranked last. With
require_match it does not lead."""

import signal

import pytest

from database.sql_session import SIGNAL, Session
from members import synced
from members.member_steps import start_follower
from members.sidecars import Raw, wait_for

CONFIG_TEXT = "# the same everywhere\nhostname = {}\njobs = 4\n"


def add_member(group, index, **options):
    m = group.add(index, **options)
    m.file = m.dir.parent / f"etc-{index}" / "cmon.cnf"
    m.file.parent.mkdir()
    m.file.write_text(CONFIG_TEXT.format(m.name))
    # All members need the same path. Here it resolves to each sidecar's own working directory.
    m.cwd = m.file.parent
    m.options |= {"files": Raw('("/proc/self/cwd/cmon.cnf")'), "ignore_lines": Raw('("^#", "^hostname *=")')}
    return m


def list_comment(m, subject):
    line = next(
        (row for row in m.cli("list", "--long").stdout.splitlines() if f" {subject.name} " in row), ""
    )
    return line


def view_comment(m, subject):
    return m.node.query(
        "SELECT comment FROM galera_lease.controllers WHERE lease = %s AND name = %s",
        (m.group.lease, subject.name),
    )[0][0]


@pytest.mark.slice
def test_drifted_member_is_reported_and_ranked_last(group):
    first, second, third = (add_member(group, i) for i in (1, 2, 3))
    second.options["priority"] = 900
    group.init()
    first.start()
    assert group.wait_leader(15) is first
    start_follower(second)
    start_follower(third)
    # Lines that are ignored do not count: all three differ in one.
    wait_for("all digests", lambda: all("event=files" in m.log_text() for m in group.members), 10)
    wait_for(
        "the second member without drift",
        lambda: list_comment(first, second).endswith("Accepting heartbeats."),
        10,
    )
    assert second.status()["drift"] == ""
    # A new member does not compete until it has checked that its name is unique.
    wait_for("the third member", lambda: list_comment(first, third).endswith("Accepting heartbeats."), 10)
    second.file.write_text(CONFIG_TEXT.format("m2").replace("4", "5"))
    expected = "Accepting heartbeats. cmon.cnf differs from the leader's."
    wait_for("the list", lambda: list_comment(third, second).endswith(expected), 10)
    assert (
        view_comment(third, second) == "Accepting heartbeats. Its files differ from those of the leader."
        and "differs" not in list_comment(first, third)
        and "differs" not in list_comment(second, first)
    )
    wait_for("its own status", lambda: second.status()["drift"] == "cmon.cnf differs from the leader's.", 10)
    assert "drift:      cmon.cnf differs from the leader's." in second.cli("status").stdout
    # The drifted member ranks last, whatever its priority, and stays there. The current leader's files are
    # the reference.
    wait_for("the ranks", lambda: (third.status().get("rank"), second.status().get("rank")) == (0, 1), 10)
    moved = second.cli("switchover", "--to", third.name, "--reason", "x")
    assert moved.returncode == 0 and group.wait_leader(15, other_than=first) is third, moved.stderr
    assert first.terminate() == 0
    assert list_comment(third, second).endswith("cmon.cnf differs from the leader's.")
    wait_for("the list", lambda: list_comment(third, second).endswith(expected), 5)
    # A missing file is reported as missing. The drift ends when the files are equal again.
    second.file.unlink()
    wait_for(
        "missing", lambda: list_comment(third, second).endswith("cmon.cnf is missing; the leader has it."), 10
    )
    wait_for("its own report", lambda: "is missing" in second.status()["drift"], 10)
    second.file.write_text(CONFIG_TEXT.format("elsewhere"))
    wait_for("a match", lambda: list_comment(third, second).endswith("Accepting heartbeats."), 10)
    wait_for("its own report", lambda: "files match the leader's" in second.log_text(), 10)
    assert second.log_text().count("event=drift") == 3
    third.signal(signal.SIGTERM)
    assert group.wait_leader(15, other_than=third) is second
    assert max(m.status()["loop_stall_own_max_us"] for m in group.members) < 300_000


@pytest.mark.slice
def test_drifted_member_does_not_lead_with_require_match(group):
    first, second = (add_member(group, i) for i in (1, 2))
    second.file.write_text(CONFIG_TEXT.format("m2") + "more = 1\n")
    first.options["require_match"] = second.options["require_match"] = True
    group.init()
    first.start()
    assert group.wait_leader(15) is first
    start_follower(second)
    reason = (
        "Its files are not known to match the leader's: it does not lead. cmon.cnf differs from the leader's."
    )
    wait_for("its reason", lambda: list_comment(first, second).endswith(reason), 10)
    refused = second.cli("switchover", "--to", second.name, "--reason", "x")
    assert (
        refused.returncode == 1
        and "cannot take the lease now: Its files are not known to match" in refused.stderr
    )
    assert first.terminate() == 0
    try:
        wait_for("a leader", lambda: group.leader(), 6)  # longer than the ttl, and the lease is free
    except TimeoutError:
        pass
    assert group.leader() is None and second.starts() == []
    second.file.write_text(CONFIG_TEXT.format("m2"))
    assert group.wait_leader(15) is second


@pytest.mark.ci
def test_init_replaces_routine_that_the_server_cannot_parse(group):
    """As after an upgrade to a server that reserves one of its words."""
    member = group.add(1)
    group.init()
    for node in group.lab.nodes:  # this table is not replicated
        node.query(
            "UPDATE mysql.proc SET body = REPLACE(body, 'DECLARE ', 'DECLARE select '), body_utf8 = body "
            "WHERE db = 'galera_lease' AND name = 'forget_member'"
        )
    try:
        call = f"CALL galera_lease.forget_member('{group.lease}', 'gone', '')"
        assert Session(member.node)(call) not in ((), SIGNAL)
        assert member.cli("list").returncode != 1
    finally:
        done = member.cli("init", "--socket", str(member.node.socket))
    assert done.returncode == 0 and "replaced PROCEDURE forget_member" in done.stdout, done
    assert group.start().wait_leader(10) is member


@pytest.mark.ci
def test_directory_with_a_synced_file_is_still_compared(group):
    first, second = (synced.add_member(group, i, paths=("etc/state",)) for i in (1, 2))
    for m in first, second:
        m.options["files"] = synced.sync_option(group, ["etc"])
        synced.write(m, "etc/state", m.name)
        synced.write(m, "etc/app.conf", m.name)
    synced.start_synced(first, second)
    wait_for("the drift", lambda: "etc differs" in list_comment(first, second), 10)
    synced.write(second, "etc/app.conf", first.name)
    wait_for("its end", lambda: "differs" not in list_comment(first, second), 10)
