"""A planned stop takes the controller's own time, and the next one starts at once after it."""
import datetime
import os
import pty
import re
import subprocess

from observer import spans, watched
from sidecars import BINARY, boottime_ns, wait_for

TAKES = 10.0  # seconds that the controller needs to end: twice its demote_budget
POLL = 4.0  # members that wait for no release look this often


def on_a_terminal(*command):
    """(exit code, all that stands on the terminal in the end)"""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(list(map(str, command)), stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    said = b""
    while True:
        try:
            more = os.read(ours, 4096)
        except OSError:  # the last process that had the terminal open has ended
            break
        if not more:
            break
        said += more
    os.close(ours)
    return process.wait(), said.decode()


def logged(text, event):
    """When that event was last written down, in seconds."""
    return datetime.datetime.fromisoformat(re.findall(rf"ts=(\S+)Z .*event={event} ", text)[-1]).timestamp()


def test_planned_stop_waits_for_slow_controller(group):
    """The stop is not cut short, no other controller starts meanwhile, and the operator sees the reason for
    the wait."""
    for index in (1, 2, 3):
        group.add(index, ttl="20s", check_interval="5s", poll=f"{POLL:.0f}s",
                  stop_timeout="30s").command += f" --ends-after {TAKES * 1000:.0f}"
    group.init().start()
    leader = group.wait_leader(10)
    target = next(m for m in group.members if m is not leader)
    wait_for("a follower to hand over to", lambda: target.role() == "follower", 10)
    watched(group)
    begun = boottime_ns()
    code, said = on_a_terminal(BINARY, "switchover", "--config", leader.config, "--to", target.name)
    assert (code == 0
            and f"{leader.name}: done: the controller is stopped and the lease is given back" in said), said
    shown = re.findall(r"\rstopping the controller on (\w+): (\d+) s of at most (\d+) s", said)
    assert {(name, most) for name, _, most in shown} == {
        (leader.name, "30")} and int(shown[-1][1]) >= TAKES - 2, said
    assert group.wait_leader(10, other_than=leader) is target
    old, new = wait_for("the next controller", lambda: len(spans(group)) == 2 and spans(group), 10)
    assert (old[4] - begun) / 1e9 >= TAKES and old[4] < new[3]
    log = leader.log_text()
    # hundredths where there is a free CPU
    assert logged(target.log_text(), "acquired") - logged(log, "released") < POLL / 3
    stop = log[log.index("to=demoting reason=switchover"):]
    assert "killing what is left" not in stop and "event=hook-kill" not in stop, stop
    assert stop.count("event=hook-start ") == 1 and re.search("event=hook-end .* hook=demote .* outcome=ok",
                                                              stop), stop
