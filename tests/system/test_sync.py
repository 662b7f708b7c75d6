"""File sync (R18): what the next controller finds, for each row of the table in docs/files.md."""

import os
import random
import shutil
import signal

import pytest

from faults.disks import reset_host
from members.member_steps import hook_script, reload, start_follower, start_leader
from members.sidecars import Raw, wait_for
from members.synced import (
    add_member,
    alarms,
    head,
    mark_as_seed,
    start_synced,
    switch_to,
    sync_option,
    sync_status,
    tree,
    wait_ready,
    wait_state,
    worker_pid,
    write,
    write_and_store,
)

pytestmark = pytest.mark.any_server

NOBODY = 65534


def write_when_stopping(member, text):
    """The controller's last act is a write, as when a scheduler saves its queue."""
    stop = member.hook["demote"]
    member.hook["demote"] = hook_script(
        member,
        "demote",
        f'"{stop}"\n[ "$GALERA_LEASE_REASON" = start ] || echo {text} >"{member.root}/etc/last"\n',
    )


def backups(member):
    directory = member.state / "files/backups"
    return {p.name: p.read_text() for p in directory.rglob("*") if p.is_file()}


def test_planned_stops_carry_every_byte(group):
    first, second = (add_member(group, i, paths=("etc", "one.cnf", "later.cnf")) for i in (1, 2))
    for m in (first, second):
        write_when_stopping(m, m.name)
    write(first, "one.cnf", "one\n").chmod(0o600)
    write(first, "etc/large", random.randbytes(700_000))
    os.chown(write(first, "etc/deep/er/\udcff\n'x", ""), NOBODY, NOBODY)
    (first.root / "etc/empty").mkdir(0o750)
    (first.root / "etc/link").symlink_to("/nowhere")
    write(second, "etc/default.cnf", "from the package\n")
    start_synced(first, second)
    assert set(tree(second)) == {"etc", "etc/default.cnf"}, "a follower copies nothing"

    write(first, "later.cnf", "new\n")
    switch_to(second)
    assert tree(second) == tree(first) and (second.root / "etc/last").read_text() == "m1\n"
    assert backups(second) == {"default.cnf": "from the package\n"}

    wait_ready(first)
    shutil.rmtree(second.root / "etc/deep")
    assert second.terminate() == 0
    assert group.wait_leader() is first
    assert tree(first) == tree(second) and (first.root / "etc/last").read_text() == "m2\n"
    assert backups(first) == {} and alarms(first, "files-kept") == []


def test_lost_leader_is_replaced_and_its_changes_are_kept(synced_pair):
    first, second = synced_pair
    write_and_store(first, "etc/b.cnf", "stored\n")
    stored = tree(first)
    os.kill(worker_pid(first), signal.SIGSTOP)
    write(first, "etc/b.cnf", "not stored\n")
    reset_host(first)
    assert first.group.wait_leader(other_than=first) is second
    assert tree(second) == stored

    start_follower(first)
    (alarm,) = wait_for("the alarm", lambda: alarms(first, "files-kept"), 10)
    assert "etc/b.cnf" in alarm and "a.cnf" not in alarm
    assert backups(first) == {"b.cnf": "not stored\n"}
    wait_ready(first)
    switch_to(first)
    assert tree(first) == stored and len(alarms(first, "files-kept")) == 1


@pytest.mark.ci
def test_restart_on_the_same_host_keeps_its_own_files(group):
    only = add_member(group, 1)
    write(only, "etc/a.cnf", "old\n")
    start_synced(only)
    os.kill(worker_pid(only), signal.SIGSTOP)
    inode = write(only, "etc/a.cnf", "not stored\n").stat().st_ino
    before = tree(only)
    reset_host(only)
    start_leader(only)
    assert tree(only) == before and (only.root / "etc/a.cnf").stat().st_ino == inode
    wait_for("the push", lambda: head(only)["snapshot"] == 2, 10)


def test_switchover_is_refused_while_files_are_unstored(synced_pair):
    first, second = synced_pair
    with open(first.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    problem = wait_for("the problem", lambda: head(second)["problem"], 10)
    assert "etc/huge" in problem
    for verb in (f"switchover --to {second.name}", "step-down"):
        done = second.cli(verb, "--reason", "stop: these words force nothing")
        assert done.returncode == 1 and "files are not stored" in done.stdout + done.stderr
    assert "from=leader" not in first.log_text(), "the controller was stopped"

    assert second.cli("switchover", "--to", second.name, "--force").returncode == 0
    assert set(tree(second)) == {"etc", "etc/a.cnf"}
    assert "etc/huge" in wait_for("the alarm", lambda: alarms(first, "files-unstored"), 10)[0]
    sql = "SELECT last_push FROM galera_lease.event WHERE lease = %s AND what = 'released'"
    assert wait_for("the release", lambda: first.node.query(sql, (first.group.lease,)), 10) == (("failed",),)
    assert (first.root / "etc/huge").exists()
    wait_state(first, "ready")  # its next start moves that file aside


@pytest.mark.ci
def test_failed_flush_restarts_the_controller_in_place(group):
    first, second = add_member(group, 1), add_member(group, 2)
    stop = first.hook["demote"]
    first.hook["demote"] = hook_script(
        first,
        "demote",
        f'"{stop}"\n[ "$GALERA_LEASE_REASON" = start ] || truncate -s 65M "{first.root}/etc/dump"\n',
    )
    write(first, "etc/a.cnf", "a\n")
    start_synced(first, second)
    done = second.cli("switchover", "--to", second.name, "--reason", "test")
    assert done.returncode == 1 and "starts here again" in done.stdout + done.stderr
    assert "etc/dump" in done.stdout + done.stderr
    wait_for("a second start", lambda: len(first.starts()) == 2, 10)
    assert second.starts() == []


@pytest.mark.ci
def test_only_the_seed_is_elected_first(group):
    seed, empty = add_member(group, 1), add_member(group, 2, priority=900)
    write(seed, "etc/a.cnf", "real\n")
    write(empty, "etc/a.cnf", "default\n")
    group.init()
    start_follower(empty)
    wait_state(empty, "unseeded")
    wait_for("the reason", lambda: "No host has stored" in empty.status()["why_not_leader"], 5)
    mark_as_seed(seed)
    start_leader(seed)
    wait_ready(empty)
    switch_to(empty)
    assert (empty.root / "etc/a.cnf").read_text() == "real\n"


@pytest.mark.ci
@pytest.mark.parametrize(
    "fault, words",
    [("key", "another key"), ("no key", "key file"), ("path", "lacks it"), ("option", "lacks the option")],
)
def test_member_that_would_lead_without_the_files_is_not_elected(group, fault, words):
    first = add_member(group, 1, paths=("etc", "more"))
    second = add_member(group, 2, paths={"path": ("etc",), "option": ()}.get(fault, ("etc", "more")))
    if fault == "key":
        second.key.write_text("f" * 64)
    if fault == "no key":
        second.key.unlink()
    write(first, "etc/a.cnf", "a\n")
    start_synced(first)
    start_follower(second)
    wait_for("the reason", lambda: words in second.status()["why_not_leader"], 10)
    assert first.terminate() == 0
    with pytest.raises(TimeoutError):
        wait_for("a start", second.starts, 2)

    shutil.copy(first.key, second.key)
    reload(second, sync=first.options["sync"])
    assert group.wait_leader() is second and tree(second) == tree(first)


@pytest.mark.ci
def test_damaged_chunk_starts_nothing_and_changes_nothing(synced_pair):
    first, second = synced_pair
    write_and_store(first, "etc/key", random.randbytes(20_000))
    write(second, "etc/mine", "x\n")
    before = tree(second)
    first.node.query(
        "UPDATE galera_lease.file_chunk SET sealed = REVERSE(sealed) WHERE lease = %s AND size > 20000",
        (first.group.lease,),
    )
    second.cli("switchover", "--to", second.name, "--reason", "test")
    assert "etc/key" in wait_for("the alarm", lambda: alarms(second, "files-failed"), 10)[0]
    wait_for("the owner's second start", lambda: len(first.starts()) == 2, 15)
    assert second.starts() == [] and tree(second) == before


@pytest.mark.ci
def test_host_with_the_highest_record_keeps_its_files_after_a_restore(synced_pair):
    first, second = synced_pair
    key = (first.group.lease,)
    ((sealed,),) = first.node.query("SELECT sealed FROM galera_lease.file_head WHERE lease = %s", key)
    write_and_store(first, "etc/a.cnf", "a=2\n")
    assert first.cli("stop", "--reason", "test").returncode == 0
    assert first.terminate() == 0
    first.node.query("UPDATE galera_lease.file_head SET sealed = %s WHERE lease = %s", (sealed, *key))
    first.node.query("UPDATE galera_lease.lease SET epoch = epoch + 1, holder = '' WHERE name = %s", key)
    # In its own epoch the host would store its files again at once, and need no rank.
    first.node.query("CALL galera_lease.raise_epoch(%s, 2)", key)
    reload(second, priority=900)
    start_follower(first)
    assert wait_for("the alarm", lambda: alarms(first, "files-regression"), 10)
    wait_for("the ranks", lambda: (first.status()["rank"], second.status()["rank"]) == (0, 1), 10)
    assert first.cli("start").returncode == 0
    assert first.group.wait_leader() is first and (first.root / "etc/a.cnf").read_text() == "a=2\n"
    switch_to(second)
    assert tree(second) == tree(first)


@pytest.mark.ci
def test_start_that_is_never_healthy_stores_nothing(group):
    first, second = add_member(group, 1), add_member(group, 2, restarts=0, start_timeout="2s")
    check = second.hook["check"]
    second.hook["check"] = hook_script(
        second, "check", f'"{check}" || exit\necho broken >"{second.root}/etc/a.cnf"\nexit 1\n'
    )
    write(first, "etc/a.cnf", "good\n")
    start_synced(first, second)
    second.cli("switchover", "--to", second.name, "--reason", "test")
    wait_for("the return", lambda: len(first.starts()) == 2, 20)
    assert (second.root / "etc/a.cnf").read_text() == "broken\n"
    assert (first.root / "etc/a.cnf").read_text() == "good\n" and head(first)["snapshot"] == 1


@pytest.mark.ci
def test_reload_begins_and_extends_sync_without_a_restart(group):
    first, second = add_member(group, 1, paths=()), add_member(group, 2, paths=("etc", "more"))
    write(first, "etc/a.cnf", "a\n")
    write(first, "more/b.cnf", "b\n")
    group.init()
    start_leader(first)
    for paths, files in ((("etc",), 1), (("etc", "more"), 2)):
        mark_as_seed(first)
        reload(first, sync=sync_option(group, paths))
        wait_for("the snapshot", lambda files=files: head(first).get("files") == files, 10)
        wait_for("the end of that seed", lambda: "new" not in (first.state / "files/seed").read_text(), 5)
    assert len(first.starts()) == 1
    start_follower(second)
    wait_ready(second)
    switch_to(second)
    assert tree(second) == tree(first)


@pytest.mark.ci
def test_own_lines_and_excluded_files_stay_on_their_host(group):
    options = {"ignore_lines": Raw('("^hostname=")'), "sync_exclude": Raw('("*.log")')}
    first, second = add_member(group, 1, **options), add_member(group, 2, **options)
    for m in (first, second):
        write(m, "etc/main.cnf", f"hostname={m.name}\n")
        write(m, "etc/run.log", m.name)
    write(first, "etc/main.cnf", "hostname=m1\njobs=4\n")
    write(first, "etc/new.cnf", "id=7\nhostname=m1\n")
    start_synced(first, second)
    switch_to(second)
    assert {p.name: p.read_text() for p in (second.root / "etc").iterdir()} == {
        "main.cnf": "hostname=m2\njobs=4\n",
        "new.cnf": "id=7\nhostname=m2\n",
        "run.log": "m2",
    }


@pytest.mark.ci
def test_vanished_directory_is_no_deletion(synced_pair):
    first, second = synced_pair
    (first.root / "etc").rename(first.root / "away")
    assert "etc" in wait_for("the problem", lambda: head(second)["problem"], 10)
    assert head(second)["files"] == 1
    (first.root / "away").rename(first.root / "etc")
    wait_state(first, "stored")
    wait_for("the end of the problem", lambda: not head(second)["problem"], 10)


@pytest.mark.ci
def test_killed_worker_is_replaced_and_the_controller_runs_on(synced_pair):
    first, _ = synced_pair
    os.kill(worker_pid(first), signal.SIGKILL)
    write_and_store(first, "etc/b.cnf", "b\n")
    assert len(first.starts()) == 1 and sync_status(first)["may_lead"]
