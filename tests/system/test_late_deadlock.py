"""R3: a write that was answered with a deadlock error may still be applied."""

import contextlib

import pytest

from cluster.lab import DEFAULT_TIMEOUTS
from database.sql_session import DEADLOCK, LOCK_WAIT, Session
from faults.db_faults import applier_held, create_lock_target, input_dropped
from members.sidecars import wait_for

TABLES = (
    "CREATE OR REPLACE DATABASE late",
    "CREATE TABLE late.counter (id INT PRIMARY KEY, value INT)",
    "CREATE TABLE late.barrier (id INT PRIMARY KEY)",
    "INSERT INTO late.counter VALUES (1, 0)",
)
VALUE = "SELECT value FROM late.counter WHERE id = 1"
HANGING = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE late.%' AND time_ms > 100"
VIEW = "SHOW STATUS WHERE variable_name IN ('wsrep_cluster_status', 'wsrep_cluster_conf_id', 'wsrep_ready')"


def queued_write_sets(node):
    return node.counter("wsrep_local_recv_queue")


@pytest.mark.ci
def test_write_is_applied_despite_deadlock_error(lab):
    """The applier aborts a write that has left its node. The node would replay it, but loses the cluster
    first. The node's status does not show that while its applier lags."""
    lab.repair()
    node, *others = lab.nodes
    create_lock_target(node)
    writer, locker = Session(node), Session(node)
    with writer.connection, locker.connection, contextlib.ExitStack() as faults:
        faults.enter_context(lab.galera_timeouts(DEFAULT_TIMEOUTS))  # the abort must come before the loss
        faults.callback(locker, "UNLOCK TABLES")
        assert writer(*TABLES, "SET wsrep_retry_autocommit = 0") == ()
        assert others[0].causal(VALUE) == ((0,),)
        assert locker("LOCK TABLES late.barrier WRITE") == ()
        view = writer(VIEW)
        with applier_held(lab, node.index):
            # This row conflicts with the UPDATE's gap lock, but not with its write set.
            others[0].query("INSERT INTO late.counter VALUES (2, 0)")
            others[0].query("INSERT INTO late.barrier VALUES (1)")
            wait_for("both rows in the queue", lambda: queued_write_sets(node) >= 2, 5)
            faults.enter_context(input_dropped(node))
            update = writer.in_background("UPDATE late.counter SET value = 1")
            wait_for("a hanging commit", lambda: node.query(HANGING), 5)
        update.join()
        assert update.result == DEADLOCK
        assert writer(VIEW) == view
        assert writer(VALUE) == ((0,),)
        assert writer("SET wsrep_sync_wait = 1", VALUE) == LOCK_WAIT
    lab.repair()
    assert [n.causal(VALUE) for n in lab.nodes] == [((1,),)] * 3
    node.query("DROP DATABASE late")


NOT_READY = 1047
VERBS = {
    "stop": ("stop", "(lease TEXT, reason TEXT)", ("--reason", "a test")),
    "forget": ("forget_member", "(lease TEXT, member TEXT, reason TEXT)", ("--member", "m2")),
}


@pytest.mark.parametrize(
    "verb, errors, exit_code",
    [
        ("stop", (DEADLOCK, LOCK_WAIT, NOT_READY), 5),
        ("stop", (NOT_READY,), 4),
        ("forget", (DEADLOCK, NOT_READY), 5),
        ("forget", (LOCK_WAIT,), 5),  # the procedure has caught the deadlock, and its next try cannot read
    ],
)
def test_verb_does_not_claim_that_nothing_was_changed(group, verb, errors, exit_code):
    """The procedure gives the errors of the test above, one for each call."""
    member = group.add(1)
    group.init()
    procedure, parameters, flags = VERBS[verb]
    member.node.query(
        f"CREATE OR REPLACE PROCEDURE galera_lease.{procedure} {parameters} BEGIN "
        "SET @calls = COALESCE(@calls, 0) + 1; "
        f"SET @error = COALESCE(ELT(@calls, {', '.join(map(str, errors))}), {errors[-1]}); "
        "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = @error; END"
    )
    try:
        done = member.cli(verb, *flags)
    finally:
        group.init()
    assert done.returncode == exit_code and ("nothing was changed" in done.stderr) == (exit_code != 5), done
