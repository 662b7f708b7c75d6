"""The verb `files`, and what `stop` says about files (R18)."""

import json
import os
import random
import shutil
import subprocess

import pytest

from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import BINARY, wait_for
from members.synced import (
    KEY,
    add_member,
    alarms,
    head,
    start_synced,
    switch_to,
    tree,
    wait_ready,
    wait_state,
    write,
    write_and_store,
)

pytestmark = [pytest.mark.any_server, pytest.mark.ci]

NOBODY = 65534


def files(member, *words, code=0):
    """The answer in JSON; with another exit code than 0, the message."""
    done = member.cli("files", *map(str, words), "--json", timeout=90)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else json.loads(done.stdout)


def content(member):
    return (member.root / "etc/a.cnf").read_text()


def damage_large_chunks(member):
    member.node.query(
        "UPDATE galera_lease.file_chunk SET sealed = REVERSE(sealed) WHERE lease = %s AND size > 20000",
        (member.group.lease,),
    )


def test_snapshots_are_shown_exported_and_repaired(synced_pair, tmp_path):
    first, second = synced_pair
    write(first, "etc/odd\x1b[2J\udcff", random.randbytes(20_000))
    number = files(first, "push")["snapshot"]
    assert head(second)["snapshot"] == number > 1
    assert "m1 owns the files" in files(second, "push", code=1)
    shown = files(second)
    assert (shown["owner"], shown["unstored"], shown["snapshots"][0]["files"]) == ("m1", None, 2)
    assert files(first)["unstored"] == []
    assert "All files of this host are stored" in first.cli("files").stdout
    assert "/etc/odd?[2J?\n" in second.cli("files", str(number)).stdout
    assert [e["kind"] for e in files(second, "show", 1)["entries"]] == ["directory", "file"]
    assert "no snapshot 99" in files(second, 99, code=3)

    damage_large_chunks(first)
    assert "etc/odd" in files(first, "export", number, tmp_path / "out", code=1)
    assert "etc/odd" in files(first, "restore", number, code=1)
    assert not head(first)["restore_asked"] and len(first.starts()) == 1
    files(first, "push")
    files(second, "export", number, tmp_path / "out")
    exported = tmp_path / "out" / first.group.root.relative_to("/")
    assert tree(exported) == tree(first)
    assert "not empty" in files(second, "export", 1, tmp_path / "out", code=1)
    assert tree(exported) == tree(first)
    (tmp_path / "link").symlink_to(first.group.root / "etc")
    for inside in (first.group.root / "etc/copy", tmp_path / "link/copy"):
        assert "overlaps the synced path" in files(first, "export", 1, inside, code=2)
    assert "only for restore and off" in files(first, "push", "--reason", "test", code=2)

    first.config.write_text(first.config.read_text().replace('/etc")', f'/etc", "{tmp_path}/new")'))
    assert files(first)["new_paths"] == [f"{tmp_path}/new"]
    text = first.cli("files").stdout
    assert f"enable --sync {tmp_path}/new" in text and "All files" not in text
    assert shown["snapshots"][0]["stored_at"][:19] in text

    second.key.write_text("f" * 64)
    assert "Copy the key file" in files(second, "export", 1, tmp_path / "other", code=1)
    second.key.unlink()
    assert files(second)["snapshots"] and "key file" in files(second)["local_problem"]
    assert "Copy the key file" in files(second, "export", 1, tmp_path / "other", code=1)


def test_restore_on_a_follower_happens_once(synced_pair):
    first, second = synced_pair
    key = (first.group.lease,)
    write_and_store(first, "etc/a.cnf", "a=2\n")
    assert files(second, "restore", 1) == {"lease": key[0], "snapshot": 1, "done": True, "member": "m1"}
    assert content(first) == "a=1\n" and head(first)["snapshot"] == 3

    assert first.cli("stop", "--reason", "test").returncode == 0
    assert not files(second, "restore", 2)["done"]
    assert content(first) == "a=1\n" and files(second)["restore_asked"]
    shown = files(second)
    assert (shown["restore_snapshot"], shown["unstored"]) == (2, None)  # a follower's files do not count
    ((request,),) = second.node.causal("SELECT restore FROM galera_lease.file_head WHERE lease = %s", key)
    assert first.cli("start").returncode == 0
    leader = first.group.wait_leader()
    assert content(leader) == "a=2\n"

    write_and_store(leader, "etc/a.cnf", "a=3\n")
    leader.node.query("UPDATE galera_lease.file_head SET restore = %s WHERE lease = %s", (request, *key))
    assert leader.cli("restart").returncode == 0
    assert content(leader) == "a=3\n" and not files(leader)["restore_asked"]


@pytest.mark.slice
def test_restore_ends_with_a_failed_start(group):
    m = add_member(group, 1)
    script = f'[ $GALERA_LEASE_EPOCH = 1 ] && exec "{m.hook["promote"]}"\n'
    m.hook["promote"] = hook_script(m, "promote", script)
    write(m, "etc/a.cnf", "a=1\n")
    start_synced(m)
    write_and_store(m, "etc/a.cnf", "a=2\n")
    assert "start has failed on m1: the promote hook" in files(m, "restore", 1, code=1)
    assert content(m) == "a=1\n"


def test_restore_ends_a_crash_loop(group):
    first, second = (add_member(group, i, restarts=1, start_timeout="1s") for i in (1, 2))
    for m in (first, second):
        m.hook["check"] = hook_script(
            m, "check", f'"{m.hook["check"]}" || exit\n! grep -qs bad "{m.root}/etc/a.cnf"\n'
        )
    write(first, "etc/a.cnf", "good\n")
    start_synced(first, second)
    write(first, "etc/a.cnf", "bad\n")
    wait_for("a failed start on each host", lambda: second.starts() and len(first.starts()) > 1, 40)
    assert content(second) == "bad\n"
    files(second, "restore", 1)
    wait_for("the restore", lambda: not head(first)["restore_asked"], 60)
    wait_for("a healthy leader", lambda: (m := group.leader()) and not m.status()["starting"], 30)
    assert content(group.leader()) == "good\n"


def test_seed_begins_without_a_sidecar_and_changes_the_key(group):
    first, second = add_member(group, 1), add_member(group, 2)
    group.init()
    write(first, "etc/a.cnf", "a=1\n")
    first.write_config()
    first.key.unlink()
    assert first.cli("files").returncode == 3
    assert not files(first, "seed")["done"]
    assert len(first.key.read_text()) == 65 and first.key.stat().st_mode & 0o777 == 0o600
    start_leader(first)
    wait_state(first, "stored")
    start_follower(second)
    wait_for("its problem", lambda: "another key" in first.cli("files").stdout, 10)
    assert "m1 holds the lease" in files(second, "seed", code=1)

    first.key.unlink()
    assert "If the key is lost" in files(first, "seed", code=1)
    first.key.touch(0o600)
    first.key.write_text(KEY)
    assert files(first, "seed")["snapshot"] == 2 and len(first.starts()) == 1
    assert "another key" in files(first, "restore", 1, code=1)
    wait_ready(second)
    switch_to(second)
    assert tree(second) == tree(first)


def test_off_lets_a_member_without_sync_lead(group):
    first, second = add_member(group, 1), add_member(group, 2, paths=())
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first)
    start_follower(second)
    assert "--reason" in files(second, "off", code=2)
    assert [files(second, "off", "--reason", "it's a test")["changed"] for _ in range(2)] == [True, False]
    assert "turned off" in files(first, "push", code=3) and "turned off" in files(first, "restore", 1, code=3)
    wait_for("the switchover", lambda: second.cli("switchover", "--to", second.name).returncode == 0, 15)
    assert group.wait_leader() is second and tree(second) == {}

    assert first.cli("stop", "--reason", "test").returncode == 0
    assert not files(first, "seed")["done"]
    assert first.cli("start").returncode == 0
    assert group.wait_leader() is first and head(first)["sync"] == "on"


@pytest.mark.slice
def test_seed_on_another_host_says_how_to_undo_it(synced_pair):
    first, second = synced_pair
    assert first.cli("stop", "--reason", "test").returncode == 0
    done = second.cli("files", "seed")
    assert done.returncode == 0 and "0 file(s), 0 B, replace the 1 file(s)" in done.stderr, done.stderr
    assert "galera-lease files restore 1 --config" in done.stderr
    assert first.terminate() == 0 and second.cli("start").returncode == 0
    assert head(second)["files"] == 0
    assert files(second, "restore", 1)["done"] and content(second) == "a=1\n"


@pytest.mark.slice
def test_another_user_is_told_to_be_root(synced_pair):
    first, _ = synced_pair
    password = shutil.copy(first.group.dir / "password", first.dir)
    os.chown(password, NOBODY, NOBODY)
    config = first.dir / "own.conf"
    config.write_text(first.config.read_text().replace(f"{first.group.dir}/password", password))
    become = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
    program = shutil.copy(BINARY, first.dir)  # that user may not reach the build
    for words, code in (([], 0), (["push"], 1), (["seed"], 1), (["diff"], 1), (["restore", "1"], 1)):
        command = [*first.prefix, *become, program, "files", *words, "--config", config]
        done = subprocess.run(command, capture_output=True, text=True, timeout=20)
        assert done.returncode == code and "user may not" in done.stdout + done.stderr, done
        assert code == 0 or done.stderr.endswith("do: run this as root\n")


@pytest.mark.slice
def test_each_action_names_a_missing_option(group, tmp_path):
    plain = add_member(group, 1, paths=())
    group.init()
    plain.write_config()
    plain.key.unlink()
    actions = (["1"], ["diff"], ["push"], ["export", 1, tmp_path / "out"], ["restore", 1])
    for words in actions:
        assert "enable --sync PATH" in files(plain, *words, code=3)
    assert "no option sync" in files(plain, "off", "--reason", "test", code=3) and not head(plain)


def test_stop_reports_unstored_files(synced_pair):
    first, second = synced_pair
    with open(first.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    assert "etc/huge" in files(first, "push", code=1)
    for _ in range(2):
        done = second.cli("stop", "--reason", "test", timeout=60)
        assert done.returncode == 1 and "on m1 files are not stored" in done.stderr, done.stdout + done.stderr
        assert "etc/huge" in done.stderr
        wait_for("the owner's report", lambda: head(second)["unstored_s"] is not None, 10)
    assert alarms(first, "files-unstored")

    (first.root / "etc/huge").unlink()
    files(first, "push")
    wait_for("its end", lambda: head(second)["unstored_s"] is None, 10)
    assert second.cli("stop", "--reason", "test").returncode == 0
    assert first.terminate() == 0
    write(first, "etc/a.cnf", "a=2\n")
    assert files(first)["unstored"] == [{"change": "changed", "path": f"{first.group.root}/etc/a.cnf"}]
    assert "no sidecar" in files(first, "push", code=3)
