"""The plain lease table, and the way to it from a release's table with triggers (R31)."""

import os
import re
import subprocess
import time

import pytest

from cluster.extra_servers import add_member_on
from database.claims import call_sql, claim
from database.installed_schema import form_of
from database.sql_session import Session
from faults.failing_reads import LOST, Result
from members import released
from members.check_report import CheckReport
from members.sidecars import BUILD, wait_for

pytestmark = pytest.mark.ci

CHECK_FAILED = 3819, 4025  # MySQL, MariaDB
FREE = "UPDATE galera_lease.lease SET nonce = '', state = 'free'"


def update_sql(lease, epoch, holder, nonce=None):
    """A claim as a release makes it on a table with triggers."""
    return (
        f"UPDATE galera_lease.lease SET epoch = {epoch}, counter = counter + 1, "
        f"nonce = x'{(nonce or os.urandom(16)).hex()}', holder = '{holder}', state = 'held', "
        f"acquired_at = UTC_TIMESTAMP(3), renewed_at = UTC_TIMESTAMP(3) WHERE name = '{lease}'"
    )


class Site:
    def __init__(self, member, node):
        self.member, self.node, self.name, self.root = member, node, member.group.lease, Session(node)
        self.root("SET wsrep_retry_autocommit = 0")

    def init(self, *flags, code=0):
        done = self.member.cli("init", "--socket", str(self.node.socket), *flags)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    def run_printed_sql(self):
        sql = self.member.cli("init", "--print-sql").stdout.replace("<password>", "'unused'")
        self.client("mariadb", input=sql.encode())

    def released_init(self, *flags):
        command = released.program(), "init", "--config", self.member.config, "--socket", self.node.socket
        subprocess.run([*command, *flags], check=True)

    def install_triggers(self):
        self.node.query("DROP DATABASE IF EXISTS galera_lease")
        self.released_init("--lease-table", "triggers")

    def client(self, program, *flags, **options):
        command = program, "--no-defaults", f"--socket={self.node.socket}", "--user=root", *flags
        return subprocess.run(command, stdout=subprocess.PIPE, check=True, **options).stdout

    def epochs(self):
        """Of the lease row, and of the table epoch."""
        sql = "SELECT epoch FROM galera_lease.{} WHERE name = '{}'"
        return [self.root(sql.format(table, self.name)) for table in ("lease", "epoch")]

    def can_claim(self, old=False):
        """Claims and releases. OLD: by an UPDATE. A claim that succeeds must have its fence."""
        before = self.epochs()
        if isinstance(before[0], int) or not before[0]:
            return False
        epoch = 1 + max(rows[-1][0] for rows in before if rows and not isinstance(rows, int))
        result = (
            self.root(update_sql(self.name, epoch, "m1")) if old else claim(self.root, self.name, epoch, "m1")
        )
        assert self.epochs() == ([((epoch,),)] * 2 if result == () else before), result
        self.root(FREE)
        return result == ()

    def add_member(self, lease, name, version, role="follower"):
        self.node.query(
            "REPLACE INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, "
            f"sidecar, role) VALUES ('{lease}', '{name}', '', 1, 0, '2020-01-01', '{version}', '{role}')"
        )

    def tables(self):
        names = "lease", "epoch", "request", "schema_lock"
        return {name: self.root(f"SHOW CREATE TABLE galera_lease.{name}") for name in names}


@pytest.fixture
def site(request, group, lab):
    """A cluster of one node, or the MySQL server. It has no schema."""
    server = lab.nodes[0] if lab.standalone else request.getfixturevalue("start_cluster")("--debug-no-sync")
    server.query("DROP DATABASE IF EXISTS galera_lease")
    member = group.add(1) if lab.standalone else add_member_on(group, server)
    member.write_config()
    return Site(member, server)


@pytest.mark.any_server
def test_plain_table_refuses_claims_by_update(site):
    site.init()
    assert form_of(site.node) == "plain" and not site.can_claim(old=True)
    assert claim(site.root, site.name, 5, "m1", nonce=b"a") == ()
    assert site.root(update_sql(site.name, 6, "m1", b"a")) in CHECK_FAILED, "a restart"
    assert site.root(update_sql(site.name, 5, "m1", b"b")) in CHECK_FAILED, "a resume"
    assert site.root(update_sql(site.name, 5, "m1", b"a")) == (), "a renewal"
    for stale in (4, 2, b"a"), (5, 1, b"a"), (5, 2, b"b"):
        assert site.root(call_sql(site.name, stale, 6, "m2")) == ((0,),), stale
    site.root("DROP PROCEDURE galera_lease.touch_guard")
    assert site.root(call_sql(site.name, (5, 2, b"a"), 6, "m2")) == 1305, "it fails after two writes"
    assert site.epochs() == [((5,),)] * 2 and site.root(FREE) == ()


@pytest.mark.any_server
def test_lock_refuses_an_init_that_would_add_triggers(site):
    """Such an init takes the lock with 16 random bytes."""
    site.init()
    assert site.root("UPDATE galera_lease.schema_lock SET nonce = REPEAT('x', 16)") in CHECK_FAILED


@pytest.mark.any_server
@pytest.mark.slice
def test_edits_are_reported_and_open_no_epoch(site):
    site.init()
    assert claim(site.root, site.name, 5, "m1") == site.root(FREE) == ()
    for edit, text in (
        ("UPDATE galera_lease.lease SET epoch = 1 << 61", "the epoch table 5"),
        ("UPDATE galera_lease.lease SET name = 'other'", "there is no row"),
        (f"INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('{site.name}', 1000)", "the epoch table 5"),
    ):
        assert site.root(edit) == () and CheckReport(site.member).has_finding("FAIL", "lease", text), edit
    assert claim(site.root, site.name, 1, "m1") == () and site.epochs()[1] == ((5,),)
    site.root("DELETE FROM galera_lease.lease")
    site.init()
    assert site.epochs() == [((5,),)] * 2
    assert site.root("DELETE FROM galera_lease.epoch") == () and not site.can_claim()
    assert CheckReport(site.member).has_finding("FAIL", "lease", "no epoch", fix="galera-lease init")
    site.init()
    assert site.epochs() == [((5,),)] * 2
    assert site.root(f"INSERT INTO galera_lease.epoch VALUES ('{site.name}', 2)") == () and site.can_claim()


@pytest.mark.any_server
@pytest.mark.slice
def test_missing_privilege_for_claims_is_named(site, group):
    """The sidecar's heartbeats succeed, and must not hide why its claims fail."""
    site.init()
    site.node.query("REVOKE EXECUTE ON PROCEDURE galera_lease.write_lease FROM galera_lease_sidecar")
    site.member.start()

    def names_it():
        return "galera_lease.write_lease" in site.member.status().get("why_not_leader", "")

    wait_for("the reason", names_it, 15)
    for _ in range(100):
        assert names_it(), site.member.status()
        time.sleep(0.05)
    assert "galera-lease init" in site.member.cli("status").stdout and not site.member.starts()
    site.init()
    group.wait_leader(15)


@pytest.mark.any_server
@pytest.mark.slice
def test_refused_claim_names_the_missing_routine(site, group):
    site.init()
    site.node.query("DROP PROCEDURE galera_lease.move_epoch")
    site.member.start()
    wait_for("the error", lambda: "answer=refused" in site.member.log_text(), 15)
    assert 'error=1305 text="PROCEDURE galera_lease.move_epoch does not exist"' in site.member.log_text()
    wait_for("the remedy", lambda: "galera-lease init" in site.member.cli("status").stdout, 5)
    site.init()
    group.wait_leader(15)


@pytest.mark.any_server
def test_form_changes_only_when_that_is_safe(site):
    site.init()
    new_tables = site.tables()
    site.install_triggers()
    site.root("CALL galera_lease.add_lease('other', 1000)")
    site.add_member("other", "gone", "0.4.0", "ended")
    assert "gone of lease other" in site.init(code=1)
    site.add_member("other", "gone", "0.7.0")
    assert site.root(update_sql("other", 1, "gone")) == ()
    assert "in use: other" in site.init(code=1)
    site.root("CALL galera_lease.stop('other', 'x')")
    assert "in use: other" in site.init(code=1), "the stop is not confirmed"
    assert form_of(site.node) == "triggers" and site.root(FREE) == ()
    assert "schema: changed the layout" in site.init() and site.tables() == new_tables


@pytest.mark.slice
def test_change_of_the_form_is_no_restore(site):
    site.install_triggers()
    assert site.can_claim(old=True)
    time.sleep(1.1)  # the time of a table has whole seconds
    assert "a restore" not in site.init() and site.epochs() == [((1,),)] * 2


@pytest.mark.slice
def test_holder_that_comes_meanwhile_keeps_the_triggers(site):
    """init renews its lock before each statement. An old sidecar claims once the table has the CHECK."""
    site.install_triggers()
    late = f"""CREATE TRIGGER galera_lease.late AFTER UPDATE ON galera_lease.schema_lock FOR EACH ROW
        {update_sql(site.name, 1, "old", b"a")} AND epoch = 0 AND EXISTS (SELECT 1 FROM
        information_schema.columns WHERE table_name = 'lease' AND column_name = 'claimed_nonce')"""
    assert site.root(late) == ()
    assert "in use" in site.init(code=1) and form_of(site.node) == "mixed"
    assert site.root(update_sql(site.name, 1, "old", b"a")) == () and site.can_claim(old=True)
    site.init()
    assert form_of(site.node) == "plain" and not site.can_claim(old=True)


@pytest.mark.any_server
@pytest.mark.slice
def test_claims_are_fenced_wherever_init_ends(site, tmp_path):
    """Each run ends one statement later than the one before."""
    log = tmp_path / "statements"
    prefix = ["env", f"LD_PRELOAD={BUILD}/tests/lib/libfailing_reads.so", f"READS_LOG={log}"]
    site.install_triggers()
    site.member.prefix = prefix
    site.init()
    sent = Result(0, "", log.read_bytes()).reads("statement")
    steps = [s for s in sent if re.match(r"ALTER|DROP TRIGGER|UPDATE galera_lease.lease", s.text)]
    site.install_triggers()
    assert len(steps) >= 7
    for step in steps:
        site.member.prefix = [*prefix, f"FAILING_STATEMENT={step.key} 0 {LOST}"]
        site.member.cli("init", "--socket", str(site.node.socket))
        site.root("UPDATE galera_lease.schema_lock SET nonce = ''")  # it would time out
        assert any(s.failed for s in Result(0, "", log.read_bytes()).reads("statement")), step
        assert site.can_claim(old=True) or site.can_claim(), step
    site.member.prefix = []
    site.init()
    assert form_of(site.node) == "plain" and site.can_claim() and not site.can_claim(old=True)


@pytest.mark.slice
@pytest.mark.parametrize("printed", [False, True])
def test_upgrade_keeps_the_plain_table(site, printed):
    """It sends no DDL for the table epoch, whose copy could refuse a rightful controller."""
    site.released_init()
    before = site.tables()
    if printed:
        site.run_printed_sql()
    assert ("schema:" in site.init()) == (not printed)
    assert site.tables() == before
    assert form_of(site.node) == "plain" and site.can_claim() and not site.can_claim(old=True)


@pytest.mark.slice
def test_repairs_keep_the_form(site):
    site.init()
    for damage in (
        "SET STATEMENT foreign_key_checks = 0 FOR DROP TABLE galera_lease.lease",
        "ALTER TABLE galera_lease.lease DROP CONSTRAINT claim_needs_galera_lease_0_5_0",
    ):
        assert site.root(damage) == ()
        site.init()
        assert form_of(site.node) == "plain" and site.can_claim() and not site.can_claim(old=True)


def statements_of(dump):
    delimiter, lines = ";", []
    for line in dump.splitlines():
        if line.startswith("DELIMITER "):
            delimiter = line.split()[1]
        elif lines or (line and not line.startswith(("--", "/*M!999999"))):
            lines.append(line)
            if line.endswith(delimiter):
                yield "\n".join(lines).removesuffix(delimiter)
                lines = []


def load_and_claim(site, dump):
    """Tries a claim after each statement that changes the schema. Returns how many were refused."""
    loader, refused = Session(site.node), 0
    for sql in statements_of(dump):
        assert not isinstance(loader(sql), int), sql
        if re.match(r"(/\*!\d+ )?(DROP|CREATE|UNLOCK)", sql):
            loader("COMMIT")
            refused += not (site.can_claim(old=True) or site.can_claim())
    return refused


@pytest.mark.parametrize("routines", ["--skip-routines", "--routines"])
@pytest.mark.slice
def test_dump_loads_over_the_other_form(site, routines):
    def dump():
        flags = "--single-transaction", "--hex-blob", routines, "--databases", "galera_lease"
        assert site.can_claim(old=True) or site.can_claim()
        return site.client("mariadb-dump", *flags, text=True)

    def restore(text):
        assert load_and_claim(site, text) > 0
        site.init("--restored")
        assert form_of(site.node) == "plain" and "schema:" not in site.init()
        assert site.can_claim() and not site.can_claim(old=True) and "init_needs" in str(site.tables())

    site.install_triggers()
    old = dump()
    site.init()
    plain = dump()
    restore(old)
    site.install_triggers()
    restore(plain)


@pytest.mark.ci
def test_claim_ends_if_its_transaction_was_aborted(group):
    """R3.8. The nested procedure stands for an abort that the server swallows, and a renewal after it."""
    node = group.add(1).node
    group.init()
    node.query("DROP PROCEDURE galera_lease.obey_bars")
    node.query(
        "CREATE PROCEDURE galera_lease.obey_bars(a TEXT, b TEXT, c INT, d INT, e INT) BEGIN ROLLBACK; "
        f"UPDATE galera_lease.lease SET counter = counter + 1 WHERE name = '{group.lease}'; END"
    )
    result = claim(Session(node), group.lease, 1, "m1")
    group.init()
    assert result == 1213
    sql = "SELECT epoch, epoch_table FROM galera_lease.lease_and_epoch WHERE name = %s"
    assert node.query(sql, group.lease) == ((0, 0),)
