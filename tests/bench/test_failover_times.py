"""Failover and restart times with the default configuration, at default and tuned Galera timeouts."""

import os
import signal
import time

import pytest
from default_config import TTL_S, TUNED_TTL_S, wait_settled
from lab import DEFAULT_TIMEOUTS, TUNED_TIMEOUTS
from lease_row import wait_marked
from sidecars import boottime_ns, wait_for
from table import RUNS, SHORT, row_with_aim, sleep_random_phase

STOP_S = 3 if SHORT else 30


def next_span(group, before):
    return wait_for(
        "the next start",
        lambda: len(group.observer.spans()) > len(before) and group.observer.spans(),
        4 * TTL_S,
    )[len(before)]


@pytest.mark.parametrize(
    "times, ttl_s, median, worst",
    [(DEFAULT_TIMEOUTS, TTL_S, 10.5, 11.5), (TUNED_TIMEOUTS, TUNED_TTL_S, 4.5, 5.5)],
    ids=["default", "tuned"],
)
def test_failover_time_after_host_is_cut_off(default_group, lab, times, ttl_s, median, worst):
    default_group.start()
    found, upsets = [], 0
    with lab.galera_timeouts(";".join(part for part in times.split(";") if "inactive_check" not in part)):
        for _ in range(RUNS):
            wait_settled(default_group)
            wait_marked(default_group)
            sleep_random_phase(ttl_s)
            leader, before = default_group.leader(), default_group.observer.spans()
            cut = boottime_ns()
            leader.node.cut()
            found.append((next_span(default_group, before)[3] - cut) / 1e9)
            first = next(m for m in default_group.members if m is not leader)
            upsets += default_group.wait_leader(other_than=leader) is not first
            leader.node.heal()
            lab.repair()
    what = "tuned" if times is TUNED_TIMEOUTS else "default timeouts"
    row_with_aim(
        f"host cut off, {what}: next controller starts after",
        found,
        "s",
        median,
        worst,
        remark=f"ttl {ttl_s} s, marked row",
    )
    row_with_aim(f"host cut off, {what}: won by a later candidate", [upsets], "", 0, remark=f"{RUNS} cuts")


def test_leader_survives_death_of_another_node(default_group, lab):
    default_group.start()
    wait_settled(default_group)
    changes = 0
    for i in range(RUNS):
        with lab.galera_timeouts(DEFAULT_TIMEOUTS):
            leader, before = default_group.leader(), len(default_group.observer.spans())
            others = [n for n in lab.nodes if n is not leader.node]
            time.sleep(1)
            (others[i % 2].kill if i % 4 < 2 else others[i % 2].cut)()
            time.sleep(TTL_S)
            changes += len(default_group.observer.spans()) - before
    row_with_aim(
        "another node killed or cut off, default timeouts: leader changes",
        [changes],
        "",
        0,
        remark=f"{RUNS} deaths",
    )


@pytest.mark.alone
def test_restart_time_after_crash(default_group):
    default_group.start()
    found = []
    for _ in range(RUNS):
        leader = default_group.wait_leader(20)
        wait_for("its controller", lambda: default_group.observer.watched, 10)
        before = default_group.observer.spans()
        killed = boottime_ns()
        os.kill(before[-1][1], signal.SIGKILL)
        found.append((next_span(default_group, before)[3] - killed) / 1e6)
        leader.terminate()  # it counts its restarts, and would pause before the next one
        default_group.wait_leader(20, other_than=leader)
        leader.start()
        wait_settled(default_group)
    row_with_aim("controller killed: next start in place after", found, "ms", 300)


@pytest.mark.alone
def test_handover_time_after_long_stop(default_group):
    for member in default_group.members:
        member.command += f" --ends-after {STOP_S * 1000}"
    default_group.start()
    leader = default_group.wait_leader(20)
    wait_settled(default_group)
    before = default_group.observer.spans()
    requested = boottime_ns()
    leader.cli("step-down", "--timeout", "2m", timeout=130)
    new = next_span(default_group, before)
    old = default_group.observer.spans()[len(before) - 1]
    row_with_aim(
        f"a stop that takes {STOP_S} s: gap between the controllers",
        [(new[3] - old[4]) / 1e6],
        "ms",
        100,
        remark="the stop itself is not counted",
    )
    assert old[4] - requested >= STOP_S * 1e9, "its stop was cut short"
