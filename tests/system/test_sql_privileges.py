"""R39: what each kind of account can do. The tests find the routines, tables and views on the server."""

import hashlib
import re

import pymysql
import pytest

from database.accounts import add_account
from database.claims import rehearsal_sql
from database.installed_schema import drop_schema
from database.routine_calls import (
    ENTRIES,
    FOR_ALL_SIDECARS,
    FOR_OPERATORS,
    FOR_SIDECARS,
    HARMLESS,
    INTERNAL,
    ROUTINES,
    ROWS,
)
from database.sql_session import execute, login
from members.member_steps import run_init, run_verb, start_leader
from members.sidecars import ROOT
from members.stall_steps import assert_undisturbed

pytestmark = pytest.mark.any_server

TABLE_DENIED, PROCEDURE_DENIED = 1142, 1370
LEASE, OTHER_LEASE = "app", "APP"
# `sidecar` serves LEASE, and `stranger` OTHER_LEASE. The administrator has not installed the schema.
ACCOUNTS = "reader", "operator", "administrator", "controller", "sidecar", "stranger"
OF_INIT = "schema_code", "schema_lock", "schema_version", "cluster", "lease_access", "sidecar_account"
PULSE_TABLE = "pulse_" + hashlib.md5(LEASE.encode()).hexdigest()


class Schema:
    """A new installation with two leases, and a session of each account."""

    def __init__(self, node, dialect):
        self.root, self.has_pulses = node.connect(database="galera_lease"), dialect == "mariadb"
        self.sessions = {account: login(node, account) for account in ACCOUNTS}
        self.tables = [row[0] for row in self.query("SHOW FULL TABLES WHERE table_type = 'BASE TABLE'")]
        self.security = dict(self.routines("routine_name, security_type"))
        self.prepared = None

    def query(self, sql):
        rows = execute(self.root, sql)
        assert not isinstance(rows, int), (sql, rows)
        return rows

    def routines(self, columns):
        ours = "information_schema.routines WHERE routine_schema = 'galera_lease'"
        return self.query(f"SELECT {columns} FROM {ours}")

    def rows(self):
        found = {(table, *row) for table in self.tables for row in self.query(f"SELECT * FROM {table}")}
        if self.has_pulses:
            found.add((LEASE, self.query(f"SHOW CREATE TABLE {PULSE_TABLE}")))
        return found

    def reset(self, state="ttl_ms = ttl_ms"):
        self.query("BEGIN")
        for table in set(self.tables) - set(OF_INIT):
            self.query(f"DELETE FROM {table}")
        for number, lease in enumerate((LEASE, OTHER_LEASE), 1):
            for sql in ROWS:
                self.query(sql.format(lease=repr(lease), id=number))
        self.query(f"UPDATE IGNORE lease SET dump_mark = 0, {state}")
        self.query("COMMIT")
        self.prepared = state, self.rows()

    def call(self, account, name, lease=repr(LEASE)):
        """Returns the error or 0, and the rows that the call has changed."""
        call, session = ROUTINES[name], self.sessions[account]
        if not self.prepared or self.prepared[0] != call.state:
            self.reset(call.state)
        if "guard" in name:
            execute(session, "BEGIN")
        result = execute(session, f"CALL galera_lease.{name}({call.arguments.format(lease=lease)})")
        execute(session, "COMMIT")
        changed = self.prepared[1] ^ self.rows()
        if changed:
            self.prepared = None
        return result if isinstance(result, int) else 0, changed

    def present(self, routines):
        """Some exist only on one kind of server."""
        return [name for name in routines if name in self.security]

    def changes(self, account, lease=repr(LEASE)):
        """Maps each entry that changes something to those rows."""
        return {name: rows for name in self.present(ENTRIES) if (rows := self.call(account, name, lease)[1])}


@pytest.fixture
def schema(group, lab):
    node = lab.nodes[0]
    drop_schema(node)
    for index, (lease, user) in enumerate(((LEASE, "sidecar"), (OTHER_LEASE, "stranger"))):
        group.lease = lease
        member = group.add(1, name=f"m{index}", user=user)
        member.endpoints = [f"unix:{node.socket}"]
        member.write_config()
        run_init(member)
    for kind in "reader", "operator", "controller":
        add_account(node, kind, kind)
    node.query("CREATE USER administrator@localhost IDENTIFIED BY 'secret'")
    node.query("GRANT ALL ON *.* TO administrator@localhost WITH GRANT OPTION")
    schema = Schema(node, lab.dialect)
    yield schema
    for connection in (schema.root, *schema.sessions.values()):
        connection.close()
    drop_schema(node)
    for account in ACCOUNTS:
        node.query(f"DROP USER IF EXISTS {account}@localhost")


def allowed_accounts(name):
    """Who can make the routine write. For one that never writes: who can call it."""
    if name in FOR_OPERATORS:
        return {"operator", "administrator", "sidecar"}
    if name in FOR_SIDECARS:
        return {"sidecar"}
    if name in FOR_ALL_SIDECARS:
        return {"sidecar", "stranger"}
    if name in INTERNAL and ROUTINES[name].writes:
        return {"administrator"}
    return set(ACCOUNTS) - {"reader"} - (set() if name == "guard" else {"controller"})


@pytest.mark.ci
def test_each_routine_is_confined(schema):
    assert set(schema.security) - set(ROUTINES) == set(), "add each new routine to routine_calls.py"
    source = "".join(path.read_text() for path in ROOT.glob("sql/*.sql"))
    assert [name for name in ROUTINES if f"\nPROCEDURE galera_lease.{name}(" not in source] == []
    as_caller = {name for name, kind in schema.security.items() if kind == "INVOKER"}
    assert as_caller == set(schema.present(INTERNAL))
    wrong = []
    for name in schema.present(ROUTINES):
        for account in ACCOUNTS:
            error, changed = schema.call(account, name)
            if account not in allowed_accounts(name):
                is_right = error in (TABLE_DENIED, PROCEDURE_DENIED) and not changed
            elif ROUTINES[name].writes:
                is_right = not error and changed and not any(OTHER_LEASE in row for row in changed)
            else:  # some only raise an error, or need a privilege of their caller
                is_right = not changed and (name in INTERNAL or error != PROCEDURE_DENIED)
            if not is_right:
                wrong.append(f"{account} calls {name}: error {error}, changed {changed}")
    assert not wrong, "\n".join(wrong)
    assert not any(ROUTINES[name].writes for name in HARMLESS)


@pytest.mark.ci
def test_only_an_administrator_writes_directly(schema):
    statements = ["CREATE TABLE galera_lease.x (i INT PRIMARY KEY)", "DROP PROCEDURE galera_lease.stop"]
    for (name,) in schema.query("SHOW TABLES"):
        table, column = f"galera_lease.{name}", schema.query(f"SHOW COLUMNS FROM {name}")[0][0]
        statements += f"DELETE FROM {table}", f"UPDATE {table} SET `{column}` = NULL", f"DROP TABLE {table}"
        statements += f"INSERT INTO {table} VALUES ()", f"TRUNCATE {table}", f"ALTER TABLE {table} FORCE"
    for account in set(ACCOUNTS) - {"administrator"}:
        results = {sql: execute(schema.sessions[account], sql) for sql in statements}
        assert {sql: e for sql, e in results.items() if e not in (TABLE_DENIED, PROCEDURE_DENIED)} == {}


def test_account_without_its_last_lease_is_no_operator(schema):
    schema.query("DELETE FROM lease_access WHERE account = 'sidecar'")
    assert schema.changes("sidecar") == {}
    assert schema.call("sidecar", "selftest_record") == (PROCEDURE_DENIED, set())


def test_operator_that_serves_a_lease_stays_an_operator(schema):
    schema.query(f"INSERT INTO lease_access VALUES ('operator', '{OTHER_LEASE}')")
    assert set(schema.changes("operator")) == set(FOR_OPERATORS)


def test_account_from_before_the_migration_serves_all_leases(schema):
    schema.query("INSERT INTO lease_access VALUES ('operator', '*')")
    assert set(schema.changes("operator")) == set(schema.present(ENTRIES))


# The server may pad, cut or convert each of these, and so reach LEASE, or pass the test for OTHER_LEASE.
ODD_NAMES = (
    *map(repr, ("app ", " app", "App", "äpp", "", "*", "~", "%", "a__", "app,APP")),
    "NULL",
    "CONCAT('app', CHAR(0))",
    "CONCAT('app', SPACE(60), 'APP')",
    "CONVERT('app' USING utf16)",
    "x'617070'",
    "0",
)


@pytest.mark.slice
@pytest.mark.parametrize("sql_mode", ["", "TRADITIONAL"])
def test_odd_name_changes_nothing(schema, sql_mode):
    assert execute(schema.sessions["stranger"], f"SET sql_mode = '{sql_mode}'") == ()
    assert {name: changes for name in ODD_NAMES if (changes := schema.changes("stranger", name))} == {}


def test_own_lease_opens_no_row_of_another(schema):
    """The calls have the ids of the requests of LEASE. A rehearsal names its lease in another argument."""
    changes = schema.changes("stranger", repr(OTHER_LEASE))
    assert {"claim_request", "finish_request", "abandon_requests"}.isdisjoint(changes) and len(changes) > 25
    assert {name for name, rows in changes.items() if any(LEASE in row for row in rows)} == set()
    assert execute(schema.sessions["stranger"], rehearsal_sql(OTHER_LEASE)) == ((1,),)
    assert execute(schema.sessions["stranger"], rehearsal_sql(LEASE)) == PROCEDURE_DENIED


def test_event_of_another_lease_suppresses_none(schema):
    """Both calls have the same incarnation and number, which each account can read or foresee."""
    assert schema.call("stranger", "add_event", repr(OTHER_LEASE))[1]
    call = f"CALL galera_lease.add_event({ROUTINES['add_event'].arguments.format(lease=repr(LEASE))})"
    assert [execute(schema.sessions["sidecar"], call) for _ in range(2)] == [((1,),), ((0,),)]


def test_session_variables_open_no_lease(schema):
    names = set(re.findall(r"@galera_lease_\w+", str(schema.routines("routine_definition"))))
    assert len(names) > 3
    for value in "0", "1", repr(OTHER_LEASE), "'sidecar'":
        assert execute(schema.sessions["stranger"], "SET " + ", ".join(f"{n} = {value}" for n in names)) == ()
        assert schema.changes("stranger") == {}, value


def test_documented_views_are_the_same_for_each_account(schema):
    manual = (ROOT / "docs/man/galera-lease-sql.7.md").read_text()
    views = re.findall(r"(?m)^- `galera_lease\.(\w+)`", manual.partition("## REQUESTS")[0])
    schema.reset()
    schema.query(f"UPDATE lease SET stopped_at = NOW(), ttl_ms = 100 WHERE name = '{OTHER_LEASE}'")
    ((later,),) = schema.query("SELECT UNIX_TIMESTAMP() + 100")

    def results(session):
        execute(session, f"SET timestamp = {later}")
        found = {view: execute(session, f"SELECT * FROM galera_lease.{view}") for view in views}
        return {v: rows if rows == TABLE_DENIED else sorted(map(str, rows)) for v, rows in found.items()}

    expected = results(schema.root)
    assert len(views) > 10 and [view for view, rows in expected.items() if not rows] == ["write_stalls"]
    for account, session in schema.sessions.items():
        refused = dict.fromkeys(views, TABLE_DENIED)
        assert results(session) == (refused if account == "controller" else expected), account


def test_account_of_a_users_command_leaves_a_running_lease_alone(group, lab):
    """Its user has mistyped the name of the lease."""
    node, lease = lab.nodes[0], group.lease
    leader = group.add(1)
    group.init()
    start_leader(leader)
    own = group.dir / "report.conf"
    own.write_text(re.sub(r"(?m)^(name|user) = .*", r'\1 = "report";', leader.config.read_text()))
    leader.config, config = own, leader.config
    run_init(leader)
    leader.config = config
    with login(node, "report") as report:
        update = f"UPDATE galera_lease.lease SET hold_reason = 'x' WHERE name = '{lease}'"
        assert execute(report, update) == TABLE_DENIED
        for call in "release_stopped('{}', 1, 'x')", "stop('{}', 'x')", "restart('{}', '')":
            assert execute(report, f"CALL galera_lease.{call.format(lease)}") == PROCEDURE_DENIED
        assert execute(report, "CALL galera_lease.stop('report', 'x')") == ((1, None),)
    assert_undisturbed(group)
    assert "report@" not in run_verb(leader, "history")
    node.query("DROP USER IF EXISTS report, report@localhost")
    for table in "lease", "epoch":
        node.query(f"DELETE FROM galera_lease.{table} WHERE name = 'report'")


@pytest.mark.slice
def test_verbs_work_with_an_operators_account(held_lease):
    """The history names the operator's account."""
    member = held_lease.members[0]
    member.options["user"] = "sql_operator"
    member.write_config()
    listed = member.cli("list --long")  # these rows have no sidecars, so no leader is seen
    assert listed.returncode == 3 and "Total: 3 controller(s)" in listed.stdout, listed
    for args in (("history",), ("hold --no-wait", "--for", "1m", "--reason", "disks")):
        done = member.cli(*args)
        assert done.returncode == 0, (args, done.stderr)
    assert "sql_operator@localhost" in member.cli("history").stdout


def test_owner_account_cannot_log_in(held_lease, lab):
    for password in ("", "invalid"):
        with pytest.raises(pymysql.MySQLError) as caught:
            pymysql.connect(
                unix_socket=str(lab.nodes[0].socket), user="galera_lease_owner", password=password
            )
        assert caught.value.args[0] in (1045, 1698, 4151)
