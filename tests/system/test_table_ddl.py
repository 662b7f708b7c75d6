"""DDL on our tables beside the renewals of a leader. If Galera does not order the two, a node deadlocks, and
the whole cluster stops."""

import concurrent.futures
import re
import time

import pytest

import released as releases
from db_faults import LINKED_TABLES, applier_held, create_lock_target, lease_links_dropped
from mixed_versions import drop_schema, run_init
from sidecars import wait_for
from sql_session import DEADLOCK, Session

pytestmark = pytest.mark.deep

RENEW = "UPDATE galera_lease.lease SET counter = counter + 1 WHERE name = '{0}'"
NO_RETRY = "SET wsrep_retry_autocommit = 0"
LINKS = (
    "SELECT table_name FROM information_schema.referential_constraints "
    "WHERE constraint_schema = 'galera_lease' AND referenced_table_name = 'lease' ORDER BY 1"
)


def counter(node, name):
    return int(node.query("SHOW GLOBAL STATUS LIKE %s", (name,))[0][1])


def linked_tables(node):
    return [table for (table,) in node.causal(LINKS)]


def renewal_after(group, run_ddl):
    """The renewal is ordered just after DDL that its own node has not applied yet. If it is "replayed", it
    needs a lock of that DDL, and Galera did not know. On another node the two could then run at once."""
    local = group.lab.nodes[0]
    # DDL gets its keys from the foreign keys that its own node has.
    group.lab.nodes[1].causal("SELECT 1 FROM galera_lease.lease")
    replays = counter(local, "wsrep_local_replays")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with applier_held(group.lab, 1):
            run_ddl()
            sent = counter(local, "wsrep_replicated")
            renewal = pool.submit(Session(local), NO_RETRY, RENEW.format(group.lease))
            wait_for("its commit", lambda: counter(local, "wsrep_replicated") > sent, 10)
        result = {(): "committed", DEADLOCK: "refused"}[renewal.result()]
    return "replayed" if counter(local, "wsrep_local_replays") > replays else result


def ddl(lab, sql):
    return lambda: lab.nodes[1].query(sql)


@pytest.fixture
def member(group, lab):
    """At the second node, with a new schema. It does not run."""
    drop_schema(lab.nodes[0])
    member = group.add(2)
    group.init()
    create_lock_target(lab.nodes[0])
    return member


@pytest.mark.usefixtures("member")
def test_galera_orders_ddl_and_renewals(group, lab):
    """For all tables, so that a trigger cannot begin to write one without a link."""
    tables = lab.nodes[0].query("SHOW FULL TABLES FROM galera_lease WHERE table_type = 'BASE TABLE'")
    results = {
        table: renewal_after(group, ddl(lab, f"OPTIMIZE TABLE galera_lease.{table}")) for table, _ in tables
    }
    assert [table for table in results if results[table] == "replayed"] == []
    assert (results["request"], results["event"]) == ("refused", "committed")


def test_galera_orders_the_ddl_of_an_upgrade(group, lab, member):
    for table in LINKED_TABLES:
        with lease_links_dropped(group, [table]):
            steps = (
                ddl(lab, f"OPTIMIZE TABLE galera_lease.{table}"),  # the control
                lambda: run_init(member),
                ddl(lab, f"ALTER TABLE galera_lease.{table} FORCE"),
            )
            results = [renewal_after(group, step) for step in steps]
        assert results == ["replayed", "refused", "refused"], table


def test_galera_orders_a_new_index(group, lab, member):
    """MariaDB 10.5 does not order every kind of DDL by the foreign keys."""
    lab.nodes[0].query("ALTER TABLE galera_lease.request DROP INDEX request_epoch")
    assert renewal_after(group, lambda: run_init(member)) == "refused"


@releases.each(releases.WITHOUT_LINKS, in_ci=[releases.FOURTH])
def test_upgrade_adds_the_links_first(lab, mixed_members):
    old, new = mixed_members
    run_init(old)
    output = run_init(new)
    for table in LINKED_TABLES:
        assert re.search(rf"added (COLUMN|INDEX) {table}[._](\w+)", output)[2] == "lease_link", output
    assert [linked_tables(node) for node in lab.nodes] == [LINKED_TABLES] * 3


def test_upgrade_of_idle_lease_with_writers(group, member):
    """DDL on the table writer could deadlock with protected writes. A newer table epoch is no restore."""
    node = member.node
    with lease_links_dropped(group):
        node.causal("CALL galera_lease.exempt_writer('dba', %s)", (group.lease,))
        node.query("UPDATE galera_lease.lease SET renewed_at = UTC_TIMESTAMP(3)")
        time.sleep(1.1)  # the time of a table has whole seconds
        assert "restore" not in run_init(member)
        assert linked_tables(node) == ["epoch", "request"]
        assert "schema:" not in run_init(member)
        node.query("CALL galera_lease.forget_writer('dba', %s)", (group.lease,))
        assert "added COLUMN writer.lease_link" in run_init(member)
