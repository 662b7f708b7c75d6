"""R30, for each statement of sql/ and sidecar/. The tests find the statements and the tables themselves."""

import concurrent.futures
import random
import re
import time

import pymysql
import pytest

from database.installed_schema import drop_schema
from database.procedure_calls import CALLS
from database.sql_session import DEADLOCK, Session
from database.write_sets import (
    c_texts,
    c_writes,
    logged_write_sets,
    mark_procedure_writes,
    routines,
    script_writes,
)
from members.member_steps import hook_script, run_verb, start_leader
from members.selftest_steps import run_selftest
from members.sidecars import ROOT, wait_for

pytestmark = pytest.mark.ci

# The writes that the workload does not commit, by the beginning of their names. Each stands for one write.
NOT_COMMITTED = (
    # These are always rolled back.
    "add_scratch_lease: INSERT INTO galera_lease.lease",
    "add_scratch_lease: INSERT INTO galera_lease.epoch",
    "pulse: INSERT INTO galera_lease.pulse_",
    "selftest_write: INSERT INTO galera_lease.selftest_guard VALUES",
    "selftest_write: UPDATE galera_lease.selftest_row SET value = operand",
    "selftest_triggers: INSERT INTO galera_lease.lease",
    "selftest_triggers: UPDATE galera_lease.lease",
    # Only for a release's lease table with triggers.
    "database/schema/layout.c: UPDATE galera_lease.lease SET claimed_nonce = NULL",
    "database/schema/layout.c: UPDATE galera_lease.lease SET claimed_nonce = LEFT",
    # Only if the procedure add_lease is missing.
    "database/schema/sink.c: INSERT INTO galera_lease.lease",
    # Only if a lease changes its kind. That table has no foreign key.
    "database/schema/sink.c: INSERT IGNORE INTO galera_lease.command_mark",
    "database/schema/sink.c: DELETE FROM galera_lease.command_mark",
    # Only for an upgraded account, or after a restore. These tables have no foreign key.
    "database/schema/access.c: INSERT IGNORE INTO galera_lease.sidecar_account (name) SELECT User",
    "database/schema/access.c: DELETE FROM galera_lease.lease_access",
    "database/schema/confine.c: DELETE FROM galera_lease.lease_access",
    "database/schema/previous.c: INSERT IGNORE INTO galera_lease.lease_access",
    # Only with a quick ttl. It is the other renewal, with one more column.
    "renew_lease: UPDATE galera_lease.lease",
    # Only for a hold in a backup without the mark. CALLS has the same UPDATE, without the counter.
    "database/sql/restore_sql.h: UPDATE galera_lease.lease SET dump_mark = 1 WHERE",
    # No write, but a pattern for the process list.
    "database/sql/restore_sql.h: INSERT INTO `",
    # Only after a refusal. It is the write of undrain.
    "drain: DELETE FROM galera_lease.drain",
    # Only for MySQL.
    "database/schema/print.c: UPDATE galera_lease.schema_code",
    # Only after a write has not reached a node.
    "selftest_write: DELETE FROM galera_lease.selftest_row WHERE id",
)
FOREIGN_KEYS = (
    "SELECT CONCAT(referenced_table_schema, '.', referenced_table_name), "
    "CONCAT(table_schema, '.', table_name), is_nullable FROM information_schema.key_column_usage "
    "JOIN information_schema.columns USING (table_schema, table_name, column_name) "
    "WHERE table_schema = 'galera_lease' AND referenced_table_name IS NOT NULL"
)


@pytest.fixture
def member(group, lab):
    """It does not run, and there is no schema."""
    drop_schema(lab.nodes[0])
    return group.add(1, history_days=1)


@pytest.fixture
def logging_node(member):
    """Its binary log has the events of its own write sets, with the texts of their statements."""
    member.node.restart(f"--log-bin={member.node.binlog}/rules")
    yield member.node
    member.group.end()
    drop_schema(member.node)
    member.node.restart()


def run_sidecar(member):
    member.node.query(
        "INSERT INTO galera_lease.event SET lease = %s, epoch = 0, member = '', what = 'old', at = 20000101",
        member.group.lease,
    )
    member.node.query(
        "INSERT INTO galera_lease.timer SET lease = %s, name = 'gone.timer', job = '', outcome = 'none', "
        "covered_until = 20000101, epoch = 1",
        member.group.lease,
    )
    answer = 'cd "$GALERA_LEASE_RUNDIR"; ! test -e timers.order || cp timers.order timers.start'
    member.options.update(controller_unit="job.timer", extra_hooks=str(hook_script(member, "timer", answer)))
    start_leader(member)
    run_verb(member, "restart", "--reason", "x")
    old = "SELECT 1 FROM galera_lease.event WHERE what = 'old'"
    wait_for("the cleanup", lambda: not member.node.query(old), 15)
    assert member.terminate() == 0


@pytest.mark.slice
def test_each_write_set_changes_all_tables_that_it_locks(group, member, logging_node):
    group.init()
    logging_node.query("DROP PROCEDURE galera_lease.log_less")
    writes = c_writes() | script_writes() | mark_procedure_writes(logging_node)
    # On the previous schema, each of these stands for the same write of a procedure.
    writes = {name: sql for name, sql in writes.items() if not name.startswith("database/sql/previous.c")}
    with logging_node.connect(database="galera_lease") as connection:
        for sql in CALLS:
            with connection.cursor() as cursor:
                cursor.execute(sql)
    run_sidecar(member)
    done = run_selftest(member)
    assert done.returncode == 0, done.stdout

    write_sets, keys = list(logged_write_sets(logging_node)), logging_node.query(FOREIGN_KEYS)
    assert {nullable for _, _, nullable in keys} == {"NO"}
    for one in write_sets:
        locked = one.opened | {child for parent, child, _ in keys if parent in one.opened}
        assert locked == one.changed, one.statements
    logged = {sql for one in write_sets for sql in one.statements}
    unseen = [name for name in writes if not any(re.search(writes[name], sql, re.S) for sql in logged)]
    unknown = [name for name in unseen if not name.startswith(NOT_COMMITTED)]
    assert not unknown, "let the workload commit these writes:\n" + "\n".join(unknown)
    assert [start for start in NOT_COMMITTED if sum(name.startswith(start) for name in unseen) != 1] == []


def test_no_statement_runs_what_an_abort_can_break(group, member):
    """R29 has the same tests for the views."""
    group.init()
    assert member.node.query("SHOW TRIGGERS FROM galera_lease") == ()
    source = "".join(path.read_text() for path in ROOT.glob("sql/*.sql"))
    functions = set(re.findall(r"^FUNCTION galera_lease\.(\w+)", source, re.M))  # of all dialects
    assert functions >= set(routines(member.node, "FUNCTION"))
    call = re.compile(rf"\b({'|'.join(functions)})`?\s*\(")
    texts = [*c_texts(), *routines(member.node, "PROCEDURE").items()]
    statements = {sql for _, text in texts for sql in text.split(";")}
    assert {sql for sql in statements if call.search(sql)} == {
        "SELECT galera_lease.count_replication_filters(), @@sql_log_bin",  # it opens no table of ours
    }
    for sql in statements:
        rest = sql.partition("GROUP BY")[2] if "galera_lease." in sql else ""
        assert rest.count(")") == rest.count("("), f"a subquery groups its rows: {sql}"


def answers_beside_a_copy_of_epoch(lab, controller, sql):
    answers, copy = set(), "ALTER TABLE galera_lease.epoch FORCE, ALGORITHM = COPY"
    ddl = Session(lab.nodes[1]).in_background(*[copy, "DO SLEEP(0.02)"] * 60)
    while ddl.is_alive():
        answers.add(controller("BEGIN", sql))
        controller("ROLLBACK")  # a commit would wait for the end of the ALTER
    assert ddl.result == ()
    return answers


@pytest.mark.slice
def test_current_epoch_passes_beside_a_copy_of_its_table(lease, lab):
    assert answers_beside_a_copy_of_epoch(lab, Session(lab.nodes[0]), lease.guard_sql(1)) == {(), DEADLOCK}


@pytest.mark.slice
def test_guard_in_a_trigger_passes_beside_a_copy_of_epoch(lease, lab):
    """A trigger runs another text of the guard (R30.6)."""
    lease.guard_jobs()
    insert = "INSERT INTO app.job VALUES (1, 1)"
    assert answers_beside_a_copy_of_epoch(lab, Session(lab.nodes[0]), insert) == {(), DEADLOCK}


def claim_on_new_connection(node, name, version):
    """True if the claim has won."""
    sql = "CALL galera_lease.write_lease(%s, %s, %s, %s, %s, %s, 'm', 10000, 'held', '', 0, 0, 0, '', 1)"
    time.sleep(random.uniform(0, 0.006))
    try:
        with node.connect(init_command="SET wsrep_retry_autocommit = 0") as connection:
            with connection.cursor() as cursor:  # its end reads the answer of the COMMIT
                cursor.execute(sql, (name, *version, version[0] + 1, node.name))
                return cursor.fetchone() == (1,)
    except pymysql.MySQLError as error:
        assert error.args[0] == DEADLOCK, node.evidence()
        return False


@pytest.mark.slice
def test_racing_claims_stall_no_node(group, lab, member):
    """Without preload, about 1 race in 50 does."""
    group.init()
    read = "SELECT epoch, counter, nonce FROM galera_lease.lease"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(600):
            (version,) = {node.causal(read)[0] for node in lab.nodes}
            for node in lab.nodes:
                node.query("FLUSH LOCAL TABLES galera_lease.guard")  # as after DDL
            assert sum(pool.map(lambda n: claim_on_new_connection(n, group.lease, version), lab.nodes)) == 1
