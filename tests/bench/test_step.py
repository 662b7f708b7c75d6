"""The time of one step of the core, and of tracing it. Needs no cluster."""

import subprocess

import pytest
from members.sidecars import BUILD
from observers.bench_table import summary


@pytest.mark.alone
def test_step_time():
    output = subprocess.run(
        [str(BUILD / "tests/bench/step")], check=True, capture_output=True, text=True
    ).stdout
    for line in output.splitlines():
        what, low, middle, high, unit, count, remark = line.split("|")
        summary(what, float(low), float(middle), float(high), unit, count, remark)
