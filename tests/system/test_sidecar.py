"""Faults of sidecar, guardian and controller. The group fixture checks overlap and epochs."""

import contextlib
import os
import pathlib
import re
import signal
import time

import pytest

from members.member_steps import hook_script
from members.scripted import is_alive
from members.sidecars import LIBEXEC, TICKER, boottime_ns, wait_for, wait_value
from observers.expected_events import (
    FORCED_STOP,
    LEADS,
    SIDECAR_DIES,
    THEN_EXPIRES,
    THEN_RESUMES,
    UNDISTURBED,
    expect_events,
    stop_sequences,
)

pytestmark = pytest.mark.any_server

TTL = 6.0


def epochs(group):
    return [span[2] for span in group.observer.spans()]


@expect_events(UNDISTURBED)
def test_simultaneous_start_elects_one_leader(group):
    for index in (1, 2, 3):
        group.add(index)
    group.init()
    started = boottime_ns()
    group.start()
    group.wait_leader(10)
    spans = wait_for("a controller", group.observer.spans, 5)
    assert (spans[0][3] - started) / 1e9 < 2 + 2  # 2 s extra for a busy machine
    time.sleep(1.5)
    assert len(group.observer.spans()) == 1, "a second controller has started"
    assert sorted(m.role() for m in group.members) == ["follower", "follower", "leader"]


def keeps_role(member, role):
    """Checks for a second, which is longer than it takes to read the lease and claim it. Every starting
    sidecar is a follower until it has confirmed its name."""
    if not member.status().get("name_confirmed"):
        return False
    end = time.monotonic() + 1
    while time.monotonic() < end:
        if member.role() != role:
            return False
        time.sleep(0.02)
    return True


@expect_events(UNDISTURBED)
def test_follower_restart_does_not_affect_leader(running_group):
    leader = running_group.leader()
    follower = next(m for m in running_group.members if m is not leader)
    for end in (follower.kill, follower.terminate):
        end()
        follower.start()
        wait_for("a follower", lambda: keeps_role(follower, "follower"), 10)
    assert running_group.leader() is leader
    assert len(running_group.observer.spans()) == 1


@expect_events(SIDECAR_DIES + "; L fenced sidecar-died 1" + THEN_RESUMES)
def test_killed_sidecar_is_fenced_and_resumes(running_group):
    leader = running_group.leader()
    wait_for("the watch on its controller", lambda: running_group.observer.watched, 5)
    killed = boottime_ns()
    leader.kill()
    wait_for("the controller's end", lambda: not running_group.observer.watched, 3)
    ((key, end),) = running_group.observer.ends.items()
    assert key[0] == leader.name
    # Fence starts within 0.1 s; killing and the check add little.
    assert (end - killed) / 1e9 < 0.5
    leader.start()
    wait_for("the resume", lambda: leader.role() == "leader", TTL)
    wait_for("its controller", lambda: epochs(running_group) == [1, 2], 3)
    assert "reason=resume" in leader.log_text()
    # No sidecar was running to write the fence to the history when it happened.
    history_sql = (
        "SELECT what, reason, epoch FROM galera_lease.event WHERE lease = %s AND member = %s "
        "ORDER BY at, number"
    )
    wait_for(
        "the fence in the history",
        lambda: (
            ("fenced", "sidecar-died", 1)
            in running_group.lab.nodes[0].causal(history_sql, (running_group.lease, leader.name))
        ),
        5,
    )


@expect_events(SIDECAR_DIES + THEN_EXPIRES)
def test_lease_fails_over_when_sidecar_stays_dead(running_group):
    leader = running_group.leader()
    killed = boottime_ns()
    leader.kill()
    running_group.wait_leader(15, other_than=leader)
    start = wait_for("the next controller", lambda: running_group.observer.spans()[1:], 5)[0][3]
    assert (start - killed) / 1e9 < TTL * 1.01 + 0.15 + 2.0


@expect_events(
    LEADS + "; L fence deadline 1; O acquired expired 2; O promoting expired 2; "
    "L fenced guardian 1; L lost lost 1"
)
def test_lease_fails_over_when_sidecar_freezes(running_group):
    leader = running_group.leader()
    leader.signal(signal.SIGSTOP)
    other = running_group.wait_leader(20, other_than=leader)
    wait_for("the next controller", lambda: running_group.observer.spans()[1:], 5)
    leader.signal(signal.SIGCONT)
    wait_for("the old leader to follow", lambda: leader.role() == "follower", 10)
    assert "to=fenced" in leader.log_text()
    assert running_group.leader() is other


def guardians(member):
    """The pids of the member's live guardians."""
    found = []
    for pid in (
        pathlib.Path(f"/proc/{member.process.pid}/task/{member.process.pid}/children").read_text().split()
    ):
        with contextlib.suppress(OSError):
            if b"galera-lease-guardian" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                found.append(int(pid))
    return found


@expect_events(UNDISTURBED)
def test_ps_shows_each_child_by_a_name(running_group):
    """Without "galera-lease" in those names, `pkill -9 galera-lease` leaves them to stop the controller."""
    pid = running_group.leader().process.pid
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    names = set()
    for child in children:
        with contextlib.suppress(OSError):  # a check hook may have ended
            names.add(pathlib.Path(f"/proc/{child}/comm").read_text().strip())
    assert {"lease-guardian", "lease-supervise"} <= names


@expect_events(UNDISTURBED)
def test_killed_guardian_is_restarted(running_group):
    leader = running_group.leader()
    old = leader.guardian()
    os.kill(old, signal.SIGKILL)
    # Within 0.1 s, plus a second for a busy machine.
    wait_for("another guardian", lambda: [g for g in guardians(leader) if g != old], 1.1)
    time.sleep(1)
    assert running_group.leader() is leader
    wait_for("its pid", lambda: leader.guardian() not in (0, old), 5)
    assert epochs(running_group) == [1]


@expect_events(*stop_sequences("guardian"))
def test_leader_steps_down_after_guardian_deaths(running_group):
    leader = running_group.leader()
    for _ in range(2):
        old = leader.guardian()
        os.kill(old, signal.SIGKILL)
        wait_for("another guardian", lambda o=old: leader.guardian() not in (0, o), 5)
    running_group.wait_leader(15, other_than=leader)
    assert "reason=guardian" in leader.log_text()


@expect_events(
    LEADS + "; L demoting unhealthy 1; L stopped unhealthy 1; L promoting unhealthy 2; "
    "L leading unhealthy 2; L demoting unhealthy 2; L promoting unhealthy 3; "
    "L leading unhealthy 3; L demoting unhealthy 3; L stopped unhealthy 3; O acquired free 4; "
    "O promoting free 4",
    "L stopped unhealthy 3; L released unhealthy 3",
)
def test_dead_controller_is_restarted_then_released(group):
    for index in (1, 2, 3):
        group.add(index, restarts=2)
    group.init().start()
    leader = group.wait_leader(10)
    for count in (1, 2, 3):
        spans = wait_for(
            "a controller", lambda c=count: len(group.observer.spans()) == c and group.observer.spans(), 10
        )
        assert spans[-1][0] == leader.name
        wait_for("the watch on it", lambda: group.observer.watched, 5)
        os.kill(spans[-1][1], signal.SIGKILL)
        killed = time.monotonic()
    group.wait_leader(10, other_than=leader)
    assert time.monotonic() - killed < 1 + 2  # about a second; the rest is for a busy machine
    wait_for("its controller", lambda: epochs(group) == [1, 2, 3, 4], 5)


@expect_events(LEADS + "; O rogue rogue *; O demoting rogue *; O stopped rogue *")
def test_rogue_controller_is_stopped(running_group):
    follower = next(m for m in running_group.members if m is not running_group.leader())
    rogue, ticks = follower.dir / "rogue", follower.dir / "rogue-ticks"
    environment = {
        "GALERA_LEASE_HOOK": "promote",
        "GALERA_LEASE_NAME": running_group.lease,
        "GALERA_LEASE_MEMBER": follower.name,
        "GALERA_LEASE_STATEDIR": str(follower.state),
        "GALERA_LEASE_RUNDIR": str(follower.dir),
        "GALERA_LEASE_EPOCH": "0",
        "PATH": os.environ["PATH"],
        "GALERA_LEASE_PROCESS_CONF": str(rogue),
    }
    rogue.write_text(f'COMMAND="{TICKER} {ticks}"\n')
    # It runs outside the controller's cgroup, as from a shell. The check hook must still find it.
    environment["GALERA_LEASE_LIBEXECDIR"] = str(LIBEXEC)  # the hook is not installed
    assert os.spawnve(os.P_WAIT, follower.hook["promote"], [follower.hook["promote"]], environment) == 0
    pid = int(wait_for("its ticks", lambda: ticks.exists() and ticks.read_text(), 5).split()[1])
    wait_for("the alarm", lambda: "event=rogue" in follower.log_text(), 10)
    wait_for("its end", lambda: not is_alive(pid), 10)
    wait_for("a follower again", lambda: follower.role() == "follower", 10)
    wait_for(
        "the stored alarm",
        lambda: (
            ("rogue", follower.name)
            in running_group.lab.nodes[0].causal(
                "SELECT what, member FROM galera_lease.alarms WHERE lease = %s", (running_group.lease,)
            )
        ),
        5,
    )
    assert epochs(running_group) == [1]


# The demote hook stops it, or a fence if the hook is too slow.
@expect_events(*stop_sequences("step-down"))
def test_controller_ignoring_sigterm_is_killed(group):
    for index in (1, 2):
        group.add(index).command += " --daemonize"
    group.init().start()
    leader = group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    assert leader.cli("step-down").returncode == 0
    group.wait_leader(10, other_than=leader)
    ((key, _),) = group.observer.ends.items()
    assert key[0] == leader.name


@pytest.mark.ci
@expect_events(SIDECAR_DIES + THEN_EXPIRES)
def test_controller_is_killed_without_cgroups(group):
    for index in (1, 2):
        group.add(index, cgroup="off").command += " --daemonize"
    group.init().start()
    leader = group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    leader.kill()
    group.wait_leader(15, other_than=leader)
    ((key, _),) = group.observer.ends.items()
    assert key[0] == leader.name


@pytest.mark.ci
@expect_events(SIDECAR_DIES + THEN_EXPIRES)
def test_hung_fence_script_does_not_block_others(group):
    """The hanging script comes first. Without a budget per script, the script that stops the controller would
    never run."""
    for index in (1, 2):
        m = group.add(index)
        (m.dir / "fence.d").mkdir()
        hook_script(m, "fence.d/20-hangs", "exec sleep 600\n")
        hook_script(m, "fence.d/10-process", f"exec {m.hook['fence']}\n")
        m.hook["fence"] = str(m.dir / "fence.d")
    group.init().start()
    leader = group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    leader.kill()
    group.wait_leader(15, other_than=leader)
    ((key, _),) = group.observer.ends.items()
    assert key[0] == leader.name


@expect_events(*stop_sequences("step-down", forced=FORCED_STOP))
def test_hung_demote_is_fenced_before_release(group):
    for index in (1, 2):
        m = group.add(index)
        m.hook["demote"] = hook_script(m, "demote", '[ "$GALERA_LEASE_REASON" = start ] || sleep 600\n')
    group.init().start()
    leader = group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    assert leader.cli("step-down", "--timeout", "20s").returncode == 0
    group.wait_leader(10, other_than=leader)
    wait_for("the next controller", lambda: len(group.observer.spans()) == 2, 5)
    log = leader.log_text()
    assert log.index("event=fence") < log.index(
        "event=stopped lease=%s member=%s epoch=1" % (group.lease, leader.name)
    )
    assert re.search('event=hook-kill .* hook=demote .* why="its budget is used up"', log), log


@expect_events(
    LEADS + "; L demoting step-down 1; L lost lost 1; L fenced lost *; L fence ordered 1; L stopped lost *"
)
def test_step_down_reports_lost_lease(group):
    """Another member takes the row before the stop is confirmed. The outcome must not report the lease as
    released."""
    leader = group.add(1)
    leader.hook["demote"] = hook_script(leader, "demote", '[ "$GALERA_LEASE_REASON" = start ] || sleep 600\n')
    group.init().start()
    group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    leader.cli("step-down", "--no-wait")
    wait_for("the demote", lambda: leader.role() == "demoting", 5)
    query = leader.node.query
    query(
        "UPDATE galera_lease.lease SET nonce = REPEAT('x', 16), claimed_nonce = 'xxxx', mark = NULL, "
        "counter = counter + 1 WHERE name = %s",
        (group.lease,),
    )
    (outcome,) = wait_for(
        "the outcome",
        lambda: next(
            (
                row
                for row in query("SELECT outcome FROM galera_lease.request WHERE lease = %s", (group.lease,))
                if row[0]
            ),
            None,
        ),
        15,
    )
    assert outcome.startswith(
        "done: the controller is stopped; the lease was not given back: it ran out or was lost. "
        "It was stopped by force: "
    )
    assert "event=lost " in leader.log_text() and "another member may lead" in leader.log_text()


@expect_events("* unstopped start *")
def test_check_exit_1_does_not_confirm_stop(group):
    """`pidof` exits like that. No controller starts, status explains the exit codes, and SIGTERM ends the
    sidecar."""
    m = group.add(1)
    m.hook["check"] = hook_script(m, "check", "exit 1\n")
    group.init().start()
    wait_for("the fence", lambda: "event=unstopped" in m.log_text(), 10)
    reason = wait_value(
        "the explanation", lambda: m.status().get("why_not_leader", ""), lambda w: "exit code 1" in w, 10
    )
    assert "3: nothing of it is left" in reason
    assert m.terminate() == 1
    assert "It has started no controller" in m.log_text() and m.starts() == []
    wait_for(
        "the guardian's end",
        lambda: not [cmdline for _, cmdline in group.leftovers() if "galera-lease-guardian" in cmdline],
        5,
    )


@expect_events("* leading * *")
def test_guardian_exits_on_sigterm_if_check_fails(group):
    """The sidecar was killed, and the guardian's check hook always exits with 1. The next sidecar has a
    working hook."""
    m = group.add(1)
    good = m.hook["check"]
    m.hook["check"] = hook_script(m, "check", f"[ -e {m.dir}/broken ] && exit 1\n{good}\n")
    group.init().start()
    group.wait_leader()
    guardian = m.guardian()
    (m.dir / "broken").touch()
    m.kill()
    wait_for("a fence that is not confirmed", lambda: "event=fence-unconfirmed" in m.log_text(), 10)
    m.hook["check"] = good
    m.start()
    wait_for("the lock's message", lambda: "gets SIGTERM and no process" in m.log_text(), 10)
    os.kill(guardian, signal.SIGTERM)
    wait_for("the next start", lambda: m.role() == "leader", 20)
    assert "The guardian ends as requested" in m.log_text()


@pytest.mark.parametrize("how", ["exit 1", "sleep 600"])
@expect_events(*stop_sequences("promote-failed", started="L acquired free 1; L promoting free 1"))
def test_another_member_leads_after_failed_promote(group, how):
    for index in (1, 2):
        m = group.add(index, promote_budget="2s", priority=200 if index == 1 else 100)
        if index == 1:
            m.hook["promote"] = hook_script(m, "promote", how + "\n")
    group.init()
    group.members[0].start()
    wait_for("the failed start", lambda: "reason=promote-failed" in group.members[0].log_text(), 10)
    group.members[1].start()
    assert group.wait_leader(20) is group.members[1]


@pytest.mark.parametrize("cgroup", ("auto", "off"))
@expect_events("L acquired free 1; L promoting free 1" + THEN_RESUMES)
def test_interrupted_promote_is_not_resumed(group, cgroup):
    """The processes of the unfinished script die with the sidecar and guardian. Earlier scripts leave a
    half-started controller. The next sidecar does not resume with it, but stops it first (R9)."""
    m = group.add(1, cgroup=cgroup)
    parts = m.dir / "promote.d"
    parts.mkdir()
    (parts / "10-process").write_text(f"#!/bin/sh\nexec {m.hook['promote']}\n")
    (parts / "20-slow").write_text(
        f"#!/bin/sh\n[ ! -e {m.dir}/forked ] || exit 0\nsleep 600 &\n"
        f"echo $! >{m.dir}/forked\necho $$ >{m.dir}/hook\nwait\n"
    )
    for part in parts.iterdir():
        part.chmod(0o755)
    m.hook["promote"] = str(parts)
    group.init().start()
    wait_for("the second part", lambda: (m.dir / "hook").exists() and (m.dir / "hook").read_text(), 10)
    wait_for("the guardian", m.guardian, 5)
    wait_for("the first script's controller", lambda: group.observer.watched, 5)
    hook, forked = (int((m.dir / name).read_text()) for name in ("hook", "forked"))
    guardian = m.guardian()
    m.signal(signal.SIGSTOP)  # it would start another one at once
    os.kill(guardian, signal.SIGKILL)
    m.kill()
    wait_for("the end of the second part", lambda: not is_alive(hook) and not is_alive(forked), 5)
    assert group.observer.watched
    m.start()
    assert group.wait_leader(15) is m
    wait_for("a fully started controller", lambda: len(group.observer.spans()) == 2, 5)
    assert not (m.run / "promoting").exists()


@expect_events(*stop_sequences("shutdown"))
def test_sigterm_releases_lease(running_group):
    leader = running_group.leader()
    assert leader.terminate() == 0
    log = leader.log_text()
    assert log.index("event=stopped") < log.index("event=released")
    started = time.monotonic()
    running_group.wait_leader(5, other_than=leader)
    assert time.monotonic() - started < 2
    assert "kind=cgroup path=" in log or 'kind=session why="no writable cgroup v2' in log
    if "kind=cgroup path=" in log:
        directory = log.split("kind=cgroup path=")[1].split()[0]
        wait_for("the removal of its cgroups", lambda: not os.path.exists(directory), 5)


@expect_events(*stop_sequences("shutdown", then=""))
def test_second_sigterm_changes_nothing(group):
    for index in (1, 2):
        m = group.add(index)
        m.hook["demote"] = hook_script(m, "demote", f"sleep 0.5\nexec {m.hook['demote']}\n")
    group.init().start()
    leader = group.wait_leader(10)
    for count in (1, 2):  # two pending signals would merge into one
        leader.signal(signal.SIGTERM)
        wait_for("the signal", lambda c=count: leader.log_text().count("event=signal") == c, 2)
    assert leader.process.wait(20) == 0
    assert "event=released" in leader.log_text()


@pytest.mark.slice
@expect_events(
    *stop_sequences("step-down", then="; * stopped step-down 20; * acquired free 21; * promoting free 21")
)
def test_twenty_step_downs_all_hand_over(running_group):
    for _ in range(20):
        leader = running_group.wait_leader(15)
        done = leader.cli("step-down", "--timeout", "20s")
        assert done.returncode == 0, done.stderr
        running_group.wait_leader(15, other_than=leader)
    wait_for("the last controller", lambda: len(epochs(running_group)) >= 21, 5)
