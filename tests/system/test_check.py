"""galera-lease check on a healthy lease, and on faults of a host: its configuration, hooks, sidecar, unit
and HTTP port. See also test_check_database.py."""

import json
import os
import pathlib
import re
import subprocess

import pytest

from members.check_report import FAIL, OK, UNKNOWN, WARN, CheckReport, settled_report, use_sockets
from members.member_steps import hook_script
from members.sidecars import wait_for


def test_check_passes_on_healthy_lease(healthy_group):
    leader = healthy_group.leader()
    follower, other = (m for m in healthy_group.members if m is not leader)
    for member, what in ((leader, "the controller runs"), (follower, "nothing runs")):
        report = settled_report(member, "--hooks")
        assert (report.code, report.problems()) == (OK, []), report.text
        assert report.has_finding("OK", "times", "ttl 6s tolerates a silence of 2940ms")
        assert report.has_finding("OK", "hooks", f"the check hook says that {what}")
    done = other.cli("check")
    lines = done.stdout.splitlines()
    assert done.returncode == OK
    assert lines[0].startswith(f"LEASE OK - {healthy_group.lease}: 0 failed, 0 warning(s), ")
    assert re.search(r", \d+ passed, 0 skipped$", lines[0])
    harmless = "OK    ", "SKIP  ", "NOTE  members", "      do: "
    assert all(line.startswith(harmless) for line in lines[1:]), done.stdout


@pytest.mark.slice
def test_check_reports_wrong_check_hook_result(healthy_group):
    leader = healthy_group.leader()
    follower = next(m for m in healthy_group.members if m is not leader)
    for member, script, text in (
        (follower, "exit 0", "the controller runs, but this member is follower"),
        (leader, "exit 3", "nothing runs, but this member leads"),
        (leader, "echo odd; exit 9", "odd"),
        (follower, "sleep 60", "no answer within check_budget"),
    ):
        # this changes only what check reads; the sidecar does not reload
        member.hook["check"] = hook_script(member, "hook", script + "\n")
        member.write_config()
        use_sockets(member)
        report = CheckReport(member, "--hooks")
        assert report.code == FAIL and report.has_finding("FAIL", "hooks", text), report.text
    assert CheckReport(follower).code != FAIL  # the hook runs only on request


def test_check_reports_hook_config_errors(group):
    """check shows the errors that the hook finds in its configuration file, before the host has to lead."""
    member = group.add(1)
    group.init()
    use_sockets(member)
    conf = member.state / "process.conf"
    assert CheckReport(member).has_finding("OK", "config", "no mistakes") and not CheckReport(
        member
    ).has_finding("FAIL", "hooks", "")
    conf.write_text("COMAND=/usr/sbin/cmon\n")
    assert CheckReport(member).has_finding(
        "FAIL",
        "hooks",
        f"{conf} does not set COMMAND, although line 1 seems to try",
        fix="does not start on this host",
    )
    conf.unlink()
    assert CheckReport(member).has_finding(
        "FAIL", "hooks", f"{conf} cannot be read: No such file", fix="write that file"
    )


@pytest.mark.slice
def test_check_shows_output_of_exited_controller(group):
    """The controller exits at once on every host. check shows its output, even if LOG names another file."""
    member = group.add(1, restarts=0)
    member.command = "sh -c 'echo no licence; exit 1'"
    group.init()
    for log in member.run / "controller.log", member.dir / "cmon.log":
        member.start()
        wait_for(
            "its output",
            lambda log=log: CheckReport(member).has_finding(
                "WARN", "members", "controller: no licence", fix=f"read {log}"
            ),
            30,
        )
        member.terminate()
        member.command += f'"\nLOG="{member.dir}/cmon.log'


@pytest.mark.slice
def test_check_reports_hung_or_missing_sidecar(healthy_group):
    member = next(m for m in healthy_group.members if m is not healthy_group.leader())
    member.signal(19)  # SIGSTOP
    wait_for(
        "check to notice",
        lambda: CheckReport(member).has_finding("FAIL", "sidecar", "it hangs, is stopped"),
        10,
    )
    member.signal(18)
    member.terminate()
    report = CheckReport(member)
    assert report.code == WARN and report.has_finding("WARN", "sidecar", "no sidecar of lease")


@pytest.mark.slice
def test_check_reports_duplicate_member_name(healthy_group):
    first, other = healthy_group.members[:2]
    first.options["member"] = other.name
    use_sockets(first)
    report = CheckReport(first)
    assert report.has_finding("FAIL", "members", "uses this member's name", where=other.name)


@pytest.mark.ci
def test_check_reports_unit_that_starts_at_boot(group):
    """The test only writes unit files. It does not reload systemd, and the unit would do nothing."""
    name = f"galera-lease-test-{os.getpid()}.service"
    directory = pathlib.Path("/etc/systemd/system")
    unit, boot_link = directory / name, directory / "multi-user.target.wants" / name
    member = group.add(1, controller_unit=name)
    group.init()
    use_sockets(member)
    assert CheckReport(member).has_finding("WARN", "unit", "there is no such unit", where=name)
    boot_link.parent.mkdir(parents=True, exist_ok=True)
    try:
        unit.write_text("[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n")
        assert CheckReport(member).has_finding("OK", "unit", "is disabled", where=name)
        boot_link.symlink_to(unit)
        report = CheckReport(member)
        assert report.code == FAIL and report.has_finding(
            "FAIL", "unit", "it starts at boot", fix=f"systemctl disable {name}"
        )
    finally:
        boot_link.unlink(missing_ok=True)
        unit.unlink(missing_ok=True)


def test_check_reports_config_errors(group):
    member = group.add(1, ttl="6")
    member.write_config()
    report = CheckReport(member)
    assert report.code == FAIL and report.has_finding("FAIL", "config", 'ttl: "6" is not a duration')
    for args in (("--config", str(group.dir / "none")), ("--timeout", "1"), ("--nonsense",)):
        assert member.cli("check", *args).returncode == UNKNOWN


@pytest.mark.slice
def test_check_reports_blocked_http_port(group):
    """Two members serve HTTP to other hosts. The packets of one member are dropped, as by a firewall."""
    for index in (1, 2):
        member = group.add(index, http_listen=f"0.0.0.0:{8000 + index}")
        use_sockets(member)
    group.init().start()
    group.wait_leader(10)
    first, other = group.members
    where = other.node.inside()

    def http_findings():
        # The endpoints are sockets. check probes the port from the first host's network.
        done = first.cli("check", "--json", timeout=15, inside=True)
        return [f for f in json.loads(done.stdout)["findings"] if f["topic"] == "http"]

    wait_for(
        "both ports",
        lambda: (
            len(
                other.node.query(
                    "SELECT 1 FROM galera_lease.member WHERE lease = %s AND http_port > 0", (group.lease,)
                )
            )
            == 2
        ),
        10,
    )
    assert http_findings() == []
    subprocess.run(
        [
            *where,
            "nft",
            "add table inet no_http; "
            "add chain inet no_http incoming { type filter hook input priority 0; }; "
            "add rule inet no_http incoming tcp dport 8002 drop",
        ],
        check=True,
    )
    try:
        (finding,) = http_findings()
    finally:
        subprocess.run([*where, "nft", "delete table inet no_http"], check=True)
    assert (
        finding["where"] == other.name and f"{other.node.address}:8002 cannot be reached" in finding["text"]
    )
