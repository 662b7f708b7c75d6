"""Starts `galera-lease run -- COMMAND` on the hosts of a group."""

import pathlib
import subprocess

import pytest
from members.sidecars import BINARY, TICKER, wait_for
from observers.observer import spans

GAVE_UP, LOST, NOT_STARTED = 123, 124, 125
STARTED = []  # the fixture ends them


def add_hosts(group, count, **options):
    """Configurations without a controller."""
    for index in range(1, count + 1):
        member = group.add(index, **options)
        member.hook = {}
        member.write_config()
    return group.init().members


@pytest.fixture(name="hosts")
def two_hosts(group):
    yield add_hosts(group, 2)
    for process in STARTED:
        process.terminate()
        process.wait(30)
    STARTED.clear()


def wrapper(member, *flags):
    inside = ["nsenter", f"--net=/run/netns/{member.node.ns}"]
    return [*inside, *member.prefix, str(BINARY), "run", "--config", str(member.config), *flags, "--"]


def launch(words, **options):
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | options
    STARTED.append(subprocess.Popen(words, text=True, **options))
    return STARTED[-1]


def start(member, *command, flags=(), **options):
    return launch([*wrapper(member, *flags), *command], **options)


def finish(process, typed=None):
    output, errors = process.communicate(typed, timeout=60)
    return process.returncode, output, errors


def start_ticker(member, **options):
    count = len(spans(member.group))
    process = start(member, TICKER, member.ticks, **options)
    wait_for("the command", lambda: len(spans(member.group)) > count, 15)
    return process


def rows(member, sql):
    return member.node.causal(sql, (member.group.lease,))


def wait_member(member, role="follower"):
    listed = "SELECT name, role FROM galera_lease.member WHERE lease = %s"
    wait_for("its row", lambda: (member.name, role) in rows(member, listed), 10)


def sidecar_of(process):
    return int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()[0])
