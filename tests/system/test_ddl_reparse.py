"""R30.6: after DDL, MariaDB 11 parses the kept statements of a procedure again, and can crash meanwhile."""

import re
import subprocess

import pymysql
import pytest

from database.accounts import let_root_serve
from database.ddl_load import our_tables
from database.installed_schema import drop_schema
from database.procedure_calls import CALLS
from database.sql_session import NO_REFERENCED_ROW, Session

# A statement that is parsed again counts twice.
COUNTED = "Com_(select|insert|update|delete|replace)(_select|_multi)?$"
STATEMENTS = (
    f"SELECT SUM(variable_value) FROM information_schema.session_status WHERE variable_name RLIKE '{COUNTED}'"
)
PARAMETERS = (
    "SELECT parameter_mode, parameter_name, data_type FROM information_schema.parameters "
    "WHERE specific_schema = 'galera_lease' AND specific_name = %s ORDER BY ordinal_position"
)
# Triggers call these, so they must not run dynamic SQL. The server does not crash inside a trigger.
IN_TRIGGERS = {"guard_row"}
SCHEMA_TABLES = "schema_code", "schema_lock", "schema_version", "cluster"


@pytest.fixture
def node(group, lab):
    """It has a new schema, and the test leaves none."""
    drop_schema(lab.nodes[0])
    group.add(1)
    group.init()
    yield lab.nodes[0]
    drop_schema(lab.nodes[0])


def procedures(node):
    sql = "SELECT name, body_utf8 FROM mysql.proc WHERE db = 'galera_lease' AND type = 'PROCEDURE'"
    return {name: body.decode() for name, body in node.query(sql)}


def test_only_procedures_of_triggers_keep_a_statement_on_our_tables(node):
    """This also covers the branches and loops that no other test reaches."""
    named = re.compile(rf"(FROM|INTO|UPDATE|JOIN)\s+(galera_lease\.)?({'|'.join(our_tables(node))})\b(?!,)")
    code = {name: re.sub(r"'(?:[^'\\]|\\.)*'|-- .*", "", body) for name, body in procedures(node).items()}
    assert {name for name, text in code.items() if named.search(text)} == IN_TRIGGERS


def call_with_any_arguments(node, name):
    def argument(mode, parameter, kind):
        return "@out" if mode != "IN" else "'a'" if "lease_" in parameter and "int" not in kind else "1"

    return f"CALL {name}({', '.join(argument(*row) for row in node.query(PARAMETERS, name))})"


def run_round(session, calls, tables):
    """For each call: its error, and how many statements the server has counted."""
    assert session(*(f"DELETE FROM {table}" for table in tables if table not in SCHEMA_TABLES)) == ()
    results = []
    for sql in calls:
        before, answer = session(STATEMENTS), session(sql)
        results.append((answer if isinstance(answer, int) else 0, session(STATEMENTS)[0][0] - before[0][0]))
    session("ROLLBACK")
    return results


@pytest.mark.ci
@pytest.mark.trixie
def test_no_procedure_is_parsed_again_after_ddl(node):
    """The procedures of triggers are the control. Each new procedure gets a call by itself."""
    tables = [table for table in our_tables(node) if not table.startswith("pulse_")]
    others = sorted(set(procedures(node)) - IN_TRIGGERS - {"refuse_writes"})
    calls = [*CALLS, "CALL selftest_triggers()", *(call_with_any_arguments(node, name) for name in others)]
    session = Session(node)
    assert session("USE galera_lease") == ()
    run_round(session, calls, tables)
    for table in tables:
        node.query(f"OPTIMIZE TABLE galera_lease.{table}")
    after_ddl, later = run_round(session, calls, tables), run_round(session, calls, tables)
    assert [error for error, _ in after_ddl[: len(CALLS)]] == [0] * len(CALLS)
    differing = {re.match(r"CALL (\w+)", sql)[1] for sql, a, b in zip(calls, after_ddl, later) if a != b}
    assert differing == IN_TRIGGERS


@pytest.mark.ci
def test_procedures_work_in_a_kept_session_after_mariadb_check(node):
    session = Session(node)
    let_root_serve(node, "a")
    prune = "CALL galera_lease.prune_requests('a', 1)"
    optimize = "mariadb-check", "--no-defaults", f"--socket={node.socket}", "--optimize", "--all-databases"
    for _ in range(2):
        with session.connection.cursor() as cursor:
            assert cursor.execute(prune) == 0, "sidecars would prune without a pause"
        assert "galera_lease.request" in subprocess.check_output(optimize, text=True)


def assert_guards(session, lease, sql):
    """SQL has a placeholder for the epoch."""
    assert isinstance(session("BEGIN", sql.format(lease.epoch), "COMMIT"), tuple)
    assert session("BEGIN", sql.format(lease.epoch + 1)) == NO_REFERENCED_ROW
    assert session("ROLLBACK") == ()


CALLERS = {
    "trigger": (
        "TRIGGER app.guarded BEFORE INSERT ON app.job FOR EACH ROW {call}",
        "REPLACE INTO app.job VALUES (1, {})",
        "NEW.v",
    ),
    "function": (
        "FUNCTION app.guarded(e INT) RETURNS INT DETERMINISTIC BEGIN {call}; RETURN 1; END",
        "SELECT app.guarded({})",
        "e",
    ),
}


@pytest.mark.ci
@pytest.mark.parametrize("caller", CALLERS)
def test_guard_works_where_dynamic_sql_is_refused(lease, caller):
    create, use, epoch = CALLERS[caller]
    root = lease.root[0]
    assert root("CREATE " + create.format(call=lease.guard_sql(epoch))) == ()
    try:
        for _ in range(2):
            assert_guards(root, lease, use)
            root("OPTIMIZE TABLE galera_lease.guard, galera_lease.epoch")
    finally:
        root("ROLLBACK", f"DROP {caller} app.guarded")


@pytest.mark.ci
def test_guard_works_for_a_client_that_accepts_only_one_result(lease, lab, monkeypatch):
    flags = pymysql.constants.CLIENT
    monkeypatch.setattr(flags, "CAPABILITIES", flags.CAPABILITIES & ~flags.MULTI_RESULTS)
    monkeypatch.setattr(flags, "MULTI_RESULTS", 0)
    session = Session(lab.nodes[0])
    assert session("CALL galera_lease.list_objects()") == pymysql.constants.ER.SP_BADSELECT
    assert_guards(session, lease, lease.guard_sql("{}"))
