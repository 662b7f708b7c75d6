"""What an operator learns of a daemon that crashes, starts slowly, or does not stop."""

import os
import signal
import time

import pytest

from members.member_steps import start_follower, start_leader
from members.scripted import START, add_scripted, is_alive, main_pid, start_by_hand, wait_identity
from members.sidecars import wait_for

pytestmark = pytest.mark.ci
CRASH = '(until rm "$pid.go" 2>&-; do sleep 0.1; done; {}; echo FATAL; exit 1) & echo $! >"$pid"'


def test_last_lines_of_a_crash_are_logged(group):
    member = add_scripted(group, 1, start=CRASH.format("seq 500000"))
    group.init().start()
    wait_for("its start", lambda: member.role() == "leader", 10)
    member.signal(signal.SIGSTOP)  # the output must not depend on it
    (member.home / "pid.go").touch()
    wait_for("the crash", lambda: not is_alive(main_pid(member)), 5)
    log = member.run / "controller.log"
    wait_for("its last line", lambda: log.read_text().endswith("\n500000\nFATAL\n"), 5)
    member.signal(signal.SIGCONT)
    assert log.stat().st_mode & 0o777 == 0o600 and log.stat().st_size <= 1 << 20
    wait_for("the log's name", lambda: str(log) in member.cli("check").stdout, 10)


@pytest.mark.slice
def test_stop_script_that_cannot_run_is_named_at_once(group):
    member = add_scripted(group, 1, stop="no-such-program")
    group.init()
    start_leader(member)
    assert member.terminate() == 0
    [forced] = [line for line in member.log_text().splitlines() if "event=forced-stop" in line]
    assert "demote_command exited with 127" in forced and "event=fence" not in member.log_text()


@pytest.mark.slice
def test_slow_start_is_listed_as_a_start(group):
    member = add_scripted(group, 1, start=f"sleep 40; {START}")
    group.init().start()
    wait_for("the start", lambda: "leads once its controller has started" in member.cli("list").stdout, 10)
    assert "leader is seen" not in member.cli("list").stdout


@pytest.mark.slice
def test_copy_that_keeps_the_lease_is_named_after_a_restart(group):
    first, second = (add_scripted(group, index) for index in (1, 2))
    group.init()
    start_leader(first)
    start_follower(second)
    wait_identity(second)
    first.home.chmod(0o777)
    first.pid_file.unlink()
    pid = start_by_hand(first, user="nobody")
    try:
        wait_for("a failed fence", lambda: "event=fence-unconfirmed" in first.log_text(), 20)
        first.kill()
        first.start()
        time.sleep(9)
        assert not second.starts() and f"process {pid} " in second.cli("list").stdout
    finally:
        os.kill(pid, signal.SIGKILL)
    group.wait_leader(15)
