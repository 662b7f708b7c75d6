"""`run --once` and `--once-per` (R38.6)."""

import calendar
import os
import pathlib
import signal
import tempfile
import time

import pytest
from members.commands import LOST, NOT_STARTED, finish, rows, sidecar_of, start, start_ticker, wait_member
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.sidecars import BUILD, wait_for

pytestmark = pytest.mark.ci
ONCE = ["--once", "v1"]


def test_later_callers_wait_for_the_run_and_get_its_status(hosts, tmp_path):
    script = f"echo ran; sleep 1; touch {tmp_path}/done; exit 3"
    callers = [start(member, "sh", "-c", script, flags=ONCE) for member in hosts * 2]
    wait_for("a caller's end", lambda: any(caller.poll() is not None for caller in callers), 30)
    assert (tmp_path / "done").exists()
    assert sorted(finish(caller)[:2] for caller in callers) == [(3, "")] * 3 + [(3, "ran\n")]
    hosts[0].node.query("DELETE FROM galera_lease.run")
    code, output, errors = finish(start(hosts[1], "echo", "again", flags=ONCE))
    assert (code, output) == (3, "") and "exit status 3" in errors
    for key in "V1", "v1 ", "v1'ä":
        assert finish(start(hosts[1], "echo", "other", flags=["--once", key]))[:2] == (0, "other\n")


@pytest.mark.parametrize("fault", ["stop", pytest.param("kill", marks=pytest.mark.slice)])
def test_run_that_was_cut_short_is_not_repeated(hosts, fault):
    one, two = hosts
    first = start_ticker(one, flags=ONCE)
    later = start(two, "echo", "again", flags=ONCE)
    wait_member(two)
    wait_member(one, "leader")
    if fault == "stop":
        one.cli("step-down")
    else:
        os.kill(sidecar_of(first), signal.SIGKILL)
    assert finish(first)[0] == LOST
    for caller in later, start(one, "echo", "again", flags=ONCE):
        code, output, errors = finish(caller)
        assert (code, output) == (LOST, "") and "It is not repeated" in errors


def test_command_that_never_started_frees_its_key(hosts):
    one, two = hosts
    assert finish(start(one, "no-such-program", flags=ONCE))[0] == 127
    assert finish(start(two, "sh", "-c", "echo ran; exit 127", flags=ONCE))[:2] == (127, "ran\n")
    assert finish(start(one, "echo", "again", flags=ONCE))[:2] == (127, "")


def test_nothing_starts_before_the_key_is_stored(hosts):
    one = hosts[0]
    one.node.query("DROP PROCEDURE galera_lease.write_key")
    code, output, errors = finish(start(one, "echo", "ran", flags=ONCE))
    assert (code, output) == (NOT_STARTED, "") and "cannot store keys" in errors
    one.group.init()
    assert finish(start(one, "echo", "ran", flags=ONCE))[:2] == (0, "ran\n")


def at(member, utc, *command, period):
    """Runs the cron line in Berlin, with a clock that shows the time UTC."""
    offset = pathlib.Path(tempfile.mkstemp(dir=member.dir)[1])  # another caller may be reading its own
    offset.write_text(str(calendar.timegm(time.strptime(utc, "%Y-%m-%d %H:%M")) + 20 - int(time.time())))
    zone, preload = "TZ=CET-1CEST,M3.5.0,M10.5.0/3", f"LD_PRELOAD={BUILD}/tests/lib/libwallclock.so"
    member.prefix = ["env", zone, preload, f"WALLCLOCK_OFFSET={offset}"]
    return start(member, *command, flags=["--once-per", period])


def test_two_lines_run_once_in_each_period(hosts):
    for minute in "2030-06-01 10:00", "2030-06-01 10:01":
        lines = [("sh", "-c", f"echo {name}; exit 3") for name in "ab"]
        callers = [at(member, minute, *line, period="1m") for member in hosts for line in lines]
        assert sorted(map(finish, callers)) == [(0, "", "")] * 2 + [(3, "a\n", ""), (3, "b\n", "")]
    assert finish(at(hosts[1], "2030-06-01 10:00", *lines[0], period="1m")) == (0, "", "")
    assert len(rows(hosts[0], "SELECT 1 FROM galera_lease.runs WHERE lease = %s")) == 4


def test_both_changes_of_daylight_saving_time(hosts):
    def runs(period, *times):
        callers = (at(hosts[i % 2], utc, "echo", "1", period=period) for i, utc in enumerate(times))
        return [finish(caller)[:2] == (0, "1\n") for caller in callers]

    day_of_23_hours = "2030-03-30 23:00", "2030-03-31 21:59", "2030-03-31 22:00"
    day_of_25_hours = "2030-10-26 22:00", "2030-10-27 22:59", "2030-10-27 23:00"
    half_past_two_twice = "2030-10-27 00:30", "2030-10-27 01:30"
    assert runs("1d", *day_of_23_hours, *day_of_25_hours) == [True, False, True] * 2
    assert runs("1h", *half_past_two_twice) == [True, True]
