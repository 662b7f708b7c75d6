"""enable must predict how this systemd treats the gate. Each test first probes that without galera-lease."""

import pytest
from shapes import WORK, Shape, timer
from steps import write

MARK, CLOSE_GATE = "/bin/touch /run/probe", "/bin/rm /run/gate"
START_PRE = f"ExecStartPre={MARK}\nExecStart=/bin/true"


def probe_runs(machine, settings):
    """Starts a unit with these settings. Returns whether its command MARK has run."""
    write(machine, "etc/systemd/system/probe.service", f"[Service]\nType=oneshot\n{settings}\n")
    return (
        machine.run(
            "touch /run/gate; systemctl daemon-reload; systemctl start probe; "
            "rm /etc/systemd/system/probe.service; systemctl daemon-reload; "
            "systemctl reset-failed probe; rm /run/probe",
            check=False,
        ).returncode
        == 0
    )


def service(name, settings):
    text = f"[Service]\n{settings}\nExecStartPre=/bin/true\nExecStart={WORK} {name}.main\n"
    return Shape(name, [f"{name}.service"], {f"{name}.service": text})


@pytest.mark.slice
def test_ungated_start_pre_is_a_risk(install):
    lease = install(service("ungated", ""))
    ungated = probe_runs(lease.first, f"LoadCredential=gate:/run/closed\n{START_PRE}")
    done = lease.enable("--dry-run", check=False)
    assert (done.returncode, "without reading the gate" in done.stderr) == (ungated, ungated), done.stderr
    lease.enable("--dry-run --accept-risk")


@pytest.mark.slice
@pytest.mark.parametrize("first, second", [("Pre", "Pre"), ("Pre", ""), ("", ""), ("", "Post")])
def test_command_that_runs_after_the_gate_has_closed_is_a_risk(install, first, second):
    """The first command closes the gate, as a fence would. Before 252, ExecStartPre= is a risk by itself."""

    def commands(one, two):
        main = "ExecStart=/bin/true\n" if second == "Pre" else ""
        return f"ExecStart{first}={one}\nExecStart{second}={two}\n{main}"

    shape = timer("twice")
    shape.files["twice.service"] = "[Service]\nType=oneshot\n" + commands("/bin/true", "/bin/true")
    lease = install(shape)
    ungated = probe_runs(lease.first, "LoadCredential=gate:/run/gate\n" + commands(CLOSE_GATE, MARK)) or (
        first == "Pre" and probe_runs(lease.first, f"LoadCredential=gate:/run/closed\n{START_PRE}")
    )
    done = lease.enable("--dry-run", check=False)
    assert (done.returncode, "without reading the gate" in done.stderr) == (ungated, ungated), done.stderr
    lease.enable("--dry-run --accept-risk")


@pytest.mark.slice
@pytest.mark.parametrize("sandbox", ["PrivateTmp=yes", "ProtectSystem=full", "ReadOnlyPaths=/usr"])
def test_unit_that_the_gate_would_break_is_refused(install, sandbox):
    lease = install(service("sandboxed", sandbox))
    broken = not probe_runs(lease.first, f"LoadCredential=gate:/etc/hostname\n{sandbox}\n{START_PRE}")
    done = lease.enable("--dry-run --accept-risk", check=False)
    assert (done.returncode, "could not start with our" in done.stderr) == (broken, broken), done.stderr
