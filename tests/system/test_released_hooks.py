"""hooks/process and the sidecar come from different versions: after an installation, or as a copy."""

import os
import shutil
import signal
import subprocess

import pytest

from members import released
from members.mixed_versions import PREFIX, install_release, installed, use_release
from members.sidecars import BINARY, wait_for
from observers.observer import spans, wait_stopped, wait_watched

pytestmark = pytest.mark.ci


def wait_start(group, count):
    wait_for(f"start {count}", lambda: len(spans(group)) == count, 30)
    group.wait_leader(10)
    wait_watched(group)


def add_released(group, **options):
    """With a copy of its programs, and its schema."""
    member = group.add(1, restarts=3, ttl="10s", **options)
    use_release(member)
    install_release(member)
    libexec = shutil.copytree(released.tree() / PREFIX, member.dir / "libexec")
    member.options["libexec_dir"] = str(libexec)
    member.hook = dict.fromkeys(member.hook, str(libexec / "hooks/process"))
    return member


def install(member, *names):
    """Replaces the files one by one, as a package does."""
    new = installed(member.dir / "root") / PREFIX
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


@pytest.mark.parametrize("cgroup", ["auto", "off"])
def test_old_sidecar_works_with_new_hook(group, cgroup):
    member = add_released(group, cgroup=cgroup)
    group.init().start()
    wait_start(group, 1)
    install(member)
    stop_restart_and_fence(group, member)


def test_new_sidecar_works_with_old_hook(group):
    member = group.add(1, restarts=3)
    copy = member.dir / "process"
    copy.write_text((released.tree() / PREFIX / "hooks/process").read_text())
    copy.chmod(0o755)
    member.hook = dict.fromkeys(member.hook, str(copy))
    group.init().start()
    wait_start(group, 1)
    stop_restart_and_fence(group, member)


def test_new_sidecar_resumes_controller_of_old_version(group):
    member = add_released(group, cgroup="off")
    group.init().start()
    wait_start(group, 1)
    install(member, "galera-lease-launch", "galera-lease-guardian")
    kill_sidecar_and_guardian(member)
    member.binary = BINARY
    member.start()
    group.wait_leader(10)
    assert member.status()["epoch"] == 1 and len(group.observer.watched) == 1
    stop_restart_and_fence(group, member)
