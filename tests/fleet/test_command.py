"""A controller that is a command, not a unit."""

from leases import now
from shapes import WORK, Shape
from steps import wait_for

PROGRAM = "/usr/local/sbin/scheduler"


def test_command_is_handed_over_fenced_and_disabled(install):
    """enable cannot adopt it, and refuses while it runs. Then it is handed over, fenced and disabled."""
    script = f"#!/bin/sh\n{WORK} command.child &\n{WORK} command.main\n"
    lease = install(Shape("command", [], {PROGRAM: script}, ("main", "child"), f"--command '{PROGRAM} -f'"))
    first, second = lease.machines
    first.run(f"systemd-run --service-type=exec --unit by-hand {PROGRAM}")
    refused = lease.enable(check=False)
    first.run("systemctl stop by-hand")
    assert refused.returncode == 1 and f"{PROGRAM} runs already" in refused.stderr
    lease.enable()
    lease.wait_work(first)
    lease.join()
    lease.move_to(second)
    lease.wait_work(second)
    killed = now()
    second.run(f"systemctl kill --kill-who=main --signal KILL {lease.sidecar}")
    wait_for("the next start", lambda: any(lease.has_worked(m, killed, killed) for m in lease.machines), 60)
    epochs = [span.epoch for machine in lease.machines for span in lease.spans(machine, "main")]
    assert len(epochs) == len(set(epochs))
    for machine in lease.machines:
        lease.run(machine, "disable")
        assert machine.run("pgrep -f 'work [c]ommand'", check=False).stdout == ""
