"""This build and the last release take turns on one cluster, each with its own programs and schema."""

import collections
import contextlib
from typing import NamedTuple

from database.installed_schema import drop_schema
from members import released
from members.member_steps import run_init
from members.mixed_versions import PREFIX, installed
from members.sidecars import Group
from observers.bench_table import RUNS, SHORT, Tolerance, row, rows_against_release

TTL_S = 10
ROUNDS = 1 if SHORT else max(2, RUNS // 2)
CPU, MEMORY, COUNT, MILLISECONDS = Tolerance(1.2), Tolerance(1.1), Tolerance(1.05), Tolerance(1.25, 5)
BY_PROCEDURE = Tolerance(1.5)  # the last release writes the tables itself, with no test of access


def statements_with_commits(members):
    """A COMMIT follows the call of each write: of 2 renewals a second, and of each heartbeat, every 2 s."""
    return Tolerance(slack=2 + members / 2)


class Figure(NamedTuple):
    what: str
    unit: str
    tolerance: Tolerance = None  # None: it is only printed
    aim: float = None


@contextlib.contextmanager
def new_lease(lab, directory, root, add, count):
    """COUNT members of the build in ROOT, with the default times. They are not started."""
    lab.repair()
    directory.mkdir()
    group = Group(lab, directory, f"{directory.name}.{lab.tag}")
    options = {"ttl": f"{TTL_S}s", "restarts": 3, "libexec_dir": str(root / PREFIX)}
    for number in range(count):
        member = add(group, number % 3 + 1, name=f"m{number + 1}", **options)
        del member.options["check_interval"]
        member.binary = root / "usr/local/bin/galera-lease"
        member.hook = dict.fromkeys(member.hook, str(root / PREFIX / "hooks/process"))
        member.derived_times, member.trace = True, None
        member.write_config()
    drop_schema(lab.nodes[0])
    run_init(group.members[0])
    try:
        yield group
    finally:
        group.end()
        drop_schema(lab.nodes[0])


def compare(lab, directory, measure, add=Group.add, count=3):
    """MEASURE takes a new lease, and yields pairs of a Figure and a value. The order of the builds changes
    with each round, so a machine that gets slower favours neither. ADD makes a member."""
    old, new = released.tree(), installed(directory / "root")
    values = {root: collections.defaultdict(list) for root in (old, new)}
    turns = [root for i in range(ROUNDS) for root in ((new, old) if i % 2 else (old, new))]
    for turn, root in enumerate(turns):
        with new_lease(lab, directory / f"turn{turn}", root, add, count) as group:
            for figure, value in measure(group):
                values[root][figure].append(value)
    for figure, ours in values[new].items():
        what, unit, tolerance, aim = figure
        if tolerance:
            rows_against_release(what, ours, unit, released.COMMIT, values[old][figure], tolerance, aim)
        else:
            row(what, ours, unit)
