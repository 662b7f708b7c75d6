"""Collects the results of a bench run, and prints them as one table at the end."""

import os
import pathlib
import random
import re
import statistics
import subprocess
import time

# Runs each bench once and as fast as possible, only to show that it works.
SHORT = "GALERA_LEASE_BENCH_SHORT" in os.environ
RUNS = 1 if SHORT else int(os.environ.get("GALERA_LEASE_BENCH_RUNS", "20"))  # repetitions of a fault
FEWER_RUNS = min(RUNS, 10)  # repetitions of a fault whose results vary little
IDLE_S = 1 if SHORT else 30 if RUNS >= 5 else 5  # how long an idle system is measured
TTL_S = 6 if SHORT else 10  # for galera-lease and its contenders

NOISE = 1.05  # a result may exceed its aim by this factor
CPU_NOISE = 1.25  # the same for CPU time, which also depends on what else uses the caches

COLUMNS = ("what", "product", "min", "median", "max", "unit", "runs", "aim or remark")
rows = []
missed_aims = []  # the aims that the current test has missed


def sleep_random_phase(ttl_s):
    """Waits a random time. A fault at a fixed time after a renewal would show only one extreme of the
    failover time."""
    time.sleep(random.uniform(0, ttl_s / 3))  # the contenders' longest renewal interval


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


def row_with_aim(what, values, unit, median, worst=None, noise=NOISE, remark=""):
    """Adds a row. If its median or worst value misses the aim, the test fails at its end."""
    target = f"<= {median}" + (f", worst <= {worst}" if worst is not None else "")
    row(what, values, unit, f"{remark}; {target}" if remark else target)
    if SHORT:
        return
    if statistics.median(values) > median * noise or (worst is not None and max(values) > worst * noise):
        missed_aims.append(
            f"{what}: median {_format_number(statistics.median(values))} {unit}, "
            f"worst {_format_number(max(values))}: the aim is {target}"
        )


def _command_output(*command):
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return ""


def _packages(*names):
    found = [f"{n} {_command_output('dpkg-query', '-W', '-f=${Version}', n)}" for n in names]
    return ", ".join(n for n in found if not n.endswith(" "))


def describe_machine(binary):
    """Describes the test machine in one line."""
    model = re.search(r"^model name\s*:\s*(.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    memory = re.search(r"^MemTotal:\s+(\d+)", pathlib.Path("/proc/meminfo").read_text(), re.M)
    return (
        f"{os.cpu_count()} x {model[1] if model else os.uname().machine}, {int(memory[1]) / 1048576:.0f} GB, "
        f"Linux {os.uname().release}; {_command_output(str(binary), 'version').splitlines()[0]}, "
        f"{_packages('mariadb-server', 'galera-4', 'libmariadb3', 'etcd-server')}; load before "
        f"{load_before[0]:.1f}, "
        f"after {os.getloadavg()[0]:.1f}; {RUNS} repetitions"
    )


load_before = os.getloadavg()


def lines(binary):
    table = [COLUMNS] + rows
    width = [max(len(r[i]) for r in table) for i in range(len(COLUMNS))]
    numeric = (2, 3, 4, 6)
    yield describe_machine(binary)
    for at, r in enumerate(table):
        cells = [c.rjust(w) if i in numeric else c.ljust(w) for i, (c, w) in enumerate(zip(r, width))]
        yield "| " + " | ".join(cells) + " |"
        if at == 0:
            yield (
                "|"
                + "|".join("-" * (w + 1) + (":" if i in numeric else "-") for i, w in enumerate(width))
                + "|"
            )
