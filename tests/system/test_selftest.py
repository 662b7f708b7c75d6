"""selftest on a sound cluster: it passes under load, disturbs nothing, and says when it cannot tell (R21)."""

import concurrent.futures
import contextlib
import subprocess

import pytest

from database import stored
from faults.db_faults import LatencyProbe, applier_held, create_lock_target, global_variable
from members.check_report import CheckReport, use_sockets
from members.selftest_steps import cluster_state, run_selftest, scratch_rows, selftest, stored_results
from members.sidecars import BINARY, wait_for


@pytest.fixture
def member(group, lab):
    member = group.add(1)
    group.init()
    yield member
    for table in ("selftest", "selftest_row", "selftest_epoch"):
        lab.nodes[0].query_retry(f"DELETE FROM galera_lease.{table}")


@contextlib.contextmanager
def write_load(lab):
    """Each node commits a row every few milliseconds."""
    lab.nodes[0].query("CREATE DATABASE IF NOT EXISTS app")
    lab.nodes[0].query("CREATE TABLE IF NOT EXISTS app.written (id INT PRIMARY KEY AUTO_INCREMENT)")
    for node in lab.nodes:
        node.causal("SELECT COUNT(*) FROM app.written")
    writers = [LatencyProbe(node) for node in lab.nodes]
    try:
        yield
    finally:
        longest_s = max(writer.end() for writer in writers)
    print(f"{sum(writer.rows for writer in writers)} writes; the slowest took {longest_s:.3f} s")
    assert longest_s < 3 and min(writer.rows for writer in writers) > 100


@pytest.mark.slice
@pytest.mark.parametrize("runs", [1, pytest.param(20, marks=pytest.mark.ci)])
def test_selftest_passes_under_load(member, group, lab, runs):
    for index in (2, 3):
        group.add(index)
    leader = group.start().wait_leader(10)
    with write_load(lab):
        before = cluster_state(lab)
        reports = [selftest(group.members[run % 3]) for run in range(runs)]
    print("seconds:", [report["took_ms"] / 1000 for report in reports])
    for report in reports:
        assert report["result"] == "passed" and report["stored"] and len(report["nodes"]) == 3
        assert [(case["rounds"], case["controls"]) for case in report["cases"]] == [(15, 3)] * 5 + [
            (3, 3)
        ] * 2
    assert cluster_state(lab) == before
    assert group.leader() is leader and len(group.observer.spans()) == 1
    assert CheckReport(member, inside=True).has_finding("OK", "selftest", "passed at ")


@pytest.mark.slice
def test_two_runs_at_once_pass_and_name_no_host(member, lab):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda _: run_selftest(member), range(2)))
    for done in runs:
        assert done.returncode == 0 and " s: passed." in done.stdout, done.stdout + done.stderr
        assert "case 7 of 7" in done.stderr and lab.nodes[1].address in done.stderr
        assert lab.nodes[0].query("SELECT VERSION()")[0][0] in done.stdout
        assert not [word for word in ("10.77.", str(lab.dir), member.group.lease, "@") if word in done.stdout]


@pytest.mark.slice
def test_unlisted_node_is_inconclusive_and_keeps_the_pass(member, lab):
    assert selftest(member)["result"] == "passed"
    member.endpoints = [f"unix:{lab.nodes[0].socket}", lab.nodes[0].address, lab.nodes[1].address]
    member.write_config()
    report = selftest(member)
    assert report["result"] == "inconclusive" and "reaches 2 of the cluster's 3 nodes" in report["detail"]
    assert stored_results(lab.nodes[0]) == ["inconclusive", "passed"]
    assert CheckReport(member, inside=True).has_finding("OK", "selftest", "was inconclusive: this host")


@pytest.mark.slice
def test_selftest_passes_on_the_previous_schema(group, lab):
    """That schema lacks the procedure selftest_write."""
    member = group.add(1)
    stored.load(member.node, "r23")
    stored.end_sidecars(member.node)
    use_sockets(member)
    assert selftest(member)["result"] == "passed" and scratch_rows(member.node) == 0


def test_time_limit_ends_the_run_and_its_rows(member, lab):
    report = selftest(member, limit_s=2)
    assert report["result"] == "inconclusive" and "a longer --timeout" in report["detail"]
    assert scratch_rows(lab.nodes[0]) == 0


@pytest.mark.slice
def test_slow_node_is_no_failure(member, lab):
    create_lock_target(lab.nodes[0])
    with applier_held(lab, 2):
        report = selftest(member)
    assert report["result"] == "inconclusive" and "node 2 is too far behind" in report["detail"]


@pytest.mark.ci
def test_flow_control_stops_the_run(member, lab):
    create_lock_target(lab.nodes[0])
    active = "SHOW STATUS LIKE 'wsrep_flow_control_active'"
    with concurrent.futures.ThreadPoolExecutor() as pool, applier_held(lab, 2):
        pool.submit(lambda: [lab.nodes[0].query("INSERT INTO app.lock_target VALUES ()") for _ in range(40)])
        wait_for("flow control", lambda: lab.nodes[0].query(active)[0][1] == "true", 5)
        report = selftest(member)
    assert report["result"] == "inconclusive" and "flow control" in report["detail"]
    assert scratch_rows(lab.nodes[0]) == 0


@pytest.mark.slice
def test_rows_of_a_killed_run_go_a_day_later(member, lab):
    node = lab.nodes[0]
    with subprocess.Popen([*node.inside(), BINARY, "selftest", "--config", member.config]) as killed:
        wait_for("its ballast", lambda: scratch_rows(node) > 1000, 10)
        killed.kill()
    node.query_retry("UPDATE galera_lease.selftest_row SET run = run - 90000000000")
    node.query_retry("UPDATE galera_lease.selftest_epoch SET name = CAST(name AS UNSIGNED) - 90000000000")
    with global_variable(lab.nodes[1], "wsrep_slave_threads", 8):
        assert selftest(member)["result"] == "passed"
    assert scratch_rows(node) == 0
