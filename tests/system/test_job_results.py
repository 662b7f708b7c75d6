"""The results of commands, and their lease between runs (R40, R38.10). tests/fleet has those of timers."""

import json
import os
import signal

import pytest
from members.commands import finish, rows, sidecar_of, start, start_ticker
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.sidecars import wait_for
from observers.webhook_sink import WebhookSink, webhook, webhooks

pytestmark = pytest.mark.ci


def listed(member):
    done = member.cli("list", "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def warnings(member):
    return [found["code"] for found in listed(member)["warnings"]]


def test_failed_job_warns_until_its_next_good_run(hosts, tmp_path):
    one, two = hosts
    sink = WebhookSink(tmp_path, one.node)
    one.options["webhooks"] = webhooks(webhook(sink.url("/ok/a"), events=("alarm",)))
    one.write_config()
    job = "sh", "-c", f"sleep 0.2; test -e {tmp_path}/good || exit 3", "password"
    try:
        assert [finish(start(one, *job))[0] for _ in range(2)] == [3, 3]
        assert finish(start(two, "true"))[0] == 0
        failed = listed(two)["jobs"][0]
        assert [failed[key] for key in ("member", "outcome", "exit_status", "failures")] == [
            "m1",
            "failed",
            3,
            2,
        ]
        assert failed["duration_ms"] >= 200 and warnings(two) == ["job-failed"]
        for verb in "list", "history":
            said = two.cli(verb).stdout
            assert "failed with exit status 3" in said and "password" not in said
        (tmp_path / "good").touch()
        assert finish(start(one, *job))[0] == 0 and not warnings(two)
        assert [json.loads(r["body"])["event"] for r in sink.requests("/ok/a")] == [
            "job-failed",
            "job-recovered",
        ]
    finally:
        sink.end()


def test_running_command_shows_the_results_of_the_others(hosts):
    one, two = hosts
    assert finish(start(two, "false"))[0] == 1
    start_ticker(one)

    def codes():
        status = json.loads(one.cli("status", "--json").stdout)
        return status["source"] == "sidecar" and [found["code"] for found in status["warnings"]]

    wait_for("the warning", lambda: codes() == ["job-failed"], 10)


def test_idle_lease_is_no_outage(hosts):
    one = hosts[0]
    one.options["command_user"] = "root"
    one.write_config()
    for _ in "before", "after the first run":
        one.node.query("UPDATE galera_lease.lease SET renewed_at = '2020-01-01'")
        assert not rows(one, "SELECT * FROM galera_lease.outages WHERE lease = %s")
        assert listed(one)["for_commands"] and not listed(one)["members"] and not warnings(one)
        found = json.loads(one.cli("check", "--json", inside=True).stdout)["findings"]
        assert [f["level"] for f in found if f["topic"] in ("members", "host")] == ["OK"], found
        status = one.cli("status")
        assert (status.returncode, status.stderr) == (0, "") and "No command" in status.stdout
        assert finish(start(one, "true"))[0] == 0
    assert [one.cli(*verb).returncode for verb in (["stop", "--reason", "x"], ["start"])] == [0, 0]
    assert "has no daemon" in one.cli("run").stderr


@pytest.mark.slice
def test_run_without_a_result_warns_until_it_is_acknowledged(hosts):
    one, two = hosts
    process = start_ticker(one)
    wait_for("its row", lambda: [job["running_on"] for job in listed(two)["jobs"]] == ["m1"], 10)
    os.kill(sidecar_of(process), signal.SIGKILL)
    assert finish(start(two, "true"))[0] == 0
    assert listed(two)["jobs"][0]["outcome"] == "unknown" and warnings(two) == ["job-failed"]
    assert two.cli("alarm ack", "--reason", "x").returncode == 0 and not warnings(two)


def test_frequent_job_fills_no_table(hosts):
    one = hosts[0]
    one.node.query(
        "INSERT INTO galera_lease.event SET lease = %s, epoch = 0, member = '', what = 'old', at = 20000101",
        one.group.lease,
    )
    assert {finish(start(one, "true"))[0] for _ in range(75)} == {0}
    assert 50 <= len(rows(one, "SELECT 1 FROM galera_lease.run WHERE lease = %s")) <= 60
    assert not rows(one, "SELECT what FROM galera_lease.event WHERE lease = %s")
