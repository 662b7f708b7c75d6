"""R3 for a claim of several statements. One claim waits before each of them, and then all meet a fault.
Each must be applied whole or not at all, as its answer says."""

import concurrent.futures
import contextlib
import random
import re
import socket
import time

import pytest

from database.accounts import access_sql
from database.claims import call_sql, version_sql
from database.sql_session import DEADLOCK, Session
from faults.db_faults import applier_held, create_lock_target, global_variable, input_dropped
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

WON = ((1,),)
UNKNOWN = DEADLOCK, 1180, 1317, 1927, 2006, 2013  # sidecars take these errors for "maybe applied"
NO_QUORUM = 1047
CLOSED = 63  # while max_error_count has this value
GATE = f"""CREATE OR REPLACE PROCEDURE galera_lease.gate() BEGIN
    SET @step = @step + 1;
    WHILE @step = @wait_at AND @@GLOBAL.max_error_count = {CLOSED} DO SET @slept = SLEEP(0.1); END WHILE;
END"""
STATEMENT = re.compile(r"(?m)^ +(?=(SELECT|UPDATE|INSERT|DELETE|START|COMMIT)\b)")
WAITING = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User sleep'"


def add_gates(root, procedure, done):
    """Also to all procedures that it calls."""
    done.add(procedure)
    text = root("USE galera_lease", f"SHOW CREATE PROCEDURE {procedure}")[0][2]
    gated = STATEMENT.sub("CALL galera_lease.gate(); ", text)
    assert root(gated.replace("CREATE", "CREATE OR REPLACE", 1)) == ()
    for called in re.findall(r"CALL galera_lease\.(\w+)", text):
        if called not in done:
            add_gates(root, called, done)


class Claim:
    """On a lease of its own, which m1 holds with epoch 1. It is reviving."""

    def __init__(self, node, name, epoch=2):
        self.name, self.epoch, self.session = name, epoch, Session(node)
        setup = (
            "SET wsrep_retry_autocommit = 0",
            f"CALL galera_lease.add_lease('{name}', 6000)",
            access_sql("root", name),
            call_sql(name, (0, 0, b""), 1, "m1", b"old"),
            f"UPDATE galera_lease.lease SET retired_at = NOW(), retired_by = 'm1', reviving = TRUE "
            f"WHERE name = '{name}'",
        )
        assert self.session(*setup) == ()

    def send(self, wait_at):
        call = call_sql(self.name, (1, 1, b"old"), self.epoch, "m1")
        self.thread = self.session.in_background(f"SET @step = 0, @wait_at = {wait_at}", call)

    def is_applied(self, lab):
        sql = """SELECT l.counter, l.reviving, l.epoch, e.epoch FROM galera_lease.lease l
            JOIN galera_lease.epoch e USING (name) WHERE name = %s"""
        ((row,),) = {node.causal(sql, (self.name,)) for node in lab.nodes}
        assert row in ((1, 1, 1, 1), (2, 0, self.epoch, self.epoch)), self.name
        return row[0] == 2


def abort(lab, claims, open_gates):
    for claim in claims:
        lab.nodes[1].causal("UPDATE galera_lease.lease SET target = 'm2' WHERE name = %s", (claim.name,))
    lab.nodes[0].causal("SELECT 1 FROM galera_lease.lease")


def replay(lab, claims, open_gates):
    """Each claim reads the table cluster at its gates. DDL on that is ordered before its commit."""
    node = lab.nodes[0]
    replays, sent = node.counter("wsrep_local_replays"), node.counter("wsrep_replicated")
    with applier_held(lab, 1):
        lab.nodes[1].query("ALTER TABLE galera_lease.cluster COMMENT ''")
        open_gates()
        wait_for("their commits", lambda: node.counter("wsrep_replicated") >= sent + len(claims), 10)
    wait_for("their replays", lambda: node.counter("wsrep_local_replays") >= replays + len(claims), 10)


def kill(lab, claims, open_gates):
    for claim in claims:
        lab.nodes[0].query(f"KILL {claim.session.connection.thread_id()}")


def hang_up(lab, claims, open_gates):
    for claim in claims:
        claim.session.connection._sock.shutdown(socket.SHUT_RDWR)


def wait_no_quorum(node):
    wait_for("the loss", lambda: node.query("SHOW STATUS LIKE 'wsrep_ready'")[0][1] == "OFF", 20)


def lose_quorum(lab, claims, open_gates):
    lab.nodes[0].cut()
    wait_no_quorum(lab.nodes[0])


def lose_quorum_in_commit(lab, claims, open_gates):
    with input_dropped(lab.nodes[0]):
        open_gates()
        wait_no_quorum(lab.nodes[0])


@pytest.fixture
def gated(group, lab):
    group.add(1)
    group.init()
    create_lock_target(lab.nodes[0])
    root = Session(lab.nodes[0])
    assert root(GATE) == ()
    add_gates(root, "write_lease", {"preload"})
    yield
    lab.repair()
    lab.nodes[0].query_retry("DROP DATABASE galera_lease")


IN_SLICE = (
    pytest.param(f, marks=pytest.mark.slice) for f in (kill, hang_up, lose_quorum, lose_quorum_in_commit)
)


@pytest.mark.usefixtures("gated")
@pytest.mark.parametrize("fault", [abort, replay, *IN_SLICE])
def test_answer_is_true_at_each_statement(lab, fault):
    node, claims = lab.nodes[0], {}
    if fault is replay:
        read = "IF @@in_transaction THEN SELECT COUNT(*) INTO @clusters FROM galera_lease.cluster; END IF;"
        node.query(GATE.replace("END WHILE;", f"END WHILE; {read}"))
    for kind, epoch in ("claim", 2), ("resume", 1):
        control = Claim(node, kind, epoch)
        control.send(0)
        control.thread.join()
        ((steps,),) = control.session("SELECT @step")
        assert control.thread.result == WON and control.is_applied(lab) and steps >= 8
        claims |= {Claim(node, f"{kind}-{step}", epoch): step for step in range(1, steps + 1)}
    # A claim locks the deleted rows of its lease in the table guard. If InnoDB purges one after that, the
    # lock passes to the gap, and the claims of other leases wait for this one.
    node.query("SET GLOBAL innodb_max_purge_lag_wait = 0")
    with contextlib.ExitStack() as gates:
        gates.enter_context(global_variable(node, "max_error_count", CLOSED))
        for claim, step in claims.items():
            claim.send(step)
        wait_for("all at their gates", lambda: node.query(WAITING) == ((len(claims),),), 10)
        fault(lab, claims, gates.close)
    for claim in claims:
        claim.thread.join()
        if claim.thread.result == NO_QUORUM:  # its ROLLBACK is refused, too. So a sidecar hangs up.
            claim.session.connection.close()
    lab.repair()
    node.query("SELECT 1 FROM galera_lease.lease FOR UPDATE")  # no transaction is left open
    results = {claim.name: (claim.thread.result, claim.is_applied(lab)) for claim in claims}
    print(results)
    assert all(answer in UNKNOWN or applied == (answer == WON) for answer, applied in results.values())
    assert all(answer == WON for answer, _ in results.values()) == (fault is replay)


@pytest.mark.slice
def test_claims_from_all_nodes_are_whole(group, lab):
    """They abort each other inside their statements. Each epoch has one winner, and no reader sees a part."""
    group.add(1)
    group.init()
    epochs = f"SELECT epoch, epoch_table FROM galera_lease.lease_and_epoch WHERE name = '{group.lease}'"

    def compete(node):
        session, answers = Session(node), []
        node.causal(epochs)
        session("SET wsrep_retry_autocommit = 0")
        for _ in range(500):
            (version,) = session(version_sql(group.lease))
            answers.append(session(call_sql(group.lease, version, version[0] + 1, node.name)))
            assert session("SELECT @@in_transaction") == ((0,),) and len(set(session(epochs)[0])) == 1
            time.sleep(random.uniform(0, 0.004))
        return answers

    with concurrent.futures.ThreadPoolExecutor() as pool:
        answers = sum(pool.map(compete, lab.nodes), [])
    assert set(answers) == {WON, ((0,),), DEADLOCK} and answers.count(DEADLOCK) > 50
    assert {node.causal(epochs) for node in lab.nodes} == {((answers.count(WON),) * 2,)}
