"""Full disks, and edited state files."""

import contextlib
import os
import re
import shutil
import signal
import subprocess

import pytest


@pytest.fixture
def small_disk_member(group):
    """The first member, with its state directory on a small file system."""
    m = group.add(1)
    m.state.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", str(m.state)], check=True)
    yield m
    group.end()
    while os.path.ismount(m.state):
        subprocess.run(["umount", "-l", str(m.state)], check=True)


def fill_disk(directory):
    subprocess.run(f"cat /dev/zero > {directory}/fill 2>/dev/null", shell=True, check=False)


def with_checksum(text):
    """Appends the checksum line to a state file's text."""
    total = 0xCBF29CE484222325
    for byte in text.encode():
        total = (total ^ byte) * 0x100000001B3 % 2**64
    return f"{text}sum {total:016x}\n"


def change_boot_id(file):
    """Makes a state file look as after a reboot: its deadline belongs to another boot's clock."""
    text = re.sub("boot [0-9a-f-]+", "boot 01234567-89ab-cdef-0123-456789abcdef", file.read_text())
    file.write_text(with_checksum(text[: text.index("sum ")]))


def reset_host(member):
    """Simulates a power loss: all processes die at once, run_dir is lost, and the state is from an earlier
    boot."""
    for pid in (member.process.pid, member.guardian(), member.starts()[-1][0]):
        with contextlib.suppress(ProcessLookupError):  # its supervisors or its guardian were quicker
            os.kill(pid, signal.SIGKILL)
    member.process.wait()
    shutil.rmtree(member.run, ignore_errors=True)  # a supervisor that ends removes its own files
    if member.run.exists():
        shutil.rmtree(member.run)
    change_boot_id(member.state / "state")
