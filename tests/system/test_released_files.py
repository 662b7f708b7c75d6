"""What a released build has stored of the synced files opens in this build, and the other way round."""

import os
import shutil
import subprocess

import pytest

from members import released
from members.member_steps import start_follower, start_leader
from members.mixed_versions import drop_schema, install, run_init, run_verb
from members.sidecars import wait_for
from members.synced import add_member, head, tree, wait_ready, wait_state, write, write_and_store

pytestmark = pytest.mark.ci
with_sync = released.each(released.WITH_SYNC, in_ci=[released.LATEST])
without_acls = released.each([released.FOURTH])


def write_each_kind_of_entry(member):
    write(member, "etc/a.cnf", "a=1\n")
    write(member, "etc/empty", "")
    write(member, os.fsdecode(b"etc/not utf-8 \xff\n"), "a=1\n")
    write(member, "etc/sub/several-chunks", os.urandom(200_000)).chmod(0o750)
    os.chown(write(member, "etc/sub/of-a-user", "secret"), 1, 2)
    (member.root / "etc/link").symlink_to("sub/several-chunks")
    (member.root / "etc/empty.d").mkdir(0o700)
    for number in range(400):  # the manifest needs several chunks, too
        write(member, f"etc/many/{number:0200}", "")


def hand_over(member):
    """With the member's own build."""
    leader = member.group.leader()
    wait_ready(member)
    run_verb(member, "switchover", "--to", member.name, "--reason", "test")
    assert member.group.wait_leader() is member and tree(member) == tree(leader)
    wait_state(member, "stored")


def exported(member, number):
    directory = member.dir / f"export{number}"
    run_verb(member, "files", "export", str(number), directory)
    return tree(directory / member.group.root.relative_to("/"))


def backups(member):
    return tree(member.state / "files/backups")


def contents(entries):
    return [entry[-1] for entry in entries.values()]


def file_alarms(member):
    sql = "SELECT what FROM galera_lease.event WHERE lease = %s AND alarm AND what LIKE 'files%%'"
    return list(member.node.causal(sql, (member.group.lease,)))


@pytest.fixture
def pair(group, release):
    """The release has made the schema, the key and the first snapshot. The second member is not started."""
    first, second = add_member(group, 1), add_member(group, 2)
    for member in first, second:
        install(member, release)
        member.write_config()
    drop_schema(first.node)
    run_init(first)
    write_each_kind_of_entry(first)
    first.key.unlink()
    start_follower(first)
    run_verb(first, "files", "seed")
    group.wait_leader()
    wait_state(first, "stored")
    shutil.copy(first.key, second.key)
    return first, second


@with_sync
def test_all_that_a_release_has_stored_opens(group, pair):
    first, second = pair
    oldest = head(first)["snapshot"]
    snapshots = {oldest: tree(first)}
    write(second, "etc/a.cnf", "the second host's own\n")
    start_follower(second)
    hand_over(second)
    newest = write_and_store(second, "etc/a.cnf", "a=2\n")
    snapshots[newest] = tree(second)
    kept = backups(second)
    assert b"the second host's own\n" in contents(kept)
    for member in first, second:
        assert member.terminate() == 0
        install(member)
    run_init(first)

    assert {number: exported(first, number) for number in snapshots} == snapshots

    # Only its record says that the second host is the owner, and may keep a change.
    write(second, "etc/unstored", "kept\n")
    own = tree(second)
    start_leader(second)
    wait_for("its push", lambda: head(second)["snapshot"] > newest, 10)
    assert tree(second) == own

    # Only its record says that the first host's files are in a snapshot, and need no backup.
    start_follower(first)
    hand_over(first)
    assert backups(first) == {} and backups(second) == kept and file_alarms(first) == []

    run_verb(first, "files", "restore", str(oldest))
    assert tree(first) == snapshots[oldest]

    write(second, "etc/a.cnf", "edited on a follower\n")
    hand_over(second)
    assert kept.items() < backups(second).items() and b"edited on a follower\n" in contents(backups(second))


@with_sync
def test_files_move_between_versions(group, pair, release):
    """First on the release's schema, then on ours. At last the release opens this build's record."""
    old, new = pair
    install(new)
    start_follower(new)
    for turn, member in enumerate((new, old, new, old)):
        if turn == 2:
            run_init(new)
        write(group.leader(), "etc/sub/several-chunks", os.urandom(200_000))
        (group.leader().root / f"etc/many/{turn:0200}").unlink()
        hand_over(member)

    number, wanted = write_and_store(old, "etc/a.cnf", "a=2\n"), tree(old)
    write_and_store(old, "etc/a.cnf", "a=3\n")
    run_verb(new, "files", "restore", str(number))
    assert tree(old) == wanted
    wait_state(old, "stored")
    old.kill()
    assert group.wait_leader() is new and tree(new) == wanted

    assert new.terminate() == 0
    install(new, release)
    write(new, "etc/unstored", "kept\n")
    own = tree(new)
    start_leader(new)
    assert tree(new) == own and backups(new) == backups(old) == {} and file_alarms(new) == []


def acl_of(path):
    return subprocess.check_output(["getfacl", "-cp", path], text=True).split()


def write_key(member, text):
    path = write(member, "etc/key", text)
    subprocess.run(["setfacl", "--set", "u::rw,u:daemon:r,g::-,o::-", path], check=True)
    return acl_of(path)


def stored_acl(member):
    """Of the key, after a push."""
    run_verb(member.group.leader(), "files", "push")
    number = head(member)["snapshot"]
    directory = member.dir / f"export{number}"
    shutil.rmtree(directory, ignore_errors=True)
    run_verb(member, "files", "export", str(number), directory)
    return acl_of(directory / member.group.root.relative_to("/") / "etc/key")


@without_acls
def test_acls_are_stored_once_all_members_can_read_them(group, pair, release):
    old, new = pair
    closed = ["user::rw-", "group::---", "other::---"]
    acl = write_key(old, "the leader's")
    write_key(new, "older")
    install(new)
    start_follower(new)
    hand_over(new)
    assert acl_of(new.root / "etc/key") == acl

    assert old.terminate() == 0  # a member that is down still counts
    assert stored_acl(old) == closed
    assert f"etc/key while {old.name} has a version before" in new.cli("check").stdout

    install(old)
    start_follower(old)
    wait_ready(old)
    assert stored_acl(old) == acl
    assert "has a version before" not in new.cli("check").stdout

    assert old.terminate() == 0
    install(old, release)
    start_follower(old)
    wait_state(old, "ready", 40)
    wait_ready(old)
    run_verb(old, "switchover", "--to", old.name, "--reason", "test")
    assert group.wait_leader() is old and acl_of(old.root / "etc/key") == closed


@without_acls
def test_downgraded_owner_stores_and_prunes(group, pair, release):
    owner, _ = pair
    acl = write_key(owner, "secret")
    assert owner.terminate() == 0
    install(owner)
    start_leader(owner)
    assert stored_acl(owner) == acl
    unreadable = head(owner)["snapshot"]
    assert owner.terminate() == 0
    install(owner, release)
    start_leader(owner)
    for number in range(66):
        write(owner, "etc/a.cnf", f"a={number}\n")
        run_verb(owner, "files", "push")
    sql = "SELECT 1 FROM galera_lease.file_snapshot WHERE lease = %s AND number = %s"
    wait_for("the prune", lambda: not owner.node.causal(sql, (group.lease, unreadable)), 10)
    assert acl_of(owner.root / "etc/key") == acl
    assert exported(owner, head(owner)["snapshot"]) == tree(owner)
