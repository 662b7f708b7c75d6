"""Protected tables: triggers reject the writes of a stale controller that does not know its epoch."""

import os
import signal

import pytest

from database.sql_leases import APP_SCHEMA
from database.sql_session import RECORD_CHANGED, DEADLOCK, NO_REFERENCED_ROW, SIGNAL, Session, assert_blocked
from faults.db_faults import applier_held
from members.sidecars import wait_for


@pytest.mark.parametrize("protect", [False, True])
@pytest.mark.parametrize("autocommit", [False, True])
def test_stale_write_to_protected_table_is_rejected(lease, lab, protect, autocommit):
    for user, member in (("cmon_m1", "m1"), ("cmon_m2", "m2")):
        lease.root[0](f"CALL galera_lease.allow_writer('{user}', '{lease.name}', '{member}')")
    if protect:
        lease.root[0](f"CALL galera_lease.protect_table('app', 'job', '{lease.name}')")
    lease.wait_applied()
    stale = Session(lab.nodes[1], "cmon_m2")
    assert stale("INSERT INTO app.job VALUES (1, 1)") == ()
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        write = stale.in_background(
            *(
                ["INSERT INTO app.job VALUES (2, 2)"]
                if autocommit
                else ["START TRANSACTION", "INSERT INTO app.job VALUES (2, 2)", "COMMIT"]
            )
        )
        assert_blocked(write)
    write.join()
    # The server retries an autocommit statement, which then finds that its epoch has ended.
    assert write.result in ((DEADLOCK, NO_REFERENCED_ROW) if protect else ((),))
    assert lease.rows("app.job") == (((1, 1),) if protect else ((1, 1), (2, 2)))
    if protect:
        assert stale("UPDATE app.job SET v = 3") == NO_REFERENCED_ROW
        # a new connection, another node
        assert Session(lab.nodes[2], "cmon_m2")("DELETE FROM app.job") == NO_REFERENCED_ROW
        current = Session(lab.nodes[2], "cmon_m1")
        wait_for("the takeover applied", lambda: current("UPDATE app.job SET v = 4") == (), 5)
        lease.root[0]("CALL galera_lease.unprotect_table('app', 'job')")


def test_only_leader_and_exempt_accounts_may_write(protected_lease, lab):
    lease = protected_lease
    assert Session(lab.nodes[0], "cmon_m2")("INSERT INTO app.job VALUES (1, 1)") == ()
    for user in ("cmon_m1", "unlisted", "root"):  # m1 has not led yet; the others are not registered
        for sql in (
            "INSERT INTO app.job VALUES (2, 1)",
            "INSERT IGNORE INTO app.job VALUES (2, 1)",
            "UPDATE app.job SET v = 2",
            "UPDATE IGNORE app.job SET v = 2",
            "DELETE FROM app.job",
            "REPLACE INTO app.job VALUES (1, 2)",
            "INSERT INTO app.job VALUES (1, 1) ON DUPLICATE KEY UPDATE v = 2",
        ):
            assert Session(lab.nodes[0], user)(sql) == SIGNAL, (user, sql)
    assert (
        Session(lab.nodes[0], "cmon_m2")("SET foreign_key_checks = 0", "INSERT INTO app.job VALUES (2, 1)")
        == SIGNAL
    )
    assert lease.root[0](f"CALL galera_lease.exempt_writer('exempted', '{lease.name}')") == ()
    assert (
        Session(lab.nodes[0], "exempted")("SET foreign_key_checks = 0", "INSERT INTO app.job VALUES (2, 2)")
        == ()
    )
    assert lease.root[0](f"CALL galera_lease.forget_writer('exempted', '{lease.name}')") == ()
    assert Session(lab.nodes[0], "exempted")("INSERT INTO app.job VALUES (3, 3)") == SIGNAL
    assert lease.rows("app.job") == ((1, 1), (2, 2))


@pytest.mark.parametrize("snapshot", [0, 1])
def test_protected_table_takes_no_unguarded_row(protected_lease, lab, snapshot):
    """This holds whatever the controller does after an error. It also holds with IGNORE, which turns some
    errors into warnings."""
    lease = protected_lease
    stale, new = Session(lab.nodes[0], "cmon_m2"), Session(lab.nodes[0], "cmon_m1")
    for session in (stale, new):
        assert session(
            f"SET innodb_snapshot_isolation = {snapshot}", "START TRANSACTION", "SELECT COUNT(*) FROM app.job"
        ) == ((0,),)
    lease.claim(2, "m1")
    lease.wait_applied()
    statements = (
        "INSERT INTO app.job VALUES (1, 1)",
        "INSERT IGNORE INTO app.job VALUES (2, 1)",
        "REPLACE INTO app.job VALUES (3, 1)",
    )
    refusals = {session(sql) for session in (stale, new) for sql in statements}
    # a transaction from before the takeover sees the old epochs
    assert refusals <= {NO_REFERENCED_ROW, RECORD_CHANGED, SIGNAL}, refusals
    assert (stale("COMMIT"), new("COMMIT")) == ((), ()) and lease.rows("app.job") == ()
    assert {stale(sql) for sql in statements} == {NO_REFERENCED_ROW}
    assert new("START TRANSACTION", *statements, "COMMIT") == ()
    assert lease.rows("app.job") == ((1, 1), (2, 1), (3, 1))


def test_connection_stays_bound_to_its_epoch(protected_lease, lab):
    """After a restart in place, work on the old process's connection must not continue under the new
    epoch."""
    lease = protected_lease
    old = Session(lab.nodes[0], "cmon_m2")
    assert old("INSERT INTO app.job VALUES (1, 1)") == ()
    lease.claim(1, "m2")
    assert old("INSERT INTO app.job VALUES (2, 2)") == SIGNAL
    assert Session(lab.nodes[0], "cmon_m2")("INSERT INTO app.job VALUES (3, 3)") == ()
    assert lease.rows("app.job") == ((1, 1), (3, 3))


def test_late_writer_gets_its_members_epoch(lease, lab):
    lease.claim(1, "m1")
    for user, member in (("cmon_m1", "m1"), ("cmon_m2", "m2")):
        lease.root[0](f"CALL galera_lease.allow_writer('{user}', '{lease.name}', '{member}')")
    assert lease.rows(f"galera_lease.writer WHERE lease = '{lease.name}'") == (
        (lease.name, "cmon_m1", "m1", 2),
        (lease.name, "cmon_m2", "m2", 0),
    )


def test_protect_table_refuses_bad_arguments(lease, lab):
    root = lease.root[0]
    root("CREATE OR REPLACE TABLE app.old (i INT PRIMARY KEY) ENGINE=Aria")
    for call in (
        f"protect_table('app', 'job', '{lease.name}')",  # no account may write yet
        f"protect_table('app', 'nosuch', '{lease.name}')",
        f"protect_table(NULL, 'job', '{lease.name}')",
        f"protect_table('app', 'old', '{lease.name}')",
        "protect_table('app', 'job', 'nosuch')",
        "protect_table('app', 'job', NULL)",
        f"protect_table('galera_lease', 'member', '{lease.name}')",
        "unprotect_table('app', 'job')",
        "unprotect_table('app', NULL)",
        f"allow_writer('', '{lease.name}', 'm1')",
        "allow_writer('x', 'nosuch', 'm1')",
        f"allow_writer('x', '{lease.name}', NULL)",
        "exempt_writer('x', 'nosuch')",
        f"forget_writer('x', '{lease.name}')",
    ):
        assert root(f"CALL galera_lease.{call}") == SIGNAL, call
    root(
        f"CALL galera_lease.allow_writer('cmon_m1', '{lease.name}', 'm1')",
        "CREATE OR REPLACE TABLE app.`it's ``odd``` (i INT PRIMARY KEY)",
    )
    assert root("SET GLOBAL slave_run_triggers_for_rbr = 'YES'") == ()
    refused = root(f"CALL galera_lease.protect_table('app', 'job', '{lease.name}')")
    assert root("SET GLOBAL slave_run_triggers_for_rbr = 'NO'") == () and refused == SIGNAL
    # triggers on one node only would look like a protection
    assert root("SET SESSION wsrep_OSU_method = 'RSU'") == ()
    refused = root(f"CALL galera_lease.protect_table('app', 'job', '{lease.name}')")
    assert root("SET SESSION wsrep_OSU_method = 'TOI'") == () and refused == SIGNAL
    name = "'it''s `odd`'"
    for _ in range(2):
        assert root(f"CALL galera_lease.protect_table('app', {name}, '{lease.name}')") == ()
    assert root("INSERT INTO app.`it's ``odd``` VALUES (1)") == SIGNAL
    assert root(f"CALL galera_lease.unprotect_table('app', {name})") == ()
    assert root("INSERT INTO app.`it's ``odd``` VALUES (1)") == ()


def test_protection_is_restored_after_rename(lease, lab):
    root = lease.root[0]
    triggers = (
        "SELECT event_object_table, COUNT(*) FROM information_schema.triggers "
        "WHERE trigger_schema = 'app' GROUP BY 1"
    )
    root(
        "DROP TABLE IF EXISTS app.moved, app.old",
        "CREATE TABLE app.moved (i INT PRIMARY KEY)",
        f"CALL galera_lease.allow_writer('cmon_m1', '{lease.name}', 'm1')",
    )

    def call(what, table, *lease_name):
        return root(
            f"CALL galera_lease.{what}_table('app', '{table}'{''.join(f', {name!r}' for name in lease_name)})"
        )

    assert call("protect", "moved", lease.name) == ()
    assert root("RENAME TABLE app.moved TO app.old") == () and root("INSERT INTO app.old VALUES (1)") not in (
        (),
        SIGNAL,
    )
    assert call("protect", "old", lease.name) == () and root("INSERT INTO app.old VALUES (1)") == SIGNAL
    assert root(triggers) == (("old", 3),)
    # Like a tool for online schema changes, replace the table with a new one.
    assert (
        root("CREATE TABLE app.new LIKE app.old", "RENAME TABLE app.old TO app.moved, app.new TO app.old")
        == ()
    )
    assert root("INSERT INTO app.old VALUES (1)") == ()
    assert call("protect", "old", lease.name) == () and root("INSERT INTO app.old VALUES (2)") == SIGNAL
    assert root("DROP TABLE app.moved", "RENAME TABLE app.old TO app.moved") == ()
    assert call("unprotect", "moved") == () and root("INSERT INTO app.moved VALUES (2)") == ()
    assert root(triggers) == () and root("DROP TABLE app.moved") == ()


def test_write_access_moves_with_lease(group, lab):
    """Only the sidecars' own statements move the right to write: at a handover, and at a restart in place."""
    for index in (1, 2):
        group.add(index, restarts=3)
    group.init()
    root = Session(lab.nodes[0])
    for sql in APP_SCHEMA:
        assert root(sql) == ()
    for sql in (
        "CREATE OR REPLACE TABLE app.job (id INT AUTO_INCREMENT PRIMARY KEY, v INT) ENGINE=InnoDB",
        f"CALL galera_lease.allow_writer('cmon_m1', '{group.lease}', 'm1')",
        f"CALL galera_lease.allow_writer('cmon_m2', '{group.lease}', 'm2')",
        f"CALL galera_lease.protect_table('app', 'job', '{group.lease}')",
    ):
        assert root(sql) == ()
    group.start()
    leader = group.wait_leader(10)
    other = next(m for m in group.members if m is not leader)
    other.wait_joined()

    def write(member, session=None):
        return (session or Session(member.node, f"cmon_{member.name}"))("INSERT INTO app.job (v) VALUES (1)")

    session = Session(leader.node, f"cmon_{leader.name}")
    assert (write(leader, session), write(other)) == ((), SIGNAL)
    assert leader.cli("step-down").returncode == 0
    assert group.wait_leader(10, other_than=leader) is other
    leader.node.causal("SELECT COUNT(*) FROM galera_lease.epoch")  # the takeover is applied there, too
    assert (write(other), write(leader), write(leader, session)) == ((), NO_REFERENCED_ROW, NO_REFERENCED_ROW)

    session = Session(other.node, f"cmon_{other.name}")
    assert write(other, session) == ()
    before = other.status()["epoch"]
    pid = wait_for("its controller", other.starts, 5)[-1][0]
    os.kill(pid, signal.SIGKILL)
    wait_for(
        "the restart in place", lambda: other.role() == "leader" and other.status()["epoch"] > before, 10
    )
    assert (write(other, session), write(other)) == (SIGNAL, ())
    assert root("CALL galera_lease.unprotect_table('app', 'job')") == ()
