"""Asynchronous replicas with filters. They follow the lab's second node; only that one has a binary log."""

import contextlib
import pathlib
import shutil
import signal
import tempfile

import pymysql
import pytest

from cluster.extra_servers import SingleNodeCluster
from database import dba_page
from database.dba_page import run_script
from members.sidecars import wait_for

NO_FILTER = "ignore-db=nothing"
FILTERS = (
    "wild-do-table=shop.%",
    "wild-ignore-table=galera_lease.%",
    "wild-ignore-table=mysql.%",
    "ignore-db=galera_lease",
    "ignore-db=mysql",
    "do-db=shop",
    NO_FILTER,
)
STRICT_OPTIONS = ("--log-bin=b", "--log-slave-updates", "--binlog-format=ROW", "--gtid-strict-mode")
ORDERS = "SELECT id FROM shop.orders ORDER BY id"


class Replica(SingleNodeCluster):
    def status(self):
        return self.query("SHOW SLAVE STATUS", cursorclass=pymysql.cursors.DictCursor)[0]

    def wait_position_or_error(self, position):
        def settled():
            s = self.status()
            arrived = (s["Relay_Master_Log_File"], s["Exec_Master_Log_Pos"]) >= position
            return s if arrived or s["Slave_SQL_Running"] == "No" else None

        return wait_for("the replica", settled, 30)


class Replicas(dict):
    """By their filters."""

    def __init__(self, lab, directory):
        self.lab, self.dir, self.source = lab, directory, lab.nodes[1]

    def position(self):
        self.source.causal("SELECT 1 FROM mysql.db")
        return self.source.query("SHOW MASTER STATUS")[0][:2]

    def start(self, filters=FILTERS):
        run_script(self.source, "GRANT REPLICATION SLAVE ON *.* TO repl IDENTIFIED BY 'secret'")
        for number, name in enumerate(filters, 10):
            replica = self[name] = Replica(self.lab, self.dir / str(number))
            replica.start(f"--server-id={number}", f"--replicate-{name}", "--read-only", *STRICT_OPTIONS)
            replica.query(
                "CHANGE MASTER TO MASTER_HOST = %s, MASTER_USER = 'repl', MASTER_PASSWORD = 'secret', "
                "MASTER_SSL = 0, MASTER_LOG_FILE = %s, MASTER_LOG_POS = %s",
                (self.source.address, *self.position()),
            )
            replica.query("START SLAVE")
        run_script(self.source, "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id SERIAL PRIMARY KEY)")
        assert self.stopped() == {}

    def stopped(self):
        """Writes a row of the user. Returns the error of each replica that stops; the others must get it."""
        self.source.query_retry("INSERT INTO shop.orders VALUES ()")
        position, errors = self.position(), {}
        for name, replica in self.items():
            status = replica.wait_position_or_error(position)
            if status["Slave_SQL_Running"] == "No":
                print(name, status["Last_SQL_Error"][:300])
                errors[name] = status["Last_SQL_Errno"]
            else:
                assert replica.query(ORDERS) == self.source.query(ORDERS), name
        return errors

    def take_step(self, more=""):
        for replica in self.values():
            run_script(replica, dba_page.sql("Replicas") + more + "START REPLICA")


def restart(node, binlog):
    node.stop()
    node.lab.binlog = binlog
    node.start()
    node.lab.wait_complete()


@pytest.fixture
def replicas(lab, group):
    """A cluster without our schema. The test starts the replicas."""
    found = Replicas(lab, pathlib.Path(tempfile.mkdtemp(prefix="gl-replicas-")))
    found.dir.chmod(0o755)
    clean = "DROP DATABASE IF EXISTS shop; DROP USER IF EXISTS repl, clerk@localhost"
    run_script(lab.nodes[0], dba_page.sql("Remove us") + clean)
    with contextlib.ExitStack() as undo:
        undo.callback(shutil.rmtree, found.dir)
        undo.callback(restart, found.source, binlog=False)
        undo.callback(run_script, lab.nodes[0], clean)
        restart(found.source, binlog=True)
        yield found
        group.end()
        for replica in found.values():
            replica.stop(signal.SIGKILL)
