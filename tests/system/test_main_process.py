"""The death of a command's main process is seen at once, even if children remain. A command may daemonize."""

import os
import signal
import time

import pytest

from members.sidecars import TICKER, boottime_ns, wait_for
from observers.observer import spans, wait_watched

# The ticker is the child that stays. The main process ends with status 7 on SIGUSR2.
MAIN_SCRIPT = "trap 'exit 7' USR2; echo $$ >{dir}/main.pid; echo main output; {ticker} & wait"
START_SCRIPTS = {"foreground": "exec sh {dir}/main", "daemon": "(setsid sh {dir}/main &) &"}


def start_member(group, start, **options):
    member = group.add(1, restarts=1, check_interval="60s", ttl="20s", **options)
    for name, text in (("main", MAIN_SCRIPT), ("start", start)):
        (member.dir / name).write_text(text.format(dir=member.dir, ticker=f"{TICKER} {member.ticks}"))
    member.command = f"sh {member.dir}/start"
    group.init().start()
    return member


def wait_running(group):
    group.wait_leader(10)
    wait_for("its controller", lambda: spans(group), 5)
    wait_watched(group)


@pytest.mark.parametrize(
    "start, number, text",
    [("foreground", signal.SIGKILL, "killed by signal 9"), ("daemon", signal.SIGUSR2, "exit status 7")],
    ids=list(START_SCRIPTS),
)
def test_death_is_seen_despite_children(group, start, number, text):
    member = start_member(group, START_SCRIPTS[start])
    wait_running(group)
    killed = boottime_ns()
    os.kill(int((member.dir / "main.pid").read_text()), number)
    wait_for("the next start", lambda: len(spans(group)) == 2, 10)
    before, after = spans(group)
    assert killed < after[3] and before[4] - killed < 1e9  # the stop can come before the next tick
    assert "main output" in member.log_text()
    wait_watched(group)
    assert member.terminate() == 0  # a requested stop is not recorded
    assert (member.run / "controller.exit").read_text() == f"1 {text}\n"


@pytest.mark.ci
def test_several_daemons_have_no_main_process(group):
    member = start_member(
        group, "sleep 600 & echo $! >{dir}/pids; {ticker} & sleep 600 & echo $! >>{dir}/pids"
    )
    wait_running(group)
    wait_for("no main process", lambda: " promote 0 0 " in (member.run / "process.record").read_text(), 5)
    for pid in (member.dir / "pids").read_text().split():
        os.kill(int(pid), signal.SIGKILL)
    time.sleep(1)
    assert "hook=demote" not in member.log_text().partition("hook=promote")[2]
    assert not (member.run / "controller.exit").exists()


@pytest.mark.ci
@pytest.mark.parametrize("status", [0, 5])
def test_immediate_exit_is_recorded(group, status):
    exit_file = start_member(group, f"exit {status}").run / "controller.exit"
    wait_for(
        "the second exit",
        lambda: exit_file.exists() and exit_file.read_text() == f"2 exit status {status}\n",
        15,
    )


@pytest.mark.ci
@pytest.mark.parametrize("end", ["exit 0", "exit 4", "kill -KILL $$"], ids=["clean", "failed", "killed"])
def test_command_recycles_only_after_a_clean_exit_in_time(group, end):
    """R9.4. The first run leaves its ticker behind, and the second ends at once."""
    member = start_member(
        group,
        "echo $GALERA_LEASE_EPOCH >>{dir}/runs; "
        "mkdir {dir}/once || {{ pgrep -f '^{ticker}' >{dir}/left; exit 0; }}; "
        f"{{ticker}} & sleep 5.2; {end}",
        controller_recycles=True,
    )
    wait_for("a crash", lambda: "event=crashed" in member.log_text(), 15)
    runs = (member.dir / "runs").read_text().split()
    crash = next(line for line in member.log_text().splitlines() if "event=crashed" in line)
    assert runs.count("1") == (2 if end == "exit 0" else 1)
    assert {"exit 0": "status 0", "exit 4": "status 4"}.get(end, "signal 9") in crash
    assert end != "exit 0" or not (member.dir / "left").read_text()


@pytest.mark.ci
def test_stop_recycles_nothing(group):
    script = "echo run >>{dir}/runs; trap 'exit 0' TERM; sleep 5.2; {ticker} & wait"
    member = start_member(group, script, controller_recycles=True)
    wait_for("its controller", lambda: spans(group), 15)
    assert member.terminate() == 0 and (member.dir / "runs").read_text() == "run\n"
