"""A host with many processes and more work than CPUs: a stop takes no longer for it."""

import contextlib
import datetime
import os
import pathlib
import re
import signal
import subprocess
import time

import pytest

from members.sidecars import wait_for

FOREIGN_PROCESSES = 2000  # processes of another lease's controller, with a similar environment
BUSY_LOOPS = 30
RAISED_NICE = -10


@contextlib.contextmanager
def busy_host():
    environment = {
        "PATH": os.environ["PATH"],
        "GALERA_LEASE_CONTROLLER": "1",
        "GALERA_LEASE_HOOK": "promote",
        "GALERA_LEASE_NAME": "other",
        "GALERA_LEASE_MEMBER": "m1",
    }
    # They exit at the end of their input, so also if this process is killed.
    idle = subprocess.Popen(
        [
            "bash",
            "-c",
            f"for ((i = 0; i < {FOREIGN_PROCESSES}; i++)); do {{ echo; read -r; }} <&0 & done; wait",
        ],
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        start_new_session=True,
    )
    started = [idle]
    try:
        for _ in range(FOREIGN_PROCESSES):
            assert idle.stdout.readline()
        started += [
            subprocess.Popen(["timeout", "120", "sh", "-c", "while :; do :; done"], start_new_session=True)
            for _ in range(BUSY_LOOPS)
        ]
        yield
    finally:
        for process in started:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def last_log_time(member, pattern):
    """The time of the last log line that matches, in seconds."""
    stamp = re.findall(rf"^ts=(\S+)Z .*{pattern}", member.log_text(), re.M)[-1]
    return datetime.datetime.fromisoformat(stamp).timestamp()


def parent_of(pid):
    return int(re.search(r"^PPid:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text(), re.M)[1])


@pytest.mark.slice
def test_processes_that_stop_the_controller_have_priority(group):
    """Without it, a stop on a busy host takes 0.4 to 0.9 s. That is too close to the usual time for a bound.
    tests/unit/hook/contract.c tests the priority of the hooks."""
    m = group.add(1)
    m.prefix = ["nice", "-n", str(-os.nice(0))]  # a sidecar keeps any nice value but 0
    group.init().start()
    group.wait_leader()
    controller = wait_for("a controller", m.starts, 5)[0][0]
    supervisor = parent_of(controller)
    urgent = {
        "sidecar": m.process.pid,
        "guardian": wait_for("the guardian", m.guardian, 5),
        "supervisor": supervisor,
        "standby": parent_of(supervisor),
    }
    for name, pid in urgent.items():
        assert os.getpriority(os.PRIO_PROCESS, pid) == RAISED_NICE, f"the {name} has no priority"
        session = pathlib.Path(f"/proc/{pid}/autogroup")
        if session.exists():  # such a kernel can divide the CPU among sessions first
            assert session.read_text().endswith(f" {RAISED_NICE}\n"), f"the {name}'s session has no priority"
    assert os.getpriority(os.PRIO_PROCESS, controller) == 0


@pytest.mark.slice
@pytest.mark.alone
def test_stop_stays_fast_on_busy_host(group, request):
    """A scan of all processes takes minutes here, and no member can lead meanwhile."""
    m = group.add(1, ttl="20s")
    group.init().start()
    group.wait_leader()
    wait_for("a controller", m.starts, 5)
    with busy_host():
        assert m.terminate(60) == 0
        planned_s = last_log_time(m, "event=stopped") - last_log_time(m, "to=demoting")
        m.start()
        wait_for("the next controller", lambda: m.role() == "leader" and len(m.starts()) == 2, 30)
        killed = time.time()
        m.kill()
        wait_for("the fence", lambda: last_log_time(m, "event=stopped") > killed, 20)
        forced_s = last_log_time(m, "event=stopped") - killed
    request.node.user_properties.append(("stops_s", (planned_s, forced_s)))
    print(f"confirmed after {planned_s:.3f} s, by force {forced_s:.3f} s")
    assert planned_s < 1 and forced_s < 1  # alone on two cores: 0.15 to 0.4
