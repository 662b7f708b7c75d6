"""The operator's procedures survive conflicts with the sidecars' writes, and the cleanup causes none."""

import concurrent.futures
import time

import pymysql
import pytest

from faults.db_faults import applier_held, create_lock_target
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

RENEW = "UPDATE galera_lease.lease SET counter = counter + 1 WHERE name = '{0}'"
# Columns: the call, a write on another node that conflicts with it, and what must be true afterwards. The
# rows run in this order.
CALLS = [
    (
        "alarm_ack('{0}', 'seen')",
        "UPDATE galera_lease.event SET reason = 'x' WHERE id = {1}",
        "COUNT(*) = 0 FROM alarms WHERE lease",
    ),
    ("retire('{0}', 'm1')", RENEW, "retired_at IS NOT NULL FROM lease WHERE name"),
    ("revive('{0}', NULL)", RENEW, "retired_at IS NULL FROM lease WHERE name"),
    ("stop('{0}', 'upgrade')", RENEW, "stopped_at IS NOT NULL FROM lease WHERE name"),
    ("start('{0}')", RENEW, "stopped_at IS NULL FROM lease WHERE name"),
    ("forget_member('{0}', 'm3', '')", RENEW, "COUNT(*) = 2 FROM member WHERE lease"),
    ("release_stopped('{0}', 7, 'off')", RENEW, "state = 'free' FROM lease WHERE name"),
]
SERVERS_DEADLOCK = (1213, "Deadlock found when trying to get lock; try restarting transaction")

LOCK_LEASE = "SELECT 1 FROM galera_lease.lease WHERE name = '{0}' FOR UPDATE"
EVENT = "COUNT(*) = 1 FROM event WHERE what = '{0}' AND lease"
# Columns: the call, a lock that delays it, a write that needs one of its locks but none of the rows that it
# changes, and the record that it must leave. The rows run in this order.
REPLAYED_CALLS = [
    (
        "alarm_ack('{0}', 'seen')",
        "SELECT 1 FROM galera_lease.event WHERE id = {1} FOR UPDATE",
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
        "VALUES ('{0}', 7, 'm1', 'rogue', UTC_TIMESTAMP(), 1)",
        "outcome = 'done: 1 alarm(s) acknowledged' FROM request WHERE action = 'ack' AND lease",
    ),
    ("forget_member('{0}', 'm3', '')", LOCK_LEASE, RENEW, EVENT.format("forgotten")),
]


def run(node, *statements):
    """Reads all results: an error can follow the first one."""
    with node.connect() as connection, connection.cursor() as cursor:
        for sql in statements:
            cursor.execute(sql)
            while cursor.nextset():
                pass


def lock_waits(node):
    return node.counter("Innodb_row_lock_current_waits")


def aborts(node):
    return node.counter("wsrep_local_bf_aborts")


def is_true(node, proof, lease_name):
    return node.query_retry(f"SELECT {proof} = %s", (lease_name,), database="galera_lease") == ((1,),)


def run_with_conflict(lab, call, write):
    """Runs call() on the first node, where it waits for a row. Then a write to that row from the second node
    aborts the call, and the row's holder."""
    local, remote = lab.nodes[:2]
    remote.causal("SELECT 1 FROM galera_lease.lease")
    goal = aborts(local) + 2
    with concurrent.futures.ThreadPoolExecutor() as pool, local.connect() as lock_holder:
        lock_holder.begin()
        lock_holder.cursor().execute(write)
        called = pool.submit(call)
        wait_for("its wait for the row", lambda: lock_waits(local) > 0 or called.done(), 20)
        remote.query(write)
        wait_for(f"its abort by {write}", lambda: aborts(local) >= goal, 5)
        return called.result()


def call_survives_abort(lab, sql, write):
    """False if the server ended the whole call. That happens if the lock's holder is aborted first, so that
    the call gets the row, and its own abort hits it inside a trigger.

    Like the verbs, this turns the server's own retry off. The server would sometimes run the whole call
    again, and then send its result without the column definitions."""
    try:
        run_with_conflict(lab, lambda: run(lab.nodes[0], "SET wsrep_retry_autocommit = 0", sql), write)
    except pymysql.OperationalError as error:
        if error.args != SERVERS_DEADLOCK:
            raise
        return False
    return True


@pytest.fixture
def lease_name(held_lease, lab):
    node, name = lab.nodes[0], held_lease.lease
    node.query("UPDATE galera_lease.member SET role = 'ended' WHERE lease = %s AND name = 'm3'", (name,))
    node.query(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
        "VALUES (%s, 7, 'm1', 'rogue', UTC_TIMESTAMP(), 1)",
        (name,),
    )
    return name


def test_procedures_retry_after_conflict(lease_name, lab):
    node = lab.nodes[0]
    ((alarm,),) = node.query("SELECT id FROM galera_lease.event WHERE lease = %s", (lease_name,))
    for call, write, proof in CALLS:
        sql = "CALL galera_lease." + call.format(lease_name)
        # The server ends about 4 in 100 calls that run triggers. Without a handler it would end all.
        for ended_tries in range(10 if write == RENEW else 1):
            survived = call_survives_abort(lab, sql, write.format(lease_name, alarm))
            assert is_true(node, proof, lease_name) == survived, call
            if survived:
                break
        assert survived, call
    requests = node.query(
        "SELECT action, standing FROM galera_lease.requests WHERE lease = %s AND action <> 'step_down'",
        (lease_name,),
    )
    # release_stopped is the last call. It files its request first, so each ended try leaves one open.
    assert requests == (("ack", "done"), *[("release", "open")] * ended_tries, ("release", "done"))


def test_procedure_takes_no_shared_lock(lease_name, lab):
    """A transaction has no id before it asks for an exclusive lock. If it gets one while an applier aborts
    it, the abort is lost, and the node applies nothing until innodb_lock_wait_timeout."""
    node = lab.nodes[0]
    waiting = (
        "SELECT l.lock_mode FROM information_schema.innodb_trx t "
        "JOIN information_schema.innodb_locks l ON l.lock_id = t.trx_requested_lock_id"
    )
    with concurrent.futures.ThreadPoolExecutor() as pool, node.connect() as lock_holder:
        lock_holder.begin()
        lock_holder.cursor().execute(LOCK_LEASE.format(lease_name))
        called = pool.submit(run, node, f"CALL galera_lease.forget_member('{lease_name}', 'm3', '')")
        wait_for("its wait for the row", lambda: lock_waits(node) > 0, 20)
        time.sleep(0.2)  # InnoDB serves these tables from a cache until it is unused for 0.1 s
        modes = node.query(waiting)
        lock_holder.rollback()
        called.result()
    assert modes == (("X",),)


def test_replayed_procedures_record_their_change(lease_name, lab):
    """After Galera has replayed a statement, ROW_COUNT() is 0."""
    local, remote = lab.nodes[:2]
    create_lock_target(local)
    ((alarm,),) = local.query("SELECT id FROM galera_lease.event WHERE lease = %s", (lease_name,))
    unrecorded = []
    for call, lock, write, proof in REPLAYED_CALLS:
        replays = local.counter("wsrep_local_replays")
        with concurrent.futures.ThreadPoolExecutor() as pool, local.connect() as lock_holder:
            lock_holder.begin()
            lock_holder.cursor().execute(lock.format(lease_name, alarm))
            called = pool.submit(run, local, "CALL galera_lease." + call.format(lease_name))
            wait_for("its wait for the row", lambda: lock_waits(local) > 0, 20)
            with applier_held(lab, 1):
                remote.query(write.format(lease_name))
                sent = local.counter("wsrep_replicated")
                lock_holder.rollback()
                wait_for("its commit", lambda: local.counter("wsrep_replicated") > sent, 10)
        assert local.counter("wsrep_local_replays") == replays + 1, call
        if called.exception() or not is_true(local, proof, lease_name):
            unrecorded.append((call, called.exception()))
    assert unrecorded == []


def test_callers_transaction_is_not_retried(lease_name, lab):
    """The conflict has undone the caller's earlier statements, too."""
    node = lab.nodes[0]
    call = f"CALL galera_lease.forget_member('{lease_name}', 'm3', '')"
    with pytest.raises(pymysql.MySQLError) as caught:
        run_with_conflict(lab, lambda: run(node, "BEGIN", call, "COMMIT"), RENEW.format(lease_name))
    assert caught.value.args[0] == 1213
    assert is_true(node, "COUNT(*) = 3 FROM member WHERE lease", lease_name)


def test_verb_retries_procedure_after_conflict(lease_name, lab, group):
    """The procedure gives up at the first conflict."""
    node = lab.nodes[0]
    node.query(
        "CREATE OR REPLACE DEFINER = galera_lease_owner@localhost PROCEDURE "
        "galera_lease.after_conflict(INOUT tries INT) SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"
    )
    done = run_with_conflict(
        lab, lambda: group.members[0].cli("forget", "--member", "m3"), RENEW.format(lease_name)
    )
    group.init()
    assert done.returncode == 0, done.stderr


def add_requests(node, lease_name, count, requested_days, finished_days="NULL"):
    node.query(
        "INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at, finished_at) "
        f"SELECT %s, 'ack', 0, 'x', UTC_TIMESTAMP() - INTERVAL {requested_days} DAY, UTC_TIMESTAMP() "
        f"- INTERVAL {finished_days} DAY FROM galera_lease.seq_1_to_{count}",
        (lease_name,),
    )


def count_requests(node, lease_name):
    return node.query("SELECT COUNT(*) FROM galera_lease.request WHERE lease = %s", (lease_name,))[0][0]


def test_leader_prunes_old_requests(group, lab):
    node, other = lab.nodes[0], "z" + group.lease
    group.add(1, history_days=30)
    group.init()
    add_requests(node, group.lease, 2, 31, 29)
    add_requests(node, group.lease, 1, 29)
    add_requests(node, group.lease, 15, 32, 31)
    add_requests(node, group.lease, 5, 31)
    add_requests(node, other, 1, 99, 99)
    group.start()
    wait_for("the cleanup", lambda: count_requests(node, group.lease) <= 3, 15)
    assert (count_requests(node, group.lease), count_requests(node, other)) == (3, 1)


def test_pruning_does_not_block_new_request(held_lease, lab):
    node = lab.nodes[0]
    node.query("DELETE FROM galera_lease.request")
    add_requests(node, held_lease.lease, 10, 99, 99)
    with node.connect() as leader:
        leader.begin()
        leader.cursor().execute("CALL galera_lease.prune_requests(%s, 90)", (held_lease.lease,))
        run(node, "SET innodb_lock_wait_timeout = 0", f"CALL galera_lease.unhold('{held_lease.lease}')")
        leader.commit()
    assert count_requests(node, held_lease.lease) == 1
