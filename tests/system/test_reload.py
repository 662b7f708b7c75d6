"""SIGHUP on a leader: reloadable options change, and the controller keeps running. See also
integration/test_reload.py."""

import os
import signal

from member_steps import reload
from sidecars import wait_for


def test_reload_keeps_controller_running(running_group):
    leader = running_group.leader()
    wait_for("its ticks", lambda: running_group.observer.watched, 5)
    reload(leader, priority=0, restarts=3, controller_version="9.9", controller_port=4711, log_level="debug")
    wait_for("the new port in the list", lambda: "4711" in leader.cli("list", "--long").stdout, 5)
    assert "9.9" in leader.cli("list", "--long").stdout
    wait_for("a line of debug", lambda: "level=debug" in leader.log_text(), 5)
    # After an error in the file, nothing changes and the member still leads.
    reload(leader, priority=50, check_failures=0)
    assert "check_failures: 0 is not between" in leader.status()["reload"]["mistake"]
    assert "option=priority from=0" not in leader.log_text()
    reload(leader, check_failures=3, margin="400ms")
    wait_for("the priority", lambda: "option=priority from=0 to=50" in leader.log_text(), 5)
    assert leader.status()["reload"]["waits_for_restart"] == ["margin"]
    assert running_group.leader() is leader
    assert len(running_group.observer.spans()) == 1


def test_lowered_priority_applies_to_next_election(running_group):
    """A higher "restarts" also applies at once, when the running controller dies."""
    leader = running_group.leader()
    chosen, other = [m for m in running_group.members if m is not leader]
    reload(leader, restarts=1)
    reload(other, priority=0)
    wait_for("the controller", lambda: running_group.observer.watched, 5)
    os.kill(running_group.observer.spans()[-1][1], signal.SIGKILL)
    wait_for("its restart in place", lambda: len(running_group.observer.spans()) == 2, 10)
    assert running_group.wait_leader(5) is leader  # the controller ticks before its promote hook has ended
    assert leader.cli("step-down").returncode == 0
    assert running_group.wait_leader(10, other_than=leader) is chosen
