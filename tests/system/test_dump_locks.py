"""R29: a dump with default locks, stopped at each of its locks, beside our transactions."""

import contextlib
import subprocess
import time

import pytest

from cluster.extra_servers import run_ok
from database.sql_session import Session
from faults import write_stall
from members.sidecars import wait_for
from members.stall_steps import TTL, assert_recovers, assert_undisturbed, start_members

pytestmark = pytest.mark.ci


def waits_for_lock(node, user):
    """An applier may also show this as "Waiting to execute in isolation"."""
    sql = "SELECT 1 FROM information_schema.processlist WHERE user = %s AND state LIKE 'Waiting%%'"
    return node.query(sql, (user,))


def position(node):
    return node.counter("wsrep_last_committed")


@contextlib.contextmanager
def waiting_dump(node, statement):
    """The dump waits for a transaction with STATEMENT. Yields that session."""
    session = Session(node)
    assert session("BEGIN", statement) == ()
    command = "mariadb-dump", "--no-defaults", "-uroot", f"-S{node.socket}", "-dt", "--skip-triggers"
    with subprocess.Popen([*command, "galera_lease"], stdout=subprocess.DEVNULL) as dump:
        try:
            with session.connection:
                wait_for("its LOCK TABLES", lambda: waits_for_lock(node, "root"), 10)
                yield session
            assert dump.wait(20) == 0
        except TimeoutError:
            print(node.evidence())
            raise
        finally:
            dump.kill()


def upload(lease):
    call = (
        f"CALL galera_lease.files_write('{lease.name}', {lease.epoch}, 0, 0, TRUE, "
        "CONCAT(UNHEX(MD5(UUID())), x'00000001', 'x'), '', '', UUID(), 'm2', 1, 0, FALSE, 1, 1, FALSE)"
    )
    assert lease.root[0](call) == ()


def unseed(lease):
    lease.lab.nodes[0].query("DELETE FROM galera_lease.file_head WHERE lease = %s", lease.name)
    lease.lab.nodes[0].query("UPDATE galera_lease.lease SET sync = 0 WHERE name = %s", lease.name)


def claim(lease):
    lease.claim(1, "m2")


def selftest_takeover(lease):
    """The tables in the order of a round of selftest."""
    rows = "row VALUES (1, 1, 1)", "epoch VALUES ('1', 1)", "guard VALUES ('1', '1', 1)"
    inserts = (f"INSERT INTO galera_lease.selftest_{row}" for row in rows)
    deletes = (f"DELETE FROM galera_lease.selftest_{row.split()[0]}" for row in reversed(rows))
    assert lease.root[0]("BEGIN", *inserts, *deletes, "COMMIT") == ()


# What prepares each write, the write, and its tables.
WRITES = {
    "seed": (unseed, upload, "lease guard file_chunk file_head file_snapshot"),
    "upload": (upload, upload, "guard file_chunk file_head file_snapshot"),
    "claim": (claim, claim, "lease epoch guard"),
    "selftest": (claim, selftest_takeover, "selftest_row selftest_epoch selftest_guard"),
}


@pytest.mark.slice
@pytest.mark.parametrize("name", WRITES)
def test_applier_survives_a_dump(lease, lab, name):
    """In a deadlock the applier is the victim, and its node leaves the cluster."""
    (source, _, node), (prepare, write, tables) = lab.nodes, WRITES[name]
    for table in tables.split():
        prepare(lease)
        lease.wait_applied()
        with waiting_dump(node, f"SELECT 1 FROM galera_lease.{table} WHERE FALSE FOR UPDATE"):
            write(lease)
            sent = position(source)
            wait_for("the applier", lambda: waits_for_lock(node, "system user") or position(node) >= sent, 10)
        assert lease.rows("galera_lease.guard", node=3) == () and node.synced(), table


def test_guarded_transaction_commits_beside_a_dump(lease, lab):
    """The commit waits for an earlier heartbeat. So the dump, which waits for it, must not hold that up."""
    with waiting_dump(lab.nodes[2], lease.guard_sql(lease.epoch)) as controller:
        lab.nodes[0].query(
            "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at) "
            f"VALUES ('{lease.name}', 'm1', '', 1, 1, NOW())"
        )
        wait_for("the heartbeat", lambda: position(lab.nodes[2]) >= position(lab.nodes[0]), 4)
        assert controller("COMMIT") == ()


@pytest.mark.slice
def test_kill_ends_the_deadlock_of_a_dump(lease, lab):
    """The control: two plain tables are enough. The server does not see this deadlock."""
    node = lab.nodes[2]
    writer, dump = Session(node), Session(node)
    assert writer("BEGIN", lease.work_sql(1, "local")) == ()
    locking = dump.in_background("LOCK TABLES app.job READ, app.work READ")
    wait_for("the dump", lambda: waits_for_lock(node, "root"), 10)
    lab.nodes[0].query("INSERT INTO app.job VALUES (1, 1)")
    wait_for("the applier", lambda: waits_for_lock(node, "system user"), 10)
    commit = writer.in_background("COMMIT")
    commit.join(3)
    assert commit.is_alive() and locking.is_alive()
    node.query(f"KILL {dump.connection.thread_id()}")
    commit.join()
    assert lease.committed_work() == [(1, "local")]


@pytest.mark.slice
@pytest.mark.parametrize("hold", [False, True])
def test_only_a_hold_outlasts_a_paused_dump(group, lab, hold):
    """Its locks stall the cluster, and cover the pulse table."""
    leader, node = start_members(group), lab.nodes[2]
    write_stall.prepare(lab)
    if hold:
        run_ok(leader, "hold", "--for", "5m", "--reason", "dump")
    tables = [f"galera_lease.{table} READ" for (table,) in node.query("SHOW TABLES FROM galera_lease")]
    dump, probe = Session(node), write_stall.CommitProbe(lab.nodes[0])
    with dump.connection:
        lock = f"LOCK TABLES {', '.join(tables)} NOWAIT"  # a wait could deadlock
        wait_for("the locks", lambda: dump(lock) == (), 10)
        probe.start()
        wait_for("the stall", probe.hangs, 20)
        probe.stop()
        time.sleep(TTL + 1)
        assert bool(group.observer.watched) == hold
    (assert_undisturbed if hold else assert_recovers)(group)
