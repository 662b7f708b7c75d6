"""The manual's cron line on three hosts, with Debian's cron (R38.6, R38.10)."""

import json
import pathlib
import subprocess
import time

import activity
import pytest
from leases import SECOND
from steps import wait_for, write

pytestmark = pytest.mark.slice
WALLCLOCK = pathlib.Path(__file__).parents[1] / "lib/preload/wallclock.c"
OFFSETS_S, JOB_S, MINUTES = (0, 4, -7), 12, 20
LOG = "var/log/work/cron.main"


@pytest.fixture
def machines(fleet):
    """The user `worker` may use the lease `lines`, as run.md sets it up."""
    first, *others = fleet.machines
    said = first.run("umask 077; galera-lease enable --lease lines --for-commands worker").stdout
    for machine in others:
        for line in said.splitlines():
            if line.startswith(("    ssh ", "    scp ")):
                first.run(line.replace("HOST", machine.address))
    yield fleet.machines
    for machine in fleet.machines:
        machine.run("systemctl disable --now cron; pkill -u worker; rm -rf /etc/galera-lease/lines.*")
        machine.run("rm -rf /etc/cron.d/lines /etc/systemd/system/cron.service.d; systemctl daemon-reload")
    first.run("""mariadb -e "DROP USER IF EXISTS run_lines@'%', run_lines@localhost" """)


def as_worker(machine, text, **options):
    return machine.run(f"cd /root; runuser -u worker -- {text}", **options)


def test_one_enable_serves_a_user_and_nothing_else(machines):
    first, second, _ = machines
    for machine in machines:
        assert as_worker(machine, "galera-lease run --lease lines -- id -un").stdout == "worker\n"
        assert "Nothing to change" in machine.run("galera-lease enable --lease lines").stdout
        assert not machine.run("pgrep -u worker galera-lease", check=False).stdout
    assert as_worker(first, "cat /etc/galera-lease/password", check=False).returncode == 1
    login = "mariadb -u run_lines -p$(cat /etc/galera-lease/lines.run-password)"
    assert (
        "does not serve" in first.run(f"{login} -e \"CALL galera_lease.unhold('cmon')\"", check=False).stderr
    )
    leases = {one["lease"]: one for one in json.loads(second.run("galera-lease list --all --json").stdout)}
    assert leases["lines"]["jobs"][0]["outcome"] == "good" and not leases["lines"]["warnings"]
    second.run("galera-lease check --lease lines")
    for flags, said in (
        ("--for-commands nobdy", "no user nobdy"),
        ("--for-commands worker --unit x", "without a"),
    ):
        assert said in first.run(f"galera-lease enable --lease other {flags}", check=False).stderr
    second.run("galera-lease disable --lease lines")
    assert as_worker(second, "galera-lease run --lease lines -- true", check=False).returncode == 125


def install_line(machine, offset_s):
    """Machines share the kernel's clock, so a library shifts that of cron and galera-lease."""
    library = machine.root / "usr/local/lib/wallclock.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, WALLCLOCK], check=True)
    clock = "LD_PRELOAD=/usr/local/lib/wallclock.so", "WALLCLOCK_OFFSET=/etc/clock-offset"
    job = f"echo $CRON_MINUTE >>/var/tmp/minutes; exec work cron.main 0 {JOB_S}"
    run = f"galera-lease run --lease lines --once-per 1m -- sh -c '{job}'"
    line = f"* * * * * worker CRON_MINUTE=$(date +\\%H:\\%M) {run} 2>>/var/tmp/errors"
    write(machine, "etc/clock-offset", f"{offset_s}\n")
    write(
        machine, "etc/systemd/system/cron.service.d/clock.conf", f"[Service]\nEnvironment={' '.join(clock)}\n"
    )
    write(machine, "etc/cron.d/lines", "\n".join(["PATH=/usr/local/sbin:/usr/bin", *clock, line, ""]))
    write(machine, LOG, "", 0o666)
    machine.run("systemctl daemon-reload; systemctl enable cron; systemctl restart cron")


def wait_synced(machine):
    state = "mariadb -Ne \"SHOW STATUS LIKE 'wsrep_local_state_comment'\""
    wait_for("its node", lambda: "Synced" in machine.run(state, check=False).stdout, 120, 1)


def cut(machine):
    machine.set_link(False)
    time.sleep(25)
    machine.set_link(True)


def power_cut(machine):
    machine.power_off()
    time.sleep(5)
    machine.boot()
    machine.wait_up()


def kill_all(machine):
    machine.run("pkill -KILL -u worker -x galera-lease", check=False)


def freeze(machine):
    machine.run("pkill -STOP -u worker -x galera-lease; sleep 20; pkill -CONT -u worker", check=False)


def restart_node(machine):
    machine.run("systemctl restart mariadb")


def test_no_minute_runs_twice_and_no_runs_overlap(machines):
    """The host whose clock is ahead gets most runs. Each fault hits it in a run, and around a claim."""
    for machine, offset_s in zip(machines, OFFSETS_S):
        install_line(machine, offset_s)
    end = time.monotonic() + MINUTES * 60
    for after_s in 5, 1.05:  # cron starts its jobs one second into the minute
        for fault in cut, kill_all, freeze, restart_node, power_cut:
            start = time.time() + 15 + (after_s - OFFSETS_S[1] - time.time() - 15) % 60
            time.sleep(start - time.time())
            fault(machines[1])
            wait_synced(machines[1])
            time.sleep(
                max(0, start + 70 - time.time())
            )  # its next run first waits for what the fault has left
    time.sleep(max(0, end - time.monotonic()))
    files = [machine.root / "var/tmp/minutes" for machine in machines]
    minutes = [minute for file in files if file.exists() for minute in file.read_text().split()]
    runs = activity.spans(machines, "work/cron.main")
    for machine in machines:
        print(machine.name, machine.run("cat /var/tmp/errors").stdout)
    print(sorted(minutes), [(run.host, round((run.end - run.begin) / SECOND)) for run in runs])
    assert (
        len(minutes) == len(set(minutes)) >= MINUTES - 5
    )  # a host may be lost between its key and its start
    assert not activity.problems(machines, log="work/cron.main") and len({run.host for run in runs}) > 1
    cut_short = [run for run in runs[:-1] if run.end - run.begin < JOB_S / 2 * SECOND]
    assert len(cut_short) >= 2  # the faults have hit runs
