"""galera-lease check on faults of the database: settings, logins, quorum, cluster identity and schema."""

import time

import pymysql
import pytest

from cluster.extra_servers import ExtraServer
from members.check_report import FAIL, OK, CheckReport, settled_report, use_sockets
from members.sidecars import wait_for

PROVIDER = "/usr/lib/galera/libgalera_smm.so"

pytestmark = pytest.mark.ci


# Each row has a setting for the running first node, how to undo it, and the expected finding. A group is
# applied at once, so that one check finds all of it. A setting that is not a statement is a Galera option.
# (evs.inactive_check_period cannot be set.)
WRONG_SETTINGS = [
    [
        (
            "evs.suspect_timeout=PT2.9S",
            "evs.suspect_timeout=PT1S",
            "FAIL",
            "times",
            "up to 3450ms",
            'ttl = "7s"',
        ),
        (
            "pc.ignore_sb=true",
            "pc.ignore_sb=false",
            "FAIL",
            "setting",
            "pc.ignore_sb is ",
            "SET GLOBAL wsrep_provider_",
        ),
        (
            "SET GLOBAL innodb_flush_log_at_trx_commit = 2",
            "SET GLOBAL innodb_flush_log_at_trx_commit = 1",
            "WARN",
            "setting",
            "innodb_flush_log_at_trx_commit is 2",
            "innodb_flush_log_at_trx_commit = 1",
        ),
        (
            "SET GLOBAL wait_timeout = 10",
            "SET GLOBAL wait_timeout = 28800",
            "WARN",
            "setting",
            "wait_timeout is 10 s",
            "28800",
        ),
        (
            "SET GLOBAL read_only = 1",
            "SET GLOBAL read_only = 0",
            "WARN",
            "quorum",
            "read_only is on",
            "read_only = 0",
        ),
        (
            "GRANT UPDATE ON galera_lease.epoch TO sidecar@localhost",
            "REVOKE UPDATE ON galera_lease.epoch FROM sidecar@localhost",
            "WARN",
            "rights",
            "rights on epoch",
            "REVOKE",
        ),
        (
            "REVOKE EXECUTE ON galera_lease.* FROM sidecar@localhost",
            "GRANT EXECUTE ON galera_lease.* TO sidecar@localhost",
            "FAIL",
            "rights",
            "EXECUTE",
            "init",
        ),
    ],
    [
        (
            "evs.install_timeout=PT0.8S",
            "evs.install_timeout=PT3S",
            "FAIL",
            "times",
            "leaves no time to retry",
            "evs.join_retrans_period",
        ),
        (
            "SET GLOBAL wsrep_desync = ON",
            "SET GLOBAL wsrep_desync = OFF",
            "WARN",
            "setting",
            "wsrep_desync is ON",
            "wsrep_desync = OFF",
        ),
    ],
]


def test_check_reports_wrong_server_settings(healthy_group):
    """check names each wrong value with its node and its fix. The finding disappears when the value is
    reset."""
    member = healthy_group.members[0]
    with member.node.connect() as admin, admin.cursor() as cursor:

        def apply(setting):
            for statement in [setting] if " " in setting else member.node.provider_statements(setting):
                cursor.execute(statement)

        for settings in WRONG_SETTINGS:
            for wrong, *_ in settings:
                apply(wrong)
            try:
                report = CheckReport(member)
            finally:
                for _, undo, *_ in settings:
                    apply(undo)
            assert report.code == FAIL
            for wrong, _, level, topic, text, fix in settings:
                assert report.has_finding(level, topic, text, fix=fix), (wrong, report.text)
            # The other two nodes are unchanged. Their only finding is that the timeouts differ.
            assert all(
                f["where"] not in member.endpoints[1:] or "differ from" in f["text"]
                for f in report.problems()
            ), report.text
    report = settled_report(member)
    assert report.code == OK, report.text


def test_check_fails_quickly_without_database(group):
    member = group.add(1)
    member.endpoints = [f"unix:{member.dir}/none", "127.0.0.1:1"]
    member.write_config()
    started = time.monotonic()
    report = CheckReport(member)
    assert time.monotonic() - started < 5
    assert report.code == FAIL
    for endpoint in member.endpoints:
        assert report.has_finding("FAIL", "endpoint", "(error 20", where=endpoint, fix="mariadbd")
    assert report.has_finding("SKIP", "schema", "no endpoint is usable")


@pytest.mark.slice
def test_silent_endpoint_does_not_delay_check(healthy_group):
    """One server is frozen. check still examines the others within its time limit."""
    member = healthy_group.members[0]
    assert settled_report(member).code == OK
    healthy_group.lab.nodes[2].signal(19)
    try:
        started = time.monotonic()
        report = CheckReport(member, "--timeout", "4s")
        assert time.monotonic() - started < 6
    finally:
        healthy_group.lab.nodes[2].signal(18)
    assert report.has_finding(
        "WARN", "endpoint", "no answer in time", where=str(healthy_group.lab.nodes[2].socket)
    )
    assert report.has_finding("OK", "endpoint", "is Primary", where=member.endpoints[0])


def test_check_reports_wrong_or_exposed_password(group):
    member = group.add(1)
    group.init()
    use_sockets(member)
    password = group.dir / "password"
    password.write_text("wrong\n")
    report = CheckReport(member)
    assert report.code == FAIL
    assert (
        sum(
            f["topic"] == "endpoint" and "Access denied" in f["text"] and "(error 1045)" in f["text"]
            for f in report.problems()
        )
        == 3
    )
    password.write_text("secret\n")
    password.chmod(0o644)
    report = CheckReport(member)
    assert report.code == FAIL and report.has_finding("FAIL", "config", "is not private")
    password.chmod(0o600)


def test_check_fails_without_quorum(healthy_group):
    member = healthy_group.members[0]
    assert settled_report(member).code == OK
    for node in healthy_group.lab.nodes:
        node.cut()
    try:
        wait_for("the loss of quorum", lambda: not any(n.synced() for n in healthy_group.lab.nodes), 30)
        started = time.monotonic()
        report = CheckReport(member)
        assert time.monotonic() - started < 5
    finally:
        for node in healthy_group.lab.nodes:
            node.heal()
    assert report.code == FAIL
    assert all(
        report.has_finding(
            "FAIL", "quorum", "without a quorum no member can lead", where=e, fix="bring the other nodes back"
        )
        for e in member.endpoints
    )
    assert report.has_finding("OK", "times", "ttl 6s")  # checks that need no quorum still run


@pytest.mark.slice
def test_check_reports_two_primary_components(group, lab):
    """One cluster has two Primary components. Each allows a leader, and each looks healthy alone."""
    member = group.add(1)
    group.init()
    use_sockets(member)
    assert CheckReport(member).has_finding("OK", "cluster", "one cluster of 3 node(s)")
    isolated = lab.nodes[0]
    isolated.cut()
    wait_for(
        "no quorum there",
        lambda: isolated.query("SHOW STATUS LIKE 'wsrep_cluster_status'")[0][1] == "non-Primary",
        20,
    )
    try:
        isolated.set_provider("pc.bootstrap=YES")
        wait_for("its own component", isolated.synced, 20)
        wait_for(
            "the other component",
            lambda: all(n.synced() and n.cluster_size() == 2 for n in lab.nodes[1:]),
            20,
        )
        report = CheckReport(member)
    finally:
        isolated.stop()  # not killed: as the last node of its component it would restart as Primary
        isolated.heal()
        (isolated.dir / "data/grastate.dat").unlink()  # it then copies all data from the others
        isolated.start()
        lab.wait_complete()
        lab.wait_min_uptime()
    assert report.code == FAIL, report.text
    for other in member.endpoints[1:]:
        assert report.has_finding(
            "FAIL",
            "cluster",
            f"{member.endpoints[0]} in another, of 1 ",
            where=other,
            fix="bootstrapped twice",
        ), report.text
    assert not report.has_finding("OK", "cluster", ""), report.text


@pytest.fixture
def foreign_cluster(lab, tmp_path):
    """An unrelated one-node cluster without our schema."""
    server = ExtraServer(lab, tmp_path / "foreign")
    server.start(
        "--wsrep-on=ON",
        f"--wsrep-provider={PROVIDER}",
        "--wsrep-new-cluster",
        "--wsrep-cluster-address=gcomm://",
        "--binlog-format=ROW",
        "--innodb-autoinc-lock-mode=2",
        "--wsrep-node-address=127.0.0.1",
        "--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:45671;ist.recv_addr=127.0.0.1:45681",
    )
    yield server
    server.stop(9)


@pytest.mark.slice
def test_check_reports_endpoint_of_another_cluster(group, foreign_cluster):
    member = group.add(1)
    group.init()
    use_sockets(member)
    member.endpoints[1] = f"unix:{foreign_cluster.socket}"
    member.write_config()
    admin = pymysql.connect(unix_socket=str(foreign_cluster.socket), user="root", autocommit=True)
    wait_for("its quorum", lambda: query(admin, "SHOW STATUS LIKE 'wsrep_ready'")[0][1] == "ON", 20)
    query(admin, "CREATE USER sidecar@localhost IDENTIFIED BY 'secret'")
    report = CheckReport(member)
    assert report.code == FAIL
    assert report.has_finding("FAIL", "cluster", "another cluster", where=member.endpoints[1])
    assert report.has_finding(
        "FAIL",
        "schema",
        "there is no schema galera_lease",
        where=member.endpoints[1],
        fix="galera-lease init",
    )


def query(connection, sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return tuple(cursor.fetchall())


@pytest.mark.slice
def test_check_reports_dropped_schema_objects(group, lab):
    """check names each dropped object, and init creates it again."""
    member = group.add(1)
    group.init()
    use_sockets(member)
    for drop, topic, text in (
        ("DROP TABLE galera_lease.event", "schema", "1 part(s) are missing: TABLE event"),
        (
            "DROP PROCEDURE galera_lease.move_epoch",
            "schema",
            "1 part(s) are missing: PROCEDURE move_epoch",
        ),
        ("DROP USER galera_lease_owner@localhost", "schema", "(error 1449)"),
        ("DROP VIEW galera_lease.lease_and_epoch", "lease", "the lease cannot be read: "),
        ("DROP PROCEDURE galera_lease.hold", "schema", "1 part(s) are missing: PROCEDURE hold"),
    ):
        assert not CheckReport(member).has_finding("FAIL", topic, text), drop
        lab.nodes[0].query(drop)
        try:
            report = CheckReport(member)
        finally:
            group.init()
        assert report.code == FAIL and report.has_finding("FAIL", topic, text, fix="galera-lease init"), (
            drop,
            report.text,
        )
    # No sidecar runs here, so no member leads.
    assert {f["topic"] for f in CheckReport(member).findings if f["level"] == "FAIL"} == {"members"}
