"""R11: a member whose controller cannot start is not eligible, reports why, and recovers by itself."""

import shutil
import subprocess
import time

import pytest

from faults.disks import fill_disk
from members.member_steps import published_priority, start_follower, start_leader, use_controller_command
from members.sidecars import LIBEXEC, wait_for

pytestmark = pytest.mark.ci

CANNOT_START_REASON = "Its controller cannot start: "
HELD_REASON = "Another member holds the lease."


def promotions(member):
    return member.log_text().count("to=promoting")


@pytest.mark.slice
def test_standby_without_disk_space_is_skipped(group, small_disk_member):
    small_disk_member.options["priority"] = 200
    leader, other = group.add(2), group.add(3)
    group.init()
    leader.start()
    group.wait_leader(10)
    for member in small_disk_member, other:
        member.start()
        wait_for("a standby", lambda: published_priority(member)[0] > 0, 10)
    fill_disk(small_disk_member.state)
    reason = f"{CANNOT_START_REASON}state_dir {small_disk_member.state} is full."
    wait_for("its reason", lambda: published_priority(small_disk_member) == (0, reason), 5)
    wait_for("the list", lambda: reason in leader.cli("list").stdout, 5)
    assert f"WARN  members m1: it is not eligible. {reason}" in leader.cli("check").stdout
    assert small_disk_member.status()["action"] == f"free some space in {small_disk_member.state}"
    assert leader.cli("step-down").returncode == 0
    assert group.wait_leader(10) is other and "to=acquiring" not in small_disk_member.log_text()
    (small_disk_member.state / "fill").unlink()
    wait_for("its return", lambda: published_priority(small_disk_member) == (200, HELD_REASON), 5)
    assert small_disk_member.log_text().count("event=startable ") == 2


def test_missing_program_blocks_only_new_starts(group):
    member = group.add(1)
    program = use_controller_command(member)
    moved = program.rename(program.with_name("away"))
    group.init().start()
    reason = f"{CANNOT_START_REASON}controller_command runs {program}, which is missing."
    wait_for("its reason", lambda: published_priority(member) == (0, reason), 10)
    assert "to=acquiring" not in member.log_text()
    moved.rename(program)
    group.wait_leader(10)
    wait_for("the controller", group.observer.spans, 5)
    program.unlink()
    wait_for("its priority 0", lambda: published_priority(member)[0] == 0, 5)
    time.sleep(2)  # four checks
    assert member.role() == "leader" and promotions(member) == 1 and "from=leader" not in member.log_text()


@pytest.mark.slice
def test_command_starts_in_full_run_dir(group):
    """Its hook overwrites a record in place. So the member must stay electable."""
    leader, standby = group.add(1), group.add(2)
    standby.run.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", standby.run], check=True)
    try:
        group.init()
        leader.start()
        group.wait_leader(10)
        standby.start()
        wait_for("a standby", lambda: published_priority(standby)[0] > 0, 10)
        fill_disk(standby.run)
        time.sleep(1.5)  # three checks
        assert "m2 leads now" in leader.cli("step-down").stdout
        wait_for("its controller", standby.starts, 5)
    finally:
        (standby.run / "fill").unlink(missing_ok=True)
        group.end()
        subprocess.run(["umount", "-l", standby.run], check=True)


@pytest.mark.slice
def test_standby_without_our_own_program_is_reported(group):
    leader, standby = group.add(1), group.add(2)
    libexec = shutil.copytree(LIBEXEC, standby.dir / "libexec")
    standby.options["libexec_dir"] = str(libexec)
    standby.hook = {}
    for member in group.members:
        use_controller_command(member)
    group.init()
    start_leader(leader)
    start_follower(standby)
    program = libexec / "galera-lease-process"
    moved = program.rename(libexec / "away")
    try:
        wait_for("the warning", lambda: f"{program} is missing" in leader.cli("check").stdout, 5)
        assert published_priority(standby)[0] == 0
    finally:
        moved.rename(program)
    wait_for("its return", lambda: published_priority(standby) == (100, HELD_REASON), 5)
