"""R21 against a model of Percona XtraDB Cluster (tests/lib/cluster/pxc_model.py). No real PXC runs here."""

import contextlib
import re
import subprocess
import time

import pytest

from cluster.pxc_model import CLUSTER, PxcNode
from database.accounts import add_account, let_root_serve
from database.claims import claim
from database.sql_session import SIGNAL, Session, execute, login
from faults.db_faults import DDL_COUNT
from members.check_report import CheckReport
from members.own_etc import enable
from members.selftest_steps import scratch_rows, selftest
from members.sidecars import UNUSED_PROGRAM, wait_for

pytestmark = pytest.mark.mysql_only

LABEL = "experimental: never run on PXC by this project"
NEEDS_SELFTEST = "needs a passed selftest"


def drop_installation(lab):
    lab.nodes[0].query("DROP DATABASE IF EXISTS galera_lease")
    lab.nodes[0].query("DROP USER IF EXISTS galera_lease_owner@localhost, galera_lease@'%'")


@pytest.fixture
def pxc(group, lab):
    drop_installation(lab)
    nodes = [PxcNode(group.dir / f"pxc{n}", lab.nodes[0].socket, n) for n in (1, 2, 3)]
    yield nodes
    group.end()
    for node in nodes:
        node.close()
    lab.nodes[0].query("DELETE FROM mysql.procs_priv WHERE Db = 'galera_lease'")
    drop_installation(lab)
    lab.nodes[0].query("FLUSH PRIVILEGES")
    group.sabotaged = True  # the history is gone, so it cannot be compared with the logs
    assert group.observer.violations() == []


def add_member(group, pxc, index=1, **options):
    member = group.add(index, **{"standalone": False, "experimental_pxc": True, "ttl": "4s"} | options)
    own_node_first = pxc[index - 1 :] + pxc[: index - 1]
    member.endpoints = [f"unix:{node.socket}" for node in own_node_first]
    member.write_config()
    return member


@pytest.fixture
def member(group, pxc):
    member = add_member(group, pxc)
    done = member.cli("init")
    assert done.returncode == 0 and "galera-lease: " not in done.stderr, done.stderr
    let_root_serve(member.node, group.lease)
    return member


def test_one_grant_reads_all_views(member):
    """A view that read the server's status would need a second one."""
    add_account(member.node, "reader", "pxc_reader")
    reader = login(member.node, "pxc_reader")
    views = member.node.query("SHOW FULL TABLES FROM galera_lease WHERE table_type = 'VIEW'")
    results = {view: execute(reader, f"SELECT * FROM galera_lease.{view} LIMIT 0") for view, _ in views}
    member.node.query("DROP USER pxc_reader@localhost")
    assert set(results.values()) == {()}, results


def record(member, result, cluster=CLUSTER):
    member.node.query("CALL galera_lease.selftest_record(%s, %s, 'by the test')", (result, cluster))


def assert_does_not_lead(member, words):
    wait_for("its reason", lambda: words in member.cli("status").stdout, 10)
    time.sleep(6)  # longer than it watches a free row
    assert not member.starts()


@contextlib.contextmanager
def replication_filter(node):
    node.query("CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (other)")
    try:
        yield
    finally:
        node.query("CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()")


@pytest.fixture
def account(group, lab):
    """A verb must log in to see the server, and a refused init makes no account."""
    password = (group.dir / "password").read_text().strip()
    lab.nodes[0].query("CREATE USER visitor@localhost IDENTIFIED BY %s", (password,))
    yield "visitor"
    lab.nodes[0].query("DROP USER visitor@localhost")


@pytest.mark.parametrize(
    "options, version, words",
    [
        ({"experimental_pxc": False}, "8.4.2-2.1", "needs experimental_pxc = true"),
        ({"experimental_pxc": False, "standalone": True}, "8.4.2-2.1", "not supported with standalone"),
        ({}, "8.0.42-33.1", "only the series 8.4"),
    ],
    ids=["no-option", "standalone", "8.0"],
)
def test_pxc_is_refused(group, pxc, account, options, version, words):
    pxc[0].variables["version"] = version
    member = add_member(group, pxc[:1], user=account, **options)
    before = member.node.query(DDL_COUNT)
    for verb in ("init", "list", "check"):
        done = member.cli(verb)
        assert done.returncode != 0 and words in done.stdout + done.stderr, done
    assert member.node.query(DDL_COUNT) == before


def test_printed_sql_installs_what_init_does(group, pxc, lab):
    member = add_member(group, pxc[:1])
    sql = member.cli("init", "--print-sql", "--dialect", "pxc").stdout.replace("<password>", "'secret'")
    client = [lab.client, "--no-defaults", f"--socket={pxc[0].socket}", "--user=root"]
    subprocess.run(client, input=sql, text=True, check=True)
    done = member.cli("init")
    assert done.returncode == 0 and "schema:" not in done.stdout, done


def test_member_is_elected_only_after_a_pass(member, group, pxc):
    record(member, "passed", cluster="of-another-cluster")
    assert_does_not_lead(member.start(), NEEDS_SELFTEST)
    report = CheckReport(member)
    assert report.has_finding("FAIL", "selftest", "no member is eligible", fix="galera-lease selftest")
    assert report.has_finding("OK", "version", LABEL) and LABEL in member.log_text()
    assert report.has_finding("OK", "stall", "pulses are off", fix="galera-lease hold")
    record(member, "passed")
    group.wait_leader(10)
    other = add_member(group, pxc, 2).start()
    wait_for("a good report", lambda: not CheckReport(member).problems(), 10)
    record(member, "failed")
    wait_for("the follower's refusal", lambda: NEEDS_SELFTEST in other.cli("status").stdout, 10)
    assert group.leader() is member
    assert member.terminate() == 0
    assert_does_not_lead(other, NEEDS_SELFTEST)


def test_new_patch_release_only_warns(member, group, pxc):
    record(member, "passed")
    for node in pxc:
        node.variables["version"] = "8.4.5-5.1"
    group.start().wait_leader(10)
    assert CheckReport(member).has_finding("WARN", "selftest", "has changed since")


def test_filter_that_comes_later_prevents_the_claim(member, group, pxc):
    """The connections are open by then."""
    record(member, "passed")
    assert member.cli("stop", "--reason", "a test").returncode == 0
    member.start()
    wait_for("a follower", lambda: "stopped" in member.cli("status").stdout and member.role(), 10)
    time.sleep(1)
    with replication_filter(member.node):
        member.node.query("CALL galera_lease.start(%s)", group.lease)
        assert_does_not_lead(member, "replication filter")
        assert member.node.query("SELECT counter FROM galera_lease.lease") == ((0,),)
    group.wait_leader(20)


@pytest.mark.parametrize(
    "option, words",
    [
        ("--skip-log-bin", "has no binary log"),
        ("--binlog-ignore-db=other", "has binlog_do_db or binlog_ignore_db"),
        pytest.param("--binlog-do-db=galera_lease", "has binlog_do_db", marks=pytest.mark.slice),
        ("--replicate-wild-ignore-table=other.%", "has a replication filter"),
    ],
    ids=["no-log", "ignore", "do", "replicate"],
)
def test_node_with_a_filter_is_refused(member, lab, option, words):
    record(member, "passed")
    with lab.restarted_with(option):
        for verb in ("init", "list", "check", "selftest"):
            done = member.cli(verb)
            assert done.returncode != 0 and words in done.stdout + done.stderr, done
        assert member.cli("selftest").returncode == 3  # a failure would delete the pass
        assert_does_not_lead(member.start(), words)


def test_only_causal_reads_wait(member, group, pxc):
    record(member, "passed")
    group.start().wait_leader(10)
    waited = []
    for statements in (s for node in pxc for s in node.sessions):
        waits = False
        for sql in statements:
            waits = {"SET SESSION wsrep_sync_wait = 1": True, "SET SESSION wsrep_sync_wait = 0": False}.get(
                sql, waits
            )
            if "FROM galera_lease.lease_and_epoch" in sql:
                waited.append(waits)
                assert waits == bool(re.match(r"/\* \w+ \*/", sql))  # only a causal read has a tag
    assert set(waited) == {False, True}


def test_procedures_check_and_keep_the_session(member, group, pxc):
    session = Session(pxc[0])
    assert claim(session, group.lease, 1, "m1") == ()
    guard = ("START TRANSACTION", f"CALL galera_lease.guard('{group.lease}', 1)")
    assert session(*guard, "COMMIT") == ()
    for setting in ("wsrep_on = 0", "wsrep_trx_fragment_size = 9", "sql_log_bin = 0"):
        assert Session(pxc[0])(f"SET SESSION {setting}", *guard) == SIGNAL
    assert session(
        "SET wsrep_sync_wait = 6, wsrep_dirty_reads = 1",
        "CALL galera_lease.catch_up()",
        "SELECT @@wsrep_sync_wait",
    ) == ((6,),)


@pytest.mark.ci
def test_model_does_not_pass_the_selftest(member):
    """Its nodes never lag, so they prove nothing. But each statement of the test works on MySQL."""
    report = selftest(member)
    assert report["result"] == "inconclusive" and report["dialect"] == "pxc" and report["stored"]
    assert "failed with error" not in str(report) and scratch_rows(member.node) == 0
    assert report["results"]["arrival"] == "passed" and report["results"]["guard"] == "inconclusive"


def test_first_enable_needs_its_options_and_a_pass(group, pxc):
    host = group.add(1)
    flags = ("--command", UNUSED_PROGRAM, "--socket", pxc[0].socket)
    pin = ("--tls-fingerprint", ":".join(["0A"] * 20))
    for more, words in (
        ((), "enable --experimental-pxc"),
        (("--experimental-pxc", "--no-tls"), "--no-tls is refused"),
        (("--experimental-pxc",), "add --tls-fingerprint"),
        (("--experimental-pxc", "--tls-fingerprint", "0A:1B"), "must be 20 bytes"),
        (("--experimental-pxc", *pin, "--no-selftest"), "--no-selftest is refused"),
    ):
        code, output = enable(host, *flags, *more)
        assert code != 0 and words in output and not list((host.dir / "etc").iterdir()), output
    code, output = enable(host, *flags, "--experimental-pxc", *pin, "--dry-run")
    steps = [LABEL, "galera-lease hold", "ca.pem", "experimental_pxc = true", pin[1]]
    steps += ["galera-lease selftest", "systemctl enable"]
    assert code == 0 and sorted(steps, key=output.index) == steps, output


def test_enable_starts_no_sidecar_without_a_pass(member):
    member.endpoints = member.endpoints[:1]
    member.write_config()
    code, output = enable(member)
    assert code == 1 and "inconclusive" in output and "systemctl" not in output, output
    record(member, "passed")
    assert "selftest" not in enable(member, "--dry-run")[1]
