"""Steps that many tests take with one member."""

import pathlib
import shutil
import signal
import subprocess
import time

from members.sidecars import TICKER, wait_for


def write_script(path, text):
    path.write_text("#!/bin/sh\n" + text)
    path.chmod(0o755)
    return str(path)


def hook_script(member, name, text):
    return write_script(member.dir / name, text)


def run_verb(member, *args):
    """The verb must succeed. Returns all that it has printed."""
    done = subprocess.run(
        [*member.prefix, member.binary, *args, "--config", member.config],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=90,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def run_init(member, *flags):
    return run_verb(member, "init", "--socket", member.node.socket, *flags)


def reload(member, **options):
    member.options |= options
    member.write_config()
    log_offset = len(member.log_text())
    member.signal(signal.SIGHUP)
    wait_for(
        "the reload",
        lambda: "taken=" in member.log_text()[log_offset:] or "mistakes=" in member.log_text()[log_offset:],
        5,
    )
    file = member.run / "status.json"
    # A status written after that log line includes the reload. The next heartbeat writes one.
    mtime = file.stat().st_mtime_ns
    wait_for("the status", lambda: file.stat().st_mtime_ns > mtime, 5)


def assert_exits_within(member, limit):
    """The limit includes demote and release. The sidecar must not wait for the database."""
    started = time.monotonic()
    assert member.terminate() == 0
    assert time.monotonic() - started < limit


def start_leader(member):
    member.start()
    assert member.group.wait_leader(30) is member
    wait_for("its controller", lambda: member.group.observer.watched, 10)


def start_follower(member):
    member.start().wait_joined(30)


def published_priority(member):
    sql = "SELECT priority, why_not FROM galera_lease.member WHERE lease = %s AND name = %s"
    return next(iter(member.node.causal(sql, (member.group.lease, member.name))), (0, ""))


def use_controller_command(member):
    """Uses controller_command, with a program of its own. Returns that program."""
    program = pathlib.Path(shutil.copy(TICKER, member.dir))
    member.options["controller_command"] = f"{program} {member.ticks}"
    member.write_config()
    (member.state / "process.conf").unlink()
    member.write_config = lambda: None
    return program
