"""A stop that the hooks do not confirm: what is reported, and the alarm if the lease ends first (R5, R7)."""

import json
import os
import re
import signal
import time

import pytest

from members.member_http import add_http_member, metrics
from members.member_steps import write_script
from members.sidecars import wait_for
from members.synced import alarms

pytestmark = pytest.mark.ci
TTL = 6


@pytest.fixture
def stuck(group):
    """A leader whose controller is a file. It does not stop while the file `stuck` exists."""
    m = add_http_member(group, 1, stop_timeout="1s")
    hook = write_script(
        m.dir / "hook",
        f"""cd {m.dir}
case $GALERA_LEASE_HOOK in
promote) touch runs ;;
demote | fence) echo stopping; test -e stuck || rm -f runs ;;
check) test -e runs || exit 3 ;;
notify) echo $GALERA_LEASE_EVENT >>notices ;;
esac
""",
    )
    m.hook = dict.fromkeys([*m.hook, "notify"], str(hook))
    (m.dir / "stuck").touch()
    group.init().start().wait_leader(10)
    yield m
    let_stop(m)


def let_stop(member):
    (member.dir / "stuck").unlink(missing_ok=True)


def await_takeover(group, member, fault):
    other = group.add(2).start()
    other.wait_joined()
    fault()
    return group.wait_leader(20, other_than=member)


def assert_reported(member, other, overlap_s):
    pattern = r"two controllers may have run for up to ([0-9.]+) s"
    found = wait_for("the alarm", lambda: re.findall(pattern, str(alarms(other, "late-fence"))), 30)
    assert len(found) == 1 and overlap_s <= float(found[0]) < overlap_s + 2 * TTL
    assert "not acknowledged: late-fence" in other.cli("check").stdout
    row = json.loads(other.cli("history", "--handovers", "--json").stdout)[1]
    assert re.search(pattern, row["late_fence"]) and row["downtime_estimated"]
    assert re.search(pattern, other.cli("history", "--handovers").stdout)
    wait_for("the notice", lambda: "late-fence" in (member.dir / "notices").read_text(), 5)
    wait_for("the counter", lambda: metrics(member)['galera_lease_alarms_total{alarm="late-fence"}'], 5)


@pytest.mark.slice
def test_alarm_follows_a_cut(group, stuck):
    other = await_takeover(group, stuck, stuck.node.cut)
    began = time.monotonic()
    wait_for("the first alarm", lambda: "still not confirmed" in stuck.log_text(), 2 * TTL)
    overlap_s = time.monotonic() - began
    let_stop(stuck)
    wait_for("the stop", lambda: "for up to" in stuck.log_text(), 5)
    stuck.node.heal()
    group.lab.wait_complete()
    assert_reported(stuck, other, overlap_s)
    assert len(alarms(other, "late-fence")) == 2


def test_next_sidecar_reports_its_guardian(group, stuck):
    other = await_takeover(group, stuck, stuck.kill)
    let_stop(stuck)
    assert_reported(stuck.start(), other, 0.1)


@pytest.mark.slice
def test_timely_fence_beside_a_frozen_sidecar_is_no_alarm(group, stuck):
    let_stop(stuck)
    await_takeover(group, stuck, lambda: stuck.signal(signal.SIGSTOP))
    stuck.signal(signal.SIGCONT)
    wait_for("a follower", lambda: stuck.role() == "follower", 10)
    assert stuck.terminate() == 0 and "event=late-fence" not in stuck.log_text()


@pytest.mark.slice
def test_unconfirmed_stop_under_a_renewed_lease_is_told_once(stuck):
    assert stuck.cli("step-down", "--no-wait").returncode == 0
    wait_for("the fence", lambda: "event=fence-unconfirmed" in stuck.log_text(), 10)
    lines, began = stuck.log_text().count("\n"), time.monotonic()
    time.sleep(TTL)
    wait_for("the outage", lambda: "its stop has failed" in stuck.cli("list").stdout, 20)
    listed = stuck.cli("list").stdout
    assert listed.count("It waits until the check hook reports the stop") == 1, listed
    assert stuck.log_text().count("\n") - lines < (time.monotonic() - began) / 2
    let_stop(stuck)
    assert stuck.terminate() == 0 and "event=late-fence" not in stuck.log_text()


def restart_and_assert_kept(member, other):
    member.kill()
    member.start()
    time.sleep(1.5 * TTL)
    assert other.role() == "follower" and not other.starts()
    assert "previous sidecar has not confirmed the stop" in other.cli("list").stdout


def test_unconfirmed_stop_keeps_the_lease_through_a_crash(group, stuck):
    other = group.add(2).start()
    other.wait_joined()
    restart_and_assert_kept(stuck, other)
    assert not stuck.status()["guardian"], "two guardians fence"
    let_stop(stuck)
    wait_for("the release", lambda: "event=released" in stuck.log_text(), 10)
    group.wait_leader(10)
    assert "event=late-fence" not in stuck.log_text() + other.log_text()


@pytest.mark.slice
def test_corrected_check_counts_once_the_old_guardian_is_killed(group, stuck):
    other, guardian = group.add(2).start(), stuck.guardian()
    other.wait_joined()
    restart_and_assert_kept(stuck, other)
    stuck.hook["check"] = str(write_script(stuck.dir / "corrected", "exit 3\n"))
    restart_and_assert_kept(stuck, other)
    assert f"kill -KILL {guardian}" in stuck.cli("status").stdout
    os.kill(guardian, signal.SIGKILL)
    wait_for("the release", lambda: "event=released" in stuck.log_text(), 10)


@pytest.mark.slice
def test_successor_raises_the_alarm_for_a_sidecar_that_is_gone(group, stuck):
    def end_as_systemd_does():
        stuck.signal(signal.SIGTERM)
        wait_for("its reason", lambda: "It waits until the check hook" in stuck.cli("list").stdout, 15)
        stuck.kill()

    other = await_takeover(group, stuck, end_as_systemd_does)
    [alarm] = wait_for("the alarm", lambda: alarms(other, "late-fence"), 2 * TTL)
    assert "the controller may still run on m1" in str(alarm)
    assert "until it is killed" in stuck.log_text()


@pytest.mark.slice
def test_sidecar_that_returns_too_late_is_seen_and_raises_the_alarm(group, stuck):
    other = await_takeover(group, stuck, stuck.kill)
    stuck.start()
    wait_for("the alarm", lambda: "two controllers may run" in str(alarms(other, "late-fence")), 2 * TTL)
    for said in stuck.cli("status"), other.cli("list"):
        assert "previous sidecar has not confirmed the stop" in said.stdout
    assert other.role() == "leader"
