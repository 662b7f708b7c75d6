"""R22: one table of states. In each, every output of every host must have the same findings: list, check,
status, the dashboard and the metrics. The SQL views and the shipped alerts must agree with them."""

import dataclasses
import json
import os
import re
import signal
import subprocess
import time
import typing

import pytest

from members.check_report import FAIL, OK, WARN, CheckReport, use_sockets
from members.member_http import add_http_member, fetch, metrics, read_dashboard
from members.member_steps import hook_script, reload, start_follower, start_leader, write_script
from members.sidecars import ROOT, wait_for

BOUND_S = 8.05  # the promised time, with the ttl of 6 s
NOTES = {"leader", "start-unproven", "changing", "unknown"}
PASSING = {"no-leader", "cannot-lead", "crash-loop", "no-failover"}  # these come and go while starts fail


@pytest.fixture
def pair(group):
    """m1 leads, and m2 follows. A file in a member's directory makes its extra hook fail, or wait."""
    for index in (1, 2):
        m = add_http_member(group, index, stop_timeout="60s")
        (m.dir / "extra").mkdir()
        write_script(
            m.dir / "extra/10-mount",
            f"[ $GALERA_LEASE_HOOK = promote ] && step=start || step=stop\n"
            f"while [ -e {m.dir}/slow-$step ]; do sleep 0.2; done\n"
            f"[ ! -e {m.dir}/bad-$step ] || exit 7\n",
        )
        m.options["extra_hooks"] = str(m.dir / "extra")
        m.command = hook_script(
            m, "controller", f"[ ! -e {m.dir}/bad-program ] || exit 9\nexec {m.command}\n"
        )
        if not group.lab.standalone:
            use_sockets(m)
    first, second = group.init().members
    start_leader(first)
    start_follower(second)
    wait_for("the last starts", lambda: column(first, "last_start") == ("good", "never"), 10)
    yield first, second
    for path in [*group.dir.glob("*/slow-*"), *group.dir.glob("*/bad-*")]:
        path.unlink()


def column(member, name, view="controllers"):
    sql = f"SELECT {name} FROM galera_lease.{view} WHERE lease = %s"
    order = " ORDER BY name" if view == "controllers" else ""
    return tuple(value for (value,) in member.node.causal(sql + order, (member.group.lease,)))


def call(member, procedure, *args):
    marks = ", ".join(["%s"] * (len(args) + 1))
    member.node.causal(f"CALL galera_lease.{procedure}({marks})", (member.group.lease, *args))


# ---- how to reach each state


def hold(first, _):
    call(first, "hold", 600, "new disks")


def stop(first, _):
    call(first, "stop", "migration")
    time.sleep(BOUND_S + 1)


def lose_standby(_, second):
    second.kill()


def fail_standby(first, second):
    (second.dir / "bad-start").touch()
    wait_for("the switchover", lambda: "done" in first.cli("switchover", "--to", "m2").stdout, 20)
    wait_for("the end of its back-off", lambda: column(first, "priority") == (100, 100), 30)


def crash_standby_after_its_first_check(first, second):
    assert first.cli("switchover", "--to", "m2").returncode == 0
    wait_for("its good start", lambda: column(first, "last_start") == ("good", "good"), 10)
    os.kill(second.starts()[-1][0], signal.SIGKILL)


def acknowledge_failed_standby(first, second):
    fail_standby(first, second)
    assert "1 failed start(s)" in first.cli("alarm ack", "--reason", "repaired").stdout


def restart_failed_standby(first, second):
    fail_standby(first, second)
    second.terminate()
    start_follower(second)


def prove_failed_standby(first, second):
    fail_standby(first, second)
    (second.dir / "bad-start").unlink()
    assert first.cli("switchover", "--to", "m2").returncode == 0


def replace_extra_hook(_, second):
    (second.dir / "extra/10-mount").rename(second.dir / "extra/10-old")


def break_extra_hook(_, second):
    (second.dir / "extra/10-mount").chmod(0o644)


def add_old_alarm(first, _):
    """No counter of a running sidecar has this alarm."""
    first.node.causal(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
        "VALUES (%s, 1, 'm9', 'files-kept', UTC_TIMESTAMP() - INTERVAL 1 DAY, 1)",
        (first.group.lease,),
    )


def restart_with(name):
    def reach(first, second):
        for member in (first, second):
            (member.dir / name).touch()
        call(first, "restart", "test")
        time.sleep(BOUND_S + 1)

    return reach


def cure_crash_loop(first, second):
    restart_with("bad-start")(first, second)
    wait_for("the loop", lambda: json.loads(first.cli("list", "--json").stdout)["crash_loop"], 30)
    wait_for("the second round", lambda: second.log_text().count("event=crashed") == 2, 30)
    for member in (first, second):
        (member.dir / "bad-start").unlink()
    for member in (second, first):
        member.cli("switchover", "--to", member.name)  # it may have begun by itself
        wait_for("the result", lambda m=member: column(m, "last_start")[m is second] == "good", 10)


def leave_no_candidate(first, second):
    reload(second, priority=0)
    first.terminate()


@dataclasses.dataclass
class State:
    reach: typing.Callable
    warnings: str = ""  # each is CODE, or CODE:MEMBER
    exit_code: int = WARN  # of check
    words: tuple = ()  # in the texts and remedies of list, check, status and the dashboard
    alerts: str = ""
    outage: tuple = ()  # its kind in that view
    last_start: tuple = ("good", "never")
    differs: tuple = ("", "")
    ignored: frozenset = frozenset()


FAILED_STANDBY = {
    "warnings": "start-failed:m2 no-failover",
    "words": ("m2/extra/10-mount failed with exit status 7", "names its log: ", "alarm ack"),
    "alerts": "StandbyNotReady NoFailover",
    "last_start": ("good", "failed"),
}
FAILED_STARTS = {
    "warnings": "outage start-failed:m1 start-failed:m2",
    "exit_code": FAIL,
    "alerts": "NoLeader StandbyNotReady",
    "outage": ("start",),
    "last_start": ("failed", "failed"),
    "ignored": PASSING | {"CrashLoop", "NoFailover"},
}
STATES = {
    "healthy": State(lambda *_: None, exit_code=OK, words=("m2 (none recorded)", "galera-lease drill")),
    "hold": State(hold, "hold", OK, ("new disks", "no failover during a hold")),
    "stopped": State(stop, "stopped", words=("galera-lease start",)),
    "standby-lost": State(lose_standby, "not-seen:m2 no-failover", alerts="NoFailover"),
    "standby-failed": State(fail_standby, **FAILED_STANDBY),
    "standby-failed-and-restarted": State(restart_failed_standby, **FAILED_STANDBY),
    "standby-crashed-early": State(
        crash_standby_after_its_first_check, **FAILED_STANDBY | {"words": ("killed by signal 9",)}
    ),
    "standby-acknowledged": State(acknowledge_failed_standby, "", OK, last_start=("good", "acknowledged")),
    "standby-proved": State(prove_failed_standby, "", OK, last_start=("good", "good")),
    "standby-differs": State(
        replace_extra_hook,
        "differs:m2 no-failover",
        words=("extra_hooks", "it has 10-old; m1 has 10-mount"),
        alerts="StandbyNotReady NoFailover",
        differs=("", "extra_hooks"),
    ),
    "standby-unfit": State(
        break_extra_hook, "not-elected:m2 no-failover", WARN, ("10-mount",), "StandbyNotReady NoFailover"
    ),
    "old-alarm": State(add_old_alarm, "alarms", words=("files-kept",), alerts="Alarm"),
    "slow-start": State(restart_with("slow-start"), "no-leader", words=("starting its controller, within",)),
    "slow-stop": State(restart_with("slow-stop"), "no-leader", words=("stopping its controller, within",)),
    "hooks-fail": State(
        restart_with("bad-start"), words=("in a row", "10-mount failed with exit status 7"), **FAILED_STARTS
    ),
    "program-fails": State(
        restart_with("bad-program"), words=("in a row", "exit status 9", "controller.log"), **FAILED_STARTS
    ),
    "crash-loop-cured": State(cure_crash_loop, "", OK, last_start=("good", "good")),
    "stop-fails": State(
        restart_with("bad-stop"),
        "outage no-leader",
        FAIL,
        ("m1 keeps the lease", "10-mount failed with exit status 7", "journalctl -u galera-lease@"),
        "NoLeader ControllerNotStopped",
        ("stop",),
    ),
    "no-candidate": State(
        leave_no_candidate, "outage no-leader cannot-lead:m2", FAIL, ("priority is 0",), "NoLeader", ("idle",)
    ),
}
IN_DEFAULT, IN_CI = {"healthy", "standby-differs"}, {"hold", "standby-failed"}


# ---- the outputs


def label(code, member):
    return f"{code}:{member}" if member else code


def from_json(data):
    text = json.dumps(data["warnings"] + data["notes"])
    return {label(w["code"], w["member"]) for w in data["warnings"]}, text


def read_outputs(member, check):
    """Name -> its warnings, and its text. The text forms have no codes, and the metrics have no text."""
    reported = [f for f in check.findings if f["code"]]
    series = re.findall(r'finding\{code="(.*?)"(?:,member="(.*?)")?\}', "\n".join(metrics(member)))
    return {
        "check": ({label(f["code"], f["where"]) for f in reported if f["code"] not in NOTES}, str(reported)),
        "list --json": from_json(json.loads(member.cli("list", "--json").stdout)),
        "list": (None, member.cli("list", "--long").stdout),
        "status --json": from_json(json.loads(member.cli("status", "--json").stdout)),
        "status": (None, member.cli("status").stdout),
        "dashboard": from_json(read_dashboard(member)),
        "metrics": ({label(*labels) for labels in series if labels[0] not in NOTES}, None),
    }


def find_mismatches(state, members):
    for member in members:
        check = CheckReport(member, inside=True)
        # A fault of the host itself makes its own check fail.
        if check.code != state.exit_code and not check.has_finding("FAIL", "config", "10-mount"):
            yield member.name, check.code, check.problems()
        for name, (found, text) in read_outputs(member, check).items():
            lasting = {w for w in found or () if w.partition(":")[0] not in state.ignored}
            if found is not None and lasting != set(state.warnings.split()):
                yield member.name, name, found
            if text is not None and not all(words in text for words in state.words):
                yield member.name, name, text
        views = column(member, "kind", "outages"), column(member, "last_start"), column(member, "differs")
        if views != (state.outage, state.last_start, state.differs):
            yield member.name, "SQL", views


def assert_alerts(state, members, file):
    """Prometheus gets the present samples for ten minutes."""
    series = []
    for member in members:
        for name, value in re.findall(r"^(galera_lease_.*) (\S+)$", fetch(member, "/metrics").body, re.M):
            labelled = name.replace("{", f'{{instance="{member.name}",', 1)
            series.append({"series": labelled, "values": " ".join([value] * 11)})
    ignored = "|".join([*state.ignored, "Failover"])  # that tells how the state was reached
    firing = f'ALERTS{{alertstate="firing",alertname!~"GaleraLease({ignored})"}}'
    expected = [{"labels": f'{{alertname="GaleraLease{a}"}}', "value": 1} for a in state.alerts.split()]
    query = {"expr": f"group by (alertname) ({firing})", "eval_time": "10m", "exp_samples": expected}
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
    rules = ROOT / "packaging/prometheus/galera-lease.rules.yml"
    file.write_text(json.dumps({"rule_files": [str(rules)], "tests": [test]}))
    done = subprocess.run(["promtool", "test", "rules", file], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def marks(name):
    return [] if name in IN_DEFAULT else [pytest.mark.ci if name in IN_CI else pytest.mark.slice]


@pytest.mark.parametrize("name", [pytest.param(name, marks=marks(name)) for name in STATES])
def test_all_outputs_agree(pair, name, tmp_path):
    state = STATES[name]
    state.reach(*pair)
    members = [m for m in pair if m.process.poll() is None]
    end = time.monotonic() + 40  # a sidecar reads the alarms of others every 20 s
    while (mismatches := list(find_mismatches(state, members))) and time.monotonic() < end:
        time.sleep(0.5)
    assert not mismatches, "\n".join(map(str, mismatches))
    assert_alerts(state, members, tmp_path / "alerts.json")


@pytest.mark.any_server
@pytest.mark.slice
def test_outage_begins_at_the_bound_and_lasts_through_further_starts(pair):
    first, second = pair
    for member in pair:
        (member.dir / "bad-start").touch()
    began = time.monotonic()
    call(first, "restart", "test")
    wait_for("the outage", lambda: column(first, "kind", "outages"), 20)
    assert time.monotonic() - began > BOUND_S - 2.5  # a follower reads the members every 1.2 s
    for member in pair:
        (member.dir / "slow-start").touch()
    wait_for("a third start", lambda: "promoting" in column(first, "standing"), 30)
    time.sleep(2)
    for member in pair:
        assert CheckReport(member, inside=True).has_finding("FAIL", "members", "starts fail in a row")
        assert metrics(member)['galera_lease_finding{code="outage"}'] == 2
        assert column(member, "kind", "outages") == ("start",)


@pytest.mark.ci
def test_member_that_differs_is_elected_last(pair):
    first, second = pair
    third = first.group.add(3, priority=200)
    start_follower(third)
    wait_for("the ranks", lambda: [m.status().get("rank") for m in (second, third)] == [0, 1], 10)
    first.terminate()
    assert first.group.wait_leader(other_than=first) is second
    second.terminate()
    assert first.group.wait_leader(other_than=second) is third


@pytest.mark.any_server
def test_detail_is_restored_and_ends_with_its_version_or_member(pair):
    first, second = pair
    own = f"WHERE lease = '{first.group.lease}'"
    replace_extra_hook(*pair)
    first.node.causal(f"DELETE FROM galera_lease.member_detail {own}")
    wait_for("the rows", lambda: column(first, "differs") == ("", "extra_hooks"), 10)
    assert column(first, "last_start") == ("good", "never") and column(first, "kind", "outages") == ()

    second.terminate()
    first.node.causal(f"UPDATE galera_lease.member SET sidecar = '0.7.0' {own} AND name = 'm2'")
    assert column(first, "differs") == ("", "")
    assert json.loads(first.cli("list", "--json").stdout)["members"][1]["last_start"] is None
    assert first.cli("forget", "--member", "m2").returncode == 0
    assert column(first, "member", "member_detail") == ("m1",)
