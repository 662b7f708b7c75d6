"""When the watchdog must reset the host, and when it must not.

QEMU reports the time of the reset, and the database the time of the last renewal. A boot takes seconds, so
one guest runs several cases. unit/test_watchdog.c covers unusual drivers."""

import time

from member import (
    TTL_S,
    Member,
    assert_disarmed,
    assert_reset_before_the_deadline,
    watchdog_attribute,
    lease_column,
)
from members.sidecars import wait_for

DRIVER = "/sys/bus/pci/drivers/i6300*"


def test_orderly_exit_never_resets(member, guest):
    guest.boot()
    first = member.start().wait_leader()

    # A new guardian, a reload that cannot switch it off, and a hold that outlasts the ttl.
    guest.run(f"kill -9 {first['guardian_pid']}")
    guest.run(f"cp {member.dir}/conf /conf; sed -i '/^watchdog/d' {member.dir}/conf; kill -HUP {member.pid}")
    member.wait_status(
        "the reload",
        lambda s: s["reload"] != first["reload"] and s["guardian_pid"] not in (0, first["guardian_pid"]),
    )
    guest.run(f"cp /conf {member.dir}/conf")
    member.cli("hold --for 10m --reason test")
    member.wait_status(
        "a long time-out", lambda s: s["hold_left_ms"] and int(watchdog_attribute(guest, "timeout")) > TTL_S
    )
    guest.run(
        f"ip route add unreachable {guest.node.address}; sleep {TTL_S + 1}; "
        f"ip route del {guest.node.address}",
        30,
    )
    member.cli("unhold")
    member.wait_status(
        "a short time-out",
        lambda s: not s["hold_left_ms"] and int(watchdog_attribute(guest, "timeout")) < TTL_S,
    )
    assert member.wait_leader()["epoch"] == first["epoch"] and watchdog_attribute(guest) == "active"

    # An upgrade: the files are replaced, then the service is restarted.
    guest.run("for f in /opt/galera-lease*; do cp $f /new; mv /new $f; done")
    member.stop()
    assert_disarmed(guest)
    member.start().wait_leader()

    # The sidecar is killed: its guardian stops the controller, then the device.
    guest.run(f"kill -9 {member.pid}; wait")
    assert_disarmed(guest)
    assert guest.run("pidof ticker") == ""
    member.start().wait_leader()

    # A reboot: every process gets SIGTERM at once.
    guest.run("kill -TERM -1; wait", 30)
    assert_disarmed(guest)
    guest.send_line("reboot -f")
    wait_for("the reboot", lambda: "SHUTDOWN" in guest.events, 20)
    assert not guest.reset_time()


def test_unkillable_controller_causes_reset(member, guest, group):
    """The controller hangs in a disk write, so even SIGKILL cannot end it. Then the database is lost."""
    guest.boot()
    guest.run("dd if=/dev/zero of=/disk bs=1M count=8; mke2fs -F /disk; mount -o loop /disk /data")
    member.start().wait_leader()
    guest.run(f"fsfreeze --freeze /data; ip route add unreachable {guest.node.address}")
    assert_reset_before_the_deadline(guest, group)


def test_device_problems_are_reported_and_freeze_resets(member, guest, group):
    """Every report names the fault. With "required" the member does not lead; with "automatic" it does."""
    other = Member(group, guest, "automatic", group.lease + ".2", 8002)
    group.add(3, name="other").options["name"] = group.lease + ".2"
    group.members[-1].write_config()
    assert group.members[-1].cli("init", "--socket", str(guest.node.socket)).returncode == 0
    guest.boot()

    guest.run("rmmod i6300esb")
    member.start().assert_fault_reported("missing")
    guest.run("insmod /modules/i6300esb.ko nowayout=1")
    member.assert_fault_reported("nowayout")
    guest.run("rmmod i6300esb")
    other.start().wait_leader(armed=False)
    other.assert_fault_reported("missing")

    # A device appears, and the other lease gets it first.
    guest.run(f"kill -STOP {member.status()['guardian_pid']}; insmod /modules/i6300esb.ko")
    other.wait_leader()
    guest.run(f"kill -CONT {member.status()['guardian_pid']}")
    member.assert_fault_reported("busy")
    assert lease_column(group, "epoch") == 0 and guest.run("ls /data | cat") == "automatic"
    other.stop()
    member.wait_leader()
    assert "fault" not in member.metrics()

    # The device disappears while the member leads.
    guest.run(f"cd {DRIVER}; echo 0000:* >unbind; cd /")
    gone = time.monotonic()
    member.wait_status("a step-down", lambda s: s["role"] == "follower")
    member.assert_fault_reported("missing")
    assert lease_column(group, "state") == "free" and guest.run("pidof ticker") == ""
    time.sleep(max(0, gone + TTL_S - time.monotonic()))
    assert not guest.reset_time()

    # The device returns, and resets the guest.
    guest.run("rmmod i6300esb; insmod /modules/i6300esb.ko")
    member.wait_leader()
    guest.send_line(member.signal_both_command("STOP"))
    assert_reset_before_the_deadline(guest, group)


def test_host_resets_unless_orphan_confirms_stop(member, guest, group):
    guest.boot()
    member.start().wait_leader()
    orphan = f"/opt/galera-lease-guardian --orphan {group.lease} {member.dir}/run {member.dir}/state"
    gone = "wait; while pidof galera-lease-guardian; do sleep 0.1; done"

    # Under systemd ExecStopPost kills the controller, and stops the device.
    guest.run(f"{member.signal_both_command('KILL')}; {gone}; {orphan}")
    assert watchdog_attribute(guest) == "inactive" and guest.run("pidof ticker") == ""
    member.start().wait_leader()

    # Without a record of the controller, it confirms nothing.
    guest.send_line(
        f"{member.signal_both_command('KILL')}; {gone}; mkdir /only; cp {member.dir}/run/watchdog /only; "
        + orphan.replace(f"{member.dir}/run", "/only")
    )
    assert_reset_before_the_deadline(guest, group)
