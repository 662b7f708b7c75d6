"""The built program, and a valid configuration."""

import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", ROOT / "build"))
BINARY = BUILD / "sidecar/cli/galera-lease"
HOOK_DIR = BUILD / "hooks"

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

# With AddressSanitizer, the leak check takes longer than a run that only reports an error. The parser tests,
# the verb tests and the fuzzer check for leaks instead.
os.environ["ASAN_OPTIONS"] = f"{os.environ.get('ASAN_OPTIONS', '')}:detect_leaks=0"

# All required options are on line 1, so a test's additions begin on line 2.
VALID_CONFIG = (
    'name = "a"; endpoints = ("unix:/s"); user = "u"; promote = "HOOK"; demote = "HOOK"; '
    'fence = "HOOK"; check = "HOOK"; member = "m";\n'
).replace("HOOK", str(HOOK_DIR / "process"))


def run(*args, timeout=20):
    """(exit code, stdout, stderr)"""
    done = subprocess.run(
        [str(BINARY), *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout
    )
    return done.returncode, done.stdout, done.stderr
