"""Each case of selftest fails on a real MariaDB that is broken in that way, and then harms nothing (R21).

The nodes of this file load tests/lib/preload/faulty_provider.c, and claim an untested series."""

import contextlib

import pytest

from cluster.extra_servers import add_member_on, run_ok
from cluster.lab import sh
from faults.db_faults import applier_held, create_lock_target
from members.check_report import CheckReport
from members.own_etc import enable
from members.selftest_steps import cluster_state, selftest, stored_results
from members.sidecars import BUILD

pytestmark = pytest.mark.ci


def restart_with(lab, *options):
    lab.repair()
    for node in lab.nodes:
        node.stop()
    lab.server_options = options
    lab.repair()


@pytest.fixture(scope="module")
def faulty_lab(lab):
    # Linked with Galera, so that the server finds its other entry points. The build must work without it.
    provider = lab.dir / "libfaulty.so"
    options = "-Wl,-u,wsrep_loader,--no-as-needed,-rpath,/usr/lib/galera,-L,/usr/lib/galera"
    sh("cc", "-shared", "-o", provider, options, BUILD / "tests/lib/libfaulty_provider.a", "-lgalera_smm")
    restart_with(lab, f"--wsrep-provider={provider}", "--wsrep-slave-threads=8", "--version=11.4.9-MariaDB")
    yield lab
    restart_with(lab)


@pytest.fixture
def member(faulty_lab, group):
    member = group.add(1)
    group.init()
    yield member
    member.node.query("DELETE FROM galera_lease.selftest")
    group.init()


@contextlib.contextmanager
def fault(name, nodes):
    for node in nodes:
        (node.dir / f"data/fault-{name}").touch()
    try:
        yield
    finally:
        for node in nodes:
            (node.dir / f"data/fault-{name}").unlink()


def assert_only_failure(report, case, words):
    earlier = list(report["results"])[: list(report["results"]).index(case)]
    assert report["result"] == "failed" and report["detail"].startswith(case) and words in report["detail"]
    assert {report["results"][name] for name in earlier} <= {"passed"}


# The fault of node 2, and what the report must say.
FAULTS = {
    "arrival": ("rows", "a write on node 2 has reached no other node"),
    "race": ("row-keys", "have both replaced one version"),
    "causal read": ("sync-wait", "on node 2 has missed a commit"),
    "guard": ("foreign-keys", "node 2 has committed a guarded transaction after a takeover"),
    "idle guard": ("abort", "keeps node 2 from applying a takeover"),
}


@pytest.mark.slice
@pytest.mark.parametrize("case", FAULTS, ids=lambda case: case.replace(" ", "-"))
def test_case_fails_on_faulty_node(member, group, lab, case):
    group.start().wait_leader(10)
    member.node.query("CALL galera_lease.selftest_record('passed', '', '')")
    before = cluster_state(lab)
    with fault(FAULTS[case][0], lab.nodes[1:2]):
        assert_only_failure(selftest(member), case, FAULTS[case][1])
    assert cluster_state(lab) == before
    assert [stored_results(node) for node in lab.nodes] == [["failed"]] * 3
    assert group.leader() is member and len(group.observer.spans()) == 1
    assert CheckReport(member, inside=True).has_finding("FAIL", "selftest", FAULTS[case][1])


@pytest.mark.slice
def test_slow_node_hides_no_failure(member, lab):
    """The run cannot tell whether node 1 or node 2 is faulty, so it stores its result through neither."""
    create_lock_target(lab.nodes[0])
    with applier_held(lab, 3), fault("rows", lab.nodes[:1]):
        report = selftest(member)
    assert_only_failure(report, "arrival", "node 2 has not applied a write of node 1")
    assert len({tuple(stored_results(node)) for node in lab.nodes}) == 1


@pytest.mark.slice
def test_member_leads_without_a_pass(member, group):
    group.start().wait_leader(10)
    assert CheckReport(member, inside=True).has_finding("OK", "selftest", "has not tested the series of 11.4")
    member.node.query("CALL galera_lease.selftest_record('failed', '', '')")
    assert member.terminate() == 0
    group.start().wait_leader(10)


@pytest.mark.slice
def test_enable_tests_an_untested_series(member, lab):
    with fault("row-keys", lab.nodes):
        code, output = enable(member)
    assert code == 1 and "has not passed the selftest" in output and "systemctl" not in output, output
    lab.nodes[2].query("SET GLOBAL read_only = ON")
    output = enable(member)[1]
    lab.nodes[2].query("SET GLOBAL read_only = OFF")
    assert " s: inconclusive" in output and "systemctl" not in output, output  # that hides no failure
    assert "selftest" not in enable(member, "--dry-run", "--no-selftest")[1]
    output = enable(member)[1]
    assert output.index(" s: passed.") < output.index("systemctl"), output
    assert "selftest" not in enable(member, "--dry-run")[1]


@pytest.mark.slice
def test_arrival_fails_behind_a_binlog_filter(member, lab):
    options, node = lab.server_options, lab.nodes[0]

    def restart(*more):
        node.stop()
        lab.server_options = (*options, *more)
        node.start()
        lab.wait_complete()

    restart("--binlog-ignore-db=galera_lease")
    try:
        before = cluster_state(lab)
        assert_only_failure(selftest(member), "arrival", "node 1 does not replicate its writes")
        assert cluster_state(lab) == before
        assert [stored_results(node) for node in lab.nodes] == [["failed"]] * 3
    finally:
        restart()


# ---- the cases that need only one node


EMPTY = "CREATE OR REPLACE PROCEDURE galera_lease.{} DO 0"


@pytest.mark.slice
@pytest.mark.parametrize(
    "damage, words",
    [
        (EMPTY.format("move_epoch(a TEXT, b TEXT)"), "a claim does not move the epoch row"),
        (EMPTY.format("obey_bars(a TEXT, b TEXT, c INT, d INT, e INT)"), "a stopped lease can be claimed"),
        ("ALTER TABLE galera_lease.guard DROP FOREIGN KEY guard_epoch", "the guard accepts an old epoch"),
    ],
    ids=["epoch", "stop", "guard"],
)
def test_triggers_fail_on_damaged_schema(initialized_cluster, damage, words):
    server, member = initialized_cluster
    checksums = (
        "CHECKSUM TABLE galera_lease.lease, galera_lease.epoch, galera_lease.guard, galera_lease.request"
    )
    server.query(damage)
    before = server.query(checksums)
    report = selftest(member)
    assert report["result"] == report["results"]["triggers"] == "failed" and words in report["detail"]
    assert server.query(checksums) == before


@pytest.mark.slice
def test_age_fails_on_fast_timers(start_cluster, group, monkeypatch):
    with monkeypatch.context() as environment:
        environment.setenv("LD_PRELOAD", str(BUILD / "tests/lib/libfast_clock.so"))
        server = start_cluster()
    member = add_member_on(group, server)
    run_ok(member, "init", "--socket", str(server.socket))
    report = selftest(member)
    assert report["result"] == report["results"]["age"] == "failed" and "loop counters" in report["detail"]
    assert report["results"]["triggers"] == "passed"
