"""A statement that is interrupted while it opens a table can leave that table in the server's cache with a
trigger that "has an error in its body". On that node each write to the table then fails."""

import contextlib
import random
import time

import pymysql
import pytest
from pymysql.constants import COMMAND, ER

from database.accounts import let_root_serve
from database.claims import claim
from database.installed_schema import drop_schema, form_of
from database.sql_session import Session
from members.member_steps import run_init
from members.mixed_versions import use_release, use_this_build

pytestmark = pytest.mark.ci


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


@pytest.mark.slice
def test_init_drops_a_broken_trigger_on_all_nodes(group, lab):
    """DDL that failed only on another node would leave that node with the release's triggers."""
    member = group.add(1)
    drop_schema(member.node)
    use_release(member)
    run_init(member, "--lease-table", "triggers")
    use_this_build(member)
    lab.nodes[1].causal("SELECT 1 FROM galera_lease.lease")
    break_cached_trigger(lab.nodes[1], group.lease)
    run_init(member)
    assert [form_of(node) for node in lab.nodes] == ["plain"] * 3
    let_root_serve(lab.nodes[1], group.lease)
    assert claim(Session(lab.nodes[1]), group.lease, 1, "m2") == ()
