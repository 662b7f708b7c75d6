"""Protected tables beside DDL, dumps and init, and the warnings about what remains unsafe."""

import subprocess

import pytest

from database import dba_page
from database.sql_leases import APP_SCHEMA
from database.sql_session import DEADLOCK, SIGNAL, Session
from faults.db_faults import applier_held
from members import released
from members.mixed_versions import run_init
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

DEPRECATED = 1287
EXEMPT_EPOCH = "galera_lease.epoch WHERE name = ''"
NO_CHECKS = "SET foreign_key_checks = 0, unique_checks = 0"


@pytest.fixture
def exempt(protected_lease, lab):
    """The session of an exempt account, on the first node."""
    call = f"CALL galera_lease.exempt_writer('exempted', '{protected_lease.name}')"
    assert protected_lease.root[0](f"DELETE FROM {EXEMPT_EPOCH}", call) == ()
    protected_lease.wait_applied()
    session = Session(lab.nodes[0], "exempted")
    yield session
    session.connection.close()


def status(node, name):
    return int(node.query(f"SHOW GLOBAL STATUS LIKE 'wsrep_{name}'")[0][1])


def write_after_ddl(lease, session, table):
    """The write is ordered after DDL that its node has not run yet. It fails only if they share a key."""
    local, remote, _ = lease.lab.nodes
    with applier_held(lease.lab, 1):
        remote.query(f"OPTIMIZE TABLE galera_lease.{table}")
        sent = status(local, "replicated")
        write = session.in_background("BEGIN", "REPLACE INTO app.job VALUES (1, RAND() * 1e9)", "COMMIT")
        wait_for("its commit", lambda: status(local, "replicated") > sent, 10)
    write.join()
    lease.wait_applied()
    return write.result


def test_galera_orders_protected_writes_and_ddl(protected_lease, lab, exempt):
    """R30: for each table that the trigger locks."""
    sessions = {"leader": Session(lab.nodes[0], "cmon_m2"), "exempt": exempt}
    assert write_after_ddl(protected_lease, exempt, "event") == ()  # the control
    for name, session in sessions.items():
        for table in "guard_receipt", "guard", "epoch":
            assert write_after_ddl(protected_lease, session, table) == DEADLOCK, (name, table)


def test_exempt_writer_is_not_disturbed(protected_lease, exempt):
    """Its guard row conflicts with no takeover, and its own foreign keys stay unchecked."""
    lease = protected_lease
    assert lease.root[0]("ALTER TABLE app.job ADD FOREIGN KEY (v) REFERENCES app.job (id)") == ()
    assert exempt("BEGIN", "INSERT INTO app.job SELECT seq, 1 FROM app.seq_1_to_99") == ()
    assert exempt(NO_CHECKS, "INSERT INTO app.job VALUES (100, -1)") == ()
    assert exempt("SELECT @@foreign_key_checks, @@idle_write_transaction_timeout") == ((0, 0),)
    for node in 1, 2:
        lease.claim(node, f"m{node}")
        lease.wait_applied()
    assert exempt("COMMIT") == () and len(lease.rows("app.job", node=3)) == 100
    assert lease.rows("galera_lease.guard") == ()


def test_init_restores_the_exempt_epoch(protected_lease, group, exempt):
    """The dump of a release lacks that row."""
    assert protected_lease.root[0](f"DELETE FROM {EXEMPT_EPOCH}") == ()
    assert exempt("INSERT INTO app.job VALUES (1, 1)", "SHOW WARNINGS") == ()
    assert "exempt_epoch" in run_init(group.members[0])
    assert protected_lease.rows(EXEMPT_EPOCH) == (("", 0),)
    assert "schema:" not in run_init(group.members[0])


def test_warnings_last_until_the_ack(lease, group):
    def warns():
        return "WARN  schema: this lease has" in group.members[0].cli("check", inside=True).stdout

    root, ack = lease.root[0], "CALL galera_lease.protection_ack('{}', '{}')".format
    assert root(f"CALL galera_lease.allow_writer('cmon_m2', '{lease.name}', 'm2')") == () and not warns()
    assert root(f"CALL galera_lease.protect_table('app', 'job', '{lease.name}')") == ()
    ((_, code, text),) = root("SHOW WARNINGS")
    assert code == DEPRECATED and "lose a commit" in text
    assert root(ack("nosuch", "why")) == root(ack(lease.name, "")) == SIGNAL and warns()
    assert root(ack(lease.name, "we stop it for DDL")) == () and not warns()
    assert root("CALL galera_lease.unprotect_table('app', 'job')") == ()


def test_dump_loads_under_another_name(protected_lease, lab, exempt, tmp_path):
    root = protected_lease.root[0]
    assert exempt("INSERT INTO app.job VALUES (1, 1)") == ()
    assert root("USE app", "CREATE TRIGGER own BEFORE UPDATE ON job FOR EACH ROW SET NEW.v = 7") == ()
    login = f"--no-defaults --socket={lab.nodes[0].socket} --user=root"
    script = [f'{name}() {{ command {name} {login} "$@"; }}' for name in ("mariadb", "mariadb-dump")]
    script += dba_page.commands("Copy a database with protected tables", dba_page.DEPRECATED)
    try:
        subprocess.run(["bash", "-eo", "pipefail", "-c", "\n".join(script)], cwd=tmp_path, check=True)
        assert root("SHOW TABLES FROM app_copy") == root("SHOW TABLES FROM app")
        assert root("UPDATE app_copy.job SET v = 2", "SELECT * FROM app_copy.job") == ((1, 7),)
        assert root("UPDATE app.job SET v = 2") == SIGNAL
    finally:
        root("DROP TRIGGER own", "DROP DATABASE app_copy")


@released.each(in_ci=(released.FIRST, released.LATEST))
def test_init_leaves_the_protected_table_alone(group, release, mixed_members):
    """DDL on the table or its triggers would abort the open transaction."""
    old, new = mixed_members
    run_init(old)
    root, reader = Session(new.node), Session(new.node)
    for sql in (
        "SET wsrep_sync_wait = 15",
        *APP_SCHEMA,
        "CREATE OR REPLACE TABLE app.job (id INT PRIMARY KEY, v INT)",
        f"CALL galera_lease.exempt_writer('exempted', '{group.lease}')",
        f"CALL galera_lease.protect_table('app', 'job', '{group.lease}')",
    ):
        assert root(sql) == ()
    before = root("SHOW CREATE TABLE app.job"), root("SHOW TRIGGERS FROM app")
    cannot_count = release in released.WITHOUT_PLAIN  # its schema cannot list the protected tables
    assert ("stop all programs that write" in new.cli("check").stdout) == cannot_count
    with reader.connection:
        assert reader("BEGIN", "SELECT * FROM app.job") == ()
        assert "keep their writers stopped" in run_init(new)
        run_init(old)
        assert "keep their writers stopped" not in run_init(new)
        assert reader("SELECT @@in_transaction") == ((1,),)
    assert (root("SHOW CREATE TABLE app.job"), root("SHOW TRIGGERS FROM app")) == before
    assert root(f"SELECT epoch FROM {EXEMPT_EPOCH}") == ((0,),)
    assert Session(new.node, "exempted")("INSERT INTO app.job VALUES (1, 1)") == ()
    assert "1 protected table(s)" in new.cli("check").stdout
    assert root("CALL galera_lease.unprotect_table('app', 'job')") == ()
