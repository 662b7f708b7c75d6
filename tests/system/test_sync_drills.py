"""Drills for the procedures with synced files. After the cut, the next leader must have the right files."""

import os
import pathlib
import re
import secrets
import shlex
import shutil
import signal
import subprocess

import pytest

from faults.disks import reset_host
from members.member_steps import reload, start_follower
from members.sidecars import wait_for
from members.synced import (
    add_member,
    alarms,
    head,
    start_synced,
    sync_option,
    tree,
    wait_ready,
    wait_state,
    worker_pid,
    write,
    write_and_store,
)
from observers.failover import drill
from test_drills import Site

pytestmark = pytest.mark.ci


class SyncedSite(Site):
    def add(self, index, **options):
        member = add_member(self.group, index, **options)
        member.endpoints = [f"unix:{member.node.socket}"] if self.local else None
        return member

    def start_synced(self):
        """The first member leads, and has stored etc/a.cnf."""
        write(self.members[0], "etc/a.cnf", "a=1\n")
        start_synced(*self.members)
        return self.members

    def cut_and_expect(self, files):
        """FILES: the name and text of each file that the next leader must have."""
        for follower in self.settle()[1:]:
            wait_ready(follower)
        found = tree(self.cut_leader_off())
        assert {name: entry[4].decode() for name, entry in found.items() if len(entry) == 5} == files


@pytest.fixture
def site(group, endpoints):
    return SyncedSite(group, endpoints)


@drill()
def test_begin_add_and_remove_a_path(site):
    """The steps for hosts without systemd."""
    for member in site.members:
        del member.options["sync"]
        member.key.unlink()
    leader, *followers = site.start()
    write(leader, "etc/a.cnf", "a=1\n")
    write(leader, "more/b.cnf", "b=1\n")
    for paths in (("etc",), ("etc", "more")):
        reload(leader, sync=sync_option(site.group, paths))
        site.run(leader, "files", "seed")
        for follower in followers:
            shutil.copy(leader.key, follower.key)
            reload(follower, sync=leader.options["sync"])
    assert len(leader.starts()) == 1 and head(leader)["files"] == 2

    reload(leader, sync=sync_option(site.group, ("more",)))
    wait_for("a snapshot without that path", lambda: head(leader)["files"] == 1, 10)
    for follower in followers:
        write(follower, "etc/a.cnf", "its own\n")
        reload(follower, sync=leader.options["sync"])
    site.cut_and_expect({"etc/a.cnf": "its own\n", "more/b.cnf": "b=1\n"})
    assert (leader.root / "etc/a.cnf").read_text() == "a=1\n"


@drill()
def test_export_and_restore(site, tmp_path):
    leader, second, _ = site.start_synced()
    write_and_store(leader, "etc/a.cnf", "a=2\n")
    write_and_store(leader, "etc/new.cnf", "new\n")
    assert "/etc/new.cnf" not in site.run(second, "files", "1").stdout
    site.run(second, "files", "export", "1", str(tmp_path / "old"))
    assert (tmp_path / "old" / site.group.root.relative_to("/") / "etc/a.cnf").read_text() == "a=1\n"
    site.run(second, "files", "restore", "1", "--reason", "a bad setting")
    assert "/etc/new.cnf" in site.run(second, "files", "3").stdout
    site.cut_and_expect({"etc/a.cnf": "a=1\n"})


@drill()
@pytest.mark.slice
def test_restore_of_one_file(site):
    leader, second, _ = site.start_synced()
    write_and_store(leader, "etc/a.cnf", "a=2\n")
    write_and_store(leader, "etc/state", "newest\n")
    site.run(second, "files", "restore", "1", "--path", f"{site.group.root}/etc/a.cnf")
    site.cut_and_expect({"etc/a.cnf": "a=1\n", "etc/state": "newest\n"})


@drill()
def test_correct_a_typo(site):
    script = site.group.dir / "service"
    script.write_text(f'grep -q ^a= {site.group.root}/etc/a.cnf && exec "$@"\n')
    for member in site.members:
        member.command = f"sh {script} {member.command}"
        member.options["restarts"] = 0
    leader, second, _ = site.start_synced()
    write_and_store(leader, "etc/a.cnf", "typo\n")
    leader.cli("restart", "--timeout", "1s")
    wait_for("the advice", lambda: "since the last good start" in second.cli("list").stdout, 30)
    write(leader, "etc/a.cnf", "a=2\n")
    wait_for("the stored correction", lambda: head(leader)["snapshot"] == 3, 20)
    site.run(leader, "alarm ack", "--reason", "a typo")
    site.cut_and_expect({"etc/a.cnf": "a=2\n"})


@drill()
def test_keep_a_change_of_a_follower(site):
    leader, second, _ = site.start_synced()
    write(second, "etc/a.cnf", "a=2\n")
    wait_for("the warning", lambda: "replaces them" in leader.cli("list").stdout, 15)
    assert "+a=2" in second.cli("files", "diff", "--path", f"{site.group.root}/etc/a.cnf").stdout
    write_and_store(leader, "etc/a.cnf", "a=2\n")
    wait_for("its end", lambda: "replaces them" not in leader.cli("list").stdout, 15)
    site.cut_and_expect({"etc/a.cnf": "a=2\n"})


@drill()
def test_copy_from_the_backup(site):
    lost, _, _ = site.start_synced()
    os.kill(worker_pid(lost), signal.SIGSTOP)
    write(lost, "etc/a.cnf", "not stored\n")
    reset_host(lost)
    leader = site.group.wait_leader(20, other_than=lost)
    start_follower(lost)
    wait_for("the alarm", lambda: alarms(leader, "files-kept"), 10)
    backup = pathlib.Path(re.search(r"kept in (\S+):", site.run(leader, "history").stdout)[1])
    assert backup == lost.state / "files/backups/1"
    shutil.copyfile(backup / site.group.root.relative_to("/") / "etc/a.cnf", leader.root / "etc/a.cnf")
    site.run(leader, "files", "push")
    site.run(leader, "alarm ack", "--reason", "copied back")
    site.cut_and_expect({"etc/a.cnf": "not stored\n"})


def sqlite(database, *statements):
    """It dies like a controller in a power cut, and leaves its journal or WAL."""
    subprocess.run(["sqlite3", database, *statements, ".system kill -KILL $PPID"], capture_output=True)


def follow_the_guide(site, leader, heading, places):
    """Runs the commands of that section, with the texts of PLACES replaced. Returns what they print."""
    page = (pathlib.Path(__file__).parents[2] / "docs/recover.md").read_text()
    output = ""
    for line in re.findall(r"(?m)^    (\S.*)", page.split(f"## {heading}\n")[1].split("\n## ")[0]):
        line = re.sub("|".join(places), lambda found: str(places[found[0]]), line)
        if line.startswith("galera-lease "):
            verb, *words = shlex.split(line.replace("alarm ack", "'alarm ack'"))[1:]
            site.run(leader, verb, *words)
        else:
            output += subprocess.check_output(line, shell=True, text=True)
    return output


@drill()
@pytest.mark.slice
def test_take_back_a_kept_database(site, tmp_path):
    lost = site.members[0]
    database = write(lost, "etc/app.db", "")
    sqlite(database, "PRAGMA journal_mode = WAL; CREATE TABLE t (v); INSERT INTO t VALUES ('stored')")
    site.start_synced()
    os.kill(worker_pid(lost), signal.SIGSTOP)
    stored = database.read_bytes()
    sqlite(database, "INSERT INTO t VALUES ('kept')")
    assert database.read_bytes() == stored
    reset_host(lost)
    leader = site.group.wait_leader(20, other_than=lost)
    sqlite(leader.root / "etc/app.db", "INSERT INTO t VALUES ('newer')")
    os.chown(leader.root / "etc/app.db", 1, 1)
    start_follower(lost)
    wait_for("the alarm", lambda: alarms(leader, "files-kept"), 10)
    backup = f"{lost.state}/files/backups/1{site.group.root}/etc"
    places = {
        "OLD-LEADER:/var/lib/galera-lease/app/files/backups/7/var/lib/app": backup,
        "/var/lib/app": leader.root / "etc",
        "/root/kept": tmp_path / "kept",
    }
    assert follow_the_guide(site, leader, "Take back a kept database", places) == "ok\n"
    for follower in site.settle()[1:]:
        wait_ready(follower)
    database = site.cut_leader_off().root / "etc/app.db"
    assert database.stat().st_uid == 1
    for path, row in (database, "kept"), (tmp_path / "kept/replaced.db", "newer"):
        found = subprocess.check_output(
            ["sqlite3", path, "SELECT * FROM t; PRAGMA integrity_check"], text=True
        )
        assert found.split() == ["stored", row, "ok"]


@drill()
@pytest.mark.parametrize("last_leader_first", [True, False], ids=["in_order", "out_of_order"])
def test_restore_of_the_database(site, last_leader_first):
    first, last, third = site.start_synced()
    dump = site.sql_client("mariadb-dump", "--single-transaction", "--routines", "galera_lease")
    site.switch_to(last)
    wait_state(last, "stored")
    write_and_store(last, "etc/a.cnf", "a=2\n")
    for member in (third, first, last):
        assert member.terminate() == 0
    site.sql_client("mariadb", "galera_lease", input=dump)
    site.init(first, "--restored")
    early, late = (last, first) if last_leader_first else (first, last)
    early.start()
    site.settle()
    late.start()
    third.start()
    wait_for("the alarm", lambda: alarms(third, "files-regression"), 10)
    if not last_leader_first:
        wait_for("the backup", lambda: alarms(third, "files-kept"), 10)
        assert [p.read_text() for p in (last.state / "files/backups").rglob("a.cnf")] == ["a=2\n"]
    site.cut_and_expect({"etc/a.cnf": "a=2\n" if last_leader_first else "a=1\n"})


@drill()
def test_forced_switchover(site):
    leader, second, _ = site.start_synced()
    with open(leader.root / "etc/dump", "wb") as dump:
        dump.truncate(65 << 20)
    write(leader, "etc/a.cnf", "not stored\n")
    wait_for("the problem", lambda: head(second)["problem"], 10)
    refused = second.cli("switchover", "--to", second.name, inside=True)
    assert refused.returncode == 1 and "etc/dump" in site.run(second, "files").stdout
    site.run(second, "switchover", "--to", second.name, "--force", "--reason", "a drill")
    assert (second.root / "etc/a.cnf").read_text() == "a=1\n"
    (leader.root / "etc/dump").unlink()
    site.cut_and_expect({"etc/a.cnf": "a=1\n"})


@drill()
def test_change_the_key(site, tmp_path):
    first, leader, third = site.start_synced()
    site.switch_to(leader)
    wait_state(leader, "stored")
    write_and_store(leader, "etc/a.cnf", "a=2\n")
    leader.key.write_text(secrets.token_hex(32) + "\n")
    site.run(leader, "files", "seed")
    assert len(leader.starts()) == 1
    assert "another key" in leader.cli("files", "export", "1", str(tmp_path / "old")).stderr
    for follower in (first, third):
        wait_state(follower, "blocked")
        shutil.copy(leader.key, follower.key)
    site.cut_and_expect({"etc/a.cnf": "a=2\n"})
    assert alarms(third, "files-regression") == []


@drill()
def test_off_and_on_again(site):
    _, second, _ = site.start_synced()
    write(second, "etc/a.cnf", "its own\n")
    site.run(second, "files", "off", "--reason", "a drill")
    site.switch_to(second)
    assert (second.root / "etc/a.cnf").read_text() == "its own\n"
    site.run(second, "files", "seed")
    site.cut_and_expect({"etc/a.cnf": "its own\n"})


@drill()
def test_off_for_good(site):
    leader, *followers = site.start_synced()
    site.run(leader, "files", "off", "--reason", "a drill")
    for member in site.members:
        wait_state(member, "off")
        del member.options["sync"]
        reload(member)
        assert "sync" not in member.status()
    assert len(leader.starts()) == 1
    site.switch_to(followers[0])
    assert tree(followers[0]) == {}
    site.cut_leader_off()
