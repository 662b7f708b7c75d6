"""A sidecar's trace: written to a file, kept in memory for a failed assertion, and replayed."""

import json
import pathlib
import re
import shutil
import signal
import subprocess
import time

import pytest

from faults.mutant import copy_sources
from members.sidecars import BINARY, BUILD, wait_for


def replay(binary, *args):
    done = subprocess.run(
        [str(binary), "replay", *map(str, args)], capture_output=True, text=True, timeout=60
    )
    return done.returncode, done.stdout, done.stderr


def assert_aborted(group, leader):
    """The leader aborted on an assertion. Its controller was fenced at once, and its trace is in run_dir,
    readable only by the owner."""
    assert leader.process.wait(15) == -signal.SIGABRT
    died = time.monotonic()
    wait_for("the fence", lambda: re.search("level=warning event=fence ", leader.log_text()), 5)
    assert time.monotonic() - died < 1
    wait_for("the controller to be gone", lambda: not group.observer.watched, 5)
    dump = leader.run / "assert.trace"
    assert dump.stat().st_mode & 0o777 == 0o600
    log = leader.log_text()
    assert re.search(r'level=error event=assert expression="', log)
    assert len(re.findall(r'level=error event=assert-trace .*line="', log)) >= 10
    return dump


@pytest.mark.slice
def test_failed_assertion_fences_and_dumps_trace(group):
    """getrandom() starts to fail, which triggers an assertion."""
    leader = group.add(1)
    flag_file = leader.dir / "no-entropy"
    leader.environment = {"LD_PRELOAD": str(BUILD / "tests/lib/libnoentropy.so"), "NOENTROPY": str(flag_file)}
    group.init().start()
    group.wait_leader(10)
    wait_for("its ticks", lambda: group.observer.watched, 5)
    flag_file.touch()
    dump = assert_aborted(group, leader)
    code, out, err = replay(BINARY, dump)
    assert code == 0 and re.fullmatch(rf"{dump}: \d+ steps, \d segments?, 0 gaps: all as recorded\n", out), (
        out + err
    )
    assert "expression=getrandom" in dump.read_text()
    flag_file.unlink()
    leader.start()
    group.wait_leader(15)
    # The restarted sidecar appends to the same trace.
    leader.terminate()
    result = json.loads(replay(BINARY, "--json", leader.trace)[1])
    assert result["result"] == "as-recorded" and result["runs"] == 2 and result["runs_cut_short"] == 1, result


def test_loop_stall_is_measured(group):
    """The control for the stall check in conftest.py: this sidecar blocks its loop on purpose."""
    slow = group.add(1)
    flag_file = slow.dir / "slow-entropy"
    slow.environment = {"LD_PRELOAD": str(BUILD / "tests/lib/libnoentropy.so"), "SLOWENTROPY": str(flag_file)}
    group.init().start()
    group.wait_leader(10)
    flag_file.touch()
    wait_for("the stall", lambda: slow.status().get("loop_stall_own_max_us", 0) >= 250_000, 10)
    flag_file.unlink()


@pytest.mark.slice
def test_invariant_failure_can_be_replayed(group):
    """A core whose invariant fails three seconds after it began to lead."""
    tree = pathlib.Path(f"{BUILD}-wrong-src")
    shutil.rmtree(tree, ignore_errors=True)
    copy_sources(tree)
    source = tree / "sidecar/lease/core/invariant.c"
    before = "    check_promoting_or_leader(l);\n"
    wrong = (
        "    lease_assert(l->role != LEASE_LEADER ||\n"
        "                 l->now.fast_ns < add_ns(l->role_since_fast_ns, 3 * LEASE_NS_PER_S));\n"
    )
    assert source.read_text().count(before) == 1
    source.write_text(source.read_text().replace(before, wrong + before))
    subprocess.run(["meson", "setup", str(tree / "build"), str(tree)], check=True, stdout=subprocess.DEVNULL)
    subprocess.run(
        ["ninja", "-C", str(tree / "build"), "sidecar/cli/galera-lease"],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    leader = group.add(1)
    leader.binary = tree / "build/sidecar/cli/galera-lease"
    group.init().start()
    wait_for("its ticks", lambda: group.observer.watched, 15)
    dump = assert_aborted(group, leader)
    last = dump.read_text().splitlines()[-2:]
    assert last[1].startswith("assert in_step file=invariant.c line=") and not last[0].startswith(" "), last
    # The faulty core reproduces the failure. The correct build reports that another core wrote the trace.
    assert replay(leader.binary, dump)[0] == 0
    code, out, err = replay(BINARY, dump)
    assert code == 2 and "with another core" in err, out + err
    group.end()
    group.replay()
    shutil.rmtree(tree)


def test_trace_converts_to_scenario(group):
    """The scenario player goes through the same roles as the recorded run."""
    member = group.add(1)
    group.init().start()
    group.wait_leader(10)
    member.terminate()
    code, out, err = replay(BINARY, "--scenario", member.trace)
    assert code == 0, err
    path = group.dir / "scenario.txt"
    path.write_text(out)
    played = subprocess.run(
        [str(BUILD / "tests/scenario/scenario"), "--rewrite", str(path)], capture_output=True, text=True
    )
    assert played.returncode == 0, played.stderr
    roles = re.findall(
        "NOTE note=role from=([a-z]+) to=|NOTE note=role from=([a-z]+) role=([a-z]+)", path.read_text()
    )
    assert [r[2] for r in roles] == [
        "follower",
        "acquiring",
        "promoting",
        "leader",
        "demoting",
        "follower",
    ], roles
