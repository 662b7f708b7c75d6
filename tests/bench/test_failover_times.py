"""Failover times with the default configuration, at default and tuned Galera timeouts."""

import time

import pytest
from cluster.lab import DEFAULT_TIMEOUTS, TUNED_TIMEOUTS
from database.lease_row import wait_marked
from default_config import TTL_S, TUNED_TTL_S, wait_settled
from measure import gap_ms, next_span
from members.sidecars import boottime_ns, wait_for
from observers import failover
from observers.bench_table import RUNS, SHORT, row_with_aim, row_with_limit, sleep_random_phase

STOP_S = 3 if SHORT else 30


def wait_first_candidate(group):
    """A member ranks another one only after it has seen that member's heartbeat change."""
    leader = group.leader()
    followers = [member for member in group.members if member is not leader]
    wait_for("the ranks", lambda: [member.status().get("rank") for member in followers] == [0, 1], 3 * TTL_S)
    return followers[0]


@pytest.mark.parametrize(
    "times, ttl_s, galera_stall_s",
    [(DEFAULT_TIMEOUTS, TTL_S, 6.5), (TUNED_TIMEOUTS, TUNED_TTL_S, 2.5)],
    ids=["default", "tuned"],
)
def test_failover_time_after_host_is_cut_off(default_group, lab, times, ttl_s, galera_stall_s):
    default_group.start()
    found, upsets = [], []
    with lab.galera_timeouts(";".join(part for part in times.split(";") if "inactive_check" not in part)):
        for _ in range(RUNS):
            wait_settled(default_group)
            wait_marked(default_group)
            first = wait_first_candidate(default_group)
            sleep_random_phase(ttl_s)
            leader, before = default_group.leader(), default_group.observer.spans()
            cut = boottime_ns()
            leader.node.cut()
            found.append((next_span(default_group.observer, before, 4 * TTL_S).start_ns - cut) / 1e9)
            upsets.append(default_group.wait_leader(other_than=leader) is not first)
            leader.node.heal()
            lab.repair()
            wait_for("its own node", lambda m=leader: m.status()["endpoints"][0]["in_use"], 4 * TTL_S)
    what = "tuned" if times is TUNED_TIMEOUTS else "default timeouts"
    row_with_limit(
        f"host cut off, {what}: next controller starts after",
        found,
        "s",
        galera_stall_s + failover.bound_of_config_s(leader.cli("run", "--print-config").stdout),
        remark=f"ttl {ttl_s} s, marked row",
        aim=ttl_s + 0.2,
    )
    remark = f"{len(upsets)} cuts"
    row_with_aim(f"host cut off, {what}: won by a later candidate", [sum(upsets)], "", 0, remark=remark)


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
    row_with_limit(
        "another node killed or cut off, default timeouts: leader changes",
        [changes],
        "",
        0,
        remark=f"{RUNS} deaths",
    )


def test_handover_time_after_long_stop(default_group):
    for member in default_group.members:
        member.command += f" --ends-after {STOP_S * 1000}"
    default_group.start()
    leader = default_group.wait_leader(20)
    wait_settled(default_group)
    before = default_group.observer.spans()
    requested = boottime_ns()
    leader.cli("step-down", "--timeout", "2m", timeout=130)
    new = next_span(default_group.observer, before, 4 * TTL_S)
    old = default_group.observer.spans()[len(before) - 1]
    row_with_aim(
        f"a stop that takes {STOP_S} s: gap between the controllers",
        [gap_ms(default_group.observer, new)],
        "ms",
        100,
        remark="the stop itself is not counted",
    )
    assert old.end_ns - requested >= STOP_S * 1e9, "its stop was cut short"
