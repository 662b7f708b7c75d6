"""A controller that runs without a lease, and the request for its adoption."""

import os
import pathlib
import subprocess

import pytest

from members.sidecars import HOOK_DIR, TICKER, boottime_ns, wait_for

BOOT_ID = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
GRACEFUL, RESTART = 1, 2  # the flags of a request
ADOPTION_HOOK = """#!/bin/sh
# The controller that runs without a lease holds the lock.
if ! flock -n -s {lock} true; then
    case $GALERA_LEASE_HOOK in
    check) exit 0 ;;
    demote) kill {pid} && {then} ;;
    fence) kill -KILL {pid} && flock -s {lock} true ;;
    esac
fi
exec {process}
"""


@pytest.fixture
def adoptable_controller(group):
    """Starts a controller on a member's host, and requests its adoption."""
    started = []

    def start(member, boot=BOOT_ID, age_s=0, observed=True, flags=0):
        """With flags, the controller needs 2 s to end, and the demote hook does not wait for that."""
        lock, hook = member.dir / "running", member.dir / "hook"
        ticks = member.ticks if observed else member.dir / "unobserved"
        environment = os.environ | {"GALERA_LEASE_EPOCH": "0"}
        slow, then = (["--ends-after", "2000"], "exit") if flags else ([], f"flock -s {lock} true")
        started.append(subprocess.Popen(["flock", "-F", lock, TICKER, ticks, *slow], env=environment))
        wait_for("the controller", ticks.exists, 5)
        hook.write_text(
            ADOPTION_HOOK.format(lock=lock, then=then, pid=started[-1].pid, process=HOOK_DIR / "process")
        )
        hook.chmod(0o755)
        member.hook = dict.fromkeys(member.hook, str(hook))
        member.run.mkdir()
        (member.run / "adopt").write_text(
            f"{boot} {boottime_ns() - age_s * 10**9}" + (f" {flags}" if flags else "")
        )
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.wait()
