"""Tests the checker: sabotaged members and forged evidence must trigger exactly the expected rules.

Both sabotaged setups are unsupported (plan.UNSUPPORTED). A thread of this test starts the controller, so no
guardian finds it. The check hook always reports "stopped", and the fence and demote hooks do nothing. The
first setup has no guard. In the second, the guard is the only protection, and it must hold."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import threading

import chaos
from members.sidecars import BUILD, wait_for
from observers.walltime import WallTime
from plan import STALLS, Fault, Round
from testbed import Testbed, new_lab

ALWAYS_STOPPED_CHECK_HOOK = "#!/bin/sh\nexit 3\n"
# The hook itself starts only an idle process, because an empty process tree would trigger a check.
PROMOTE_HOOK = """#!/bin/sh
cd {dir} || exit 1
echo "$GALERA_LEASE_EPOCH" >>promotes
env -0 >start-request.tmp && mv start-request.tmp start-request
tail -f {dir}/promotes >/dev/null 2>&1 &
"""


class ControllerStarter(threading.Thread):
    """Starts each controller that a promote hook requests, as a child of its own."""

    def __init__(self, members):
        super().__init__(daemon=True)
        self.members, self.stopping, self.started = members, threading.Event(), []
        self.start()

    def run(self):
        while not self.stopping.wait(0.02):
            for m in self.members:
                with contextlib.suppress(FileNotFoundError):
                    environment = (m.dir / "start-request").read_bytes()
                    (m.dir / "start-request").unlink()
                    self.started.append(
                        subprocess.Popen(
                            shlex.split(m.command),
                            stdin=subprocess.DEVNULL,
                            stdout=subprocess.DEVNULL,
                            stderr=subprocess.DEVNULL,
                            start_new_session=True,
                            env=dict(os.fsdecode(e).split("=", 1) for e in environment.split(b"\0") if e),
                        )
                    )

    def end(self):
        self.stopping.set()
        self.join()
        for process in self.started:
            process.kill()
            process.wait()


class Results:
    def __init__(self):
        self.passed, self.failed = 0, 0

    def expect(self, what, condition, evidence=""):
        self.passed += bool(condition)
        self.failed += not condition
        print(
            f"{'ok  ' if condition else 'FAIL'} {what}" + ("" if condition else f": {evidence}"), flush=True
        )


def start_sabotaged(directory, lab, name, options=""):
    testbed = Testbed(directory / name, lab, f"{name}.{lab.tag}", options, check_interval="1h")
    for m in testbed.group.members:
        check_hook = m.dir / "always-stopped-check"
        check_hook.write_text(ALWAYS_STOPPED_CHECK_HOOK)
        check_hook.chmod(0o755)
        promote_hook = m.dir / "requesting-promote"
        promote_hook.write_text(PROMOTE_HOOK.format(dir=m.dir))
        promote_hook.chmod(0o755)
        m.hook |= {
            "promote": str(promote_hook),
            "demote": "/bin/true",
            "fence": "/bin/true",
            "check": str(check_hook),
        }
    testbed.starter = ControllerStarter(testbed.group.members)
    run = chaos.Run(0, testbed)
    run.begin()
    return testbed, run


def end(testbed):
    testbed.group.end()
    testbed.starter.end()
    testbed.observer.stop()
    testbed.group.kill_leftovers()  # no sidecar or guardian is left to end the promote hook's processes


def has_violation(problems, rule):
    return any(p.startswith(rule) for p in problems)


def wait_two_controllers(testbed, epoch):
    """Waits until the controller of that epoch and a later one are both alive."""
    wait_for("two controllers", lambda: {epoch} < {key[2] for key in list(testbed.observer.watched)}, 25)


def wait_commit(run, epoch):
    def seen():
        run.checker.jobs.read()
        return any(key[0] == epoch and what == "ok" for key, what in run.checker.jobs.outcomes.items())

    wait_for(f"work of epoch {epoch}", seen, 15)


def check_unguarded(directory, lab, results):
    testbed, run = start_sabotaged(directory, lab, "unguarded", "--unguarded")
    try:
        first = wait_for("a leader", testbed.active_leader, 10)
        wait_commit(run, 1)
        results.expect("no problem is found without a fault", (p := run.checker.problems()) == [], p)
        first.cli("step-down", "--no-wait")
        wait_two_controllers(testbed, 1)
        wait_commit(run, 2)
        count_before = len(run.checker.jobs.outcomes)
        wait_for(
            "more work",
            lambda: run.checker.jobs.read() or len(run.checker.jobs.outcomes) > count_before + 20,
            15,
        )
        problems = run.checker.problems()
        results.expect("S1: two controllers act", has_violation(problems, "S1"), problems)
        results.expect(
            "S3: unguarded rows of the old epoch after the takeover",
            has_violation(problems, "S3: a guarded row"),
            problems,
        )
        results.expect("S4: a release before the end", has_violation(problems, "S4: m"), problems)
        check_forged_evidence(testbed, run, results)
    finally:
        end(testbed)


def check_forged_evidence(testbed, run, results):
    epoch, pid, writer, seq = next(k for k, w in run.checker.jobs.outcomes.items() if w == "ok")
    testbed.lab.nodes[0].query(
        "DELETE FROM chaos.job WHERE lease = %s AND epoch = %s AND pid = %s AND writer = %s AND seq = %s",
        (testbed.group.lease, epoch, pid, writer, seq),
    )
    testbed.lab.nodes[0].query("INSERT INTO chaos.job VALUES (%s, 1, 1, 1, 1)", (testbed.group.lease,))
    with open(testbed.group.members[0].dir / "promotes", "a") as f:
        f.write("1\n1\n")
    last = max(testbed.observer.spans(), key=lambda s: s[3])
    with open(testbed.group.members[0].ticks, "a") as f:
        f.write(f"{last[4] + 1_000_000_000} 999999999 1\n")
    problems = run.checker.problems()
    results.expect("S2: a start with an old epoch", has_violation(problems, "S2"), problems)
    results.expect(
        "S3: an acknowledged row that was deleted",
        has_violation(problems, "S3: an acknowledged row is missing"),
        problems,
    )
    results.expect(
        "S3: a row that was never sent", has_violation(problems, "S3: a row exists whose"), problems
    )
    results.expect("S5: promote twice for one epoch", has_violation(problems, "S5"), problems)


def check_guarded(directory, lab, results):
    testbed, run = start_sabotaged(directory, lab, "guarded")
    try:
        first = wait_for("a leader", testbed.active_leader, 10)
        wait_commit(run, 1)
        for pid in (first.guardian(), first.process.pid):  # in this order, neither process has time to fence
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        first.process.wait()
        wait_two_controllers(testbed, 1)
        wait_commit(run, 2)
        problems = run.checker.problems()
        results.expect(
            "S1: sidecar and guardian killed, and the controller keeps acting",
            has_violation(problems, "S1"),
            problems,
        )
        results.expect(
            "S3: but it commits no row after the takeover", not has_violation(problems, "S3"), problems
        )
        testbed.group.end()
        problems = run._check_liveness(Round(1, (), 0), 0)
        results.expect("L1: no leader", has_violation(problems, "L1"), problems)
    finally:
        end(testbed)


def check_stall_without_pulses(directory, lab, results):
    testbed = Testbed(directory / "stall", lab, f"stall.{lab.tag}", stall_timeout="0s")
    try:
        run = chaos.Run(0, testbed)
        run.begin()
        problems = run.round(Round(1, (Fault(STALLS[0], "leader", 0, 8),), 0))
        results.expect("L2: the controller stops in a stall", [p[:2] for p in problems] == ["L2"], problems)
    finally:
        testbed.end()


def check_wall_clock(results):
    """S4 compares log times with observed times. This wall clock is 5 s ahead and sampled every 10 ms. It is
    set back at 1 s, and forward at 2 s."""
    wall, ms = WallTime(), 1_000_000
    wall.changes, wall.sampled_ns = [], 0
    for at in range(0, 3000, 10):
        wall.record(at * ms, (4920 if 1000 < at <= 2000 else 5000) * ms)
    output = [wall.boottime_ns(t * ms) // ms for t in (5500, 5950, 6420, 6919, 7100)]
    results.expect(
        "log times are converted correctly across steps of the wall clock",
        output == [500, 1030, 1500, 1999, 2100],
        output,
    )


def run():
    results, directory = Results(), BUILD / "chaos-self-test"
    check_wall_clock(results)
    shutil.rmtree(directory, ignore_errors=True)
    lab = new_lab()
    try:
        check_unguarded(directory, lab, results)
        check_guarded(directory, lab, results)
        check_stall_without_pulses(directory, lab, results)
    finally:
        lab.down()
    if not results.failed:
        shutil.rmtree(directory, ignore_errors=True)
    return results.passed, results.failed
