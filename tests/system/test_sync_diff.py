"""`files diff`, and `files restore --path` (R18)."""

import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from members.member_steps import hook_script, start_follower
from members.sidecars import BINARY, Raw, wait_for
from members.synced import add_member, alarms, head, start_synced, tree, write
from test_sync_verbs import content, damage_large_chunks, files


def only(member, *names):
    return [word for name in names for word in ("--path", f"{member.group.root}/etc/{name}")]


def push(member):
    return files(member, "push")["snapshot"]


def changes(member, *words):
    found = files(member, "diff", *words)["changes"]
    return {os.path.relpath(c["path"], member.group.root / "etc"): c for c in found}


def texts(member):
    return {name[4:]: entry[4].decode() for name, entry in tree(member).items() if len(entry) == 5}


def in_shell(member, script):
    """SCRIPT calls the verb `files` as "$@"."""
    command = [*member.prefix, "sh", "-c", script, "sh", BINARY, "files", "--config", member.config]
    return subprocess.run(command, capture_output=True, text=True, timeout=30)


@pytest.mark.slice
@pytest.mark.any_server
def test_diff_compares_snapshots_and_the_disk(synced_pair, tmp_path):
    first, second = synced_pair
    etc, lines = first.group.root / "etc", "".join(f"line {n}\n" for n in range(20_000))
    for name in ("gone", "touched", "private"):
        write(first, f"etc/{name}", "x\n").chmod(0o644)
    write(first, "etc/long", lines)
    old = push(first)
    assert changes(first) == {}
    write(first, "etc/a.cnf", b"a=2\x1b[2J\xff")
    write(first, "etc/long", lines.replace("line 19000\n", "edited\n"))
    write(first, "etc/sub/-ü b\n", b"\0\1")
    (first.root / "etc/gone").unlink()
    (first.root / "etc/link").symlink_to(first.key)
    (first.root / "etc/private").chmod(0o600)
    os.utime(first.root / "etc/touched", (1, 1))
    new = push(first)

    found = changes(first, old)
    assert str(found).replace("this host", f"snapshot {new}") == str(changes(second, old, new))
    assert {name: c["change"] for name, c in found.items()} == {
        **dict.fromkeys(("a.cnf", "long", "private"), "changed"),
        **dict.fromkeys(("link", "sub", "sub/-ü b?"), "added"),
        "gone": "removed",
    }
    assert "\n-line 19000\n+edited\n" in found["long"]["diff"] and found["gone"]["diff"].endswith("\n-x\n")
    assert found["sub/-ü b?"]["binary"] and found["link"]["diff"] is None
    text = first.cli("files", "diff", str(old)).stdout
    assert f"+++ {etc}/a.cnf\tthis host\n@@ -1 +1 @@\n-a=1\n+a=2?[2J?\n" in text
    assert "mode: 0644 -> 0600" in text and "binary: 0 -> 2 bytes" in text
    assert list(changes(first, old, *only(first, "sub/", "./gone"))) == ["gone", "sub", "sub/-ü b?"]
    assert "+a=2" in in_shell(first, f'cd {etc}/sub && "$@" diff {old} --path ../a.cnf').stdout
    assert second.cli("files", "diff", str(old)).stderr.endswith(
        f"galera-lease files diff {old} {new} --config {second.config}\n"
    )

    for words, code, message in (
        ([99], 3, "no snapshot 99"),
        ([1, 99], 3, "no snapshot 99"),
        ([1, "head"], 2, "not the number"),
        ([1, etc], 2, "needs --path before it"),
        (["--path", ""], 2, "not a usable path"),
        (only(first, "a.cn"), 3, "nor this host has"),
        (["--path", first.key], 3, "outside the synced paths"),
    ):
        assert message in files(first, "diff", *words, code=code)
    assert "only for diff and restore" in files(first, "export", 1, tmp_path, *only(first, "a"), code=2)
    done = in_shell(first, f'PATH={tmp_path} "$@" diff {old}')
    assert done.returncode == 1 and "diffutils" in done.stderr

    # Neither input has a name in any directory, and only we may read it.
    hook_script(first, "diff", 'shift $(($# - 2)); /usr/bin/stat -Lc "links=%h mode=%a" "$@"\n')
    done = in_shell(first, f'PATH={first.dir} "$@" diff {old} --path {etc}/a.cnf')
    assert done.stdout.count("links=0 mode=600\n") == 2, done
    damage_large_chunks(first)
    assert f"damaged at {etc}/long" in files(first, "diff", old, code=1)
    second.key.write_text("f" * 64)
    assert "another key" in files(second, "diff", code=1)


@pytest.mark.any_server
def test_partial_restore_keeps_the_rest(group):
    """The controller writes its state while it stops."""
    first, second = add_member(group, 1), add_member(group, 2)
    save = f'[ ! -e "{first.dir}/save" ] || mv "{first.dir}/save" "{first.root}/etc/state"\n'
    first.hook["demote"] = hook_script(first, "demote", f'"{first.hook["demote"]}" || exit\n{save}')
    for name in ("a.cnf", "a.cnf2", "a.cnf-journal", "d/one", "gone/deep/one", "gone/two", "swapped/one"):
        write(first, f"etc/{name}", "old")
    start_synced(first, second)
    for name in ("gone", "swapped"):
        shutil.rmtree(first.root / "etc" / name)
    for name in ("a.cnf", "a.cnf2", "a.cnf-journal", "d/one", "d/two", "added", "swapped"):
        write(first, f"etc/{name}", "new")
    push(first)
    for words, code, message in (
        (only(first, "a.cnf", "a.conf"), 3, "neither in snapshot 1"),
        (["--path", "/etc/passwd"], 3, "outside the synced paths"),
        ([*only(first, "a.cnf"), "added"], 2, "its own --path"),
        (only(first, *"123456789"), 2, "8 times"),
        (only(first, "swapped/one"), 1, "name that directory"),
    ):
        assert message in files(second, "restore", 1, *words, code=code)
    assert not head(first)["restore_asked"] and len(first.starts()) == 1

    (first.dir / "save").write_text("last words")
    assert files(second, "restore", 1, *only(first, *2 * ("a.cnf", "d", "added", "gone/deep/one")))["done"]
    assert texts(first) == {
        **dict.fromkeys(("a.cnf", "d/one", "gone/deep/one"), "old"),
        **dict.fromkeys(("a.cnf2", "a.cnf-journal", "swapped"), "new"),
        "state": "last words",
    }
    assert changes(first) == {} and not alarms(first, "files-kept")


def commit_and_crash(path, statements):
    """Leaves the commit in the WAL."""
    script = f"import os, sqlite3, sys; db = sqlite3.connect('{path}'); db.executescript(sys.argv[1])"
    statements = f"PRAGMA journal_mode=WAL; {statements}"
    subprocess.run([sys.executable, "-c", f"{script}; os._exit(0)", statements], check=True)


@pytest.mark.ci
def test_partial_restore_keeps_a_database_with_its_wal(group):
    m = add_member(group, 1, sync_exclude=Raw('("parted.db-wal")'))
    write(m, "etc/a.cnf", "a=1\n")
    for name in ("one.db", "two.db", "parted.db"):
        commit_and_crash(m.root / "etc" / name, "CREATE TABLE t AS SELECT 'old' AS v")
    start_synced(m)
    for name in ("one.db", "two.db"):
        later = "CREATE TABLE later (v); PRAGMA wal_checkpoint(TRUNCATE); UPDATE t SET v = 'new'"
        commit_and_crash(m.root / "etc" / name, later)
    push(m)
    for name in ("parted.db", "parted.db-shm", ""):
        assert "could damage it" in files(m, "restore", 1, *only(m, name), code=1)
    files(m, "restore", 1, *only(m, "one.db", "two.db-wal"))
    assert changes(m, 1) == {}
    for name in ("one.db", "two.db"):
        with closing(sqlite3.connect(m.root / "etc" / name)) as db:
            assert db.execute("SELECT * FROM t, pragma_integrity_check").fetchall() == [("old", "ok")]


@pytest.mark.slice
def test_partial_restore_ends_an_outage_and_its_backoff(group):
    """The back-off outlasts the time limit of the verb."""
    first, second = (add_member(group, i, restarts=0, ttl="30s") for i in (1, 2))
    for m in (first, second):
        script = f'! grep -qs typo "{m.root}/etc/a.cnf" && exec "{m.hook["promote"]}"\n'
        m.hook["promote"] = hook_script(m, "promote", script)
    write(first, "etc/a.cnf", "good\n")
    start_synced(first)
    start_follower(second)
    write(first, "etc/a.cnf", "typo\n")
    write(first, "etc/state", "newest\n")
    push(first)
    first.cli("restart", "--no-wait")
    backing_off = "SELECT name FROM galera_lease.member WHERE lease = %s AND priority = 0 AND epoch_seen > 2"
    wait_for("the outage", lambda: len(first.node.query(backing_off, (group.lease,))) == 2, 40)
    assert "\n-good\n+typo\n" in changes(first, 1)["a.cnf"]["diff"]
    assert files(first, "restore", 1, *only(first, "a.cnf"), "--timeout", "15s")["done"]
    assert texts(group.wait_leader()) == {"a.cnf": "good\n", "state": "newest\n"}


@pytest.mark.slice
def test_partial_restore_waits_for_a_start_on_another_host(synced_pair):
    first, second = synced_pair
    write(first, "etc/a.cnf", "a=2\n")
    write(first, "etc/state", "newest\n")
    assert first.cli("stop", "--reason", "test").returncode == 0
    assert not files(second, "restore", 1, *only(first, "state"))["done"]
    assert "replaces the request" in second.cli("files", "restore", "1", *only(first, "a.cnf")).stderr
    assert "applies a part of snapshot 1" in second.cli("files").stdout
    assert first.terminate() == 0 and second.cli("start").returncode == 0
    assert texts(second) == {"a.cnf": "a=1\n", "state": "newest\n"}


@pytest.mark.slice
def test_restore_outlasts_an_old_sandbox(group):
    """The first sidecar sees its files read-only. tests/fleet has the same under systemd."""
    first, second = add_member(group, 1), add_member(group, 2)
    first.prefix += ["sh", "-c", 'mount -o remount,bind,ro "$0" && exec "$@"', group.root]
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    (first.run / "restart-as-follower").touch()
    write(first, "etc/a.cnf", "a=2\n")
    write(first, "etc/state", "newest\n")
    assert files(second, "restore", 1, *only(first, "a.cnf"))["member"] == second.name
    assert texts(second) == {"a.cnf": "a=1\n", "state": "newest\n"}
    assert first.process.wait(10) == 1 and not alarms(second, "files-failed")


@pytest.mark.slice
def test_partial_restore_ends_if_the_rest_cannot_be_stored(synced_pair):
    first, _ = synced_pair
    write(first, "etc/a.cnf", "a=2\n")
    push(first)
    with open(first.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    assert "etc/huge" in files(first, "restore", 1, *only(first, "a.cnf"), code=1)
    assert first.group.wait_leader() is first and not head(first)["restore_asked"]
    assert content(first) == "a=2\n" and (first.root / "etc/huge").exists()
