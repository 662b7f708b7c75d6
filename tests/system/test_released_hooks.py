"""hooks/process and the sidecar come from different versions: after an installation, or as a copy."""

import os
import shutil
import signal
import subprocess

import pytest

from database.lease_forms import use_form_of
from members import released
from members.sidecars import BINARY, BUILD, LIBEXEC, TICKER, wait_for
from observers.observer import spans, wait_stopped, wait_watched

PREFIX = "usr/local/libexec/galera-lease"
pytestmark = pytest.mark.ci
each_release = released.each(released.ALL)


def wait_start(group, count):
    wait_for(f"start {count}", lambda: len(spans(group)) == count, 30)
    group.wait_leader(10)
    wait_watched(group)


def add_released(group, release, **options):
    use_form_of(group, release)
    member = group.add(1, restarts=3, ttl="10s", **options)
    del member.options["stop_timeout"]  # the first release does not know it
    libexec = shutil.copytree(release.tree() / PREFIX, member.dir / "libexec")
    member.options["libexec_dir"] = str(libexec)
    member.hook = dict.fromkeys(member.hook, str(libexec / "hooks/process"))
    member.binary = release.tree() / "usr/local/bin/galera-lease"
    member.trace = None  # only the build that wrote a trace can replay it
    member.ignore_stalls = True  # its stall times are not this build's
    return member


def install(member, *names):
    """Replaces the files one by one, as a package does."""
    new = released.installed(BUILD, member.dir / "root") / PREFIX
    for name in ("galera-lease-process", "hooks/process", *names):
        (new / name).rename(member.dir / "libexec" / name)


def kill_sidecar_and_guardian(member):
    guardian = member.guardian()
    os.kill(guardian, signal.SIGSTOP)
    member.kill()
    os.kill(guardian, signal.SIGKILL)
    subprocess.run(["flock", "-w", "10", member.state / "lock", "true"], check=True)


def stop_restart_and_fence(group, member):
    assert member.terminate() == 0
    wait_stopped(group, 2)
    member.start()
    wait_start(group, 2)
    os.kill(spans(group)[-1][1], signal.SIGKILL)
    wait_start(group, 3)
    assert "event=fence" not in member.log_text()
    member.kill()
    wait_stopped(group, 2)
    wait_for("the fence", lambda: "event=stopped" in member.log_text().partition("event=fence")[2], 5)


@each_release
@pytest.mark.parametrize("cgroup", ["auto", "off"])
def test_old_sidecar_works_with_new_hook(group, release, cgroup):
    member = add_released(group, release, cgroup=cgroup)
    group.init().start()
    wait_start(group, 1)
    install(member)
    stop_restart_and_fence(group, member)


@each_release
def test_new_sidecar_works_with_old_hook(group, release):
    member = group.add(1, restarts=3)
    copy = member.dir / "process"
    copy.write_text((release.tree() / PREFIX / "hooks/process").read_text())
    copy.chmod(0o755)
    member.hook = dict.fromkeys(member.hook, str(copy))
    group.init().start()
    wait_start(group, 1)
    stop_restart_and_fence(group, member)


@released.each(in_ci=(released.FIRST, released.LATEST))
def test_new_sidecar_resumes_controller_of_old_version(group, release):
    member = add_released(group, release, cgroup="off")
    group.init().start()
    wait_start(group, 1)
    install(member, "galera-lease-launch", "galera-lease-guardian")
    kill_sidecar_and_guardian(member)
    member.binary = BINARY
    member.start()
    group.wait_leader(10)
    assert member.status()["epoch"] == 1 and len(group.observer.watched) == 1
    stop_restart_and_fence(group, member)


@pytest.mark.slice
def test_orphan_mode_kills_old_versions_controller_by_session(group):
    """No record names its cgroup, so the stop is not proved."""
    member = add_released(group, released.SECOND, cgroup="off")
    member.command = f"env -i GALERA_LEASE_EPOCH=1 {TICKER} {member.ticks}"
    group.init().start()
    wait_start(group, 1)
    kill_sidecar_and_guardian(member)
    supervisor, standby = map(int, (member.run / "controller.0").read_text().split()[2:5:2])
    for pid, number in ((standby, signal.SIGSTOP), (supervisor, signal.SIGKILL), (standby, signal.SIGKILL)):
        os.kill(pid, number)
    orphan = [LIBEXEC / "galera-lease-guardian", "--orphan", group.lease, member.run, member.state]
    assert subprocess.run(orphan, check=False).returncode == 1
    wait_stopped(group, 2)
