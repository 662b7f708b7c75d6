"""Leases that tests hold and take over by SQL, without sidecars."""

import pytest

from database.accounts import GRANTS, add_account
from database.claims import claim
from database.sql_session import Session, execute
from faults.db_faults import CREATE_LOCK_TARGET
from members.sidecars import wait_for

APP_SCHEMA = (
    *CREATE_LOCK_TARGET,
    "CREATE TABLE IF NOT EXISTS app.work (id BIGINT AUTO_INCREMENT PRIMARY KEY, lease VARCHAR(63), "
    "epoch BIGINT, what VARCHAR(63)) ENGINE=InnoDB",
    "CREATE TABLE IF NOT EXISTS app.job (id INT PRIMARY KEY, v INT) ENGINE=InnoDB",
)


class GuardedLease:
    def __init__(self, group, lab):
        self.name = group.lease
        self.lab = lab
        self.epoch = 0
        self.root = [Session(n) for n in lab.nodes]

    def claim(self, node, holder):
        """Takes the lease through this node. Like the sidecar, it retries after a deadlock error."""
        self.epoch += 1
        wait_for("a takeover", lambda: claim(self.root[node - 1], self.name, self.epoch, holder) == (), 10)
        return self.epoch

    def wait_applied(self):
        """Waits until every node has applied all earlier commits."""
        for root in self.root:
            assert root("SET wsrep_sync_wait = 1", "SELECT COUNT(*) FROM galera_lease.lease") != ()

    def rows(self, table, node=1):
        """Reads the table after that node has applied all commits."""
        return self.root[node - 1]("SET wsrep_sync_wait = 1", f"SELECT * FROM {table}")

    def guard_sql(self, epoch):
        return f"CALL galera_lease.guard('{self.name}', {epoch})"

    def guard_jobs(self):
        """Adds a user's trigger to app.job, whose column v is then the writer's epoch."""
        trigger = "CREATE TRIGGER app.own BEFORE INSERT ON app.job FOR EACH ROW " + self.guard_sql("NEW.v")
        assert self.root[0](trigger) == ()
        self.wait_applied()

    def work_sql(self, epoch, what):
        return f"INSERT INTO app.work (lease, epoch, what) VALUES ('{self.name}', {epoch}, '{what}')"

    def committed_work(self):
        """The committed rows of app.work. All nodes must agree."""
        by_node = [
            self.root[n](
                "SET wsrep_sync_wait = 1",
                f"SELECT epoch, what FROM app.work WHERE lease = '{self.name}' ORDER BY what",
            )
            for n in range(3)
        ]
        assert by_node[0] == by_node[1] == by_node[2]
        return list(by_node[0])


@pytest.fixture
def lease(group, lab):
    group.add(1)
    group.init()
    for sql in APP_SCHEMA:
        lab.nodes[0].query(sql)
    lab.nodes[0].query("CREATE OR REPLACE TABLE app.job (id INT PRIMARY KEY, v INT) ENGINE=InnoDB")
    lease = GuardedLease(group, lab)
    lease.claim(1, "m2")
    lease.wait_applied()
    yield lease
    for root in lease.root:
        root.connection.close()


@pytest.fixture
def held_lease(group, lab):
    """A lease that m1 holds at epoch 7, a member m2, and an account of each kind, such as sql_reader."""
    group.add(1)
    group.init()
    root = lab.nodes[0].connect()
    for kind in GRANTS:
        add_account(lab.nodes[0], kind, f"sql_{kind}", lease=group.lease)
    assert claim(root, group.lease, 7, "m1") == ()
    for name, role, priority, age in (
        ("m1", "leader", 100, 0),
        ("m2", "follower", 100, 0),
        ("m3", "follower", 0, 3600),
    ):
        execute(
            root,
            "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, "
            "seen_at, role, priority, address, port, version, why_not, reason_code) "
            f"VALUES ('{group.lease}', '{name}', '', 1, 7, UTC_TIMESTAMP(3) - INTERVAL {age} SECOND, "
            f"'{role}', {priority}, '10.0.0.1', 9501, '2.3.4', 'Another member holds the lease.', 'held')",
        )
    group.root = root
    yield group
    root.close()
