"""As tests/system/test_failed_reads.py, for what enable, disable and check read only under systemd."""

import shlex
import shutil

import pytest
import shapes
from conftest import BUILD
from faults.failing_reads import Result, sweep_files, sweep_statements

LIBRARY, LOG = "usr/local/lib/libfailing_reads.so", "var/log/reads"


def sweep(lease, machine, command, words, statements=True):
    shutil.copy(BUILD / "tests/lib/libfailing_reads.so", machine.root / LIBRARY)

    def run(**failing):
        variables = {"LD_PRELOAD": f"/{LIBRARY}", "READS_LOG": f"/{LOG}"} | failing
        settings = shlex.join(f"{k}={v}" for k, v in variables.items())
        done = machine.run(f"env {settings} galera-lease {command} --lease {lease.name}", check=False)
        output = done.stdout + done.stderr
        return Result(done.returncode, output, (machine.root / LOG).read_bytes(), words in output)

    normal = run()
    assert words in normal.output, normal.output
    faults = sweep_files(run, normal)
    if statements:
        faults += sweep_statements(run, normal, turns=1, rotate=True)
    return [f"{command} on {machine.name} {fault}" for fault in faults]


@pytest.mark.slice
def test_failed_read_changes_no_plan(install):
    lease = install(shapes.with_floating_ips("unread", 117))
    lease.adopt()
    leader, follower = lease.wait_settled()
    faults = sweep(lease, leader, "check", "LEASE", statements=False)
    faults += sweep(lease, leader, "enable --dry-run", "Nothing to change", statements=False)
    faults += sweep(lease, leader, "disable --dry-run", "write /etc/systemd")
    lease.run(follower, "disable")
    faults += sweep(lease, follower, "enable --dry-run", "systemctl enable")
    faults += sweep(lease, leader, "disable --dry-run", "retire the lease")
    if faults:
        pytest.fail("\n".join(faults), pytrace=False)
