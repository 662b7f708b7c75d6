"""A killed test run leaves no server, mount or network namespace behind."""

import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from members.sidecars import ROOT, wait_for

# A real lab, a mount, and a daemon that has left its parent and its session.
RUN = """
import os, subprocess, sys, time
from cluster.lab import Lab, sh
lab = Lab()
lab._make_network()
sh("mount", "-t", "tmpfs", "killed-run", sys.argv[1])
subprocess.run([*lab.nodes[0].inside(), "setsid", "--fork", "sleep", "600"], stdout=subprocess.DEVNULL)
names = [lab.switch, *(node.ns for node in lab.nodes)]
print(os.getpid(), lab.dir, *(os.stat(f"/run/netns/{name}").st_ino for name in names), flush=True)
time.sleep(600)
"""
KILLS = {
    "top": lambda top, _: os.kill(top, signal.SIGKILL),
    "group": lambda top, _: os.killpg(top, signal.SIGKILL),
    "command": lambda _, command: os.kill(command, signal.SIGKILL),
    "timeout": lambda top, _: os.kill(top, signal.SIGTERM),
    "ctrl-c": lambda top, _: os.killpg(top, signal.SIGINT),
}


def users(namespaces, mount_point):
    """The processes that are in one of these network namespaces, or that see one of them or the mount."""
    marks, found = [str(mount_point), *(f"net:[{inode}]" for inode in namespaces)], []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            text = os.readlink(f"/proc/{pid}/ns/net") + pathlib.Path(f"/proc/{pid}/mountinfo").read_text()
        except OSError:  # it has ended
            continue
        found += [pid] * any(mark in text for mark in marks)
    return found


@pytest.mark.alone  # another test's namespace could get the number of a removed one
@pytest.mark.parametrize("kill", KILLS)
@pytest.mark.slice
def test_killed_run_leaves_nothing(tmp_path, kill):
    with subprocess.Popen(
        [ROOT / "tests/runner/supervise", "/usr/bin/python3", "-Bc", RUN, tmp_path],
        cwd=ROOT / "tests/lib",
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as run:
        command, directory, *namespaces = run.stdout.readline().split()
        shutil.rmtree(directory)
        assert len(users(namespaces, tmp_path)) >= 2
        KILLS[kill](run.pid, int(command))
        assert run.wait(30) != 0
    wait_for("the end of its processes", lambda: not users(namespaces, tmp_path), 5)
