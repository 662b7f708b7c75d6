"""What `enable` plans and refuses for file sync. tests/fleet runs those plans under systemd."""

import os
import subprocess

import pytest

from members.check_report import CheckReport, use_sockets
from members.member_steps import start_follower
from members.sidecars import BINARY, Raw, wait_for
from members.synced import add_member, alarms, start_synced, sync_option, write

# Only this command sees the files in its /etc.
WITH_OWN_ETC = 'mount -t overlay -o "lowerdir=$1:/etc" etc /etc && shift && exec "$@"'
SEED = "mark this host as the source"


def plan(member, *flags):
    """(exit code, output) of a dry run. It sees no sidecar here, because the tests' one is no service."""
    etc = member.dir / "etc"
    config = etc / f"galera-lease/{member.group.lease}.conf"
    config.parent.mkdir(parents=True, exist_ok=True)
    member.write_config()
    text = member.config.read_text().replace(str(member.run), f"{member.run}-unused")
    text = text.replace(f'"{member.name}"', f'"{member.name}-new"')
    config.write_text(text + f'sync_key_file = "{member.key}";\n')
    before = config.read_text()
    done = subprocess.run(
        [*member.prefix, "sh", "-c", WITH_OWN_ETC, "sh", etc, BINARY, "enable", "--dry-run", *map(str, flags)]
        + ["--lease", member.group.lease],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=30,
    )
    assert config.read_text() == before
    return done.returncode, done.stdout


def assert_refused(member, flags, code, words):
    got, output = plan(member, *flags)
    assert got == code and words in output and "systemctl enable" not in output, output


def test_first_paths_are_planned_or_refused(group):
    m = add_member(group, 1, paths=())
    group.init()
    write(m, "etc/a.cnf", "a=1\n")
    m.key.unlink()
    sync = ("--sync", f"{group.root}/etc/")
    code, output = plan(m, *sync, "--sync-exclude", "*.log")
    steps = [f"write {m.key}", SEED, ".conf: sync", "mounts.conf", "systemctl enable"]
    assert code == 0 and sorted(steps, key=output.index) == steps, output
    assert not m.key.exists() and not (m.state / "files").exists()

    assert_refused(m, ["--sync", "etc"], 2, "must be an absolute path")
    assert_refused(m, ["--sync-exclude", "x"], 2, "no effect without --sync")
    assert_refused(m, ["--sync", m.state], 1, "galera-lease uses itself")
    assert_refused(m, ["--sync", m.node.query("SELECT @@datadir")[0][0]], 2, "data directory")
    with open(m.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    assert_refused(m, sync, 1, "huge")
    (m.root / "etc/huge").unlink()

    other = m.dir / "etc/galera-lease/other.conf"
    other.write_text(f'sync = ("{group.root}/etc/a.cnf");\n')
    assert_refused(m, sync, 2, "other.conf syncs")
    other.unlink()

    (m.dir / "more").write_text('sync = ("/srv/a");\n')
    m.options["priority"] = Raw(f'1;\n@include "{m.dir}/more"\nrestart_window = "1m"')
    assert_refused(m, sync, 2, f'in {m.dir}/more, write: sync = ("/srv/a", "{group.root}/etc");')
    del m.options["priority"]


def test_second_host_needs_the_key_and_adds_no_path(group):
    first, second = add_member(group, 1), add_member(group, 2, paths=())
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first)
    sync = ("--sync", group.root / "etc")
    code, output = plan(second, *sync)
    assert code == 0 and ".conf: sync" in output and SEED not in output, output
    assert_refused(second, ["--sync", group.root / "more"], 1, "m1 holds the lease")
    second.key.write_text("f" * 64)
    assert_refused(second, sync, 1, "another key")
    second.key.unlink()
    assert_refused(second, sync, 1, "Copy the key file")


def test_new_path_with_attributes_is_refused(group):
    first, second = add_member(group, 1, paths=()), add_member(group, 2, paths=())
    group.init()
    for m in (first, second):
        write(m, "etc/tool", "").chmod(0o2755)
        os.setxattr(write(m, "etc/tagged", ""), "user.tag", b"1")
    sync = ("--sync", group.root / "etc")
    assert_refused(first, sync, 1, "etc/tool has a setgid bit")
    assert_refused(first, sync, 1, "etc/tagged has the extended attribute user.tag")
    assert plan(first, *sync, "--sync-exclude", "t*")[0] == 0

    first.options["sync"] = sync_option(group, ["etc"])
    start_synced(first)
    assert plan(second, *sync)[0] == 0, "a host must be able to join with a stored path"


def test_plain_enable_says_that_nothing_is_stored(group):
    m = add_member(group, 1)
    group.init()
    code, output = plan(m)
    assert code == 0 and ": galera-lease files seed --lease" in output and SEED not in output, output


@pytest.mark.ci
def test_damaged_seed_is_reported(group):
    m = add_member(group, 1)
    use_sockets(m)
    group.init()
    write(m, "etc/a.cnf", "a=1\n")
    (m.state / "files").mkdir(parents=True)
    (m.state / "files/seed").write_bytes(bytes(6))
    assert_refused(m, [], 1, "seed is damaged")
    start_follower(m)
    assert "seed is damaged" in wait_for("the alarm", lambda: alarms(m, "files-failed"), 10)[0]
    assert CheckReport(m).has_finding("FAIL", "sync", "seed is damaged", fix="galera-lease files seed")
    assert m.cli("files", "seed").returncode == 0 and group.wait_leader() is m
