"""A handover with start and stop scripts, beside that of a command. The scripts' own time is included."""

import random
import statistics
import time

import pytest
from handover import other_group, time_handover_ms
from members.member_steps import start_follower, start_leader, use_controller_command
from members.scripted import add_scripted
from members.sidecars import Group
from observers.bench_table import RUNS, SHORT, TTL_S, row, row_with_limit

pytestmark = pytest.mark.alone


def start_pair(group, add):
    pair = [add(group, index, ttl=f"{TTL_S}s") for index in (1, 2)]
    for member in pair:
        del member.options["check_interval"]
        member.derived_times, member.trace = True, None
        if add is Group.add:
            use_controller_command(member)
    group.init()
    start_leader(pair[0])
    start_follower(pair[1])
    return pair


def test_handover_time_with_scripts(group):
    with other_group(group, "command") as other:
        pairs = start_pair(group, add_scripted), start_pair(other, Group.add)
        scripts, command = [], []
        for _ in range(1 if SHORT else 2 * RUNS):
            for pair, found in zip(pairs, (scripts, command)):
                time.sleep(random.uniform(0.2, 0.7))
                found.append(time_handover_ms(*pair))
                pair.reverse()
    row("scripts: gap between the controllers", scripts, "ms")
    ratio = statistics.median(scripts) / statistics.median(command)
    row_with_limit("scripts: a handover", [ratio], "times that of a command", 1.5, remark="of the medians")
