#!/usr/bin/python3
"""Injects random faults into a real three-node Galera cluster, heals it, and checks the rules.

    chaos.py [--seed S] [--faults N] [--beyond] [--quick-ttl] [--mixed] [--plan]
    chaos.py --self-test

    --beyond     adds unsupported faults, in which a controller outlives its lease. Only the guard protects
                 then, and every rule except S1 is checked
    --quick-ttl  gives the members a quick ttl
    --mixed      the last release installs the schema, and this build migrates it. The third member runs that
                 release all the time, and the others in some rounds
    --plan       only prints the planned faults
    --self-test  sabotages the members, to show that every check can fail

The seed is printed first. It decides the faults, but not the timing of the processes. A failed run keeps its
logs and a timeline in build/chaos-SEED or build/beyond-SEED.
Ends with "N passed, N failed"; each round counts as one test.
"""

import argparse
import pathlib
import random
import shutil
import sys
import threading
import time
from collections import Counter

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))

import plan
from checker import Checker
from database.lease_row import is_marked, offered_nodes, wait_renewals
from injector import Injector
from members.sidecars import BUILD
from observers import failover
from testbed import POLL_S, PROMOTE_S, QUICK_TTL, STOP_S, TTL_S, Testbed, new_lab

FAILOVER_S = failover.bound_s(TTL_S, POLL_S)
HANGS_S = {"promote.hang": PROMOTE_S, "demote.hang": STOP_S}  # a hung hook outlasts its fault by its budget
DRILL_EVERY = 4  # rounds
WORK_LIMIT_S = 10
PROBLEMS_MAX = 20
OFFERED = "rounds that began with an offer"
ROUND_MIN_S = 5  # time for a request to take effect
TIMELINE_EVENTS = {
    "role",
    "acquired",
    "released",
    "stopped",
    "lost",
    "rogue",
    "fence",
    "fence-unconfirmed",
    "hook-start",
    "hook-kill",
    "regression",
    "no-row",
    "unstopped",
    "forced-stop",
    "late-fence",
    "guardian",
    "lock",
    "request",
    "assert",
    "double",
    "starting",
    "started",
    "start-timeout",
    "stalled",
    "stall-ended",
    "stall-timeout",
}


class Timeline:
    """The faults, the sidecars' logs and the controllers' activity, in time order."""

    def __init__(self):
        self.lines = []

    def note(self, text):
        self.lines.append((time.clock_gettime_ns(time.CLOCK_BOOTTIME), "chaos", text))

    def render(self, testbed, checker):
        lines = list(self.lines)
        for log in checker.logs:
            log.read()
            lines += [
                (at, log.member.name, f"{event} {text}")
                for at, event, text in log.events
                if event in TIMELINE_EVENTS or (event == "write" and "renew" not in text)
            ]
        for member, pid, epoch, first, end in testbed.observer.spans():
            lines.append((first, member, f"CONTROLLER pid {pid} epoch {epoch} begins to act"))
            lines.append(
                (end, member, f"CONTROLLER pid {pid} epoch {epoch} acted last, or was last seen alive")
            )
        return [f"{at / 1e9:12.3f} {source:6} {text}\n" for at, source, text in sorted(lines)]


class Run:
    def __init__(self, seed, testbed):
        self.seed = seed
        self.testbed = testbed
        self.timeline = Timeline()
        self.checker = Checker(testbed.group, testbed.observer, testbed.commit_order, testbed.causal)
        self.fault_counts = Counter()
        self.recoveries = []

    def begin(self):
        self.testbed.group.start()
        self._wait_leader(30)

    def _wait_leader(self, limit_s):
        started = time.monotonic()
        while not self.testbed.active_leader():
            if time.monotonic() - started > limit_s:
                return None
            time.sleep(0.02)
        return time.monotonic() - started

    def _inject(self, injector, start):
        fault, member = injector.fault, injector.member
        label = f"{fault.kind.name} {member.name if not fault.kind.cluster_wide else ''}"
        try:
            time.sleep(max(0.0, start + fault.after_s - time.monotonic()))
            self.timeline.note(f"{label}: begins")
            output = injector.begin()
            self.timeline.note(f"{label}: {output or 'done'}")
            time.sleep(max(0.0, start + fault.after_s + fault.lasts_s - time.monotonic()))
            output = injector.end()
            self.timeline.note(f"{label}: ended{', ' + output if output else ''}")
        except Exception as error:  # a fault that cannot be injected is a lab error, and must be reported
            self.timeline.note(f"{label}: {type(error).__name__}: {error}")
            self.lab_errors.append(f"LAB: {label}: {type(error).__name__}: {error}")

    def _assign_roles(self):
        """Maps the plan's hosts (leader, second, third) to members, for this round."""
        leader = self.testbed.active_leader() or self.testbed.group.members[0]
        others = [m for m in self.testbed.group.members if m is not leader]
        if self.seed % 2:
            others.reverse()
        return dict(zip(plan.HOSTS, [leader, *others]))

    def _start_stall(self, injectors):
        """Returns the controllers that ran when the stall began."""
        for injector in injectors:
            injector.prepare()
        wait_renewals(self.testbed.group, 15)  # the leader takes a node list once a ttl
        self.checker.counts["stalls with a marked row"] += is_marked(self.testbed.group)
        next(injector for injector in injectors if injector.component == "stall").start_stall()
        return set(self.testbed.observer.watched)

    def _check_survival(self, r, controllers):
        survived = bool(controllers) and controllers == set(self.testbed.observer.watched)
        self.checker.counts["stalls survived"] += survived
        return ["L2: the controller has stopped in a write stall"] if r.survivable and not survived else []

    def round(self, r):
        """Runs one round and returns its problems."""
        self.lab_errors = []  # faults that could not be injected or undone
        roles = self._assign_roles()
        if self.testbed.quick_ttl:
            self.checker.counts[OFFERED] += offered_nodes(self.testbed.group) > 0
        self.timeline.note(f"ROUND {r.number}: " + ", ".join(f"{p} is {m.name}" for p, m in roles.items()))
        injectors = [Injector(self.testbed, f, roles[f.host]) for f in r.faults]
        try:
            controllers = self._start_stall(injectors) if r.stalls else set()
        except Exception as error:
            return [f"LAB: no stall: {type(error).__name__}: {error}"]
        start = time.monotonic()
        threads = [threading.Thread(target=self._inject, args=(injector, start)) for injector in injectors]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        time.sleep(max(0.0, start + ROUND_MIN_S - time.monotonic()))
        for f in r.faults:
            self.fault_counts[f.kind.name] += 1
        try:
            self.testbed.heal()
        except Exception as error:
            return [*self.lab_errors, f"LAB: not healed: {type(error).__name__}: {error}"]
        self.timeline.note("healed: every process runs, the cluster is complete")
        problems = self.lab_errors + self._check_liveness(r, start)
        time.sleep(r.pause_s)
        try:
            problems += self._check_survival(r, controllers)
            if not problems and r.number % DRILL_EVERY == 0:
                problems += self._drill()
            return problems + self.checker.problems(r.supported)
        except Exception as error:  # report it in one line, and keep the timeline
            return [*problems, f"LAB: cannot be checked: {type(error).__name__}: {error}"]

    def _hold_s(self):
        """By how much a hold in the row lengthens the lease."""
        sql = "SELECT IF(state = 'free', 0, ttl_ms) FROM galera_lease.lease WHERE name = %s"
        return max(0.0, int(self.testbed.causal(sql, (self.testbed.group.lease,))[0][0]) / 1000 - TTL_S)

    def _promotes_within(self, since, limit_s, excuse=lambda: False):
        """Does a promote hook begin in time? That is not needed once EXCUSE() is true."""
        while True:
            late = time.time() > since + limit_s
            begin = failover.first_promote(self.testbed.group.members, since)
            if begin or late:
                return bool(begin) and begin <= since + limit_s
            if excuse():
                return True
            time.sleep(0.1)

    def _drill(self):
        """Kills the leader's sidecar. A wait that the faults have left in the followers shows only now."""
        leader = self.testbed.active_leader()
        if not leader or self._hold_s() > 0:
            return []
        self.timeline.note(f"drill: the sidecar of {leader.name} is killed")
        since = time.time()
        leader.kill()
        replaced = self._promotes_within(since, FAILOVER_S)
        leader.start()
        self.checker.counts["drills"] += 1
        if replaced and self._wait_leader(FAILOVER_S) is not None:
            return []
        return [f"L4: the lost leader is not replaced within {FAILOVER_S:.2f} s"]

    def _last_renewal(self) -> float:
        """TCP may deliver the renewal of a lost leader after a partition. The bound counts from then."""
        sql = "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', renewed_at) FROM galera_lease.lease"
        group = self.testbed.group
        return (group.lab.nodes[0].query(f"{sql} WHERE name = %s", (group.lease,))[0][0] or 0) / 1e6

    def _check_liveness(self, r, start):
        healed = time.time()
        hangs = (start + f.after_s + f.lasts_s + HANGS_S.get(f.kind.name, 0) for f in r.faults)
        limit = FAILOVER_S + 1.1 * self._hold_s() + max(0.0, max(hangs, default=0) - time.monotonic())
        promotes = self._promotes_within(healed, limit, self.testbed.active_leader)
        if not promotes and healed < (renewed := self._last_renewal()) < time.time() - TTL_S / 2:
            self.timeline.note(f"a renewal arrived {renewed - healed:.1f} s after the healing")
            promotes = self._promotes_within(renewed, FAILOVER_S)
        if not promotes:
            return [f"L1: no member leads or promotes {limit:.2f} s after the healing"]
        if self._wait_leader(FAILOVER_S) is None:
            return [f"L1: no leader with an active controller {FAILOVER_S:.2f} s after a promote hook"]
        took = time.time() - healed
        self.recoveries.append(took)
        self.timeline.note(f"a member leads {took:.1f} s after the healing")
        until = time.monotonic() + WORK_LIMIT_S
        healed_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        while time.monotonic() < until:
            self.checker.jobs.read()
            if self.checker.jobs.last_ok_ns > healed_ns:
                return []
            time.sleep(0.1)
        return [f"L1: no guarded row was committed within {WORK_LIMIT_S} s of the recovery"]


def print_plan(seed, rounds, excluded):
    print(f"seed {seed}: {len(rounds)} rounds, {sum(len(r.faults) for r in rounds)} faults")
    for reason, count in sorted(excluded.items()):
        print(f"excluded {count} times: {reason}")


def new_testbed(directory, lab, args):
    options = {"quick_ttl": QUICK_TTL} if args.quick_ttl else {}
    return Testbed(directory, lab, f"chaos.{lab.tag}", mixed=args.mixed, **options)


def run(args):
    seed, beyond = args.seed, args.beyond
    rounds, excluded = plan.rounds(seed, args.faults, beyond, args.mixed)
    print_plan(seed, rounds, excluded)
    directory = BUILD / (f"beyond-{seed}" if beyond else f"chaos-{seed}")  # both may run at once
    shutil.rmtree(directory, ignore_errors=True)
    lab = new_lab()
    passed, problems, count, testbed = 0, [], 0, None
    try:
        testbed = new_testbed(directory, lab, args)
        chaos_run = Run(seed, testbed)
        chaos_run.begin()
        for r in rounds:
            count += len(r.faults)
            started = time.monotonic()
            problems = chaos_run.round(r)
            print(
                f"{'FAIL' if problems else 'ok  '} round {r.number} ({time.monotonic() - started:.0f} s): "
                f"{'; '.join(map(str, r.faults))}",
                flush=True,
            )
            if problems:
                break
            passed += 1
        if args.quick_ttl and not problems and not chaos_run.checker.counts[OFFERED]:
            problems = ["LAB: the quick ttl was never used"]
        if problems:
            report_failure(
                chaos_run,
                directory,
                problems,
                f"tests/run {'beyond' if beyond else 'chaos'} --seed {seed} --faults {count}"
                + " --quick-ttl" * args.quick_ttl + " --mixed" * args.mixed,
            )
        print_summary(chaos_run)
    finally:
        if testbed:
            testbed.end()
        lab.down()
    problems = problems or replay(testbed)
    if not problems:
        shutil.rmtree(directory, ignore_errors=True)
    return passed, 1 if problems else 0


def replay(testbed):
    """Replays each sidecar's trace. The core must return the same commands."""
    try:
        output = testbed.group.replay()
    except AssertionError as error:
        print(f"PROBLEM REPLAY: {error}")
        return [str(error)]
    print(
        f"replayed: {sum(s['steps'] for s in output)} steps of {sum(s['runs'] for s in output)} runs of "
        "sidecars, all as recorded",
        flush=True,
    )
    return []


def report_failure(chaos_run, directory, problems, rerun_command):
    lines = chaos_run.timeline.render(chaos_run.testbed, chaos_run.checker)
    (directory / "timeline").write_text("".join(lines))
    for node in chaos_run.testbed.lab.nodes:
        shutil.copy(node.dir / "error.log", directory / f"{node.name}.error.log")
    try:
        rows = chaos_run.testbed.causal(
            "SELECT at, member, epoch, what, reason FROM galera_lease.event WHERE lease = %s ORDER BY at",
            (chaos_run.testbed.group.lease,),
        )
        (directory / "history").write_text("".join("\t".join(map(str, row)) + "\n" for row in rows))
    except Exception as error:
        (directory / "history").write_text(f"cannot be read: {error}\n")
    for problem in problems[:PROBLEMS_MAX]:
        print(f"PROBLEM {problem}")
    if len(problems) > PROBLEMS_MAX:
        print(f"and {len(problems) - PROBLEMS_MAX} more")
    print(f"logs, history and timeline: {directory}\nagain: {rerun_command}")
    begin = max((i for i, line in enumerate(lines) if " chaos  ROUND " in line), default=0)
    print("".join(lines[max(0, begin - 5) :][-250:]), end="", flush=True)


def print_summary(chaos_run):
    print("faults: " + ", ".join(f"{name} {n}" for name, n in sorted(chaos_run.fault_counts.items())))
    spans = chaos_run.testbed.observer.spans()
    took = sorted(chaos_run.recoveries) or [0]
    counts = ", ".join(f"{n} {label}" for label, n in chaos_run.checker.counts.items())
    print(
        f"{len(spans)} controller starts; {counts}; "
        f"recovery after healing: median {took[len(took) // 2]:.1f} s, maximum {took[-1]:.1f} s",
        flush=True,
    )


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1, 1_000_000))
    parser.add_argument("--faults", type=int, default=25)
    parser.add_argument("--beyond", action="store_true")
    parser.add_argument("--quick-ttl", action="store_true")
    parser.add_argument("--mixed", action="store_true")
    parser.add_argument("--plan", action="store_true")
    parser.add_argument("--self-test", action="store_true")
    args = parser.parse_args()
    if args.plan:
        rounds, excluded = plan.rounds(args.seed, args.faults, args.beyond, args.mixed)
        print_plan(args.seed, rounds, excluded)
        for r in rounds:
            print(f"round {r.number}: {'; '.join(map(str, r.faults))}")
        for name, reason in plan.UNSUPPORTED.items():
            print(f"never: {name}: {reason}")
        return 0
    if args.self_test:
        import selftest

        passed, failed = selftest.run()
    else:
        passed, failed = run(args)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
