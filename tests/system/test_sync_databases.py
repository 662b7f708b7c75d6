"""Synced paths that would damage a database: `enable` refuses new ones, and `check` fails for the others."""

import shlex
import sqlite3
from contextlib import closing

import pytest

from members.check_report import CheckReport, use_sockets
from members.member_steps import reload
from members.sidecars import Raw, wait_for
from members.synced import add_member, head, start_synced, switch_to, write
from test_sync_enable import plan


def make_database(member, name, mode="DELETE"):
    """It is closed, so it has no journal."""
    with closing(sqlite3.connect(write(member, name, ""))) as db:
        db.executescript(f"PRAGMA journal_mode={mode}; CREATE TABLE t (v)")


def flags(member, paths, excludes=()):
    words = [word for path in paths for word in ("--sync", f"{member.group.root}/{path}")]
    return words + [word for pattern in excludes for word in ("--sync-exclude", pattern)]


def advised(member, given, reason):
    """The flags of the right command, without those that plan() adds."""
    code, output = plan(member, *given)
    assert code == 1 and reason in output and "systemctl enable" not in output, output
    words = shlex.split(output.splitlines()[-2])  # the last line ends the dry run
    assert words[:6] == ["do:", "galera-lease", "enable", "--dry-run", "--lease", member.group.lease], output
    return words[6:]


def assert_accepted(member, given):
    code, output = plan(member, *given)
    assert code == 0 and "To see the remedy" not in output, output


@pytest.mark.ci
def test_enable_keeps_sqlite_with_its_journals(group):
    m = add_member(group, 1, paths=())
    use_sockets(m)
    group.init()
    make_database(m, "lib/it's a.db")
    make_database(m, "lib/sub/wal", "WAL")
    (m.root / "link").symlink_to("lib/sub/wal")
    write(m, "etc/aliases.db", "not SQLite")
    db, wal = "lib/it's a.db", "lib/sub/wal"

    def journals(path):
        return [f"{path}-wal", f"{path}-journal"]

    for paths, excludes, right_paths, right_excludes in (
        ([db], [], [db, *journals(db)], []),
        (journals(wal), [], [*journals(wal), wal], []),
        (["link"], [], ["link", *journals(wal)], []),
        (["later/a.sqlite"], [], ["later/a.sqlite", *journals("later/a.sqlite")], []),
        (["lib"], ["*.log", "*-wal", "*-shm", "*/sub/*-j*"], ["lib"], ["*.log", "*-shm"]),
        (["lib"], ["*.db"], ["lib"], ["*.db", *journals(group.root / db)]),
    ):
        right = advised(m, flags(m, paths, excludes), "is a SQLite database")
        assert right == flags(m, right_paths, right_excludes)
        assert_accepted(m, right)
    assert_accepted(m, flags(m, ["etc/aliases.db", "lib"], ["*.db*", "sub"]))


def test_enable_refuses_the_directory_of_a_server(group):
    m = add_member(group, 1, paths=())
    use_sockets(m)
    group.init()
    servers = {"etcd": "member/snap/db", "mongo": "WiredTiger.wt", "my[1]": "ibdata1", "pg": "PG_VERSION"}
    for name in (*map("/".join, servers.items()), "redis/dump.rdb", "lmdb/data.mdb", "pg/pg_hba.conf"):
        write(m, f"lib/{name}", "x")
    (m.root / "link").symlink_to("lib/etcd/member")
    right = advised(m, flags(m, ["lib"]), "data directory of PostgreSQL")
    assert right == flags(m, ["lib"], [f"{group.root}/lib/{n}".replace("[", "\\[") for n in servers])
    assert_accepted(m, right)
    for path in ("lib/mongo", "lib/my[1]", "lib/pg/pg_hba.conf", "lib/pg/later/file", "link"):
        assert advised(m, flags(m, [path, "lib/redis"]), "data directory of") == flags(m, ["lib/redis"])


@pytest.mark.slice
def test_configured_databases_go_on_syncing_and_fail_the_check(group):
    paths = ("lib", "one.db")
    first, second = (add_member(group, i, paths, sync_exclude=Raw('("*-wal")')) for i in (1, 2))
    for name in ("lib/a.db", "one.db"):
        make_database(first, name)
    write(first, "lib/pg/PG_VERSION", "15\n")
    use_sockets(first)
    use_sockets(second)
    start_synced(first, second)
    switch_to(second)
    assert head(second)["files"] == 3
    report, one = CheckReport(second), group.root / "one.db"
    for text, fix in (
        ("a.db is a SQLite", 'remove "*-wal" from sync_exclude'),
        ("one.db is a SQLite", f"--sync {one}-wal --sync {one}-journal"),
        ("PostgreSQL", f'add "{group.root}/lib/pg" to sync_exclude'),
    ):
        assert report.has_finding("FAIL", "sync", text, fix=fix), report.text

    same = flags(first, paths, ["*-wal"])
    assert advised(first, [*same, "--sync-exclude", "*-journal"], "a.db is a SQLite") == same
    assert first.cli("stop", "--reason", "test").returncode == 0
    make_database(first, "more/b.db")
    assert 'first remove "*-wal" from sync_exclude' in plan(first, *flags(first, ["more"]))[1]
    for _ in ("configured here", "only stored"):
        code, output = plan(first, *same)
        assert code == 0 and f"warning: {one} is a SQLite" in output, output
        first.options = {name: value for name, value in first.options.items() if "sync" not in name}


@pytest.mark.slice
def test_restore_leaves_no_newer_wal_beside_an_older_database(group):
    m = add_member(group, 1, sync_exclude=Raw('("*-wal")'))
    make_database(m, "etc/a.db", "WAL")
    start_synced(m)
    with closing(sqlite3.connect(m.root / "etc/a.db")) as db:
        db.executescript("INSERT INTO t VALUES (1)")
        reload(m, sync_exclude=Raw('("*-shm")'))
        assert wait_for("the WAL", lambda: "a.db-wal" in m.cli("files", str(head(m)["snapshot"])).stdout, 10)
        done = m.cli("files", "restore", "1")
        assert done.returncode == 1 and "a.db-wal. That journal would stay" in done.stderr, done.stderr
    wait_for("a snapshot without it", lambda: head(m)["files"] == 1, 10)
    assert len(m.starts()) == 1 and m.cli("files", "restore", "1").returncode == 0
