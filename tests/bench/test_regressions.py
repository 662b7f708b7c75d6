"""The cost at rest and the times of the lease, against the last release."""

import os
import signal
import subprocess
import time

import pytest
from builds import BY_PROCEDURE, COUNT, CPU, MEMORY, MILLISECONDS, TTL_S, Figure, compare
from builds import statements_with_commits
from database.accounts import access_sql
from database.claims import claim
from database.lease_row import wait_marked
from database.sql_session import Session
from default_config import wait_settled
from measure import gap_ms, log_times, memory_mb, next_span, rates_at_rest, server_counters
from members import synced
from members.member_steps import run_verb, start_follower
from members.scripted import add_scripted
from members.sidecars import boottime_ns, wait_for
from observers.bench_table import RUNS, SHORT, Tolerance, sleep_random_phase
from observers.observer import Observer

pytestmark = pytest.mark.alone

SIDECAR_CPU = Figure("at rest: CPU of a member, with its hooks", "% of a core", CPU, 0.2)
SERVER_CPU = Figure("at rest: CPU that the members add to a node", "% of a core", BY_PROCEDURE)
STATEMENTS = Figure("at rest: statements of all three members", "/s", statements_with_commits(3), 15)
REPLICATED = Figure("at rest: replicated by all three members", "bytes/s", COUNT, 2000)
RESIDENT = Figure("at rest: RSS of a member, with its guardian", "MB", MEMORY)
PRIVATE = Figure("at rest: its private part", "MB", MEMORY, 3)

SCRIPTS_CPU = {
    count: [
        Figure(f"at rest with scripts, {count} more processes: CPU of {who}", "% of a core", tolerance)
        for who, tolerance in (("the leader", None), ("a follower", CPU))
    ]
    for count in (0, 5000)
}

# The column dump_mark has one byte, and Galera pads a write set to a multiple of 8.
RENEWAL = Figure("replicated by one renewal", "bytes", Tolerance(slack=8))

SYNC_STATEMENTS = Figure("at rest with files: statements of all three members", "/s", STATEMENTS.tolerance)
SYNC_REPLICATED = Figure("at rest with files: replicated by all three members", "bytes/s", COUNT)
SYNC_CPU, SYNC_PRIVATE = (
    [Figure(f"at rest with files: {what} of {who}", unit, tolerance) for who in ("the leader", "a follower")]
    for what, unit, tolerance in (("CPU", "% of a core", CPU), ("private memory", "MB", MEMORY))
)

HANDOVER = Figure("step-down: gap between the controllers", "ms", MILLISECONDS)
PROMOTE = Figure("step-down: from the confirmed stop to the next promote hook", "ms", MILLISECONDS, 20)
RESTART = Figure("controller killed: next start in place after", "ms", MILLISECONDS, 300)
FENCE = Figure("sidecar killed: the fence begins after", "ms", MILLISECONDS, 20)
# The phases of the last renewal and of the follower's poll add up to a second.
FAILOVER = Figure("sidecar killed for good: next start after", "s", Tolerance(slack=1), TTL_S + 0.2)


def test_cost_at_rest_against_release(lab, tmp_path):
    lab.repair()
    _, idle_servers, *_ = rates_at_rest(lab, [])

    def measure(group):
        for member in group.members:
            member.command = "sleep infinity"
        group.start().wait_leader()
        wait_marked(group)
        time.sleep(1 if SHORT else TTL_S)  # a member sends extra queries just after its start
        pids = [pid for member in group.members for pid in (member.process.pid, member.guardian())]
        sidecars, servers, statements, replicated = rates_at_rest(lab, pids)
        resident, private = map(sum, zip(*map(memory_mb, pids)))
        yield from ((SIDECAR_CPU, sidecars / 3), (SERVER_CPU, (servers - idle_servers) / 3))
        yield from ((STATEMENTS, statements), (REPLICATED, replicated))
        yield from ((RESIDENT, resident / 3), (PRIVATE, private / 3))

    compare(lab, tmp_path, measure)


@pytest.mark.parametrize("count", SCRIPTS_CPU)
def test_cost_of_scripts_at_rest_against_release(lab, tmp_path, count):
    """The other processes run the daemon's executable, so the search must read their arguments."""

    def add(group, index, name, **options):
        member = add_scripted(group, index, run_as="", **options)
        member.options["promote_command"] = f"sleep infinity & echo $! >{member.pid_file}"
        member.options["demote_command"] = f"kill $(cat {member.pid_file})"
        return member

    def measure(group):
        leader = group.start().wait_leader()
        time.sleep(1 if SHORT else 2 * TTL_S)  # the first searches examine all processes
        members = sorted(group.members, key=lambda member: member is not leader)
        cpu = rates_at_rest(lab, *[(member.process.pid, member.guardian()) for member in members])
        yield from zip(SCRIPTS_CPU[count], (cpu[0], sum(cpu[1:3]) / 2))

    others = [subprocess.Popen(["sleep", "3600"]) for _ in range(count // 10 if SHORT else count)]
    try:
        compare(lab, tmp_path, measure, add)
    finally:
        for process in others:
            process.kill()
            process.wait()


def test_renewal_against_release(lab, tmp_path):
    """Without sidecars, so that no heartbeat counts. Their session replicates the whole row, too. So the
    names must have the same length in each run."""

    def measure(group):
        session = Session(lab.nodes[0])
        session("USE galera_lease", "DELETE FROM lease", "INSERT INTO lease SET name = 'cmon', ttl_ms = 6000")
        session(access_sql("root", "cmon"))  # the release has no such table
        assert claim(session, "cmon", 1, "node1") == session("CALL galera_lease.log_less(FALSE)") == ()
        renewal = "UPDATE galera_lease.lease SET counter = counter + 1, mark = nonce"
        assert session(renewal) == ()  # the first is smaller: its old row has no mark
        before = server_counters(lab)[1]
        assert session(*[renewal] * 100) == ()
        yield RENEWAL, (server_counters(lab)[1] - before) / 100

    compare(lab, tmp_path, measure)


def test_cost_of_files_at_rest_against_release(lab, tmp_path):
    """1,000 files of 10 KB. A member counts with its guardian and its worker."""

    def measure(group):
        leader, *followers = group.members
        for member in group.members:
            member.command = "sleep infinity"
            member.options["restart_window"] = "2s"  # it shortens the minute until the proof
        for number in range(100 if SHORT else 1000):
            synced.write(leader, f"etc/d{number // 50}/f{number}", os.urandom(10_000))
        synced.mark_as_seed(leader)
        leader.start()
        group.wait_leader()
        for member in followers:
            start_follower(member)
            synced.wait_state(member, "ready", 30)
        wait_marked(group)
        wait_for("the proven snapshot", lambda: synced.head(leader)["proven"], 30)
        time.sleep(1 if SHORT else TTL_S)  # a member sends extra queries just after its start
        pids = [(m.process.pid, m.guardian(), synced.worker_pid(m)) for m in group.members]
        *cpu, _, statements, replicated = rates_at_rest(lab, *pids)
        private = [sum(memory_mb(pid)[1] for pid in own) for own in pids]
        yield from ((SYNC_STATEMENTS, statements), (SYNC_REPLICATED, replicated))
        for figures, values in (SYNC_CPU, cpu), (SYNC_PRIVATE, private):
            yield from zip(figures, (values[0], sum(values[1:]) / len(followers)))

    compare(lab, tmp_path, measure, synced.add_member)


def step_down(group):
    time.sleep(1.5)  # until all members have read the member table
    leader, before = group.leader(), group.observer.spans()
    run_verb(leader, "step-down")
    yield HANDOVER, gap_ms(group.observer, next_span(group.observer, before, TTL_S))
    successor = group.wait_leader(other_than=leader)
    stopped = log_times(leader.log_text(), "level=info event=stopped .*reason=step-down")[-1]
    started = log_times(successor.log_text(), "level=info event=hook-start .*hook=promote")[-1]
    yield PROMOTE, (started - stopped) * 1000


def kill_controller(group):
    before, killed = group.observer.spans(), boottime_ns()
    os.kill(before[-1].pid, signal.SIGKILL)
    yield RESTART, (next_span(group.observer, before, TTL_S).start_ns - killed) / 1e6


def record_fence_times(member):
    """Makes the fence hook store its start time. The log shows a fence only after the first attempt has
    ended."""
    hook, member.fences = member.dir / "fence", member.dir / "fences"
    hook.write_text(f"#!/bin/sh\ndate +%s.%N >>{member.fences}\nexec {member.hook['fence']}\n")
    hook.chmod(0o755)
    member.hook["fence"] = str(hook)


def kill_and_restart_sidecar(group):
    """The new sidecar has not counted the controller's restarts, so the next one comes without a pause."""
    leader, before = group.leader(), group.observer.spans()
    leader.fences.write_text("")
    killed = time.time()
    leader.kill()
    yield FENCE, (float(wait_for("the fence", leader.fences.read_text, 5).split()[0]) - killed) * 1000
    leader.start()
    next_span(group.observer, before, 2 * TTL_S)


def kill_sidecar(group):
    sleep_random_phase(TTL_S)
    before, killed = group.observer.spans(), boottime_ns()
    group.leader().kill()
    yield FAILOVER, (next_span(group.observer, before, 2 * TTL_S).start_ns - killed) / 1e9


def test_times_against_release(lab, tmp_path):
    def measure(group):
        for member in group.members:
            record_fence_times(member)
        group.observer = Observer(group)
        try:
            group.start()
            for fault in [step_down, kill_controller, kill_and_restart_sidecar] * RUNS + [kill_sidecar]:
                wait_settled(group)
                time.sleep(0.3)  # the writes that follow a start
                yield from fault(group)
        finally:
            group.observer.stop()

    compare(lab, tmp_path, measure)
