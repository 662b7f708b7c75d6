"""A bench fails on a regression and on a broken limit, and never on a missed aim."""

import os
import pathlib
import subprocess
import sys

import pytest

LIB = pathlib.Path(__file__).resolve().parents[1] / "lib"
AGAINST = 'rows_against_release("gap", [{}, 0, 99], "ms", "old", [10], Tolerance(1.2, 1), aim=5)'


@pytest.mark.parametrize(
    "call, remark, exit_code",
    [
        (AGAINST.format(13), "1.30 times old; at most 13: kept; aim 5: missed", 0),
        (AGAINST.format(14), "at most 13: REGRESSION", 1),
        ('row_with_limit("overlap", [0, 0, 0], "s", 0)', "limit 0: kept", 0),
        ('row_with_limit("overlap", [0, 0, 1], "s", 0)', "limit 0: BROKEN", 1),
        ('row_with_aim("gap", [9], "ms", 5)', "aim 5: missed", 0),
    ],
)
def test_verdict(tmp_path, call, remark, exit_code):
    (tmp_path / "test_one.py").write_text(f"from observers.bench_table import *\ndef test_one(): {call}\n")
    done = subprocess.run(
        [sys.executable, "-B", "-m", "pytest", "-p", "observers.bench_table", "-p", "no:cacheprovider"],
        cwd=tmp_path,
        env={"PATH": os.environ["PATH"], "PYTHONPATH": str(LIB), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
    )
    assert done.returncode == exit_code and remark in done.stdout, done.stdout + done.stderr
