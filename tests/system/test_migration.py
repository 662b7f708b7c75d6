"""init migrates an older schema: what it refuses, and where it may end (R31). test_stored.py has the rows."""

import collections
import contextlib
import re
import threading
import time

import pytest

from cluster.extra_servers import PASSWORD
from database import stored
from database.installed_schema import REVISION, drop_schema, form_of, revision_of
from database.sql_session import NO_REFERENCED_ROW, Session, statements_of
from faults.db_faults import DDL_COUNT, global_variable
from faults.failing_reads import LOST, Result
from members import released
from members.init_site import FREE, update_sql
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree
from members.own_etc import enable
from members.sidecars import BUILD, wait_for

pytestmark = pytest.mark.ci

PRIVILEGES = """SELECT User, Host, Table_name, Table_priv, Column_priv FROM mysql.tables_priv
    UNION SELECT User, Host, Routine_name, Proc_priv, '' FROM mysql.procs_priv ORDER BY 1, 2, 3"""
WRITES = re.compile(r"(ALTER|CREATE|DROP|GRANT|REVOKE|REPLACE|INSERT|EXECUTE|UPDATE galera_lease.lease)\b")


def load(site, name):
    """A stored schema. Its sidecars' account has another password."""
    stored.load(site.node, name)
    site.node.query("DROP USER sidecar")


def state_of(site):
    """Our objects and rows, without those that say when init has run."""
    volatile = [f"--ignore-table-data=galera_lease.{table}" for table in ("schema_lock", "cluster", "lease")]
    dump = site.dump("--skip-comments", "--routines", *volatile, "--databases", "galera_lease")
    leases = site.root("SELECT name, epoch, counter, nonce, holder FROM galera_lease.lease")
    return dump.splitlines(), leases, site.root(PRIVILEGES)


@contextlib.contextmanager
def unchanged(site):
    before = site.root(DDL_COUNT), site.is_mysql or state_of(site)
    yield
    assert (site.root(DDL_COUNT), site.is_mysql or state_of(site)) == before


def assert_is_refused(site, names, printed):
    with unchanged(site):
        assert names in site.init(code=1)
        assert f"Nothing was changed: {printed}" in site.run_printed_sql(code=1)


def assert_is_migrated(site):
    assert (form_of(site.node), revision_of(site.node)) == ("plain", REVISION)
    assert site.root("SHOW TABLES FROM galera_lease LIKE 'writer'") == ()
    assert "schema:" not in site.init()


# ---- refusals


def test_protected_table_is_refused_until_the_user_has_freed_it(site):
    load(site, "r23-protected")
    assert_is_refused(site, f"the table {stored.APP}.job", "a table is still protected")
    with unchanged(site):
        assert f"the table {stored.APP}.job" in site.init("--restored", code=1)
    assert site.root(f"CALL galera_lease.unprotect_table('{stored.APP}', 'job')") == ()
    assert_is_refused(site, f"the writer {stored.WRITERS[0]} of lease stored", "galera_lease.writer has rows")
    site.node.query("DELETE FROM galera_lease.writer")
    site.node.query("CREATE TRIGGER galera_lease.audit AFTER INSERT ON galera_lease.writer FOR EACH ROW DO 0")
    assert_is_refused(site, "the table galera_lease.writer", "a table is still protected")
    site.node.query("DROP TRIGGER galera_lease.audit")
    site.init()
    assert_is_migrated(site)
    assert [row[0] for row in site.root(f"SHOW TRIGGERS FROM {stored.APP}")] == ["own"]


@pytest.mark.any_server
def test_listed_member_before_0_7_0_is_refused(site):
    site.released_init()
    site.root("CALL galera_lease.add_lease('other', 1000)")
    site.add_member("other", "gone", "0.6.0", "ended")
    site.add_member("other", "new", "0.10.0")
    assert_is_refused(site, "afterwards: gone of lease other\n", "a member before 0.7.0 is listed")
    assert site.root("CALL galera_lease.forget_member('other', 'gone', 'REASON')") == ((1,),)
    site.init()
    assert_is_migrated(site)


def test_old_member_of_a_dump_is_no_obstacle(site):
    site.released_init()
    site.add_member(site.name, "m1", "0.6.0")
    assert "--restored" in site.init(code=1)
    site.init("--restored")
    assert_is_migrated(site)
    assert site.can_claim(), "its host has the new version by now"


@pytest.mark.parametrize("name", ["r1", "r20", "r23-triggers"])
def test_printed_sql_refuses_what_only_init_can_migrate(site, name):
    load(site, name)
    stored.end_sidecars(site.node)
    with unchanged(site):
        assert "only init can upgrade it" in site.run_printed_sql(code=1)


def test_administrator_who_cannot_migrate_is_refused(site):
    """On a usable schema, such an account may still add a lease."""
    site.install_triggers()
    site.node.query(f"CREATE USER dba@localhost IDENTIFIED BY '{PASSWORD}'")
    site.node.query("GRANT ALL ON galera_lease.* TO dba@localhost")
    login = "--user", "dba", "--password-file", str(site.member.group.dir / "password")
    with unchanged(site):
        output = site.init(*login, code=1)
    assert "it lacks SELECT ON mysql.*. Nothing was changed" in output


@contextlib.contextmanager
def repeating(node, sql):
    done, session = threading.Event(), Session(node)

    def repeat():
        while not done.wait(0.05):
            session(sql)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@pytest.mark.any_server
def test_triggers_stay_while_a_lease_is_in_use(site):
    renewal = "UPDATE galera_lease.lease SET counter = counter + 1 WHERE name = 'other'"
    heartbeat = "UPDATE galera_lease.member SET heartbeat = heartbeat + 1"

    def assert_is_in_use(*flags):
        before = site.root(DDL_COUNT)
        assert "not stopped: other\n" in site.init(*flags, code=1)
        assert site.root(DDL_COUNT) == before

    site.init()
    new_tables = site.tables()
    site.install_triggers()
    site.root("CALL galera_lease.add_lease('other', 5000)")
    site.add_member("other", "m1", "0.7.0")
    with repeating(site.node, heartbeat):
        assert_is_in_use()  # the member may claim at any time
        assert site.root(update_sql("other", 1, "m1")) == ()
        site.root("CALL galera_lease.stop('other', 'x')")
        with repeating(site.node, renewal):
            assert_is_in_use("--restored")
        assert site.root(FREE) == ()
        assert "schema: changed the layout" in site.init() and site.tables() == new_tables


@pytest.mark.slice
def test_lease_with_a_long_ttl_is_watched_for_longer(site):
    site.install_triggers()
    assert site.root(update_sql(site.name, 1, "m1"), "UPDATE galera_lease.lease SET ttl_ms = 600000") == ()
    renewal = Session(site.node).in_background("DO SLEEP(35)", "UPDATE galera_lease.lease SET counter = 9")
    assert f"not stopped: {site.name}" in site.init(code=1) and form_of(site.node) == "triggers"
    renewal.join()


def test_held_row_of_a_silent_lease_is_migrated(site):
    """Its hosts have crashed, or have booted this version, which cannot release the row."""
    site.install_triggers()
    site.add_member(site.name, "m1", "0.7.0", "leader")
    assert site.root(update_sql(site.name, 3, "m1", b"a")) == ()
    time.sleep(1.1)  # the time of a table has whole seconds
    assert "a restore" not in site.init() and site.epochs() == [((3,),)] * 2
    assert_is_migrated(site)
    assert site.root(update_sql(site.name, 3, "m1", b"a")) == (), "a late renewal"
    assert not site.can_claim(by_update=True) and site.can_claim()


# ---- the result


@pytest.mark.any_server
@pytest.mark.parametrize("printed", [False, True])
def test_upgrade_leaves_what_a_new_installation_has(site, printed):
    """It sends no DDL for the table epoch, whose copy could refuse a rightful controller."""

    def installed():
        objects = sorted(name for name, _ in site.root("CALL galera_lease.list_objects()"))
        return site.tables(), objects, site.root(PRIVILEGES)

    site.init()
    new = installed()
    drop_schema(site.node)
    site.released_init()
    if not site.is_mysql:  # its script cannot search for a user's own grants
        site.node.query("SET GLOBAL automatic_sp_privileges = 0")
        site.node.query("CREATE USER own@localhost")
        for grant in "ALL ON", "SELECT (lease) ON", "EXECUTE ON FUNCTION":
            what = "file_drift" if "FUNCTION" in grant else "writer" if "ALL" in grant else "protection"
            site.node.query(f"GRANT {grant} galera_lease.{what} TO own@localhost WITH GRANT OPTION")
    if printed:
        site.run_printed_sql()
    assert ("schema:" in site.init()) == (not printed)
    site.init("--confine", site.name)
    assert installed() == new
    assert_is_migrated(site)
    assert site.can_claim() and not site.can_claim(by_update=True)


def test_enable_and_repairs_leave_the_schema_of_0_7_0(site):
    """Other hosts may still have that version, whose check needs all its parts."""
    site.released_init()
    site.root(f"CALL galera_lease.allow_writer('app', '{site.name}', 'm1')")
    output = enable(site.member, "--socket", site.node.socket, "--account-host", "127.0.0.2")[1]
    assert site.root("SELECT 1 FROM mysql.user WHERE Host = '127.0.0.2'") == ((1,),), output
    site.node.query("UPDATE galera_lease.cluster SET uuid = UUID()")
    assert "is accepted now" in site.init("--accept-cluster") and "changed" in site.init("--change-password")
    assert revision_of(site.node) == 23
    assert site.root("SELECT account FROM galera_lease.writer") == (("app",),)


def test_user_keeps_a_trigger_on_the_lease_table(site):
    site.install_triggers()
    site.node.query("CREATE TRIGGER galera_lease.own AFTER DELETE ON galera_lease.lease FOR EACH ROW DO 0")
    site.init()
    assert [row[0] for row in site.root("SHOW TRIGGERS FROM galera_lease")] == ["own"]


def test_init_removes_what_the_init_of_0_7_0_has_added_again(site):
    site.released_init()
    site.init()
    site.released_init()
    assert site.can_claim() and "schema: dropped TABLE writer" in site.init()
    assert_is_migrated(site)


def interrupt_init(site, name, tmp_path, statements):
    """Each round loses the connection at another one of the statements. Claims must fence meanwhile.
    Returns the number of rounds."""
    log = tmp_path / "statements"
    prefix = ["env", f"LD_PRELOAD={BUILD}/tests/lib/libfailing_reads.so", f"READS_LOG={log}"]

    def run_init_on_stored(*fault):
        load(site, name)
        stored.end_sidecars(site.node)
        site.node.query("UPDATE galera_lease.lease SET renewed_at = NULL")  # so it does not look restored
        site.member.prefix = [*prefix, *fault]
        code = site.member.cli("init", "--socket", str(site.node.socket), timeout=120).returncode
        site.member.prefix = []
        return code, Result(0, "", log.read_bytes()).reads("statement")

    def assert_claim_is_fenced():
        """It may be refused, because the lease has files, or the routines are incomplete."""
        sql = f"SELECT MAX(epoch) FROM galera_lease.{{}} WHERE name = '{stored.LEASE}'"
        site.root("BEGIN", update_sql(stored.LEASE, 1000, "m1"))
        assert site.root(sql.format("lease")) == site.root(sql.format("epoch"))
        site.root("ROLLBACK")

    code, sent = run_init_on_stored()
    site.let_root_serve()  # as site.init() does
    expected, turns = state_of(site), collections.Counter()
    steps = [s for s in sent if statements.match(s.text) and "schema_lock (id)" not in s.text]
    assert code == 0
    for step in steps:
        turns[step.key] += 1
        code, sent = run_init_on_stored(f"FAILING_STATEMENT={step.key} {turns[step.key]} {LOST}")
        assert code != 0 and any(s.failed for s in sent), step
        assert_claim_is_fenced()
        site.root("UPDATE galera_lease.schema_lock SET nonce = ''")  # it would time out
        site.init()
        assert state_of(site) == expected, step
    return len(steps)


@pytest.mark.slice
@pytest.mark.parametrize("name", ["r23", "r23-triggers", "r1"])
def test_init_can_be_repeated_wherever_it_ends(site, name, tmp_path):
    assert interrupt_init(site, name, tmp_path, WRITES) > 40


@pytest.mark.slice
def test_claims_fence_while_the_triggers_go(site, tmp_path):
    """The few rounds of the last test that a mutant needs. All of them take longer than a mutant may."""
    statements = re.compile(r"DROP TRIGGER|(ALTER TABLE|UPDATE) galera_lease.lease\b")
    assert interrupt_init(site, "r23-triggers", tmp_path, statements) > 3


# ---- dumps


def load_and_claim(site, dump):
    """Tries a claim after each statement that changes the schema. Returns how many were refused."""
    loader, refused = Session(site.node), 0
    # A claim of this test adds a row there.
    for sql in statements_of(dump.replace("INSERT INTO `lease_access`", "REPLACE INTO `lease_access`")):
        assert not isinstance(loader(sql), int), sql
        if re.match(r"(/\*!\d+ )?(DROP|CREATE|UNLOCK)", sql):
            loader("COMMIT")
            refused += not site.can_claim()
    return refused


@pytest.mark.parametrize("routines", ["--skip-routines", "--routines"])
@pytest.mark.slice
def test_dump_loads_over_the_other_layout(site, routines):
    def dump():
        assert site.can_claim()
        return site.dump(routines, "--databases", "galera_lease")

    def restore(text):
        assert load_and_claim(site, text) > 0
        site.init("--restored")
        assert_is_migrated(site)
        assert site.can_claim() and not site.can_claim(by_update=True) and "init_needs" in str(site.tables())

    site.install_triggers()
    old = dump()
    site.init()
    plain = dump()
    restore(old)
    site.install_triggers()
    restore(plain)


# ---- a running site


@contextlib.contextmanager
def guarded_work(group):
    """Guards transactions for the running controller, on its node. Yields the counts of the answers."""
    answers, done = collections.Counter(), threading.Event()
    sessions = {m.name: Session(m.node) for m in group.members}

    def work():
        while not done.wait(0.02):
            for controller in list(group.observer.watched):
                name, _, epoch = controller
                answer = sessions[name](
                    "BEGIN", f"CALL galera_lease.guard('{group.lease}', {epoch})", "COMMIT"
                )
                sessions[name]("ROLLBACK")
                if answer == NO_REFERENCED_ROW:
                    done.wait(0.5)  # the observer may not have seen its end yet
                answers[answer] += controller in group.observer.watched

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield answers
    finally:
        done.set()
        thread.join()


def test_running_site_with_triggers_is_migrated(group, lab, mixed_members, current_tree):
    first, second = mixed_members
    install_tree(second, released.tree())
    run_init(first, "--lease-table", "triggers")
    start_leader(first)
    start_follower(second)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wsrep_slave_threads", 4))
        answers = stack.enter_context(guarded_work(group))
        run_verb(first, "stop", "--reason", "the lease table")
        install_tree(second, current_tree)
        output = run_init(second)
        assert "changed the layout" in output and "a restore" not in output, output
        assert [form_of(node) for node in lab.nodes] == ["plain"] * 3
        second.start()
        run_verb(second, "start")
        group.wait_leader(3 * TTL_S)
        guarded = answers[()]
        wait_for("its guarded work", lambda: answers[()] > guarded, 10)
    assert answers[NO_REFERENCED_ROW] == 0
    assert second.node.causal("SELECT what, reason FROM galera_lease.alarms") == ()
    leader = group.leader()
    leader.kill()
    group.wait_leader(3 * TTL_S, other_than=leader)
