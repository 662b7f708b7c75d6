"""The plain lease table lets only the procedure claim, and each claim fences (R31)."""

import time

import pytest

from database.claims import call_sql, claim, rehearsal_sql
from database.installed_schema import form_of
from database.sql_session import SIGNAL, Session
from faults.takeover_faults import DROP_CLAIM
from members.check_report import CheckReport
from members.init_site import FREE, update_sql
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

CHECK_FAILED = 3819, 4025  # MySQL, MariaDB


@pytest.mark.any_server
def test_plain_table_refuses_claims_by_update(site):
    site.init()
    assert form_of(site.node) == "plain" and not site.can_claim(by_update=True)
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
def test_missing_procedure_for_claims_is_named(site, group):
    """The sidecar's heartbeats succeed, and must not hide why its claims fail."""
    site.init()
    site.node.query(DROP_CLAIM)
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
def test_member_before_0_7_0_cannot_claim(site):
    site.init()
    assert claim(site.root, site.name, 1, "m2", nonce=b"a") == ()
    site.add_member(site.name, "m2", "0.6.0+git1.abc")
    assert claim(site.root, site.name, 2, "m2") == site.root(rehearsal_sql(site.name)) == SIGNAL
    assert claim(site.root, site.name, 1, "m2", nonce=b"a") == (), "a running leader is not stopped"
    assert claim(site.root, site.name, 2, "m1") == ()
    for epoch, version in enumerate(("0.7.0", "0.10.0", "10.1.0"), 3):
        site.add_member(site.name, "m2", version)
        assert claim(site.root, site.name, epoch, "m2") == (), version


@pytest.mark.slice
def test_repairs_keep_the_form(site):
    site.init()
    for damage in (
        "SET STATEMENT foreign_key_checks = 0 FOR DROP TABLE galera_lease.lease",
        "ALTER TABLE galera_lease.lease DROP CONSTRAINT claim_needs_galera_lease_0_5_0",
    ):
        assert site.root(damage) == ()
        site.init()
        assert form_of(site.node) == "plain" and site.can_claim() and not site.can_claim(by_update=True)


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
