"""State directories that are full, read-only or damaged, while leading and at start."""

import re
import subprocess
import time

import pytest

from faults.disks import change_boot_id, fill_disk
from members.sidecars import wait_for
from observers.expected_events import (
    LEADS,
    SIDECAR_DIES,
    UNDISTURBED,
    expect_events,
    expect_events_by_case,
    stop_sequences,
)
from observers.observer import spans, wait_stopped, wait_watched

TTL = 6.0


@pytest.fixture
def member_with_log_disk(group):
    """The first member, with its log on a file system that the test can freeze, like a snapshot or a failing
    array."""
    m = group.add(1)
    image, directory = group.dir / "log.image", group.dir / "log.d"
    directory.mkdir()
    subprocess.run(["truncate", "-s", "16M", str(image)], check=True)
    subprocess.run(["mkfs.ext4", "-q", str(image)], check=True)
    subprocess.run(["mount", "-o", "loop", str(image), str(directory)], check=True)
    m.log = directory / "log"
    yield m, directory
    subprocess.run(["fsfreeze", "-u", str(directory)], check=False, stderr=subprocess.DEVNULL)
    group.end()
    text = m.log_text()
    m.log = m.dir / "log"  # the `group` fixture reads it later
    m.log.write_text(text)
    subprocess.run(["umount", "-l", str(directory)], check=True)


def make_read_only(directory):
    """Remounts it read-only, as the kernel does after a disk error."""
    subprocess.run(["mount", "--bind", str(directory), str(directory)], check=True)
    subprocess.run(["mount", "-o", "remount,bind,ro", str(directory)], check=True)


def repair_disk(directory):
    subprocess.run(["mount", "-o", "remount,bind,rw", str(directory)], check=True)
    (directory / "fill").unlink(missing_ok=True)


@pytest.mark.slice
@pytest.mark.parametrize("damage", [fill_disk, make_read_only])
@expect_events(*stop_sequences("step-down"))
def test_release_waits_for_writable_state_dir(group, small_disk_member, damage):
    """Renewals continue. The lease is not released until the stored deadline can be erased."""
    group.add(2, priority=50)
    group.init()
    small_disk_member.start()
    group.wait_leader(10)
    group.members[1].start()
    wait_watched(group)
    damage(small_disk_member.state)
    time.sleep(TTL)
    assert group.leader() is small_disk_member and len(spans(group)) == 1
    checked = small_disk_member.cli("check")
    log_offset = len(small_disk_member.log_text())
    small_disk_member.cli("step-down", "--no-wait")
    wait_for("the stop", lambda: "event=stopped" in small_disk_member.log_text()[log_offset:], 10)
    time.sleep(TTL / 2)  # the lease does not run out by itself meanwhile
    assert len(spans(group)) == 1, "the lease has moved before its deadline was erased"
    assert group.leader() is None
    assert "it can be written" in small_disk_member.log_text()
    problem = "full" if damage is fill_disk else "read-only"
    assert re.search(f"^FAIL  sidecar .*: state_dir is {problem}: ", checked.stdout, re.MULTILINE)
    repair_disk(small_disk_member.state)
    assert group.wait_leader(10) is group.members[1]


@pytest.mark.slice
@expect_events(LEADS + "; L hold hold 1; L demoting step-down 1; L stopped step-down 1")
def test_unhold_on_full_disk_blocks_no_later_request(group, small_disk_member):
    """The shorter lease must be saved first, and that save fails."""
    group.init()
    small_disk_member.start()
    group.wait_leader(10)
    wait_watched(group)
    assert small_disk_member.cli("hold", "--for", "100s", "--reason", "new disks").returncode == 0
    fill_disk(small_disk_member.state)
    refused = small_disk_member.cli("unhold", "--timeout", "30s")
    assert refused.returncode == 1 and "refused: not confirmed in time" in refused.stdout, (
        refused.stdout,
        refused.stderr,
    )
    log_offset = len(small_disk_member.log_text())
    small_disk_member.cli("step-down", "--no-wait")
    wait_for("the stop", lambda: "event=stopped" in small_disk_member.log_text()[log_offset:], 10)
    repair_disk(small_disk_member.state)


# Two sequences, because sidecar and guardian wait for the same disk.
@pytest.mark.ci
@expect_events(
    LEADS + "; L lost twin 1; L fenced twin *; L stopped twin *; * acquired expired 2; * promoting expired 2",
    "L lost twin 1; L fence ordered 1; L stopped twin *",
)
def test_fence_does_not_wait_for_hung_log_disk(group, member_with_log_disk):
    """The guardian is notified first. Logging comes after, and may wait for the disk."""
    leader, disk = member_with_log_disk
    group.init().start()
    group.wait_leader(10)
    wait_watched(group)
    leader.ignore_stalls = True  # the loop itself writes to a log file
    subprocess.run(["fsfreeze", "-f", str(disk)], check=True)
    group.lab.nodes[0].query(
        "UPDATE galera_lease.lease SET counter = counter + 1000 WHERE name = %s", (group.lease,)
    )
    # long before the deadline
    wait_for("the controller's end", lambda: not group.observer.watched, TTL / 2, strict=True)
    subprocess.run(["fsfreeze", "-u", str(disk)], check=True)
    wait_for("the next controller", lambda: len(spans(group)) == 2, 4 * TTL)


@expect_events(UNDISTURBED)
def test_sidecar_exits_if_state_dir_is_read_only(group, small_disk_member):
    """Without the lock, another sidecar may be running here. So the sidecar exits and logs why."""
    group.init()
    small_disk_member.write_config()
    (small_disk_member.state / "lock").touch()
    make_read_only(small_disk_member.state)
    small_disk_member.write_config = lambda: None
    small_disk_member.start()
    assert small_disk_member.process.wait(10) == 1
    (line,) = re.findall("level=error .*", small_disk_member.log_text())
    assert (
        f"path={small_disk_member.state} " in line
        and 'error="Read-only file system"' in line
        and "The sidecar cannot start" in line
    )
    repair_disk(small_disk_member.state)
    small_disk_member.start()
    assert group.wait_leader(15) is small_disk_member


@expect_events(UNDISTURBED)
def test_promotion_waits_for_space_in_state_dir(group, small_disk_member):
    group.init()
    small_disk_member.write_config()
    fill_disk(small_disk_member.state)
    small_disk_member.process = None
    small_disk_member.write_config = lambda: None
    small_disk_member.start()
    time.sleep(TTL / 2)
    assert (
        spans(group) == [] and small_disk_member.process.poll() is None
    )  # no start unless its epoch is saved
    assert f'why="state_dir {small_disk_member.state} is full"' in small_disk_member.log_text()
    repair_disk(small_disk_member.state)
    assert group.wait_leader(15) is small_disk_member


@pytest.mark.ci
@expect_events(UNDISTURBED)
def test_promotion_waits_until_epoch_is_saved(group):
    """R8, with a fault that the start check does not see."""
    member = group.add(1)
    group.init()
    (member.state / "state.tmp").mkdir(parents=True)
    member.start()
    wait_for("a failed save", lambda: "it can be written" in member.log_text() or member.process.poll(), 10)
    time.sleep(TTL / 2)
    # The core asserts this rule, too. So a sidecar that breaks it may abort before the start.
    aborted = 'event=assert expression="l->disk.epoch' in member.log_text()
    assert spans(group) == [] and not aborted, "a start has begun before its epoch was saved"
    assert member.process.poll() is None
    (member.state / "state.tmp").rmdir()
    assert group.wait_leader(15) is member


def truncate(file):
    file.write_bytes(file.read_bytes()[:-3])


@pytest.mark.ci
@pytest.mark.parametrize(
    "damage, message",
    [(truncate, "damaged"), (change_boot_id, "found=other-boot")],
    ids=["truncated", "another_boot"],
)
# L releases the lease of its earlier boot after a watch of its own (R12). That watch may end first.
@expect_events_by_case(
    {
        "truncated": SIDECAR_DIES + "; L stopped start *; * acquired expired 2; * promoting expired 2",
        "another_boot": SIDECAR_DIES + "; L stopped start *; * acquired * 2; * promoting * 2",
    }
)
def test_invalid_state_file_is_not_resumed(running_group, damage, message):
    """The sidecar does not resume from such a state file."""
    leader = running_group.leader()
    wait_watched(running_group)
    leader.kill()
    damage(leader.state / "state")
    leader.start()
    wait_stopped(running_group, 3)
    wait_for("a follower", lambda: leader.role() == "follower", 10)
    assert message in leader.log_text() and "reason=resume" not in leader.log_text()
    running_group.wait_leader(15)
    wait_for("the next controller", lambda: len(spans(running_group)) == 2, 5)
