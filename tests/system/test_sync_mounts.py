"""Files that vanish with their file system are not deleted files (R18.2, R18.23)."""

import os

import pytest

from cluster.lab import sh
from faults.takeover_faults import findings
from members.member_steps import start_leader
from members.sidecars import wait_for
from members.synced import add_member, head, start_synced, switch_to, sync_status, tree, wait_ready
from members.synced import wait_state, write, write_and_store

pytestmark = [pytest.mark.ci, pytest.mark.slice]


def new_file_system(member, *, inside=False):
    """An empty one at its synced directory. INSIDE: where the running sidecar sees it."""
    if inside:
        script = 'umount -l "$0" && mount -t tmpfs new "$0"'
        sh("nsenter", "-m", "-t", str(member.process.pid), "sh", "-c", script, f"{member.group.root}/etc")
        return
    (member.root / "etc").mkdir(exist_ok=True)
    if os.path.ismount(member.root / "etc"):
        sh("umount", "-l", str(member.root / "etc"))
    sh("mount", "-t", "tmpfs", "-o", "mode=755", "new", str(member.root / "etc"))


@pytest.fixture
def in_memory(group):
    """Adds a member whose synced directory is a tmpfs."""

    def add(index, paths=("etc",)):
        member = add_member(group, index, paths)
        member.prefix = [str(word).replace("--bind", "--rbind") for word in member.prefix]
        new_file_system(member)
        return member

    yield add
    group.end()
    for member in group.members:
        sh("umount", "-l", str(member.root / "etc"))


def reboot(member):
    member.terminate()
    new_file_system(member)


def assert_quiet(member):
    wait_for("no warning", lambda: not [f for f in findings(member) if "files" in f["code"]], 10)
    assert not findings(member, {"alarms"}) and "files seed" not in member.log_text()


@pytest.mark.parametrize("path", ["etc", "etc/app"], ids=["empty", "gone"])
def test_last_leader_gets_its_files_again_after_a_boot(in_memory, path):
    member = in_memory(1, (path,))
    write(member, f"{path}/a.cnf", "a=1\n")
    write(member, f"{path}/b.cnf", "b=1\n")
    start_synced(member)
    stored, number = tree(member), head(member)["snapshot"]
    reboot(member)
    start_leader(member)
    wait_state(member, "stored")
    assert tree(member) == stored and head(member)["snapshot"] == number
    assert_quiet(member)

    (member.root / path / "a.cnf").unlink()  # a real deletion, which also outlasts a restart of the sidecar
    write_and_store(member, f"{path}/b.cnf", "b=2\n")
    member.terminate()
    (member.root / path / "b.cnf").unlink()
    start_leader(member)
    wait_state(member, "stored")
    assert os.listdir(member.root / path) == []


def test_follower_reports_no_edit_after_a_boot(in_memory):
    first, second = in_memory(1), in_memory(2)
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    switch_to(second)
    wait_ready(first)
    wait_for("its baseline", (first.state / "files/baseline").exists, 10)
    reboot(first)
    first.start()
    wait_ready(first)
    assert_quiet(second)
    switch_to(first)
    assert tree(first) == tree(second)
    assert_quiet(first)


def test_new_file_system_below_a_running_controller_is_not_stored(in_memory):
    member = in_memory(1)
    write(member, "etc/a.cnf", "a=1\n")
    start_synced(member)
    number = head(member)["snapshot"]
    new_file_system(member, inside=True)
    wait_for("the problem", lambda: "vanished with their file system" in str(sync_status(member)), 15)
    assert "seed" not in str(sync_status(member)) and head(member)["snapshot"] == number
    assert member.cli("restart", timeout=60).returncode == 0
    wait_state(member, "stored")
    assert os.listdir(f"/proc/{member.process.pid}/root{member.group.root}/etc") == ["a.cnf"]


def test_first_start_keeps_lost_and_found(in_memory):
    first, second = in_memory(1), in_memory(2)
    write(first, "etc/a.cnf", "a=1\n")
    (second.root / "etc/lost+found").mkdir(0o700)
    (second.root / "etc/other").mkdir()
    start_synced(first, second)
    switch_to(second)
    assert sorted(os.listdir(second.root / "etc")) == ["a.cnf", "lost+found"]
