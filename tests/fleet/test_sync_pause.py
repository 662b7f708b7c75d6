"""Pauses for a snapshot (R23) under systemd: a unit set, the sandbox, and systemd's own freezer."""

import time

import pytest
from product import ROOT
from shapes import AT_BOOT, Shape
from steps import wait_for

UNITS = ["busy.service", "busy-db.service"]
WRITER = "/usr/bin/python3 /usr/local/sbin/steady-writer"
SHAPE = Shape(
    "busy",
    UNITS,
    {
        "/usr/local/sbin/steady-writer": (ROOT / "tests/lib/programs/steady_writer.py").read_text(),
        UNITS[0]: f"[Unit]\nWants={UNITS[1]}\n{AT_BOOT}[Service]\n"
        f"ExecStart={WRITER} pair /var/lib/busy/pair 30 1000 /run/busy.pair\n",
        UNITS[1]: f"[Service]\nExecStart={WRITER} wal /var/lib/busy/db 1 20 /run/busy.db\n",
    },
    parts=(),
    options=" ".join(f"--unit {unit}" for unit in UNITS),
    synced=("/var/lib/busy",),
    prepare="mkdir -p /var/lib/busy",
)
FLAGS = [f"/sys/fs/cgroup/system.slice/{unit}/cgroup.freeze" for unit in UNITS]


def hang_in_a_pause(machine, pids, then):
    """Suspends PIDS while both units are paused, and runs THEN."""
    machine.run(f"""
        paused() {{ read -r a <{FLAGS[0]} && read -r b <{FLAGS[1]} && [ $a$b = 11 ]; }}
        until paused && kill -STOP {pids} && sleep 0.02 && paused; do kill -CONT {pids}; sleep 0.002; done
        {then}""")


@pytest.mark.slice
def test_unit_set_is_paused(install):
    lease = install(SHAPE).set_up()
    first = lease.first
    status = lease.status(first)
    ours = f"{status['pid']} {status['guardian_pid']}"

    def wait_pauses():
        before = lease.status(first)["sync"]["pauses"]["count"]
        wait_for("pauses", lambda: lease.status(first)["sync"]["pauses"]["count"] >= before + 3, 90)

    assert first.run(f"systemctl show -p ProtectSystem --value {lease.sidecar}").stdout.strip() == "full"
    wait_pauses()
    print(lease.status(first)["sync"]["pauses"])
    assert first.run(f"systemctl show -p FreezerState --value {UNITS[1]}").stdout.strip() == "running"

    # An operator's freeze outlasts the pause in which it came, and those that follow.
    hang_in_a_pause(first, ours, f"timeout 2 systemctl freeze {UNITS[1]}; kill -CONT {ours}")
    wait_pauses()
    for _ in range(5):
        assert first.run(f"cat {FLAGS[1]}").stdout == "1\n"
        time.sleep(0.1)
    first.run(f"systemctl thaw {UNITS[1]}")
    wait_pauses()
    assert lease.status(first)["epoch"] == status["epoch"]
    assert not any(snapshot["torn"] for snapshot in lease.snapshots(first))

    # The double fault: ExecStopPost= kills the paused units.
    writer = lease.main_pid(first)
    hang_in_a_pause(first, ours, f"rm /run/busy.db /run/busy.pair; kill -KILL {ours}")
    wait_for("the kill", lambda: first.run(f"kill -0 {writer}", check=False).returncode != 0, 10)

    def verdicts(machine):
        return machine.run("grep -hs found /run/busy.db /run/busy.pair", check=False).stdout.splitlines()

    wait_for("a start on sound files", lambda: ["found ok"] * 2 in map(verdicts, lease.machines), 60)


MANY_FILES = Shape(
    "many",
    ["many.service"],
    {
        "many.service": f"{AT_BOOT}[Service]\n"
        "ExecStart=/bin/sh -c 'while sleep 0.02; do echo >>/srv/many/busy; done'\n"
    },
    parts=(),
    options="--unit many.service",
    synced=("/srv/many",),
    prepare="mkdir -p /srv/many",
)


@pytest.mark.slice
def test_one_busy_file_among_many_is_stored(install):
    """The hosts have an overlay, so each read compares the bytes of all files."""
    lease = install(MANY_FILES).set_up()
    first = lease.first
    first.run(
        "cd /srv/many; for d in $(seq 75); do mkdir $d; for f in $(seq 100); do echo $d $f >$d/$f; done; done"
    )
    wait_for("all files", lambda: lease.status(first)["sync"]["files"] == 7501, 120)
    before, began = lease.status(first)["sync"], time.monotonic()
    wait_for("snapshots", lambda: lease.status(first)["sync"]["snapshot"] >= before["snapshot"] + 3, 45)
    print(time.monotonic() - began, before["pauses"], lease.status(first)["sync"]["pauses"])
    assert not any(snapshot["torn"] for snapshot in lease.snapshots(first)[-3:])
