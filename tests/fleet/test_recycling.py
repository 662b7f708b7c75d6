"""A worker that exits with 0 to be started afresh (R9.4)."""

import time

import pytest
from shapes import AT_BOOT, WORK, Shape
from steps import wait_for

pytestmark = pytest.mark.slice


def unit(name, life_s, options=""):
    text = f"{AT_BOOT}[Service]\nExecStart={WORK} {name}.main 0 {life_s}\nRestart=always\n"
    return Shape(name, [f"{name}.service"], {f"{name}.service": text}, options=f"--unit {name} {options}")


def history(lease):
    return lease.run(lease.first, "history").stdout


@pytest.mark.parametrize("minutes", [1, 10])
def test_worker_stays_on_its_host(install, minutes):
    name, program = f"queue{minutes}", f"/usr/local/sbin/queue{minutes}"
    as_unit = install(unit(name, 7, "--recycles"))
    as_unit.adopt()
    script = f"#!/bin/sh\n{WORK} {name}-command.main 0 7\n"
    options = f"--command {program} --recycles"
    as_command = install(Shape(f"{name}-command", [], {program: script}, options=options))
    as_command.enable()
    as_command.join()
    leases, end = (as_unit, as_command), time.monotonic() + 60 * minutes
    for lease in leases:
        lease.wait_clean()
    before = [history(lease) for lease in leases]
    while time.monotonic() < end:
        for lease in leases:
            for machine in lease.machines:
                lease.run(machine, "check")
        time.sleep(2.3)
    assert [history(lease) for lease in leases] == before
    for lease in leases:
        assert len(lease.spans(lease.first)) > 7 * minutes and not lease.spans(lease.second)
        lease.move_to(lease.second)
        lease.wait_work(lease.second)
        lease.fence(lease.second)


@pytest.mark.parametrize("life_s, options", [(2, "--recycles"), (6, "")], ids=["too-soon", "no-option"])
def test_other_clean_exits_are_crashes(install, life_s, options):
    lease = install(unit(f"short{life_s}", life_s, options))
    done = lease.enable(check=False)
    # The exit after 6 s may come after `enable` has seen a good start.
    assert "start has failed" in done.stderr or (life_s == 6 and done.returncode == 0), done
    wait_for("a crash", lambda: "crashed" in history(lease), 20, 1)
    if not options:
        assert "controller_recycles" in str(lease.wait_warning(lease.first, "crash-loop", 90))


def test_killed_worker_is_a_crash(install):
    lease = install(unit("killed", 600, "--recycles"))
    lease.adopt()
    time.sleep(5)
    lease.assert_crash_is_detected(lease.first, lease.main_pid(lease.first))
