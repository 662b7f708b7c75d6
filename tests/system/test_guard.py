"""The guarded epoch on a real cluster: a stale transaction never commits, even on a node that has not applied
the takeover.

Writers are plain connections, like a controller's. Takeovers use the sidecar's statement. Each refusal has a
control: the same transaction commits without a guard."""

import concurrent.futures
import re
import subprocess
import threading
import time

import pytest
from pymysql.constants import ER

from database.backups import bootstrap, new_server
from database.claims import call_sql, claim, version_sql
from database.installed_schema import drop_schema
from database.sql_session import (
    RECORD_CHANGED,
    DEADLOCK,
    LOCK_WAIT,
    NO_REFERENCED_ROW,
    READ_ONLY,
    SIGNAL,
    Session,
    assert_blocked,
)
from faults.db_faults import applier_held
from members.sidecars import ROOT, wait_for

pytestmark = pytest.mark.any_server

GUARD_PAGE = ROOT / "docs/guard.md"
OUR_DATABASE = "--databases", "galera_lease"


@pytest.mark.parametrize("guarded", [False, True])
@pytest.mark.mariadb_only("several nodes")
def test_commit_after_takeover_is_rejected(lease, lab, guarded):
    """The stale transaction is on a node that has not applied the takeover; its commit is ordered after
    it."""
    stale = Session(lab.nodes[1])
    stale("START TRANSACTION", lease.guard_sql(1) if guarded else "DO 0", lease.work_sql(1, "stale"))
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        commit = stale.in_background("COMMIT")
        assert_blocked(commit)
        assert lab.nodes[1].query("SELECT epoch FROM galera_lease.lease WHERE name = %s", lease.name) == (
            (1,),
        )
    commit.join()
    assert commit.result == (DEADLOCK if guarded else ())
    assert lease.committed_work() == ([] if guarded else [(1, "stale")])
    assert stale("START TRANSACTION", lease.guard_sql(1)) == NO_REFERENCED_ROW


@pytest.mark.parametrize("guarded", [False, True])
@pytest.mark.mariadb_only("several nodes")
def test_stale_commit_on_lagging_node_is_rejected(lease, lab, guarded):
    stale = Session(lab.nodes[1])
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        # This node still has the old epoch, so the guard accepts it.
        assert (
            stale("START TRANSACTION", lease.guard_sql(1) if guarded else "DO 0", lease.work_sql(1, "stale"))
            == ()
        )
        commit = stale.in_background("COMMIT")
        assert_blocked(commit)
    commit.join()
    assert commit.result == (DEADLOCK if guarded else ())
    assert lease.committed_work() == ([] if guarded else [(1, "stale")])


@pytest.mark.mariadb_only("several nodes")
def test_stale_write_through_a_trigger_is_rejected(lease, lab):
    """A trigger runs another text of the guard (R30.6)."""
    lease.guard_jobs()
    stale = Session(lab.nodes[1])
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        assert stale("START TRANSACTION", "INSERT INTO app.job VALUES (1, 1)") == ()
        commit = stale.in_background("COMMIT")
        assert_blocked(commit)
    commit.join()
    assert commit.result == DEADLOCK and lease.rows("app.job") == ()


def test_guard_refuses_once_takeover_is_applied(lease, lab):
    stale = Session(lab.nodes[0])
    lease.claim(1, "m1")
    assert stale("START TRANSACTION", lease.guard_sql(1)) == NO_REFERENCED_ROW
    # a future epoch is refused too
    assert stale("ROLLBACK", "START TRANSACTION", lease.guard_sql(3)) == NO_REFERENCED_ROW
    assert (
        stale("ROLLBACK", "START TRANSACTION", lease.guard_sql(2), lease.work_sql(2, "current"), "COMMIT")
        == ()
    )
    assert lease.committed_work() == [(2, "current")]


@pytest.mark.mariadb_only("several nodes")
def test_open_transaction_blocks_only_local_takeover(lease, lab):
    stale = Session(lab.nodes[0])
    stale("START TRANSACTION", lease.guard_sql(1), lease.work_sql(1, "stale"))
    lease.root[0]("SET innodb_lock_wait_timeout = 1")
    assert claim(lease.root[0], lease.name, 2, "m1") == LOCK_WAIT
    started = time.monotonic()
    lease.epoch = 1
    lease.claim(2, "m1")
    assert time.monotonic() - started < 2
    wait_for("the abort", lambda: stale("DO 0") == DEADLOCK, 5)
    stale("COMMIT")
    assert lease.committed_work() == []


@pytest.mark.mariadb_only("several nodes")
def test_guard_survives_rollback_to_savepoint(lease, lab):
    stale = Session(lab.nodes[1])
    stale(
        "START TRANSACTION",
        lease.work_sql(1, "first"),
        "SAVEPOINT s",
        lease.guard_sql(1),
        "ROLLBACK TO s",
        lease.work_sql(1, "second"),
    )
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        commit = stale.in_background("COMMIT")
        assert_blocked(commit)
    commit.join()
    assert commit.result == DEADLOCK
    assert lease.committed_work() == []


@pytest.mark.mariadb_only("several nodes")
def test_late_claim_does_not_reopen_epoch(lease, lab):
    """A claim for epoch 2 goes to a lagging node. Meanwhile others take epochs 2 and 3 through another
    node."""
    late = Session(lab.nodes[1])
    with applier_held(lab, 2):
        lease.claim(1, "m1")
        lease.claim(1, "m1")
        call = late.in_background(call_sql(lease.name, late(version_sql(lease.name))[0], 2, "m3"))
        assert_blocked(call)
    call.join()
    # () means no change: the server retried, and no row matched
    assert call.result in (DEADLOCK, ())
    for node in (1, 2, 3):
        assert lease.rows(f"galera_lease.epoch WHERE name = '{lease.name}'", node) == ((lease.name, 3),)
    # Lowering the lease row by hand does not reopen the epoch either.
    claim(lease.root[0], lease.name, 2, "m3")
    assert lease.rows(f"galera_lease.epoch WHERE name = '{lease.name}'") == ((lease.name, 3),)
    assert Session(lab.nodes[0])("START TRANSACTION", lease.guard_sql(2)) == NO_REFERENCED_ROW


def test_same_epoch_does_not_conflict(lease, lab):
    """Guarded transactions of one epoch run on two nodes, at full speed."""
    failures = []

    def write(node, name):
        session = Session(lab.nodes[node])
        for i in range(200):
            result = session(
                "START TRANSACTION", lease.guard_sql(1), lease.work_sql(1, f"{name}-{i:03}"), "COMMIT"
            )
            if result != ():
                failures.append(result)

    threads = [threading.Thread(target=write, args=(n % 2, f"w{n}")) for n in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert failures == []
    assert len(lease.committed_work()) == 800
    assert [lease.rows("galera_lease.guard", n) for n in (1, 2, 3)] == [()] * 3


def test_guard_refuses_unsafe_session(lease, lab):
    session = Session(lab.nodes[0])
    assert session(lease.guard_sql(1)) == SIGNAL  # autocommit: it would guard only itself
    assert session("SET autocommit = 0", lease.guard_sql(1), "ROLLBACK", "SET autocommit = 1") == ()
    galera_settings = () if lab.standalone else (("wsrep_trx_fragment_size", 1000), ("wsrep_on", 0))
    for setting, value in (("foreign_key_checks", 0), *galera_settings):
        assert (
            session(
                f"SET @was = @@{setting}", f"SET {setting} = {value}", "START TRANSACTION", lease.guard_sql(1)
            )
            == SIGNAL
        )
        assert session("ROLLBACK", f"SET {setting} = @was") == ()
    for sql_mode in ("STRICT_TRANS_TABLES", ""):
        for name, epoch in (("NULL", "1"), (f"'{lease.name}'", "NULL"), (f"'{lease.name}'", "0")):
            assert (
                session(
                    f"SET sql_mode = '{sql_mode}'",
                    "START TRANSACTION",
                    f"CALL galera_lease.guard({name}, {epoch})",
                )
                == SIGNAL
            )
            session("ROLLBACK")
    assert session("START TRANSACTION", "CALL galera_lease.guard('nosuch', 1)") == NO_REFERENCED_ROW


@pytest.mark.parametrize("autocommit", [0, 1])
@pytest.mark.parametrize("snapshot", [0, pytest.param(1, marks=pytest.mark.mariadb_only("that setting"))])
def test_nothing_commits_after_guard_error(lease, lab, snapshot, autocommit):
    """An error ends only the statement. With innodb_snapshot_isolation, MariaDB 11.8's default, even the
    current epoch can get an error."""
    controller = Session(lab.nodes[0])
    assert (
        controller(f"SET autocommit = {autocommit} /*M!100618 , innodb_snapshot_isolation = {snapshot} */")
        == ()
    )

    def continue_after(call, *before):
        assert controller("START TRANSACTION", lease.work_sql(1, "before"), *before) == ()
        result = controller(call)
        assert controller(lease.work_sql(1, "after")) == READ_ONLY, result
        assert controller("COMMIT") == () and lease.committed_work() == []
        return result

    assert continue_after(lease.guard_sql(7)) == NO_REFERENCED_ROW
    assert continue_after(lease.guard_sql(1), "SET foreign_key_checks = 0") == SIGNAL
    assert controller("SET foreign_key_checks = 1", "START TRANSACTION", "SELECT COUNT(*) FROM app.job") == (
        (0,),
    )
    lease.claim(2, "m1")
    lease.wait_applied()
    if snapshot:
        assert controller(lease.guard_sql(2)) == RECORD_CHANGED
        assert controller(lease.work_sql(2, "after")) == READ_ONLY
        assert controller("COMMIT", "START TRANSACTION") == ()
    assert controller(lease.guard_sql(2), lease.work_sql(2, "current"), "COMMIT") == ()
    assert lease.committed_work() == [(2, "current")]


def test_guard_refuses_statement_in_trigger(lease, lab):
    """Users may call guard() from their own triggers. There it refuses the statement."""
    session = Session(lab.nodes[0])
    lease.guard_jobs()
    assert session("START TRANSACTION", "INSERT INTO app.job VALUES (1, 7)") == NO_REFERENCED_ROW
    assert session("INSERT INTO app.job VALUES (1, 1)", "COMMIT") == ()
    assert lease.rows("app.job") == ((1, 1),)


@pytest.mark.mariadb_only("idle_write_transaction_timeout")
def test_idle_transaction_delays_takeover_briefly(lease, lab):
    idle = Session(lab.nodes[0])
    idle(
        "SET idle_write_transaction_timeout = 600",
        "START TRANSACTION",
        lease.guard_sql(1),
        lease.work_sql(1, "stale"),
    )
    started = time.monotonic()
    assert claim(lease.root[0], lease.name, 2, "m1") == ()
    assert 2 < time.monotonic() - started < 12
    assert idle("COMMIT") in (2006, 2013)
    assert lease.committed_work() == []


@pytest.mark.mariadb_only("idle_write_transaction_timeout")
def test_controller_can_lift_the_idle_limit_after_its_commit(lease, lab):
    """The step of guard.md. The next guard sets the limit again."""
    controller, limit = Session(lab.nodes[0]), "SELECT @@idle_write_transaction_timeout"
    (step,) = re.findall(r"`(SET SESSION idle_.*?)`", GUARD_PAGE.read_text())
    for _ in range(2):
        assert controller("START TRANSACTION", lease.guard_sql(1), "COMMIT", limit) == ((5,),)
        assert controller(step, limit) == ((0,),)


def test_guard_opens_no_snapshot(lease, lab):
    """The controller's first read decides what its transaction sees."""
    controller = Session(lab.nodes[0])
    assert controller("START TRANSACTION", lease.guard_sql(1)) == ()
    assert lease.root[0]("INSERT INTO app.job VALUES (1, 1)") == ()
    assert controller("SELECT * FROM app.job") == ((1, 1),)
    assert controller("COMMIT") == ()


def client_options(node):
    return "--no-defaults", "--user=root", f"--socket={node.socket}"


def dump_of(node, *options):
    return subprocess.check_output(["mariadb-dump", *client_options(node), *options])


def load(node, sql):
    subprocess.run(["mariadb", *client_options(node)], input=sql, check=True, capture_output=True, timeout=60)


@pytest.mark.mariadb_only("several nodes")
def test_load_ends_guarded_transactions_before_its_first_lock(lease, lab):
    dump, controller = dump_of(lab.nodes[2], *OUR_DATABASE), Session(lab.nodes[0])
    assert controller("START TRANSACTION", lease.guard_sql(1), lease.work_sql(1, "open")) == ()
    try:
        load(lab.nodes[2], dump[: dump.index(b"DROP TABLE IF EXISTS `cluster`")].rpartition(b";")[0])
        lease.wait_applied()
        assert controller("COMMIT") == DEADLOCK
        assert controller("START TRANSACTION", lease.guard_sql(1)) == SIGNAL
        assert controller(lease.work_sql(1, "during")) == READ_ONLY
    finally:
        controller.connection.close()
        drop_schema(lab.nodes[2])
    assert lease.committed_work() == []


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_guarded_controller_hangs_no_load(lease, lab):
    """Without the test of access_gate, about every second load hangs its node."""
    dump, done = dump_of(lab.nodes[2], *OUR_DATABASE), threading.Event()

    def write(node):
        controller, answers = Session(node), set()
        while not done.wait(0.002):
            answers.add(controller("START TRANSACTION", lease.guard_sql(1), lease.work_sql(1, ""), "COMMIT"))
        return answers

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, node) for node in lab.nodes]
        try:
            for _ in range(6):
                load(lab.nodes[2], dump)
                time.sleep(0.2)
        finally:
            done.set()
    drop_schema(lab.nodes[2])
    assert all(writer.result() >= {(), SIGNAL} for writer in writers)


def grant_of_the_page():
    (grant,) = re.findall(r"^GRANT .*(?=;)", GUARD_PAGE.read_text(), re.M)
    return grant


@pytest.fixture
def controller_account(lease):
    assert lease.root[0]("CREATE USER app@localhost", grant_of_the_page()) == ()
    yield
    assert lease.root[0]("DROP USER app@localhost") == ()


def test_grant_allows_only_the_guard(lease, lab, controller_account):
    controller = Session(lab.nodes[0], "app")
    assert controller("START TRANSACTION", lease.guard_sql(1), "COMMIT") == ()
    assert controller(f"CALL galera_lease.stop('{lease.name}', '')") == ER.PROCACCESS_DENIED_ERROR
    assert controller("SELECT * FROM galera_lease.epoch") == ER.TABLEACCESS_DENIED_ERROR


@pytest.mark.slice
@pytest.mark.mariadb_only("mariadb-dump")
def test_grant_is_repeated_after_a_restore(lease, lab, controller_account):
    node, transaction = lab.nodes[0], ("START TRANSACTION", lease.guard_sql(1), "COMMIT")
    load(node, dump_of(node, "--routines", *OUR_DATABASE))
    assert Session(node, "app")(*transaction) == ER.PROCACCESS_DENIED_ERROR
    node.query(grant_of_the_page())
    assert Session(node, "app")(*transaction) == ()
    drop_schema(node)


@pytest.mark.slice
@pytest.mark.mariadb_only("mariadb-dump")
def test_dump_of_the_accounts_needs_our_procedures(lease, lab, controller_account):
    accounts = dump_of(lab.nodes[0], "--system=users", "--insert-ignore")
    with new_server(lab) as server:
        bootstrap(server)
        with pytest.raises(subprocess.CalledProcessError) as failure:
            load(server, accounts)
        assert b"ERROR 1305" in failure.value.stderr
        load(server, dump_of(lab.nodes[0], "--routines", *OUR_DATABASE))
        load(server, accounts)
        assert Session(server, "app")("START TRANSACTION", lease.guard_sql(1), "COMMIT") == ()


@pytest.mark.parametrize("mode", ["unguarded", "guard"])
@pytest.mark.mariadb_only("several nodes")
def test_no_stale_commit_under_load(lease, lab, mode):
    """Writers on two nodes continue for a while after each takeover, like stale controllers. Galera's
    sequence numbers give the order. The unguarded case is the control: some stale work must commit there."""
    root = lease.root[0]
    for sql in (
        "CREATE OR REPLACE TABLE app.lag (id INT PRIMARY KEY, v INT) ENGINE=InnoDB",
        "INSERT INTO app.lag SELECT seq, 0 FROM app.seq_1_to_20000",
    ):
        assert root(sql) == ()
    committed, takeover_seqnos = [], {}
    seqno = "SELECT SUBSTRING_INDEX(WSREP_LAST_WRITTEN_GTID(), '-', -1)"

    def write(node, number, epoch, end):
        session = Session(lab.nodes[node])
        count = 0
        while time.monotonic() < end[0]:
            count += 1
            row = f"INSERT INTO app.job VALUES ({number * 1000000 + epoch * 10000 + count}, {epoch})"
            steps = [
                "START TRANSACTION",
                lease.guard_sql(epoch) if mode == "guard" else "DO 0",
                row,
                "COMMIT",
            ]
            if session(*steps) == ():
                committed.append((epoch, int(session(seqno)[0][0]), number * 1000000 + epoch * 10000 + count))
            else:
                session("ROLLBACK")

    lease.wait_applied()
    members = ["m2", "m1"]
    for cycle in range(10):
        epoch, end = lease.epoch, [time.monotonic() + 60]
        threads = [threading.Thread(target=write, args=(n % 2, n, epoch, end)) for n in range(4)]
        for thread in threads:
            thread.start()
        time.sleep(0.2)
        assert lease.root[2]("UPDATE app.lag SET v = v + 1") == ()
        lease.claim(3, members[(cycle + 1) % 2])
        takeover_seqnos[lease.epoch] = int(lease.root[2](seqno)[0][0])
        end[0] = time.monotonic() + 0.3
        for thread in threads:
            thread.join()
    stale = [c for c in committed if c[1] > takeover_seqnos[c[0] + 1]]
    present = {row[0] for row in lease.rows("app.job")}
    print(f"{mode}: {len(committed)} commits, {len(stale)} stale")
    assert len(committed) > 100
    assert {c[2] for c in committed} == present  # exactly the confirmed rows exist
    assert (len(stale) > 0) == (mode == "unguarded")
