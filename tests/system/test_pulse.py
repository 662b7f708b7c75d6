"""The pulse table and the mark, on real servers (R15)."""

import hashlib

import pymysql
import pytest

from database.lease_row import is_marked, wait_marked
from faults import write_stall
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


def pulse_table(group):
    return "pulse_" + hashlib.md5(group.lease.encode()).hexdigest()


def pulses(group):
    sql = "SELECT auto_increment FROM information_schema.tables WHERE table_schema = %s AND table_name = %s"
    return [node.query(sql, ("galera_lease", pulse_table(group)))[0][0] for node in group.lab.nodes]


def test_pulses_stay_local_and_never_decrease(running_group):
    leader, nodes = running_group.leader(), running_group.lab.nodes
    wait_marked(running_group)
    connections = [node.connect() for node in nodes]

    def pulsed_under_lock():
        for connection in connections:
            try:
                connection.cursor().execute(
                    "SELECT 1 FROM galera_lease.lease WHERE name = %s FOR UPDATE", (running_group.lease,)
                )
            except pymysql.err.OperationalError as error:
                assert error.args[0] in (1020, 1213)  # a renewal came in between
        return min(pulses(running_group)) > 1

    for connection in connections:
        connection.autocommit(False)
    try:
        wait_for("a pulse on each node", pulsed_under_lock, 10)
        wait_for("the stall", lambda: "event=stalled" in leader.log_text(), 10)
    finally:
        for connection in connections:
            connection.close()
    wait_for("its end", lambda: "event=stall-ended" in leader.log_text(), 10)
    running_group.end()
    before = pulses(running_group)
    assert len(set(before)) == 3
    for sql in ("FLUSH TABLES {}", "OPTIMIZE TABLE {}", "ALTER TABLE {} FORCE"):
        nodes[0].query(sql.format(f"galera_lease.{pulse_table(running_group)}"))
        assert all(
            n.causal(f"SELECT COUNT(*) FROM galera_lease.{pulse_table(running_group)}")[0][0] == 0
            for n in nodes
        )
        assert pulses(running_group) == before, sql


@pytest.mark.slice
@pytest.mark.parametrize("setting", ["read_only = 1", "check_constraint_checks = 0"])
def test_node_that_refuses_pulses_unmarks_the_row(running_group, setting):
    wait_marked(running_group)
    node = next(n for n in running_group.lab.nodes if n is not running_group.leader().node)
    node.query(f"SET GLOBAL {setting}")
    try:
        wait_for("no mark", lambda: not is_marked(running_group), 10)
    finally:
        node.query(f"SET GLOBAL {setting.split()[0]} = DEFAULT")
    wait_for("the mark again", lambda: is_marked(running_group), 10)
    assert len(running_group.observer.spans()) == 1


@pytest.mark.slice
@pytest.mark.parametrize("damage", ["DROP TABLE {}", "DROP PROCEDURE galera_lease.pulse"])
def test_init_repairs_the_pulse_table(running_group, damage):
    wait_marked(running_group)
    running_group.lab.nodes[0].query(damage.format(f"galera_lease.{pulse_table(running_group)}"))
    wait_for("no mark", lambda: not is_marked(running_group), 10)
    running_group.init()
    wait_for("the mark again", lambda: is_marked(running_group), 10)
    assert len(running_group.observer.spans()) == 1


def test_member_that_cannot_read_the_pulse_unmarks_the_row(running_group):
    """An account with privileges of its own, and none on the pulse table. It must still take over."""
    root, leader = running_group.lab.nodes[0], running_group.leader()
    other, successor = (m for m in running_group.members if m is not leader)
    wait_marked(running_group)
    root.query("CREATE OR REPLACE USER by_table@'%' IDENTIFIED BY 'secret'")
    tables = "lease lease_and_epoch member member_detail drain request event schema_version schema_code"
    for name in tables.split():
        root.query(f"GRANT SELECT ON galera_lease.{name} TO by_table@'%'")
    root.query("GRANT SELECT ON galera_lease.epoch TO by_table@'%'")  # for the view lease_and_epoch
    root.query("GRANT EXECUTE ON galera_lease.* TO by_table@'%'")
    root.query("INSERT INTO galera_lease.lease_access VALUES ('by_table', %s)", running_group.lease)
    other.terminate()
    successor.terminate()
    successor.options["user"] = "by_table"
    successor.start()
    wait_for("no mark", lambda: not is_marked(running_group), 10)
    leader.kill()
    assert running_group.wait_leader(20, other_than=leader) is successor
    running_group.end()
    root.query("DROP USER by_table@'%'")


@pytest.mark.slice
def test_locked_out_leader_stops_pulsing(group):
    """A stall closes the leader's lease connections. Only the probe connections are still logged in."""
    password = group.dir / "own-password"
    password.touch(0o600)
    password.write_text("secret\n")
    leader = group.add(1, password_file=str(password))
    group.init().start().wait_leader(10)
    successor = group.add(2).start()
    successor.wait_joined()
    wait_marked(group)
    password.write_text("wrong\n")
    with write_stall.Ddl(group.lab, 9):
        wait_for("the stall", lambda: "event=stalled" in leader.log_text(), 10)
    assert group.wait_leader(30, other_than=leader) is successor
