"""File sync (R18) with an edited database, a full disk, too much data, and a worker that crashes."""

import contextlib
import json
import os
import random
import signal
import subprocess

import pytest

from faults.disks import fill_disk, reset_host
from members.member_steps import start_follower
from members.sidecars import wait_for
from members.synced import (
    KEY,
    add_member,
    alarms,
    head,
    start_synced,
    switch_to,
    sync_status,
    tree,
    wait_ready,
    wait_state,
    worker_pid,
    write,
    write_and_store,
)

pytestmark = pytest.mark.ci


def sealed_head(member):
    sql = "SELECT sealed FROM galera_lease.file_head WHERE lease = %s"
    return member.node.causal(sql, (member.group.lease,))[0][0]


def set_head(member, sealed):
    sql = "UPDATE galera_lease.file_head SET sealed = %s WHERE lease = %s"
    member.node.query_retry(sql, (sealed, member.group.lease))


def forged(sealed):
    return sealed[:30] + bytes([sealed[30] ^ 1]) + sealed[31:]


def wait_problem(member, words):
    """Returns the text of the problem and its remedy."""
    return wait_for(
        f"'{words}' on {member.name}",
        lambda: (s := sync_status(member)) and words in (s["problem"] or "") and (s["problem"], s["remedy"]),
        15,
    )


def assert_no_start(member):
    with pytest.raises(TimeoutError):
        wait_for("a start", member.starts, 2)


@pytest.fixture
def small_disk(group):
    """Mounts a file system of 256 KB."""
    mounted = []

    def mount(directory):
        directory.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k,mode=755", "tmpfs", directory], check=True)
        mounted.append(directory)

    yield mount
    group.end()
    for directory in mounted:
        subprocess.run(["umount", "-l", directory], check=True)


def test_dump_shows_no_name_and_no_content(synced_pair):
    first, second = synced_pair
    write_and_store(first, "etc/private-directory/private-name", "private-content\n" * 100)
    (first.root / "etc/link").symlink_to("private-target")
    switch_to(second)
    assert tree(second) == tree(first)
    dump = subprocess.run(
        ["mariadb-dump", "--no-defaults", "-S", second.node.socket, "--single-transaction", "galera_lease"],
        stdout=subprocess.PIPE,
        check=True,
    ).stdout
    assert b"INSERT INTO `file_chunk`" in dump
    for word in ("private-directory", "private-name", "private-content", "private-target", KEY):
        assert word.encode() not in dump and word.encode().hex().encode() not in dump.lower(), word


@pytest.mark.parametrize("edit", ["forged", "replayed"])
def test_leader_replaces_an_edited_head(synced_pair, edit):
    first, second = synced_pair
    old = sealed_head(first)
    number = write_and_store(first, "etc/a.cnf", "a=2\n")
    set_head(first, old if edit == "replayed" else forged(sealed_head(first)))
    wait_for("the alarm", lambda: alarms(first, "files-regression"), 10)
    wait_for("a new snapshot", lambda: head(second)["snapshot"] > number, 10)
    wait_ready(second)
    switch_to(second)
    assert (second.root / "etc/a.cnf").read_text() == "a=2\n" and len(first.starts()) == 1


def test_forged_head_is_not_applied(synced_pair):
    first, second = synced_pair
    good = sealed_head(first)
    assert first.cli("stop", "--reason", "test").returncode == 0
    assert first.terminate() == 0
    set_head(second, forged(good))
    assert "files seed" in wait_problem(second, "damaged or forged")[1]
    second.cli("start", "--no-wait")
    assert_no_start(second)
    assert tree(second) == {}
    set_head(second, good)
    assert second.group.wait_leader() is second and tree(second) == tree(first)


@pytest.mark.slice
def test_replayed_head_takes_no_host_behind_its_record(synced_pair):
    """The old head names the lost leader as the owner. The survivor has applied a later one before."""
    first, second = synced_pair
    old = sealed_head(first)
    write_and_store(first, "etc/a.cnf", "a=2\n")
    switch_to(second)
    wait_ready(first)
    switch_to(first)
    wait_ready(second)
    os.kill(worker_pid(first), signal.SIGSTOP)
    reset_host(first)
    set_head(second, old)
    assert first.group.wait_leader(other_than=first) is second
    assert (second.root / "etc/a.cnf").read_text() == "a=2\n"
    assert wait_for("the alarm", lambda: alarms(second, "files-regression"), 10)


def test_record_keeps_the_epoch_that_state_file_and_database_have_lost(group):
    """Else this record would count as newer than the files of the next starts."""
    only = add_member(group, 1)
    write(only, "etc/a.cnf", "a=1\n")
    start_synced(only)
    wait_for("the start", only.starts, 10)
    assert only.terminate() == 0
    (only.state / "state").unlink()
    for table in ("file_head", "file_snapshot", "member", "event"):
        only.node.query(f"DELETE FROM galera_lease.{table} WHERE lease = %s", (group.lease,))
    for table in ("epoch", "lease"):
        only.node.query(f"DELETE FROM galera_lease.{table} WHERE name = %s", (group.lease,))
    group.init()
    only.start()
    assert group.wait_leader().status()["epoch"] > 1


def test_full_disk_of_a_follower_changes_nothing(group, small_disk):
    first, second = add_member(group, 1), add_member(group, 2)
    small_disk(second.root)
    write(first, "etc/large", random.randbytes(100_000))
    write(second, "etc/mine", "x\n")
    before = tree(second.root / "etc")
    fill_disk(second.root)
    start_synced(first)
    start_follower(second)
    problem, remedy = wait_problem(second, "KB free")
    assert f"{group.root}/etc" in problem and "free some space" in remedy.lower()
    assert first.terminate() == 0
    assert_no_start(second)
    assert tree(second.root / "etc") == before

    (second.root / "fill").unlink()
    assert group.wait_leader() is second and tree(second) == tree(first)


def test_full_state_dir_of_the_leader_loses_nothing(group, small_disk):
    first, second = add_member(group, 1), add_member(group, 2)
    small_disk(first.state / "files")
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    fill_disk(first.state / "files")
    write(first, "etc/a.cnf", "a=2\n")
    problem, remedy = wait_problem(first, "No space left")
    assert f"{first.state}/files" in problem and "space" in remedy
    done = second.cli("switchover", "--to", second.name, "--reason", "test")
    assert done.returncode == 1 and "No space left" in done.stdout + done.stderr
    assert "from=leader" not in first.log_text(), "the controller was stopped"

    (first.state / "files/fill").unlink()
    wait_state(first, "stored")
    switch_to(second)
    assert (second.root / "etc/a.cnf").read_text() == "a=2\n"


def test_too_much_data_leaves_the_last_snapshot(synced_pair):
    first, second = synced_pair
    with open(first.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    write(first, "etc/a.cnf", "a=2\n")
    problem, remedy = wait_problem(first, "64 MB")
    assert "etc/huge" in problem and "sync_exclude" in remedy
    assert head(second)["snapshot"] == 1 and sync_status(second)["may_lead"]

    (first.root / "etc/huge").unlink()
    wait_state(first, "stored")
    assert len(first.starts()) == 1
    switch_to(second)
    assert tree(second) == tree(first)


@pytest.mark.slice
def test_pruning_bounds_the_tables_and_keeps_the_proven_snapshot(group, tmp_path):
    """No later snapshot gets its healthy time, because the worker is restarted with a longer one."""
    only = add_member(group, 1, restart_window="1s")
    write(only, "etc/a.cnf", "proven\n")
    start_synced(only)
    wait_for("the proof", lambda: head(only)["proven"] == 1, 10)
    assert only.terminate() == 0
    only.options["restart_window"] = "10m"
    write(only, "etc/a.cnf", "later\n")
    only.start()
    wait_for("the push", lambda: head(only)["snapshot"] == 2, 20)

    def count(table):
        sql = f"SELECT COUNT(*) FROM galera_lease.{table} WHERE lease = %s"
        return only.node.query(sql, (group.lease,))[0][0]

    for _ in range(70):
        write(only, "etc/a.cnf", random.randbytes(5000))
        assert only.cli("files", "push").returncode == 0
        assert count("file_snapshot") <= 65
    snapshots = count("file_snapshot")
    assert head(only)["snapshot"] >= 72 and 10 < snapshots < 30
    assert count("file_chunk") <= 3 * snapshots  # a root, a page and the content
    sql = "SELECT number FROM galera_lease.file_snapshot WHERE lease = %s"
    for (number,) in only.node.query(sql, (group.lease,)):
        done = only.cli("files", "export", str(number), str(tmp_path / f"out{number}"))
        assert done.returncode == 0, done.stderr
    assert (tmp_path / "out1" / group.root.relative_to("/") / "etc/a.cnf").read_text() == "proven\n"


@pytest.mark.slice
def test_snapshot_before_a_deletion_outlasts_two_prunes(group, tmp_path):
    """One new file takes the place of the deleted one, and later the old name comes back."""
    only = add_member(group, 1, restart_window="10m")
    write(only, "etc/state", "first\n")
    start_synced(only)
    write_and_store(only, "etc/state", "precious\n")
    number = head(only)["snapshot"]
    (only.root / "etc/state").rename(only.root / "etc/other")
    write_and_store(only, "etc/other", "\n")
    while head(only)["snapshot"] < 125:
        write(only, "etc/state", random.randbytes(4))
        assert only.cli("files", "push").returncode == 0
    snapshots = json.loads(only.cli("files", "--json").stdout)["snapshots"]
    assert len(snapshots) < 40 and [s["snapshot"] for s in snapshots if s["before_deletion"]] == [number]
    assert "before_deletion" in only.cli("files").stdout
    assert only.cli("files", "export", str(number), str(tmp_path / "out")).returncode == 0
    assert (tmp_path / "out" / group.root.relative_to("/") / "etc/state").read_text() == "precious\n"


@pytest.mark.slice
def test_crash_loop_of_the_worker_is_reported(synced_pair):
    first, second = synced_pair

    def kill_worker():
        with contextlib.suppress(OSError):  # it has just ended
            if pid := worker_pid(first):
                os.kill(pid, signal.SIGKILL)
        return alarms(first, "files-unstored")

    assert "keeps crashing" in wait_for("the alarm", kill_worker, 5)[0]
    assert not wait_state(first, "unstored")["may_lead"]
    done = second.cli("switchover", "--to", second.name, "--reason", "test")
    assert done.returncode == 1 and "keeps crashing" in done.stdout + done.stderr
    assert wait_state(first, "stored", 20)["may_lead"] and len(first.starts()) == 1


@pytest.mark.slice
def test_restore_over_a_damaged_head_needs_all_paths_of_the_snapshot(group):
    first, second = add_member(group, 1, paths=("etc", "var")), add_member(group, 2)
    write(first, "etc/a.cnf", "a=1\n")
    write(first, "var/state", "1\n")
    start_synced(first)
    chunks = "SELECT id FROM galera_lease.file_chunk WHERE lease = %s"
    sound = set(first.node.query(chunks, (group.lease,)))
    write_and_store(first, "etc/a.cnf", "a=2\n")
    assert first.cli("stop", "--reason", "test").returncode == 0 and first.terminate() == 0
    for chunk in set(first.node.query(chunks, (group.lease,))) - sound:
        first.node.query("UPDATE galera_lease.file_chunk SET sealed = REVERSE(sealed) WHERE id = %s", chunk)
    start_follower(second)
    assert second.cli("files", "restore", "1").returncode == 0
    second.cli("start", "--timeout", "2s")
    wait_for("its failed start", lambda: "sync of this host lacks it" in second.log_text(), 15)
    assert second.starts() == []
    first.start()
    wait_for("the restore", lambda: len(first.starts()) == 2, 15)
    assert (first.root / "etc/a.cnf").read_text() == "a=1\n"
