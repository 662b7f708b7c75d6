"""enable must predict how this systemd treats the gate. Each test first probes that without galera-lease."""

import pytest
from shapes import WORK, Shape
from steps import write


def start_pre_runs(machine, settings):
    """Starts a unit with these settings. Returns whether its ExecStartPre= has run."""
    write(
        machine,
        "etc/systemd/system/probe.service",
        f"[Service]\nType=oneshot\n{settings}\nExecStartPre=/bin/touch /run/probe\nExecStart=/bin/true\n",
    )
    return (
        machine.run(
            "systemctl daemon-reload; systemctl start probe; "
            "rm /etc/systemd/system/probe.service; systemctl daemon-reload; "
            "systemctl reset-failed probe; rm /run/probe",
            check=False,
        ).returncode
        == 0
    )


def service(name, settings):
    text = f"[Service]\n{settings}\nExecStartPre=/bin/true\nExecStart={WORK} {name}.main\n"
    return Shape(name, [f"{name}.service"], {f"{name}.service": text})


@pytest.mark.full
def test_ungated_start_pre_is_a_risk(install):
    lease = install(service("ungated", ""))
    ungated = start_pre_runs(lease.first, "LoadCredential=gate:/run/closed")
    done = lease.enable("--dry-run", check=False)
    assert (done.returncode, "without reading the gate" in done.stderr) == (ungated, ungated), done.stderr
    lease.enable("--dry-run --accept-risk")


@pytest.mark.full
@pytest.mark.parametrize("sandbox", ["PrivateTmp=yes", "ProtectSystem=full", "ReadOnlyPaths=/usr"])
def test_unit_that_the_gate_would_break_is_refused(install, sandbox):
    lease = install(service("sandboxed", sandbox))
    broken = not start_pre_runs(lease.first, f"LoadCredential=gate:/etc/hostname\n{sandbox}")
    done = lease.enable("--dry-run --accept-risk", check=False)
    assert (done.returncode, "could not start with our" in done.stderr) == (broken, broken), done.stderr
