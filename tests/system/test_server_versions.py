"""Behaviour that depends on the version of MariaDB or its connector. Each test passes on all of them."""

import os
import subprocess

import pymysql
import pytest

from database.lease_forms import claim
from members.sidecars import BINARY, BUILD, UNUSED_PROGRAM

pytestmark = pytest.mark.ci
TRIGGERS = "SELECT COUNT(*) FROM information_schema.triggers WHERE trigger_schema = 'series'"
GRANTS = "SELECT COUNT(*) FROM mysql.tables_priv WHERE Db = 'series'"


def init(member):
    return member.cli("init", "--socket", str(member.node.socket))


def test_init_accepts_this_server(group):
    member = group.add(1)
    group.init()
    assert init(member).stderr == ""


@pytest.mark.parametrize(
    "body, message",
    [
        ("DO galera_lease.not_on_this_server()", "not_on_this_server does not exist"),
        (
            "SET NEW.name = (SELECT MIN(name) FROM galera_lease.epoch), NEW.epoch = (SELECT epoch "
            "FROM galera_lease.epoch WHERE name = NEW.name)",
            "stale controller can commit",
        ),
    ],
    ids=["fails", "accepts"],
)
def test_init_reports_broken_guard(group, body, message):
    member = group.add(1)
    group.init()
    member.node.query(
        f"CREATE TRIGGER galera_lease.break_guard BEFORE INSERT ON galera_lease.guard FOR EACH ROW {body}"
    )
    try:
        done = init(member)
    finally:
        member.node.query("DROP TRIGGER galera_lease.break_guard")
    assert done.returncode == 1
    assert "guard() does not work" in done.stderr and message in done.stderr, done.stderr
    assert init(member).returncode == 0


def test_enable_refuses_no_tls_with_old_connector(lab):
    lab.repair()
    done = subprocess.run(
        [
            BINARY,
            "enable",
            "--dry-run",
            "--lease",
            "plain",
            "--command",
            UNUSED_PROGRAM,
            "--no-tls",
            "--socket",
            lab.nodes[0].socket,
        ],
        capture_output=True,
        text=True,
        env=os.environ | {"LD_PRELOAD": str(BUILD / "tests/lib/libold_connector.so")},
    )
    assert done.returncode == 1 and "--no-tls needs Connector/C 3.3" in done.stderr, done.stderr


@pytest.fixture
def job_table(lab):
    node = lab.nodes[0]
    node.query("CREATE DATABASE series")
    node.query("CREATE TABLE series.job (id INT PRIMARY KEY)")
    yield
    node.query("DROP DATABASE series")
    if node.query(GRANTS) != ((0,),):
        node.query("REVOKE TRIGGER ON series.job FROM galera_lease_owner@localhost")


def test_protect_table_works_or_changes_nothing(group, job_table):
    """On 10.5 the test then makes a trigger itself. That shows that the routines need nothing newer."""
    node, lease = group.add(1).node, group.lease
    group.init()
    node.query(f"CALL galera_lease.allow_writer('root', '{lease}', 'm1')")
    protect = f"CALL galera_lease.protect_table('series', 'job', '{lease}')"
    if node.query("SELECT VERSION()")[0][0].startswith("10.5."):
        with pytest.raises(pymysql.MySQLError, match="needs MariaDB 10.6 or later; nothing was changed"):
            node.query(protect)
        assert node.query(TRIGGERS) == node.query(GRANTS) == ((0,),)
        node.query(
            "CREATE TRIGGER series.own BEFORE INSERT ON series.job FOR EACH ROW "
            f"CALL galera_lease.guard_writer('{lease}')"
        )
    else:
        node.query(protect)
    assert claim(node.connect(), lease, 1, "m1") == ()
    node.query("INSERT INTO series.job SELECT seq FROM series.seq_1_to_100")  # enough rows for a receipt
    assert claim(node.connect(), lease, 2, "m2") == ()
    with pytest.raises(pymysql.IntegrityError):
        node.query("INSERT INTO series.job VALUES (101)")
    assert node.query("SELECT COUNT(*) FROM series.job") == ((100,),)
