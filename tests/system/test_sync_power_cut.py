"""File sync (R18) in a power cut that loses the page cache. An owner keeps its files, so they must last."""

import os
import random
import shutil
import signal
import subprocess

import pytest

from faults.disks import reset_host
from members.member_steps import start_leader
from members.sidecars import wait_for
from members.synced import add_member, start_synced, tree, worker_pid, write

pytestmark = pytest.mark.ci


class Disk:
    """An ext4 file system in an image. For the length of a test, only what is synced reaches the image."""

    def __init__(self, directory, image):
        self.directory, self.image = directory, image
        directory.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mkfs.ext4", "-q", image, "32M"], check=True)
        self.mount()

    def mount(self):
        options = "loop,commit=600,noauto_da_alloc"
        subprocess.run(["mount", "-o", options, self.image, self.directory], check=True)

    def unmount(self):
        subprocess.run(["umount", "-l", self.directory], check=True)
        self.image.unlink()

    def lose_cache(self):
        copy = shutil.copy(self.image, self.image.with_suffix(".copy"))
        self.unmount()
        os.rename(copy, self.image)
        self.mount()


@pytest.fixture
def host(group):
    """A member with two disks, so that a sync of its record does not also commit its files."""
    member = add_member(group, 1)
    member.disks = [
        Disk(member.root, member.dir / "files.image"),
        Disk(member.state / "files", member.dir / "record.image"),
    ]
    yield member
    group.end()
    for disk in member.disks:
        disk.unmount()


def cut_power(member):
    write(member, "control", "never synced\n")
    os.kill(worker_pid(member), signal.SIGSTOP)
    reset_host(member)
    for disk in member.disks:
        disk.lose_cache()
    control = member.root / "control"
    assert not control.exists() or control.read_text() == "", "the page cache has survived"


def test_stored_files_survive_on_their_owner(host):
    write(host, "etc/a.cnf", "a=1\n")
    write(host, "etc/old.cnf", "old\n")
    start_synced(host)
    write(host, "etc/a.cnf", "a=2\n")
    write(host, "etc/new/large", random.randbytes(200_000))
    (host.root / "etc/old.cnf").unlink()
    assert host.cli("files", "push").returncode == 0
    stored = tree(host.root / "etc")
    cut_power(host)
    start_leader(host)
    assert tree(host.root / "etc") == stored


def test_applied_files_and_their_backup_survive(group, host):
    first = add_member(group, 2)
    write(first, "etc/a.cnf", "a=1\n")
    write(first, "etc/new/large", random.randbytes(200_000))
    write(host, "etc/default.cnf", "default\n")
    start_synced(first, host)
    assert first.terminate() == 0
    wait_for("the start", host.starts, 10)
    cut_power(host)
    assert tree(host.root / "etc") == tree(first.root / "etc")
    assert [p.read_text() for p in (host.state / "files/backups").rglob("default.cnf")] == ["default\n"]


def test_owner_keeps_an_unstored_change_that_its_controller_has_synced(host):
    write(host, "etc/a.cnf", "a=1\n")
    start_synced(host)
    os.kill(worker_pid(host), signal.SIGSTOP)
    with open(write(host, "etc/a.cnf", "a=2\n")) as file:
        os.fsync(file)
    cut_power(host)
    start_leader(host)
    assert (host.root / "etc/a.cnf").read_text() == "a=2\n"
