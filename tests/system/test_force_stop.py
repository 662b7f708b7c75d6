"""galera-lease drill --force-stop, with sound and faulty hooks (R33)."""

import re
import subprocess
import time

import pytest

from members.check_report import settled_report, use_sockets
from members.drill_steps import QUICK, add, breakable, requests, route, run, start
from members.member_steps import hook_script, reload, start_leader
from members.sidecars import wait_for
from members.synced import add_member, start_synced, write
from programs import steady_writer

pytestmark = pytest.mark.any_server

FORCE = "--force-stop --yes --json"


def notes(member):
    return re.findall(r"no forced stop has proved your own (.*)", member.cli("check").stdout)


def with_pid_file(member, promote=":", check="exit 3"):
    """Hooks as users write them. CHECK runs on a stale pid file. Returns that file."""
    pid = member.dir / "pid"
    texts = {
        "promote": f"{promote}\n{member.command} >/dev/null 2>&1 &\necho $! >{pid}\n",
        "demote": f"[ -e {pid} ] || exit 0\nkill $(cat {pid})\nrm {pid}\nsleep 0.1\n",
        "fence": f"[ -e {pid} ] && kill -9 $(cat {pid})\n",
        "check": f"[ -e {pid} ] || exit 3\nkill -0 $(cat {pid}) || {check}\n",
    }
    member.hook = {name: hook_script(member, name, text) for name, text in texts.items()}
    return pid


@pytest.mark.ci
def test_one_host_passes_and_check_remembers_it(group, begin_drill):
    (only,) = add(group, 1)
    with_pid_file(only)
    start(group)
    demotes = only.log_text().count("hook=demote")
    assert notes(only) == ["fence and check on m1"]
    unasked = begin_drill("--force-stop")
    assert unasked.output(2) == "" and "a crash for the controller" in unasked.errors
    assert begin_drill("--force --yes").output(2) == "" and requests(group, "drill") == []
    stop = begin_drill(FORCE).report("passed")["m1"]["forced_stop"]
    assert stop["verdict"] == "passed" and "fence: exit 1" in stop["detail"]
    assert route(group) == "m1 m1" and only.log_text().count("hook=demote") == demotes > 0
    history = run(only, "history")
    assert "a drill tested the fence" in history and not re.search("crashed|released|ALARM", history)
    only.terminate()
    start_leader(only)
    assert notes(only) == []
    only.hook["fence"] = hook_script(only, "new-fence", "exit 0\n")
    only.write_config()
    assert notes(only) == ["fence and check on m1"]


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_each_host_passes_and_check_stays_ok(group, begin_drill):
    first, second = add(group, 2)
    for member in first, second:  # the first one's init grants nothing to an account for TCP
        use_sockets(member)
        with_pid_file(member)
    start(group)
    assert not settled_report(first).problems() and "fence and check on m1, m2" in run(first, "check")
    assert "Drill passed.\nm1 leads, as before." in begin_drill("--force-stop --yes").output(0)
    assert route(group) == "m1 m1 m2 m2 m1"
    assert "forced stop" not in run(first, "check")


@pytest.mark.slice
def test_command_passes_and_an_operators_choice_stays(group, begin_drill):
    """R20."""
    first, best = add(group, 2)
    best.options["priority"] = 200
    start(group)
    assert notes(first) == []
    run(first, "switchover --to m2")
    run(first, "switchover --to m1")
    reload(best, failback_after="1s")
    begin_drill(FORCE).report("passed passed")
    time.sleep(3)
    assert requests(group, "failback") == [] and best.status()["failback"]["state"] == "overruled"


@pytest.mark.slice
@pytest.mark.parametrize(
    "fault, verdict, words",
    [
        pytest.param("sleep 9", "fence-slow", r"too slow.*600ms.*timed out after \d+ ms", id="slow"),
        pytest.param("eval 'if then'", "fence-broken", "exit 2.*yntax error", id="syntax"),
        pytest.param("exec /usr/bin/env no-such-shell", "fence-broken", "exit 127", id="interpreter"),
        pytest.param("no-such-kill", "fence-broken", "exit 0.*no-such-kill", id="typo"),
    ],
)
def test_our_own_kill_hides_no_broken_fence(group, begin_drill, fault, verdict, words):
    first, _ = add(group, 2)
    breakable(first, "fence", fault).touch()
    start(group)
    host = begin_drill(FORCE).report("failed untested")["m1"]
    assert host["forced_stop"]["verdict"] == verdict and re.search(words, host["reason"])
    assert "two controllers" in host["forced_stop"]["advice"] and route(group) == "m1 m1"


@pytest.mark.slice
@pytest.mark.parametrize(
    "fence, verdict", [("false", "passed"), ("sleep 9", "fence-slow")], ids=["false", "slow"]
)
def test_fence_command_is_judged_like_a_hook(group, begin_drill, fence, verdict):
    (only,) = add(group, 1, fence_command=fence)
    pid = with_pid_file(only)
    only.options |= {f"{name}_command": only.hook[name] for name in ("promote", "demote")}
    only.options["pid_file"], only.hook = str(pid), {}
    start(group)
    host = begin_drill(FORCE).report("passed" if verdict == "passed" else "failed")["m1"]
    assert host["forced_stop"]["verdict"] == verdict
    assert notes(only) == ([] if verdict == "passed" else ["fence on m1"])


@pytest.mark.slice
def test_failure_takes_a_pass_back(group, begin_drill):
    (only,) = add(group, 1)
    breakable(only, "fence")
    start(group)
    begin_drill(FORCE).report("passed")
    assert notes(only) == []
    (only.dir / "fence").rename(only.dir / "moved")
    assert "could not be run" in begin_drill(FORCE).report("failed")["m1"]["reason"]
    (only.dir / "moved").rename(only.dir / "fence")
    assert notes(only) == ["fence on m1"]


@pytest.mark.slice
@pytest.mark.parametrize("code, words", [(1, "does not confirm the stop"), (0, "still runs")], ids=["1", "0"])
def test_unconfirmed_stop_keeps_the_lease(group, begin_drill, code, words):
    first, second = add(group, 2)
    pid = with_pid_file(first, check=f"exit {code}")
    with_pid_file(second)
    start(group)
    out = begin_drill("--force-stop --yes").output(1)
    assert words in out and f"check: exit {code}" in out and "stale pid file" in out
    assert "m1 keeps the lease, and NO member leads" in out and route(group) == "m1"
    pid.unlink()
    wait_for("the start", lambda: route(group) == "m1 m1", 10)


@pytest.mark.slice
def test_start_fails_on_a_stale_lock(group, begin_drill):
    first, second, third = add(group, 3)
    with_pid_file(first)
    with_pid_file(second, promote=f"[ -e {second.dir}/pid ] && echo it is locked && exit 7")
    with_pid_file(third)
    start(group)
    host = begin_drill(FORCE).report("passed failed untested")["m2"]
    assert re.match("The start after the forced stop failed: .*status 7", host["reason"])
    assert "lock file" in host["forced_stop"]["advice"] and notes(first) == ["fence and check on m2, m3"]


# ---- the snapshot


def force_stop(member):
    """The member's answer, without the checks that the verb makes first."""
    member.group.wait_leader()
    (request,) = member.node.query("CALL galera_lease.drill_force_stop(%s, 'm1', 1)", (member.group.lease,))
    sql = "SELECT outcome FROM galera_lease.request WHERE id = %s"
    return wait_for("the answer", lambda: member.node.query(sql, request)[0][0], 30)


@pytest.fixture
def owner(group):
    member = add_member(group, 1, sync_pause=False, **QUICK)
    write(member, "etc/a", "first")
    start_synced(member)
    return member


@pytest.mark.slice
def test_snapshot_is_named_and_outlasts_a_prune(owner, begin_drill):
    write(owner, "etc/a", "before the crash")
    number = begin_drill(FORCE).report("passed")["snapshot"]
    good = "SELECT 1 FROM galera_lease.file_start WHERE lease = %s AND epoch = %s"
    for count in range(70):
        write(owner, "etc/a", str(count))
        run(owner, "files push")
        if count < 3:  # the snapshots of the last two starts are kept anyway
            run(owner, "restart")
            wait_for("a good start", lambda: owner.node.query(good, (owner.group.lease, count + 3)), 10)
    sql = "SELECT COUNT(*) FROM galera_lease.file_snapshot WHERE lease = %s"
    assert owner.node.causal(sql, (owner.group.lease,))[0][0] < 40
    run(owner, f"files restore {number}")
    assert (owner.root / "etc/a").read_text() == "before the crash"


@pytest.mark.slice
def test_nothing_is_killed_on_a_torn_snapshot(owner):
    """A read may be whole by luck, so the test repeats its request."""
    lease = owner.group.lease
    torn = "SELECT torn FROM galera_lease.file_snapshot WHERE lease = %s AND number = %s"

    def refused():
        number = re.search(r"snapshot=(\d+)", outcome := force_stop(owner))
        assert not number or not owner.node.causal(torn, (lease, number[1]))[0][0]
        return "keep changing" in outcome

    steady_writer.create("pair", owner.root / "etc", 30)
    command = steady_writer.command("pair", owner.root / "etc", 30, 1000, owner.dir / "report")
    with subprocess.Popen(["nice", "-n", "-15", *command.split()]) as writer:
        try:
            wait_for("the refusal", refused, 30)
        finally:
            writer.kill()


@pytest.mark.slice
def test_nothing_is_killed_if_the_push_fails(owner):
    with open(owner.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    assert "no whole snapshot" in force_stop(owner)
    assert route(owner.group) == "m1"


# ---- older versions
