"""A controller with a start script, a stop script and a pid file, without systemd (R32)."""

import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import time

import pytest

from members.check_report import CheckReport
from members.member_steps import hook_script, published_priority, reload, start_follower, start_leader
from members.scripted import START, STOP, USER, add_scripted, is_alive, main_pid, start_by_hand, wait_identity
from members.sidecars import TICKER, boottime_ns, wait_for
from members.synced import switch_to
from observers.observer import spans

IGNORES_SIGTERM = "--ends-after 600000"
SLEEPS = '"$daemon" 600 & echo $! >"$pid"'  # the observer sees neither this daemon nor its copies
START_CAUSE = (
    "SELECT start_cause FROM galera_lease.member_detail WHERE lease = %s AND start_result = 'failed'"
)


def start_pair(group, **options):
    first, second = (add_scripted(group, index, **options) for index in (1, 2))
    (second.home / "appd").unlink()
    (second.home / "appd").symlink_to(first.home / "appd")  # real hosts have it at the same path
    group.init()
    start_leader(first)
    start_follower(second)
    return first, second


def rogue_alarms(member):
    sql = "SELECT reason FROM galera_lease.event WHERE lease = %s AND what = 'rogue' AND alarm"
    return [reason for (reason,) in member.node.causal(sql, (member.group.lease,))]


def wait_reason(member, text):
    wait_for(text, lambda: text in published_priority(member)[1], 15)


def wait_start_failure(member):
    wait_for("the end of the start", lambda: "event=crashed" in member.log_text(), 15)
    wait_for("the release", lambda: member.role() == "follower", 15)
    assert member.terminate() == 0
    return member.node.causal(START_CAUSE, (member.group.lease,))[0][0]


@pytest.fixture
def bystander():
    process = subprocess.Popen(["sleep", "600"], user=USER)
    yield process
    process.kill()
    process.wait()


def test_scripts_restart_hand_over_and_fence(group):
    first, second = start_pair(group, daemon_options="--ends-after 700", restarts=1)
    process = pathlib.Path(f"/proc/{main_pid(first)}")
    assert process.stat().st_uid == pwd.getpwnam(USER).pw_uid
    assert f"HOME={pwd.getpwnam(USER).pw_dir}" in (process / "environ").read_text().split("\0")

    os.kill(main_pid(first), signal.SIGKILL)
    wait_for("a start beside the stale pid file", lambda: len(first.starts()) == 2, 10)
    assert 'exit="killed by signal 9"' in first.log_text()

    group.wait_leader()
    asked = boottime_ns()
    switch_to(second)
    assert first.starts()[-1][3] - asked > 0.6e9, "the stop was cut short"
    wait_for("its controller", second.starts, 5)
    assert "event=fence" not in first.log_text() and rogue_alarms(first) == []

    second.kill()
    wait_for("the fence", lambda: not is_alive(main_pid(second)), 5)


@pytest.mark.ci
def test_reused_pid_gets_no_signal_and_blocks_nothing(group, bystander):
    first, second = start_pair(group, start=f'[ ! -e "$pid" ] || exit 1; {START}')
    wait_identity(second)
    second.pid_file.write_text(f"{bystander.pid}\n")
    assert second.terminate() == 0
    start_follower(second)  # it runs the stop script
    second.pid_file.write_text(f"{bystander.pid}\n")
    switch_to(second)
    wait_for("its controller", second.starts, 5)
    assert bystander.poll() is None and rogue_alarms(first) == []


@pytest.mark.ci
def test_rogue_is_killed_with_its_worker_on_a_host_that_never_led(group):
    start = '(sleep 600 & echo $! >"$pid.worker"; exec "$daemon" "$ticks" $options) & echo $! >"$pid"'
    first, second = start_pair(group, start=start, stop=f'{STOP}; rm "$pid"')
    wait_identity(second)
    pid = start_by_hand(second, IGNORES_SIGTERM)
    worker = int((second.home / "pid.worker").read_text())
    wait_for("the end of both", lambda: not is_alive(pid) and not is_alive(worker), 10)
    [alarm] = wait_for("the alarm", lambda: rogue_alarms(first), 5)
    assert f"process {pid} (appd, user {USER})" in alarm


def test_follower_makes_the_directory_of_the_pid_file_again(group):
    directory = pathlib.Path(f"/run/galera-lease-test.{os.getpid()}")
    member = add_scripted(group, 1, priority=0, pid_file=f"{directory}/pid")
    try:
        group.init().start()
        for _ in range(2):
            wait_for("the directory", lambda: directory.exists() and directory.owner() == USER, 10)
            directory.rmdir()
    finally:
        member.terminate()
        shutil.rmtree(directory, ignore_errors=True)


def rogue_levels(member):
    return [found["level"] for found in CheckReport(member).findings if found["code"] == "rogue"]


@pytest.mark.ci
@pytest.mark.parametrize("found_by", ["pid_file", pytest.param("check_command", marks=pytest.mark.slice)])
def test_copy_without_the_pid_file_fails_check_and_blocks_nothing(group, found_by):
    first, second = (add_scripted(group, index, start=SLEEPS) for index in (1, 2))
    for member in (first, second) if found_by == "check_command" else ():
        member.options |= {"pid_file": "", "check_command": f"{member.ctl} status || exit 3"}
    for member in first, second:
        shutil.copy(shutil.which("sleep"), member.home / "appd")
    group.init()
    first.start()
    group.wait_leader()
    start_follower(second)
    wait_identity(second)
    with subprocess.Popen([first.home / "appd", "600"]) as copy:
        try:
            assert "FAIL" in rogue_levels(second), "check waits for no sidecar"
            wait_for("the alarms of both members", lambda: len(rogue_alarms(first)) == 2, 10)
            assert all(f"process {copy.pid} (appd, user root)" in alarm for alarm in rogue_alarms(first))
            wait_for("both findings", lambda: rogue_levels(first) == ["FAIL", "FAIL"], 10)
            assert first.cli("alarm ack --reason meant").returncode == 0
            assert rogue_levels(first) == ["OK", "OK"]  # the level of a note in JSON
            switch_to(second)
            wait_for("its identity", (second.run / "identity").exists, 5)
            assert copy.poll() is None
        finally:
            copy.kill()
    wait_for("the end of the findings", lambda: rogue_levels(first) == [], 15)
    assert len(rogue_alarms(first)) == 2
    rows = first.node.causal("SELECT * FROM galera_lease.controllers WHERE lease = %s", (group.lease,))
    assert rows and "differ" not in str(rows), "each member has its own path"


@pytest.mark.slice
def test_copy_of_root_with_equal_arguments_gets_sigterm(group):
    member = add_scripted(group, 1, start=SLEEPS, restarts=1)
    shutil.copy(shutil.which("sleep"), member.home / "appd")
    group.init().start()
    wait_identity(member)
    copy = subprocess.Popen([member.home / "appd", "600"])
    member.pid_file.unlink()
    member.pid_file.write_text(f"{copy.pid}\n")
    assert copy.wait(10) == -signal.SIGTERM


@pytest.mark.slice
def test_copy_of_another_user_is_reported_and_not_killed(group):
    _, second = start_pair(group)
    wait_identity(second)
    pid = start_by_hand(second, user="root")
    wait_reason(second, f"process {pid} (appd, user root) may be the controller, but its user")
    wait_for("a fence", lambda: "event=fence-unconfirmed" in second.log_text(), 10)
    time.sleep(7)  # the search for copies finds it, too
    assert is_alive(pid) and second.log_text().count("event=rogue ") == 1
    os.kill(pid, signal.SIGKILL)
    second.wait_joined()


@pytest.mark.slice
def test_unproved_copy_blocks_the_start_after_its_pid_file_is_gone(group):
    member = add_scripted(group, 1, stop=f'{STOP}; rm "$pid"')
    pid = start_by_hand(member, IGNORES_SIGTERM)
    group.init().start()
    wait_reason(member, f"process {pid} may be the controller")
    assert is_alive(pid) and not member.pid_file.exists() and not member.starts()
    os.kill(pid, signal.SIGKILL)
    wait_for("its controller", member.starts, 15)


@pytest.mark.slice
@pytest.mark.parametrize("found_by", ["pid_file", "check_command"])
def test_copy_from_the_boot_raises_rogue(group, found_by):
    member = add_scripted(group, 1)
    if found_by == "check_command":
        member.options |= {"pid_file": "", "check_command": f"pgrep -f {member.home}/appd || exit 3"}
    pid = start_by_hand(member)
    group.init()
    start_leader(member)
    assert not is_alive(pid)
    [alarm] = wait_for("the alarm", lambda: rogue_alarms(member), 5)
    assert (f"process {pid} " in alarm) == (found_by == "pid_file")


@pytest.mark.slice
def test_second_copy_on_the_leader_is_stopped(group):
    member = add_scripted(group, 1, restarts=1)
    group.init()
    start_leader(member)
    wait_identity(member)
    pid = start_by_hand(member)
    wait_for("the next start", lambda: len(member.starts()) == 2, 10)
    assert not is_alive(pid)
    assert f"process {pid} " in wait_for("the alarm", lambda: rogue_alarms(member), 5)[0]


@pytest.mark.slice
def test_restart_by_hand_does_not_race_with_ours(group):
    member = add_scripted(group, 1, restarts=1)
    group.init()
    start_leader(member)
    wait_identity(member)
    pid = start_by_hand(member, verb="restart")
    assert len(member.starts()) == 1
    wait_for("the end of the copy", lambda: not is_alive(pid), 10)
    assert f"process {pid} " in wait_for("the alarm", lambda: rogue_alarms(member), 5)[0]


@pytest.mark.slice
def test_lsb_status_with_a_stale_pid_file_blocks_nothing(group):
    member = add_scripted(group, 1, restarts=1)
    member.options["check_command"] = f"{member.ctl} status"
    group.init()
    start_leader(member)
    os.kill(main_pid(member), signal.SIGKILL)
    wait_for("the next start", lambda: len(member.starts()) == 2, 10)


@pytest.mark.slice
def test_lost_pid_file_neither_restarts_nor_kills(group):
    first, second = start_pair(group, daemon_options="--ends-after 700")
    first.pid_file.unlink()
    wait_for("the warning", lambda: "not name the controller" in second.cli("list --json").stdout, 10)
    time.sleep(2)  # more than check_failures checks
    asked = boottime_ns()
    switch_to(second)
    [start] = first.starts()
    assert start[3] - asked > 0.6e9 and "event=fence" not in first.log_text()


@pytest.mark.slice
@pytest.mark.parametrize(
    "start, options, cause",
    [
        ("true", {}, "left no process"),
        ("true", {"pid_file": "", "check_command": "exit 3"}, "left no process"),
        ('"$daemon" "$ticks" &', {}, "has not written its pid to"),
        ('"$daemon" "$ticks"', {}, "stays in the foreground, use --command"),
    ],
    ids=["no_process", "no_process_with_check", "no_pid_file", "foreground"],
)
def test_failed_start_names_its_cause(group, start, options, cause):
    member = add_scripted(group, 1, start=start, promote_budget="4s", **options)
    group.init().start()
    assert cause in wait_start_failure(member)
    assert "to=leader" not in member.log_text()


@pytest.mark.slice
def test_first_report_of_a_hung_start_names_its_cause(group):
    """`enable` prints that report. Here no later one follows: the check does not confirm the stop."""
    member = add_scripted(group, 1, start='touch "$pid"; "$daemon" "$ticks"', promote_budget="4s")
    member.options |= {"pid_file": "", "check_command": f"[ -e {member.pid_file} ] || exit 3; exit 1"}
    group.init().start()
    [(cause,)] = wait_for("the failure", lambda: member.node.causal(START_CAUSE, (group.lease,)), 30)
    assert "event=crashed" not in member.log_text()
    member.pid_file.unlink()
    assert "stays in the foreground, use --command" in cause and "raise promote_budget" in cause


@pytest.mark.slice
def test_workers_end_with_a_copy_that_the_stop_script_has_proved(group):
    start = '(sleep 600 & echo $! >"$pid.worker"; exec "$daemon" "$ticks" $options) & echo $! >"$pid"'
    member = add_scripted(group, 1, start=start)
    start_by_hand(member)
    worker = int((member.home / "pid.worker").read_text())
    group.init()
    start_leader(member)
    assert not is_alive(worker)


@pytest.mark.slice
def test_new_script_is_said_to_need_a_restart(group):
    member = add_scripted(group, 1)
    group.init()
    start_leader(member)
    assert "restart" not in member.cli("run --check-config").stderr
    reload(member, promote_command=f"/bin/sh {member.ctl} start")
    assert "a reload does not change promote_command" in member.cli("run --check-config").stderr
    wait_for("the step", lambda: "promote_command" in member.cli("list --json").stdout, 10)


@pytest.mark.slice
def test_root_does_not_run_a_script_that_has_become_writable(group):
    member = add_scripted(group, 1, run_as="", stop=f'touch "$pid.stop"; {STOP}', restarts=1)
    for path in member.home, member.ctl:
        shutil.chown(path, "root")
    group.init()
    start_leader(member)
    shutil.chown(member.ctl, USER)
    assert "another user can change it" in member.cli("run --check-config").stderr
    assert member.terminate() == 0
    wait_reason(member.start(), "root does not run promote_command")
    assert not (member.home / "pid.stop").exists() and len(member.starts()) == 1


@pytest.mark.slice
def test_command_runs_as_its_user(group):
    member = add_scripted(group, 1, promote_command="", demote_command="", pid_file="")
    member.command = member.options["controller_command"] = f"{member.home}/appd {member.ticks}"
    group.init()
    start_leader(member)
    assert pathlib.Path(f"/proc/{member.starts()[0][0]}").owner() == USER


def use_one_hook(member, text):
    member.hook = dict.fromkeys(
        member.hook, hook_script(member, "hook", f"case $GALERA_LEASE_HOOK in {text} esac")
    )


@pytest.mark.slice
def test_promote_without_a_process_warns_until_it_is_declared(group):
    member = group.add(1)
    flag = member.dir / "runs"
    use_one_hook(member, f"promote) touch {flag} ;; check) [ -e {flag} ] || exit 3 ;; *) rm -f {flag} ;;")
    group.init().start()

    def warns():
        return any(finding["code"] == "untracked" for finding in CheckReport(member).problems())

    wait_for("the warning", warns, 15)
    reload(member, controller_untracked=True)
    wait_for("its end", lambda: not warns(), 10)
    assert member.role() == "leader"


@pytest.mark.slice
def test_killed_daemon_is_not_reported_by_its_last_child(group):
    member = group.add(1, check_interval="60s", ttl="20s")
    child = "while kill -0 $PPID; do sleep 0.1; done 2>&-; sleep 0.2"
    daemon = hook_script(member, "daemon", f"sh -c '{child}' & exec {TICKER} {member.ticks}")
    use_one_hook(member, f"promote) {daemon} & ;; check) pgrep -f {member.ticks} || exit 3 ;;")
    group.init()
    start_leader(member)
    os.kill(spans(group)[0].pid, signal.SIGKILL)
    wait_for("the report", lambda: "event=crashed" in member.log_text(), 10)
    assert 'exit="killed by signal 9"' in member.log_text()


def test_checks_name_broken_hooks(group):
    member = group.add(1)

    def mistake(**hooks):
        before, member.hook = member.hook, member.hook | hooks
        member.write_config()
        member.hook, done = before, member.cli("run --check-config")
        assert done.returncode == 2, done.stdout
        return done.stderr

    fence = hook_script(member, "fence", "true\nif true; then\n")
    assert f"{fence}: 4: Syntax error" in mistake(fence=fence)
    assert "takes no arguments" in mistake(fence=f"{fence} stop")
    pathlib.Path(fence).write_text("#!/usr/bin/env no-such-shell\n")
    assert 'names "no-such-shell"' in mistake(fence=fence)
    member.hook["check"] = hook_script(member, "check", "exit 4")
    member.write_config()
    assert CheckReport(member, "--hooks", inside=True).has_finding(
        "FAIL", "hooks", "exit code 4, and no output"
    )

    member.prefix = ["setpriv", "--bounding-set=-dac_override"]
    shutil.chown(member.state, USER)
    assert f"state_dir: this user cannot write to {member.state}" in mistake()
