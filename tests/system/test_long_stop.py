"""A planned stop waits for a slow controller. The next controller starts right afterwards."""

import datetime
import re

import pytest
from members.sidecars import BINARY, boottime_ns, wait_for
from members.terminal import run_on_terminal
from observers.observer import spans, wait_watched

STOP_S = 10.0  # seconds that the controller needs to end: twice its demote_budget
POLL = 4.0  # the poll interval of members that expect no release


def last_log_time(text, event):
    """When that event was last logged, in seconds."""
    return datetime.datetime.fromisoformat(re.findall(rf"ts=(\S+)Z .*event={event} ", text)[-1]).timestamp()


@pytest.mark.slice
def test_planned_stop_waits_for_slow_controller(group):
    """The stop is not cut short, no other controller starts meanwhile, and the operator sees the reason for
    the wait."""
    for index in (1, 2, 3):
        group.add(
            index, ttl="20s", check_interval="5s", poll=f"{POLL:.0f}s", stop_timeout="30s"
        ).command += f" --ends-after {STOP_S * 1000:.0f}"
    group.init().start()
    leader = group.wait_leader(10)
    target = next(m for m in group.members if m is not leader)
    target.wait_joined()
    wait_watched(group)
    started = boottime_ns()
    code, output = run_on_terminal(BINARY, "switchover", "--config", leader.config, "--to", target.name)
    assert (
        code == 0 and f"{leader.name}: done: the controller is stopped and the lease is given back" in output
    ), output
    shown = re.findall(r"\rstopping the controller on (\w+): (\d+) s of at most (\d+) s", output)
    assert {(name, limit) for name, _, limit in shown} == {(leader.name, "30")} and int(
        shown[-1][1]
    ) >= STOP_S - 2, output
    assert group.wait_leader(10, other_than=leader) is target
    old, new = wait_for("the next controller", lambda: len(spans(group)) == 2 and spans(group), 10)
    assert (old[4] - started) / 1e9 >= STOP_S and old[4] < new[3]
    log = leader.log_text()
    # a few 10 ms on an idle machine
    assert last_log_time(target.log_text(), "acquired") - last_log_time(log, "released") < POLL / 3
    stop = log[log.index("to=demoting reason=switchover") :]
    assert "killing what is left" not in stop and "event=hook-kill" not in stop, stop
    assert stop.count("event=hook-start ") == 1 and re.search(
        "event=hook-end .* hook=demote .* outcome=ok", stop
    ), stop
