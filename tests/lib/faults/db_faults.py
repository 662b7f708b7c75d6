"""Faults inside the database, and a probe for their effect on other writers."""

import contextlib
import threading
import time

import pymysql

from cluster.lab import sh
from database.accounts import SIDECAR_THREADS
from database.sql_session import Session
from members.sidecars import wait_for

CREATE_LOCK_TARGET = (
    "CREATE DATABASE IF NOT EXISTS app",
    "CREATE TABLE IF NOT EXISTS app.lock_target (id BIGINT AUTO_INCREMENT PRIMARY KEY) ENGINE=InnoDB",
)
DDL_COMMANDS = (
    "create_db",
    "create_table",
    "create_user",
    "create_role",
    "create_view",
    "create_function",
    "create_procedure",
    "create_trigger",
    "alter_user",
    "grant",
    "grant_role",
)
DDL_COUNT = "SHOW GLOBAL STATUS WHERE variable_name IN ({})".format(
    ", ".join(f"'Com_{name}'" for name in DDL_COMMANDS)
)


def create_lock_target(node):
    """Creates the table that applier_held() locks."""
    for sql in CREATE_LOCK_TARGET:
        node.query(sql)


@contextlib.contextmanager
def applier_held(lab, index):
    """Blocks an applier with a table lock. Commits of other nodes are ordered, but not committed there. Nodes
    1 and 2 have no other applier, so they apply nothing. On node 3, later write sets still take locks."""
    node, other, locker = lab.nodes[index - 1], lab.nodes[index % 3], Session(lab.nodes[index - 1])
    waiting = (
        "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'system user' AND "
        "info LIKE 'INSERT INTO app.lock_target%%' AND state LIKE 'Waiting%%'"
    )
    # Apply the pending write sets first: DDL in the applier would break the lock.
    assert (
        locker(
            "SET wsrep_sync_wait = 1",
            "SELECT COUNT(*) FROM app.lock_target",
            "SET wsrep_sync_wait = 0",
            "LOCK TABLES app.lock_target WRITE",
        )
        == ()
    )
    try:
        other.query("INSERT INTO app.lock_target VALUES ()")
        wait_for("the applier held", lambda: node.query(waiting, ())[0][0] == 1, 5)
        yield
        assert node.query(waiting, ())[0][0] == 1, (
            "the applier was not held all the time: this test proves nothing"
        )
    finally:
        locker.connection.close()


@contextlib.contextmanager
def global_variable(node, name, value):
    original = node.query(f"SELECT @@{name}")[0][0]
    node.query(f"SET GLOBAL {name} = %s", (value,))
    try:
        yield
    finally:
        # at max_connections, closed connections may still count
        node.query_retry(f"SET GLOBAL {name} = %s", (original,))


@contextlib.contextmanager
def long_receive_queue(node):
    """The node may fall 1,000 commits behind before its flow control blocks the other nodes."""
    node.set_provider("gcs.fc_limit=1000")
    try:
        yield
    finally:
        node.set_provider("gcs.fc_limit=16")


@contextlib.contextmanager
def input_dropped(node):
    """The node still sends, but receives nothing."""
    chain = "add chain inet late in { type filter hook input priority 0; policy drop; }"
    sh(*node.inside(), "nft", f"add table inet late; {chain}")
    try:
        yield
    finally:
        sh(*node.inside(), "nft", "delete table inet late")


@contextlib.contextmanager
def port_blocked(node, port):
    """Drops the TCP packets that reach the node's host from or for this port."""
    sh(
        *node.inside(),
        "nft",
        "add table inet blocked; "
        "add chain inet blocked in { type filter hook input priority 0; }; "
        f"add rule inet blocked in tcp dport {port} drop; add rule inet blocked in tcp sport {port} drop",
    )
    try:
        yield
    finally:
        sh(*node.inside(), "nft", "delete table inet blocked")


def kill_sessions(nodes):
    """Also kills each login under way: the server may already have read its account."""
    sql = f"SELECT id FROM information_schema.processlist WHERE {SIDECAR_THREADS} OR user LIKE 'unauth%'"
    for node in nodes:
        for (number,) in node.query(sql):
            with contextlib.suppress(pymysql.MySQLError):
                node.query(f"KILL {number}")


@contextlib.contextmanager
def update_trigger(group, table, condition, action):
    """Adds a trigger that runs before each change of a matching row of this lease, on every node."""
    group.lab.nodes[0].query(
        f"CREATE TRIGGER galera_lease.injected_fault BEFORE UPDATE ON galera_lease.{table} "
        f"FOR EACH ROW IF {condition} THEN {action}; END IF"
    )
    try:
        yield
    finally:
        group.lab.nodes[0].query("DROP TRIGGER galera_lease.injected_fault")


class LatencyProbe(threading.Thread):
    """Inserts rows through one node, and records the duration of the slowest insert."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.longest, self.rows, self.ended = node, 0.0, 0, threading.Event()
        self.started = None
        self.start()

    def run(self):
        with self.node.connect() as connection, connection.cursor() as cursor:
            while not self.ended.is_set():
                self.started = time.monotonic()
                with contextlib.suppress(pymysql.err.OperationalError):  # a conflict also ends the wait
                    cursor.execute("INSERT INTO app.written VALUES ()")
                self.longest = max(self.longest, time.monotonic() - self.started)
                self.rows += 1
                time.sleep(0.002)

    def end(self):
        self.ended.set()
        self.join(5)
        return max(self.longest, time.monotonic() - self.started if self.is_alive() else 0)
