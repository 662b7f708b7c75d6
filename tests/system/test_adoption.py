"""A sidecar takes over a controller that runs without a lease (R14). tests/fleet does it with `enable`."""
import os
import pathlib
import subprocess

import pytest

from sidecars import ROOT, TICKER, boottime_ns, wait_for

BOOT_ID = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
ADOPTION_HOOK = """#!/bin/sh
# The controller that runs without a lease holds the lock.
if ! flock -n -s {lock} true; then
    case $GALERA_LEASE_HOOK in
    check) exit 0 ;;
    demote | fence) kill {pid} && flock -s {lock} true ;;
    esac
fi
exec {process}
"""


@pytest.fixture
def adoptable_controller(group):
    """Starts a controller on a member's host, and requests its adoption."""
    started = []

    def start(member, boot=BOOT_ID, age_s=0, observed=True):
        lock, hook = member.dir / "running", member.dir / "hook"
        ticks = member.ticks if observed else member.dir / "unobserved"
        environment = os.environ | {"GALERA_LEASE_EPOCH": "0"}
        started.append(subprocess.Popen(["flock", "-F", lock, TICKER, ticks], env=environment))
        wait_for("the controller", ticks.exists, 5)
        hook.write_text(ADOPTION_HOOK.format(lock=lock, pid=started[-1].pid, process=ROOT / "hooks/process"))
        hook.chmod(0o755)
        member.hook = dict.fromkeys(member.hook, str(hook))
        member.run.mkdir()
        (member.run / "adopt").write_text(f"{boot} {boottime_ns() - age_s * 10**9}")
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.wait()


def test_adopted_controller_runs_until_its_sidecar_dies(group, adoptable_controller):
    member = group.add(1)
    controller = adoptable_controller(member)
    group.init().start().wait_leader(10)
    status = member.status()
    assert (status["reason"], status["epoch"], status["adoption"]["done"]) == ("adopt", 1, True)
    assert controller.poll() is None and "event=hook-start" not in member.log_text()
    wait_for("the history", lambda: "leading" in member.cli("history").stdout, 5)
    member.kill()
    controller.wait(5)


@pytest.mark.deep
def test_adoption_is_refused_when_another_member_leads(group, adoptable_controller):
    leader = group.add(1)
    group.init().start().wait_leader(10)
    member = group.add(2)
    controller = adoptable_controller(member, observed=False)
    member.start()
    wait_for("a follower", lambda: member.role() == "follower", 5)
    controller.wait(5)
    assert "another member has the lease" in member.status()["adoption"]["refusal"]
    assert "event=not-adopted" in member.log_text() and group.leader() is leader


@pytest.mark.deep
def test_adoption_request_is_used_only_once(group, adoptable_controller):
    member = group.add(1, precheck="/bin/false")  # keeps the first sidecar from claiming
    controller = adoptable_controller(member)
    group.init().start()
    wait_for("the wait", lambda: "adoption" in member.status(), 5)
    member.kill()
    assert controller.poll() is None
    del member.options["precheck"]
    group.start().wait_leader(10)
    assert "adoption" not in member.status() and controller.poll() is not None


@pytest.mark.deep
@pytest.mark.parametrize("defect", [{"age_s": 181}, {"boot": BOOT_ID[::-1]}], ids=["old", "other-boot"])
def test_stale_adoption_request_is_ignored(group, adoptable_controller, defect):
    member = group.add(1)
    controller = adoptable_controller(member, **defect)
    group.init().start().wait_leader(10)
    assert "adoption" not in member.status() and controller.poll() is not None
