"""A statement that is interrupted while it opens a table can leave that table in the server's cache with a
trigger that "has an error in its body". On that node each write to the table then fails."""

import contextlib
import random
import time

import pymysql
import pytest
from pymysql.constants import COMMAND, ER

from database.lease_forms import FACTS, FORMS, claim, form_of
from database.sql_session import Session
from members.member_steps import start_leader
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


def wait_three_renewals(member):
    def counter():
        sql = "SELECT counter FROM galera_lease.lease WHERE name = %s"
        return member.node.causal(sql, (member.group.lease,))[0][0]

    goal = counter() + 3
    wait_for("three renewals", lambda: counter() >= goal, 4)


def break_cached_trigger(node, lease):
    victim, killer = Session(node), Session(node)
    for _ in range(5000):  # about one try in five hits
        killer("FLUSH LOCAL TABLES galera_lease.lease")
        victim.connection._execute_command(COMMAND.COM_QUERY, "SELECT 1 FROM galera_lease.lease")
        time.sleep(random.uniform(0, 0.001))
        killer(f"KILL QUERY {victim.connection.thread_id()}")
        with contextlib.suppress(pymysql.MySQLError):
            victim.connection._read_query_result()
        if killer(f"UPDATE galera_lease.lease SET name = name WHERE name = '{lease}'") == ER.PARSE_ERROR:
            return
    pytest.fail("no interruption hit the triggers")


@pytest.fixture
def member(trigger_form, group):
    member = group.add(1)
    group.init()
    yield member
    member.node.query("FLUSH LOCAL TABLES galera_lease.lease")


def test_init_replaces_a_trigger(group, member):
    """In an upgrade, its own DDL interrupts the statements of the sidecars."""
    member.node.query("DELETE FROM galera_lease.schema_code WHERE object = 'TRIGGER lease_bars_claims'")
    break_cached_trigger(member.node, group.lease)
    done = member.cli("init", "--socket", str(member.node.socket))
    assert done.returncode == 0 and "replaced TRIGGER lease_bars_claims" in done.stdout, done


@pytest.mark.slice
@pytest.mark.parametrize("form", FORMS)
def test_form_changes_on_all_nodes(group, lab, member, form):
    """DDL that failed only on another node would leave that node with another form."""
    if form == "triggers":  # as after an interrupted change
        assert member.cli("init", "--lease-table", "plain").returncode == 0
        member.node.query(
            "CREATE TRIGGER galera_lease.lease_keeps_epoch BEFORE INSERT ON galera_lease.lease FOR EACH ROW "
            f"BEGIN {'DO (SELECT 1); ' * 200} END"
        )
    lab.nodes[1].causal("SELECT 1 FROM galera_lease.lease")
    break_cached_trigger(lab.nodes[1], group.lease)
    done = member.cli("init", "--lease-table", form)
    assert done.returncode == 0, done
    assert len({node.causal(FACTS) for node in lab.nodes}) == 1 and form_of(member.node) == form
    assert claim(Session(lab.nodes[1]), group.lease, 1, "m2") == ()


def test_leader_renews_on_another_node(group, member):
    """The cache can have a sound copy, too. So this damages the node's file, which gives the same error."""
    start_leader(member)
    path = member.node.dir / "data/galera_lease/lease.TRG"
    sound = path.read_bytes()
    try:
        path.write_bytes(sound.replace(b"GREATEST(", b"GREATEST,"))
        member.node.query("FLUSH LOCAL TABLES galera_lease.lease")
        wait_for("the error", lambda: "has an error in its body" in member.log_text(), 5)
        wait_three_renewals(member)
        assert group.leader() is member and len(group.observer.spans()) == 1
    finally:
        path.write_bytes(sound)
        member.node.query("FLUSH LOCAL TABLES galera_lease.lease")
