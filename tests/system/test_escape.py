"""Controllers that escape their session, process group, cgroup, user or environment. However the leader
changes, the old controller is dead before the next one acts, and no process is left."""

import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from members.sidecars import LIBEXEC, TICKER, boottime_ns, wait_for
from observers.observer import spans, wait_stopped, wait_watched

TTL = 6.0
USER = "games"  # Debian has it, and nothing runs as it


def cgroup_mount_point():
    """Where cgroup v2 is mounted. Some hosts have it beside v1."""
    for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines():
        if " - cgroup2 " in line:
            return pathlib.Path(line.split()[4])
    raise AssertionError("no cgroup v2 on this machine")


def without_environment(ticker, ticks, *options):
    """The ticker command, with only the epoch in its environment. Its file is opened beforehand, because
    other users cannot reach the path. The name at the end lets the cleanup find the process."""
    return " ".join(
        ["env -i GALERA_LEASE_EPOCH=$GALERA_LEASE_EPOCH", str(ticker), "/dev/fd/3", *options, str(ticks)]
    )


def as_user(command):
    return f'su -s /bin/sh - {USER} -c "exec {command}"'


# What the controller's command does, as a shell script.
ESCAPE_SCRIPTS = {
    "su": lambda ticker, ticks, cgroup: f"exec {as_user(without_environment(ticker, ticks))}",
    "daemon": lambda ticker, ticks, cgroup: f"exec {without_environment(ticker, ticks, '--daemonize')}",
    "login": lambda ticker, ticks, cgroup: (
        f"echo 0 >{cgroup}/cgroup.procs; exec {as_user(without_environment(ticker, ticks))}"
    ),
    "all": lambda ticker, ticks, cgroup: (
        f"echo 0 >{cgroup}/cgroup.procs; {as_user(without_environment(ticker, ticks, '--daemonize'))} &"
    ),
}


@pytest.fixture
def session_cgroup(lab):
    """A cgroup like the one that logind creates for each login."""
    directory = cgroup_mount_point() / f"galera-lease-test-{lab.tag}.scope"
    directory.mkdir(exist_ok=True)
    yield directory
    wait_for("an empty session", lambda: "populated 0" in (directory / "cgroup.events").read_text(), 10)
    directory.rmdir()


@pytest.fixture(scope="module")
def ticker():
    """A copy of the ticker that every user may execute."""
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory).chmod(0o755)
        yield shutil.copy(TICKER, directory)


def use_escaping_controller(member, ticker, escape, cgroup):
    member.ticks.touch()
    member.ticks.chmod(0o666)
    script = member.dir / "controller"
    script.write_text(
        f"#!/bin/sh\nexec 3>>{member.ticks}\n{ESCAPE_SCRIPTS[escape](ticker, member.ticks, cgroup)}\n"
    )
    script.chmod(0o755)
    member.command = str(script)


def kill_sidecar(group, leader):
    leader.kill()
    wait_stopped(group, 2)


def cut_off(group, leader):
    leader.node.cut()
    wait_stopped(group, TTL + 1)


def step_down(group, leader):
    done = leader.cli("step-down", "--reason", "any other may lead", timeout=40)
    assert done.returncode == 0, done.stderr


FAULTS = {"killed": kill_sidecar, "cut_off": cut_off, "step_down": step_down}


def run_failover(group, ticker, escape, cgroup, fault, options):
    for index in (1, 2):
        use_escaping_controller(group.add(index, **options), ticker, escape, cgroup)
    group.init().start()
    leader = group.wait_leader(10)
    wait_for("its controller", lambda: spans(group), 5)
    wait_watched(group)
    FAULTS[fault](group, leader)
    group.wait_leader(20, other_than=leader)
    wait_for("the next controller", lambda: len(spans(group)) == 2, 10)
    # The fixture checks that the controllers did not overlap, and that no process is left.


@pytest.mark.ci
@pytest.mark.parametrize("fault", FAULTS)
def test_fully_detached_controller_is_stopped(session_cgroup, group, ticker, fault):
    """It runs in the background, in another session and cgroup, as another user, with a cleared environment,
    and it ignores SIGTERM."""
    run_failover(group, ticker, "all", session_cgroup, fault, {})


@pytest.mark.slice
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("escape", ["su", "daemon", "login"])
def test_detached_controller_is_stopped_without_cgroups(session_cgroup, group, ticker, escape, fault):
    """The sidecar cannot create cgroups, as with cgroup v1 or in an unprivileged container."""
    run_failover(group, ticker, escape, session_cgroup, fault, {"cgroup": "off"})


@pytest.mark.ci
def test_controller_ends_when_supervisor_is_killed(session_cgroup, group, ticker):
    """Killing the supervisor or the standby ends the controller, and nothing else."""
    m = group.add(1, restarts=2)
    use_escaping_controller(m, ticker, "all", session_cgroup)
    group.init().start()
    group.wait_leader(10)
    # The record's fields with the pids of the supervisor and the standby.
    for field, epoch in ((2, 1), (4, 2)):
        wait_for("a controller", lambda e=epoch: len(spans(group)) == e, 10)
        wait_watched(group)
        record = (m.run / "controller.0").read_text().split()
        subprocess.run(["kill", "-9", record[field]], check=True)
        wait_stopped(group, 2)
    wait_for("the third", lambda: len(spans(group)) == 3, 10)
    assert m.role() == "leader"


def test_controller_death_is_noticed_at_once(group):
    """The sidecar does not wait for the next routine check."""
    m = group.add(1, restarts=1, check_interval="60s", ttl="20s")
    group.init().start()
    group.wait_leader(10)
    ((_, pid, _, _, _),) = wait_for("its controller", lambda: spans(group), 5)
    wait_watched(group)
    killed = boottime_ns()
    subprocess.run(["kill", "-9", str(pid)], check=True)
    second = wait_for("the next start", lambda: spans(group)[1:], 5)[0]
    assert (second[3] - killed) / 1e9 < 2, m.log_text()
    assert m.role() in ("leader", "promoting")


def test_output_is_logged_after_hook_exits(group):
    """The simplest hook is `controller &`. That controller keeps printing after the hook ends. It must
    survive, and its output must reach the log."""
    m = group.add(1)
    hook = m.dir / "promote"
    hook.write_text(f"#!/bin/sh\n(while sleep 0.05; do echo alive; done) &\nexec {m.hook['promote']}\n")
    hook.chmod(0o755)
    m.hook["promote"] = str(hook)
    group.init().start()
    group.wait_leader(10)
    log = m.run / "controller.log"
    wait_for("its output", lambda: log.exists() and log.read_text().count("alive") >= 20, 10)
    assert m.role() == "leader"
    assert m.terminate() == 0


def test_process_unknown_to_hooks_is_killed(group):
    """The hooks know only one of two processes. The other must also be dead before the lease is released."""
    for index in (1, 2):
        m = group.add(index)
        script = m.dir / "hook"
        script.write_text(f"""#!/bin/sh
cd {m.dir} || exit 1
known() {{ read -r pid <known && [ -e /proc/"$pid" ]; }} 2>/dev/null
case $GALERA_LEASE_HOOK in
promote) {TICKER} {m.ticks} & sleep 600 & echo $! >known ;;
check) known || exit 3 ;;
*) ! known || kill "$pid" ;;
esac
""")
        script.chmod(0o755)
        m.hook = dict.fromkeys(m.hook, str(script))
    group.init().start()
    leader = group.wait_leader(10)
    wait_watched(group)
    step_down(group, leader)
    assert "hook-output" not in leader.log_text()
    wait_for("the next controller", lambda: len(spans(group)) == 2, 10)


@pytest.mark.slice
def test_controller_is_stopped_at_process_limit(group, lab):
    """The controller has used up the process limit, and the host is cut off. No hook can start, but the
    controller is still stopped in time."""
    uid = 54321
    m, other = group.add(1, cgroup="off", password_file=str(group.dir / "m1-password")), group.add(2)
    shutil.copy(group.dir / "password", group.dir / "m1-password")
    group.init()
    fork_script = m.dir / "fork-script"
    # A shell exits when it cannot fork. The main process must live on, or the sidecar stops the controller.
    fork_script.write_text(f"#!/bin/sh\n(while sleep 600 & do :; done) &\nexec {TICKER} {m.ticks}\n")
    fork_script.chmod(0o755)
    m.command = str(fork_script)
    m.run.mkdir()
    m.write_config()
    m.give_files_to(f"{uid}:{uid}", group.dir / "m1-password")
    wrapper = group.dir / "limited"
    wrapper.write_text(
        f"#!/bin/sh\nexec setpriv --reuid {uid} --regid {uid} --clear-groups prlimit "
        f'--nproc=40:40 {m.binary} "$@"\n'
    )
    wrapper.chmod(0o755)
    m.binary = wrapper
    m.start()
    group.wait_leader(20)
    wait_for("its controller", lambda: spans(group), 10)
    wait_watched(group)
    m.binary = LIBEXEC.parents[1] / "cli/galera-lease"
    log = m.run / "controller.log"
    wait_for("nothing can be forked", lambda: log.exists() and "cannot fork" in log.read_text().lower(), 10)
    other.start()
    other.wait_joined()
    m.node.cut()
    wait_stopped(group, TTL + 1)
    wait_for("the next controller", lambda: len(spans(group)) == 2, 20)
    m.signal(signal.SIGTERM)
