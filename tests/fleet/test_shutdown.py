"""An orderly shutdown of the leader's host is a planned handover (R9.12), and its boot records no fault."""

import os
import shutil
import time

import pytest

from leases import Lease, frozen_init
from machines import ADDRESS
from shapes import AT_BOOT, Shape
from steps import wait_for

pytestmark = pytest.mark.slice
REBOOTS = int(os.environ.get("REBOOT_ROUNDS", 2))
# saver NAME [SECONDS]: saves its state at its end, which takes that long, and shows what it has found.
SAVER = """#!/bin/sh
trap 'touch /var/tmp/$1.ends; sleep ${2:-0}; echo "saved by $(hostname)" >/var/lib/$1/state; exit 0' TERM
cp /var/lib/$1/state /run/$1.found
echo running >/var/lib/$1/state
echo $$ >/run/$1.pid
while :; do sleep 5 & wait; done
"""


def shape(name, options, files, units=(), prepare="true"):
    return Shape(
        name,
        list(units),
        {**files, f"/opt/{name}": SAVER},
        parts=(),
        options=f"{options} --sync /var/lib/{name}",
        prepare=f"mkdir -p /var/lib/{name} && echo new >/var/lib/{name}/state && {prepare}",
    )


def daemon(name, settings="", stop_s=0):
    unit = f"{AT_BOOT}[Service]\nExecStart=/opt/{name} {name} {stop_s}\n{settings}\n"
    return shape(name, f"--unit {name}", {f"{name}.service": unit}, [f"{name}.service"])


def forking(name):
    return daemon(
        name,
        f"Type=forking\nPIDFile=/run/{name}.pid\nExecStart=\nExecStart=/bin/sh -c '/opt/{name} {name} &'",
    )


def slow(name):
    return daemon(name, stop_s=4)


def with_timer(name):
    both = daemon(name)
    both.files[f"{name}-job.service"] = "[Service]\nType=oneshot\nExecStart=/bin/true\n"
    both.files[f"{name}-job.timer"] = "[Timer]\nOnCalendar=daily\n"
    both.units.append(f"{name}-job.timer")
    both.options += f" --unit {name}-job.timer"
    return both


def runtime_directory(name):
    unit = daemon(name, f"RuntimeDirectory={name}")
    unit.options += f" --sync /run/{name}"
    return unit


def command(name):
    return shape(name, f"--command '/opt/{name} {name}'", {})


def needs_a_service(name):
    """A command that ends by itself, before its sidecar gets a signal."""
    unit = (
        f"{AT_BOOT}[Unit]\nAfter=galera-lease@{name}.service\n[Service]\nRemainAfterExit=yes\n"
        f"ExecStart=/bin/true\nExecStop=-/usr/bin/pkill -F /run/{name}.pid\nExecStop=/bin/sleep 2\n"
    )
    files, units = {f"{name}-peer.service": unit}, [f"{name}-peer.service"]
    return shape(name, f"--command '/opt/{name} {name}'", files, units, f"systemctl enable --now {name}-peer")


def scripts(name):
    start, stop = f"/opt/{name} {name} >/dev/null 2>&1 &", f"pkill -F /run/{name}.pid"
    files = {f"/opt/{name}-start": f"#!/bin/sh\n{start}\n", f"/opt/{name}-stop": f"#!/bin/sh\n{stop}\n"}
    return shape(
        name, f"--promote /opt/{name}-start --demote /opt/{name}-stop --pid-file /run/{name}.pid", files
    )


def address_only(name):
    unit = f"{AT_BOOT}[Unit]\nAfter=galera-lease@{name}.service\n[Service]\nExecStart=/bin/sleep infinity\n"
    return Shape(
        name,
        [f"{name}.service"],
        {f"{name}.service": unit + "ExecStopPost=/bin/sleep 2\n"},
        parts=(),
        options=f"--track-unit {name} --floating-ip {ADDRESS}140/24",
        prepare=f"systemctl enable --now {name}",
    )


def enable(install, shapes):
    leases = [install(one, Lease) for one in shapes]
    for lease in leases:
        lease.enable()
        if "--sync" in lease.shape.options:
            key = f"etc/galera-lease/{lease.name}.key"
            lease.paths.add(key)
            shutil.copy(lease.first.root / key, lease.second.root / key)
        lease.join(stop_timeout=60)
    return leases


def query(machine, sql):
    return [row.split("\t") for row in machine.run(f'mariadb -BNe "{sql}" galera_lease').stdout.splitlines()]


def assert_reboot_hands_over(hosts, leases, shut_down=lambda machine: machine.shut_down()):
    old, new = leases[0].wait_settled()
    names = ", ".join(f"'{lease.name}'" for lease in leases)
    for lease in leases:
        assert lease.wait_settled() == (old, new)
    uptime = "SHOW STATUS LIKE 'Uptime'"  # on a younger server, a member first watches a free lease (R4.3)
    wait_for("a ttl after the server's start", lambda: int(query(new, uptime)[0][1]) > 12, 30)
    epochs = {lease.name: lease.status(old)["epoch"] for lease in leases}
    since = query(new, "SELECT UTC_TIMESTAMP(3)")[0][0]
    shut_down(old)
    old.boot()
    old.wait_up()
    hosts.wait_database()
    for lease in leases:
        assert lease.wait_settled() == (new, old)
    recent = f"lease IN ({names}) AND at > '{since}'"
    faults = "'crashed', 'unstopped', 'fence', 'fenced', 'forced-stop', 'start-failed', 'lost'"
    assert query(new, f"SELECT * FROM history WHERE {recent} AND what IN ({faults})") == []
    assert query(new, f"SELECT * FROM alarms WHERE {recent}") == []
    moves = query(new, f"SELECT lease, epoch, cause, files, downtime_s FROM handovers WHERE {recent}")
    expected = []
    for lease in leases:
        syncs = "--sync" in lease.shape.options
        files = "complete" if syncs else "NULL"
        expected.append([lease.name, str(epochs[lease.name] + 1), "shutdown", files])
        if syncs:
            assert new.run(f"cat /run/{lease.name}.found").stdout == f"saved by {old.name}\n", lease.name
    assert sorted(move[:-1] for move in moves) == sorted(expected)
    return max(float(move[-1]) for move in moves)


def test_handover_is_planned_while_systemd_is_slow(hosts, install):
    """systemd does not answer when the daemon ends."""

    def shut_down(machine):
        machine.run("rm -f /var/tmp/late.ends; systemctl reboot", check=False)
        wait_for("the daemon's stop", (machine.root / "var/tmp/late.ends").exists, 60, 0.01)
        with frozen_init(machine):
            time.sleep(3)
        machine.nspawn.wait(120)

    assert_reboot_hands_over(hosts, enable(install, [daemon("late", stop_s=1)]), shut_down)


def test_each_reboot_hands_over_three_daemons(hosts, install):
    leases = enable(install, [daemon("plain"), forking("forks"), slow("slow")])
    for _ in range(REBOOTS):
        assert assert_reboot_hands_over(hosts, leases) < 5  # seconds without a controller


def test_reboot_hands_over_25_leases_of_each_kind(hosts, install):
    kinds = [forking, slow, with_timer, runtime_directory, command, needs_a_service, scripts, address_only]
    kinds += [daemon] * (25 - len(kinds))
    leases = enable(install, [kind(f"many{n}") for n, kind in enumerate(kinds)])
    for _ in range(2):
        print(f"the longest downtime was {assert_reboot_hands_over(hosts, leases)} s")
