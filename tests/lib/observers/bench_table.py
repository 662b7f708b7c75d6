"""A pytest plugin that collects the results of the benches, and prints them as one table at the end.

A bench fails if a result breaks a limit, or is worse than that of the last release in the same run. An aim is
only printed, because the machine decides whether it is met."""

import os
import pathlib
import random
import re
import statistics
import subprocess
import time
from typing import NamedTuple

import pytest

# Runs each bench once and as fast as possible, only to show that it works.
SHORT = "GALERA_LEASE_BENCH_SHORT" in os.environ
RUNS = 1 if SHORT else int(os.environ.get("GALERA_LEASE_BENCH_RUNS", "5"))  # repetitions of a fault
QUICK_RUNS = 1 if SHORT else 2 * RUNS  # repetitions of what takes milliseconds
IDLE_S = 1 if SHORT else 51  # how long an idle system is measured: one whole cycle of rehearsals
TTL_S = 6 if SHORT else 10  # for galera-lease and its contenders

VERSION = pathlib.Path(__file__).resolve().parents[3] / "packaging/version"
COLUMNS = ("what", "product", "min", "median", "max", "unit", "runs", "remark")
rows = []
failures = []  # of the current test


class Tolerance(NamedTuple):
    """A median may be this much above the release's: it is noise."""

    factor: float = 1
    slack: float = 0


def sleep_random_phase(ttl_s):
    """Waits a random time. A fault at a fixed time after a renewal would show only one extreme of the
    failover time."""
    time.sleep(random.uniform(0, ttl_s / 3))  # the contenders' longest renewal interval


def row_of_longest_cut(causes_move, limit_s, remark="", product="galera-lease"):
    """Bisects the length of a cut, in steps of 0.25 s. A length passes if two cuts cause no move."""
    low, high = 0.0, limit_s
    while high - low > (limit_s / 2 if SHORT else 0.25):
        middle = (low + high) / 2
        low, high = (low, middle) if any(causes_move(middle) for _ in range(2)) else (middle, high)
    row("longest cut of the leader that causes no move", [low], "s", remark, product)


def _format_number(number):
    return f"{number:.0f}" if abs(number) >= 1000 else f"{number:.3g}"


def summary(what, low, middle, high, unit, runs, remark="", product="galera-lease"):
    """Adds a row with statistics that were computed elsewhere."""
    rows.append(
        (
            what,
            product,
            _format_number(low),
            _format_number(middle),
            _format_number(high),
            unit,
            str(runs),
            remark,
        )
    )
    print("\n| " + " | ".join(rows[-1]) + " |", end="", flush=True)


def row(what, values, unit, remark="", product="galera-lease"):
    """Adds a row. If there are no values, the remark gives the reason."""
    if not values:
        rows.append((what, product, "-", "-", "-", unit, "0", remark))
        return
    summary(what, min(values), statistics.median(values), max(values), unit, len(values), remark, product)


def _remarks(*parts):
    return "; ".join(filter(None, parts))


def _aim_text(values, aim):
    return "" if aim is None else f"aim {aim:g}: {'met' if statistics.median(values) <= aim else 'missed'}"


def row_with_aim(what, values, unit, aim, remark=""):
    """Adds a row that says whether its median meets the aim."""
    row(what, values, unit, _remarks(remark, _aim_text(values, aim)))


def row_with_limit(what, values, unit, limit, remark="", aim=None):
    """Adds a row for a promise. If one value is above the limit, the test fails at its end."""
    broken = max(values) > limit
    verdict = f"limit {limit:g}: {'BROKEN' if broken else 'kept'}"
    row(what, values, unit, _remarks(remark, verdict, _aim_text(values, aim)))
    if broken:
        failures.append(f"{what}: {_format_number(max(values))} {unit} is above the limit of {limit:g}")


def rows_against_release(what, values, unit, release, released_values, tolerance, aim=None):
    """Adds a row for each build. If this build is worse, the test fails at its end."""
    ours, theirs = statistics.median(values), statistics.median(released_values)
    allowed = theirs * tolerance.factor + tolerance.slack
    ratio = f"{ours / theirs:.2f} times {release}" if theirs > 0 else ""
    verdict = f"at most {_format_number(allowed)}: {'REGRESSION' if ours > allowed else 'kept'}"
    row(what, released_values, unit, product=release)
    row(what, values, unit, _remarks(ratio, verdict, _aim_text(values, aim)))
    if ours > allowed:
        failures.append(f"{what}: {_format_number(ours)} {unit}, but {release} has {_format_number(theirs)}")


def _command_output(*command):
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return ""


def _packages(*names):
    found = [f"{n} {_command_output('dpkg-query', '-W', '-f=${Version}', n)}" for n in names]
    return ", ".join(n for n in found if not n.endswith(" "))


def describe_machine():
    """Describes the test machine in one line."""
    model = re.search(r"^model name\s*:\s*(.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    memory = re.search(r"^MemTotal:\s+(\d+)", pathlib.Path("/proc/meminfo").read_text(), re.M)
    return (
        f"{os.cpu_count()} x {model[1] if model else os.uname().machine}, {int(memory[1]) / 1048576:.0f} GB, "
        f"Linux {os.uname().release}; galera-lease {_command_output(VERSION)}, "
        f"{_packages('mariadb-server', 'galera-4', 'libmariadb3', 'etcd-server')}; load before "
        f"{load_before[0]:.1f}, "
        f"after {os.getloadavg()[0]:.1f}; {RUNS} repetitions"
    )


load_before = os.getloadavg()


def lines():
    table = [COLUMNS] + rows
    width = [max(len(r[i]) for r in table) for i in range(len(COLUMNS))]
    numeric = (2, 3, 4, 6)
    yield describe_machine()
    for at, r in enumerate(table):
        cells = [c.rjust(w) if i in numeric else c.ljust(w) for i, (c, w) in enumerate(zip(r, width))]
        yield "| " + " | ".join(cells) + " |"
        if at == 0:
            yield (
                "|"
                + "|".join("-" * (w + 1) + (":" if i in numeric else "-") for i, w in enumerate(width))
                + "|"
            )


@pytest.hookimpl(trylast=True)
def pytest_runtest_call():
    """Runs after the test, so all its results are in the table."""
    assert SHORT or not failures, "\n".join(failures)


def pytest_runtest_setup():
    failures.clear()


def pytest_sessionfinish(session):
    if hasattr(session.config, "workeroutput"):
        session.config.workeroutput["rows"] = rows


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node):
    """Collects the rows of a worker in a parallel run."""
    rows.extend(map(tuple, getattr(node, "workeroutput", {}).get("rows", [])))  # missing if it crashed


def pytest_terminal_summary(terminalreporter):
    if rows:
        terminalreporter.write_line("")
        for line in lines():
            terminalreporter.write_line(line)
