"""Real drivers that are unsuitable. The member reports that before an election, and its advice leads to a
timely reset. unit/test_watchdog.c covers drivers that no emulator has."""

import re

import pytest
from member import assert_reset_before_the_deadline, watchdog_attribute, lease_column
from members.sidecars import wait_for

CHECK_CONFIG = "run --check-config"


def assert_refused_with_advice(member, group, fault: str) -> str:
    """Runs the sidecar once. Returns the advice, which --check-config, status and check must agree on."""
    before = member.cli(CHECK_CONFIG)
    assert member.exit_code() == 2 and "does not lead. " in before, before
    advice = before.partition("does not lead. ")[2].splitlines()[0]
    assert advice in member.cli("check")
    member.start().assert_fault_reported(fault, advice)
    member.stop()
    assert lease_column(group, "epoch") == 0
    return advice


def set_advised_times(member, advice: str) -> tuple[float, int]:
    """Returns margin and ttl, in seconds."""
    found = re.search(r'margin = "(\d+)ms" and ttl = "(\d+)s"', advice)
    assert found, advice
    member.guest.run(
        f"sed -i '/^ttl/d' {member.dir}/conf; echo '{found[0].replace(' and', ';')};' >>{member.dir}/conf"
    )
    assert "watchdog" not in member.cli(CHECK_CONFIG) and member.exit_code() == 0
    member.start().wait_leader()
    return int(found[1]) / 1000, int(found[2])


@pytest.mark.parametrize("driver", ["iTCO_wdt", "wdat_wdt"])
def test_advised_times_give_timely_reset(member, guest, group, driver):
    """This chip resets the host at the second expiry of its time-out."""
    guest.boot(driver)
    assert watchdog_attribute(guest, "identity") == driver
    _, ttl_s = set_advised_times(member, assert_refused_with_advice(member, group, "too-slow"))
    guest.send_line(member.signal_both_command("KILL"))
    assert_reset_before_the_deadline(guest, group, ttl_s)


def test_itco_leaves_time_for_fence(member, guest, group):
    """The controller hangs in a disk write, and the database is lost."""
    guest.boot("iTCO_wdt")
    guest.run("dd if=/dev/zero of=/disk bs=1M count=8; mke2fs -F /disk; mount -o loop /disk /data")
    margin_s, ttl_s = set_advised_times(member, member.cli(CHECK_CONFIG))
    guest.run(f"fsfreeze --freeze /data; ip route add unreachable {guest.node.address}")
    assert assert_reset_before_the_deadline(guest, group, ttl_s) < margin_s


@pytest.mark.parametrize("driver, fault", [("iTCO_wdt", "too-slow"), ("ipmi_watchdog", "undescribed")])
def test_advised_driver_gives_timely_reset(member, guest, group, driver, fault):
    guest.boot(driver)
    found = re.search(
        r"blacklist (\S+), load (\S+) at boot, and reboot", assert_refused_with_advice(member, group, fault)
    )
    assert found
    guest.end()
    guest.boot(driver, blacklist=[found[1]], load=[found[2]])
    member.start().wait_leader()
    assert watchdog_attribute(guest, "identity") == "Software Watchdog"
    guest.send_line(member.signal_both_command("KILL"))
    # QEMU takes softdog's reset for a reboot.
    guest.events["WATCHDOG"] = wait_for("the reset", lambda: guest.events.get("SHUTDOWN"), 30)
    assert_reset_before_the_deadline(guest, group)
