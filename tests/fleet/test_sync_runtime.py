"""A synced RuntimeDirectory= moves like any other path (R18.1)."""

import pytest
from shapes import AT_BOOT, Shape
from steps import wait_for

pytestmark = pytest.mark.slice

# It fails if its socket is still there, and writes a line at each start and each stop.
PROGRAM = """#!/usr/bin/python3
import os, signal, socket
os.chdir(os.environ["RUNTIME_DIRECTORY"])
socket.socket(socket.AF_UNIX).bind("socket")
os.makedirs("state", exist_ok=True)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open("state/log", "a", buffering=1) as log:
    print("start", file=log)
    signal.sigwait([signal.SIGTERM])
    print("stop", file=log)
"""
DROP_IN = "/etc/systemd/system/{}.service.d/zz-galera-lease.conf"


def set_up(install, name, setting, synced):
    unit, program = f"{name}.service", f"/usr/local/sbin/{name}-daemon"
    text = f"{AT_BOOT}[Service]\n{setting}\nRuntimeDirectory={name}\nExecStart={program}\n"
    lease = install(Shape(name, [unit], {unit: text, program: PROGRAM}, parts=(), synced=(synced,)))
    lease.first.run(f"systemctl start {unit}")
    wait_log(lease, lease.first, "start")
    return lease.set_up()


def wait_log(lease, machine, words):
    def log():
        return machine.run(f"cat /run/{lease.name}/state/log", check=False).stdout.split()

    wait_for(words, lambda: log() == words.split(), 30)


@pytest.mark.parametrize(
    "name, setting, synced",
    [
        ("whole", "", "/run/whole"),
        ("below", "User=worker", "/var/run/below/state"),
        ("hidden", "DynamicUser=yes", "/run/hidden"),
    ],
)
def test_planned_moves_keep_every_line(install, name, setting, synced):
    lease = set_up(install, name, setting, synced)
    first, second, _ = lease.machines
    for count, (command, leader) in enumerate(
        [
            (f"switchover --to {second.name}", second),
            ("restart", second),
            (f"stop --reason test --lease {name} && galera-lease start", None),
            ("step-down", None),
            ("disable", None),
        ],
        start=1,
    ):
        lease.run(lease.wait_members(), command)
        wait_log(lease, leader or lease.wait_leader(), "start stop " * count + "start")
    assert "ALARM" not in lease.history(lease.wait_leader())


def test_failover_before_the_first_stop_and_a_boot(install):
    lease = set_up(install, "early", "DynamicUser=yes", "/run/early")
    first = lease.first
    first.power_off()
    try:
        wait_log(lease, lease.wait_leader(other_than=first), "start start")
    finally:
        lease.power_on(first)
    lease.wait_members()
    lease.move_to(first)
    wait_log(lease, first, "start start stop start")


def test_enable_mends_an_older_drop_in(install):
    lease = set_up(install, "older", "", "/run/older")
    first = lease.first
    first.run(f"sed -Ei '/outlast|Preserve|-type s/d' {DROP_IN.format('older')} && systemctl daemon-reload")
    said = lease.run(first, "check", check=False)
    assert said.returncode != 0 and "removes its synced RuntimeDirectory=" in said.stdout
    lease.run(first, "enable")
    assert "Nothing to change" in lease.run(first, "enable").stdout
    lease.run(first, "restart")
    wait_log(lease, first, "start stop start")


def test_enable_locks_no_running_unit_out(install):
    text = f"{AT_BOOT}[Service]\nDynamicUser=yes\nRuntimeDirectory=locked\nExecReload=/bin/true\n"
    files = {"locked.service": f"{text}ExecStart=/bin/sleep infinity\n"}
    lease = install(Shape("locked", list(files), files, parts=(), synced=("/run/locked",)))
    lease.first.run("systemctl start locked")
    said = lease.run(lease.first, f"enable --unit locked {lease.sync_options}", check=False)
    assert said.returncode == 1 and "would lock it out" in said.stderr
    lease.first.run("systemctl stop locked")
    lease.run(lease.first, f"enable --unit locked {lease.sync_options}")
    wait_for("its start", lambda: lease.first.run("ls -d /run/private/locked", check=False).stdout, 30)
