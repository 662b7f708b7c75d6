"""A large statement on a protected table skips most guards. Its receipt must never outlive the guard."""

import pytest

from database.sql_session import DEADLOCK, NO_REFERENCED_ROW, SIGNAL, Session, assert_blocked
from faults.db_faults import applier_held
from members.sidecars import wait_for

DUPLICATE_KEY = 1062
FREEZE_TIMESTAMP = "SET timestamp = 1700000000.5"  # all statements now have the same stamp
ISOLATION_LEVELS = ("REPEATABLE READ", "READ COMMITTED", "READ UNCOMMITTED", "SERIALIZABLE")
HAS_RECEIPT = "SELECT @galera_lease_stamp IS NOT NULL"


def bulk_insert(first=1, rows=100, verb="INSERT"):
    return f"{verb} INTO app.job SELECT seq, 0 FROM app.seq_{first}_to_{first + rows - 1}"


FAILING_INSERT = "INSERT INTO app.job SELECT seq % 100, 0 FROM app.seq_1_to_101"
# Statements that write a receipt and then lose their guard, and the result of the last one.
GUARD_ENDINGS = {
    "commit": (["BEGIN", bulk_insert(), "COMMIT"], ()),
    "rollback": (["BEGIN", bulk_insert(), "ROLLBACK"], ()),
    "autocommit": ([bulk_insert()], ()),
    "chain": (["BEGIN", bulk_insert(), "COMMIT AND CHAIN"], ()),
    "implicit commit": (["BEGIN", bulk_insert(), "BEGIN"], ()),
    "savepoint": (["BEGIN", "SAVEPOINT s", bulk_insert(), "ROLLBACK TO s"], ()),
    "failed autocommit": ([FAILING_INSERT], DUPLICATE_KEY),
    "failed statement": (["BEGIN", FAILING_INSERT], DUPLICATE_KEY),
    "handler": ([f"BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1062 DO 0; {FAILING_INSERT}; END"], ()),
    "all ignored": ([bulk_insert(), bulk_insert(verb="INSERT IGNORE")], ()),
}


def status_counter(session, name):
    return int(session(f"SHOW STATUS LIKE '{name}'")[0][1])


def open_writer(lab, *settings, node=2):
    session = Session(lab.nodes[node - 1], "cmon_m2")
    assert session(*settings or ["DO 0"]) == ()
    return session


def assert_fenced(lease, stale, statement="INSERT IGNORE INTO app.job VALUES (1000, 0)"):
    """The session's node commits nothing before the stale write, so only the session changes its stamp."""
    with applier_held(lease.lab, 2):
        lease.claim(1, "m1")
        write = stale.in_background(statement, "COMMIT")
        assert_blocked(write)
    write.join()
    assert write.result in (DEADLOCK, NO_REFERENCED_ROW)
    assert lease.rows("app.job WHERE id >= 1000") == ()


def test_large_statements_replicate_few_guards(protected_lease, lab):
    assert protected_lease.root[0]("CREATE OR REPLACE TABLE app.plain LIKE app.job") == ()
    protected_lease.wait_applied()
    session = open_writer(lab)

    def replicated(sql):
        before = status_counter(session, "wsrep_replicated_bytes")
        assert session(sql) == ()
        return status_counter(session, "wsrep_replicated_bytes") - before

    assert session(bulk_insert(rows=31), "DELETE FROM app.job", HAS_RECEIPT) == ((0,),)
    for sql in (bulk_insert(rows=5000), "UPDATE app.job SET v = 1", "DELETE FROM app.job"):
        assert replicated(sql) <= 1.2 * replicated(sql.replace("app.job", "app.plain")), sql


@pytest.mark.parametrize(
    "level",
    [
        ISOLATION_LEVELS[0],
        *(pytest.param(level, marks=pytest.mark.slice) for level in ISOLATION_LEVELS[1:]),
    ],
)
def test_receipt_ends_with_its_guard(protected_lease, lab, level):
    for name, (statements, result) in GUARD_ENDINGS.items():
        print(name)
        stale = open_writer(lab, FREEZE_TIMESTAMP, f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
        assert stale(*statements) == result and stale(HAS_RECEIPT) == ((1,),)
        assert_fenced(protected_lease, stale)
        stale.connection.close()
        protected_lease.claim(1, "m2")
        assert protected_lease.root[0]("TRUNCATE app.job") == ()
        protected_lease.wait_applied()


@pytest.mark.ci
def test_receipt_ends_with_replayed_commit(protected_lease, lab):
    """An applier needs a row that the committing transaction has only locked. Galera then replays it."""
    assert protected_lease.root[0](protected_lease.work_sql(1, "locked")) == ()
    protected_lease.wait_applied()
    stale = open_writer(lab, FREEZE_TIMESTAMP)
    replays = status_counter(stale, "wsrep_local_replays")
    with applier_held(lab, 2):
        assert protected_lease.root[0](f"DELETE FROM app.work WHERE lease = '{protected_lease.name}'") == ()
        assert stale("BEGIN", "SELECT COUNT(*) FROM app.work FOR UPDATE", bulk_insert()) == ()
        commit = stale.in_background("COMMIT")
        assert_blocked(commit)
    commit.join()
    assert commit.result == () and status_counter(stale, "wsrep_local_replays") == replays + 1
    assert_fenced(protected_lease, stale)


@pytest.mark.ci
def test_stale_write_is_fenced_after_commit_with_own_gtid(protected_lease, lab):
    assert (
        protected_lease.root[1](f"CALL galera_lease.allow_writer('root', '{protected_lease.name}', 'm2')")
        == ()
    )
    protected_lease.wait_applied()
    stale = Session(lab.nodes[1])
    assert stale(FREEZE_TIMESTAMP, "SET gtid_seq_no = 1000000", bulk_insert()) == ()
    assert_fenced(protected_lease, stale)


@pytest.mark.ci
def test_retried_statement_is_guarded_again(protected_lease, lab):
    """The takeover aborts the statement. The server runs it again, with the same time and variables."""
    stale = open_writer(lab, "SET wsrep_retry_autocommit = 4")
    assert_fenced(protected_lease, stale, bulk_insert(1000))
    assert stale(HAS_RECEIPT) == ((1,),)


@pytest.mark.ci
def test_receipt_covers_only_one_lease(protected_lease, lab):
    root, other = protected_lease.root[1], f"other.{lab.tag}"
    assert (
        root(
            f"INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('{other}', 1000)",
            f"CALL galera_lease.allow_writer('cmon_m2', '{other}', 'm2')",
            "CREATE OR REPLACE TABLE app.other LIKE app.job",
            f"CALL galera_lease.protect_table('app', 'other', '{other}')",
        )
        == ()
    )
    session = open_writer(lab, FREEZE_TIMESTAMP, "BEGIN", bulk_insert())
    result = session("INSERT INTO app.other VALUES (1, 1)")
    session("ROLLBACK")
    assert (
        root(
            "CALL galera_lease.unprotect_table('app', 'other')",
            f"DELETE FROM galera_lease.lease WHERE name = '{other}'",
        )
        == ()
    )
    assert result == SIGNAL


@pytest.mark.ci
def test_reused_connection_keeps_its_epoch(protected_lease, lab):
    session = open_writer(lab, FREEZE_TIMESTAMP, bulk_insert())
    protected_lease.claim(2, "m2")  # a committed receipt does not block it
    assert session(bulk_insert(1000)) == SIGNAL


@pytest.mark.ci
@pytest.mark.parametrize("snapshot", [0, 1])
def test_receipts_do_not_conflict(protected_lease, lab, snapshot):
    """Three transactions are open at once on two nodes, while old receipts are pruned. None of them waits.

    The guard rows of each node fit into one page, because a guard can lock a gap if it splits a page."""
    settings = f"SET innodb_snapshot_isolation = {snapshot}, innodb_lock_wait_timeout = 1"
    root, first = protected_lease.root[0], 1
    for level in ISOLATION_LEVELS:
        assert root(settings, "TRUNCATE galera_lease.guard_receipt") == ()  # so any gap lock stops all others
        sessions = [
            open_writer(lab, settings, f"SET SESSION TRANSACTION ISOLATION LEVEL {level}", node=node)
            for node in (1, 1, 2)
        ]
        for verb, end in (("INSERT", "ROLLBACK"), ("REPLACE", "COMMIT"), ("INSERT IGNORE", "COMMIT")):
            assert root("TRUNCATE galera_lease.guard") == ()
            protected_lease.wait_applied()
            for session in sessions:
                assert (
                    session("BEGIN", bulk_insert(first, verb=verb), bulk_insert(first + 100, verb=verb)) == ()
                )
                first += 200
            assert (
                root(
                    "INSERT INTO galera_lease.guard_receipt VALUES (1, '', '')",
                    "CALL galera_lease.prune_receipts()",
                )
                == ()
            )
            assert [session(end) for session in sessions] == [()] * 3
    assert len(protected_lease.rows("app.job")) == len(ISOLATION_LEVELS) * 2 * 3 * 200


@pytest.mark.ci
def test_leader_prunes_old_receipts(group, lab):
    group.add(1)
    group.init()
    node = lab.nodes[0]
    node.query(
        "INSERT INTO galera_lease.guard_receipt SELECT UNIX_TIMESTAMP() DIV 86400 - seq % 3 * 2, "
        "UNHEX(MD5(UUID())), seq % 3 * 2 FROM galera_lease.seq_1_to_3300"
    )
    group.start()
    ages = "SELECT stamp, COUNT(*) FROM galera_lease.guard_receipt WHERE LENGTH(stamp) = 1 GROUP BY 1"
    wait_for("only today's receipts", lambda: node.query(ages) == ((b"0", 1100),), 30)
