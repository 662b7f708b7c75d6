"""R29: a DBA's backups and restores give the same results with galera-lease as without it.
test_replicas.py does the same for replicas."""

import contextlib
import itertools
import re
import subprocess

import pytest

from cluster.extra_servers import PASSWORD, add_member_on, run_ok
from database import dba_page
from database.backups import (
    BACKUP_ACCOUNT,
    LOGINS,
    NO_SYNC,
    Automysqlbackup,
    MariadbBackup,
    MariadbDump,
    Mydumper,
    bootstrap,
    load_sql,
    new_server,
)
from database.dba_page import run_script
from database.installed_schema import drop_schema
from database.sql_session import Session
from faults.db_faults import long_receive_queue
from members.member_steps import run_init, start_follower, start_leader
from members.mixed_versions import use_release, use_this_build
from members.sidecars import wait_for
from members.synced import add_member, mark_as_seed, wait_ready, wait_state, write
from programs.background import repeated

pytestmark = pytest.mark.ci

# One database sorts before ours, and one after it. A load that stops early leaves a view that says 1.
USER_DATABASES = "billing", "shop"
USER_DATA = (
    "CREATE DATABASE {}",
    "CREATE TABLE {}.orders (id INT PRIMARY KEY, price INT)",
    "CREATE TABLE {}.jobs (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
    "INSERT INTO {}.orders VALUES (1, 300), (2, 400)",
    "CREATE VIEW {0}.revenue AS SELECT SUM(price) AS total FROM {0}.orders",
)
JOBS = {
    "dump": [
        MariadbDump(user, *routines, *transaction)
        for routines in ((), ("--routines", "--events"))
        for user, transaction in itertools.product(("root", "backup"), ((), ("--single-transaction",)))
    ],
    "mydumper": [Mydumper("root"), Mydumper("backup", "--routines", "--triggers", "--events")],
    "automysqlbackup": [Automysqlbackup("root"), Automysqlbackup("backup")],
    "mariadb_backup": [MariadbBackup("root")],
}
MARKS = {"dump": (), "mydumper": (pytest.mark.slice, pytest.mark.bookworm)}
NIGHTLY = MariadbDump("backup", "--single-transaction")
WHOLE = 2 * [((1, 300, 700), (2, 400, 700))]


def drop_user_databases(node):
    for (name,) in node.query("SHOW DATABASES"):
        if name not in ("mysql", "sys", "information_schema", "performance_schema", "galera_lease"):
            node.query_retry(f"DROP DATABASE `{name}`")


@pytest.fixture
def node(group, lab):
    """The node for the backups. Its cluster has only the user's data."""
    node = lab.nodes[2]
    drop_schema(node)
    drop_user_databases(node)
    for sql in *BACKUP_ACCOUNT, *(sql.format(name) for name in USER_DATABASES for sql in USER_DATA):
        node.query(sql)
    lab.nodes[0].causal("SELECT 1 FROM shop.revenue")
    # On a busy machine a dump holds its locks for seconds. test_dump_locks.py tests the stall that follows.
    with long_receive_queue(node):
        yield node
    drop_user_databases(node)


def user_data(server):
    session = Session(server)
    return [session(f"SELECT * FROM {name}.orders, {name}.revenue ORDER BY id") for name in USER_DATABASES]


def guard_sql(leader):
    return f"CALL galera_lease.guard('{leader.group.lease}', {leader.status()['epoch']})"


@contextlib.contextmanager
def application(node, *guard):
    """Commits 20 times a second."""
    session, results = Session(node), []

    def work():
        results.append(session("BEGIN", *guard, "INSERT INTO shop.jobs VALUES ()", "COMMIT"))

    with repeated(lambda: 0.05, work):
        wait_for("its first commit", lambda: results, 10)
        yield
    assert set(results) == {()}


def save(job, node, directory):
    directory.mkdir(parents=True)
    node.causal("SELECT 1 FROM mysql.db")  # the last job may have left a backlog
    return job.save(node, directory)


def start_lease(group, upgraded):
    """Three members with synced files. UPGRADED: the last release has made the schema, and leads."""
    members = leader, *followers = [add_member(group, index, ttl="8s") for index in (1, 2, 3)]
    for member in members:
        (use_release if upgraded and member is leader else use_this_build)(member)
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    run_init(leader)
    start_leader(leader)
    wait_state(leader, "stored")
    run_init(followers[0])
    for member in followers:
        start_follower(member)
    return members


def bring_lease_back(server, leader, follower):
    """The steps of recover.md for a new cluster. Then the lease must do its whole job."""
    old_epoch = max(epoch for m in (leader, follower) for _, epoch, *_ in m.starts())
    (follower.root / "etc/a.cnf").unlink(missing_ok=True)
    for member in leader, follower:
        member.endpoints = [f"unix:{server.socket}"]
        use_this_build(member)
    if not server.ready():
        server.stop()
        bootstrap(server)
    run_ok(leader, "init", "--socket", str(server.socket), "--restored", "--accept-cluster")
    leader.start()
    assert leader.group.wait_leader(20) is leader and leader.status()["epoch"] > old_epoch
    stale_guard = guard_sql(leader)
    follower.start()
    wait_state(follower, "ready")
    wait_for("a switchover", lambda: leader.cli("switchover", "--to", follower.name).returncode == 0, 20)
    assert leader.group.wait_leader(10, other_than=leader) is follower
    assert (follower.root / "etc/a.cnf").read_text() == "a=1\n"
    assert Session(server)("BEGIN", guard_sql(follower), "COMMIT") == ()
    assert Session(server)("BEGIN", stale_guard, "COMMIT") == 1452
    assert f"{leader.name}  " in run_ok(leader, "history --handovers")
    for member in leader, follower:
        assert member.terminate() == 0


@pytest.mark.parametrize(
    "upgraded", [pytest.param(False, id="new"), pytest.param(True, id="upgraded", marks=pytest.mark.slice)]
)
@pytest.mark.parametrize("tool", [pytest.param(t, marks=MARKS.get(t, pytest.mark.slice)) for t in JOBS])
def test_backups_work_as_without_us(group, lab, node, tool, upgraded):
    jobs, results = JOBS[tool], {}
    with application(lab.nodes[0]):
        results["without"] = [[save(job, node, group.dir / f"without/{i}")] for i, job in enumerate(jobs)]
    leader, *followers = start_lease(group, upgraded)
    wait_ready(followers[1])
    with application(lab.nodes[0], guard_sql(leader)):
        results["with"] = [[save(job, node, group.dir / f"with/{i}")] for i, job in enumerate(jobs)]
    assert len(group.observer.spans()) == 1, "the controller was disturbed"
    for member in *followers, leader:
        assert member.terminate() == 0

    for phase, (i, job) in itertools.product(results, enumerate(jobs)):
        with new_server(lab) as server:
            results[phase][i] += job.load(group.dir / f"{phase}/{i}", server), user_data(server)
            assert results[phase][i] == [0, 0, WHOLE], f"{job}, {phase} galera-lease"
            if phase == "with" and job in (jobs[0], jobs[-1]):  # without routines, and with them
                follower = followers.pop()
                bring_lease_back(server, leader, follower)
                leader = follower


@pytest.mark.slice
@pytest.mark.parametrize("options", [(), ("--routines",)], ids=["plain", "routines"])
def test_dump_of_the_release_loads_by_the_guide(group, lab, node, options):
    leader, follower = (add_member(group, index) for index in (1, 2))
    use_release(leader)
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    run_init(leader)
    start_leader(leader)
    wait_state(leader, "stored")
    job = MariadbDump("root", "--single-transaction", *options)
    assert save(job, leader.node, group.dir / "old") == 0 and leader.terminate() == 0
    assert (group.dir / "old/all.sql").read_bytes().splitlines()[-1].startswith(b"-- Dump completed")
    with new_server(lab) as server:
        assert job.load(group.dir / "old", server) == 0
        assert user_data(server) == WHOLE
        bring_lease_back(server, leader, follower)
        assert save(NIGHTLY, server, group.dir / "new") == 0


# ---------------------------------------------------------------- accounts, and copies without them

ACCOUNTS = """
CREATE USER installer@localhost, dba@localhost, web@localhost;
GRANT ALL ON *.* TO installer@localhost, dba@localhost WITH GRANT OPTION;
CREATE ROLE shop_reader;
GRANT SELECT ON shop.* TO shop_reader;
GRANT shop_reader TO web@localhost;
SET DEFAULT ROLE shop_reader FOR web@localhost;
"""


def dump(server, *options):
    done = subprocess.run(
        ["mariadb-dump", "--no-defaults", f"--socket={server.socket}", *options], stdout=subprocess.PIPE
    )
    return done.returncode, done.stdout


def move_accounts(lab, server):
    """To a server that gets only the user's database."""
    code, sql = dump(server, "--single-transaction", "--system=users", "--insert-ignore", "-B", "shop")
    with new_server(lab) as copy:
        copy.start(NO_SYNC)
        return (
            code,
            load_sql(copy, sql),
            [set(copy.query(f"SHOW GRANTS FOR {name}")) for name in ("web@localhost", "shop_reader")],
            Session(copy, "web")("SELECT COUNT(*) FROM shop.orders"),
        )


def back_up_a_copy(lab, server, *more):
    """The copy has the databases, and none of their accounts."""
    code, sql = dump(server, "--single-transaction", "--routines", "-B", *USER_DATABASES, *more)
    with new_server(lab) as copy:
        copy.start(NO_SYNC)
        codes = [code, load_sql(copy, sql)]
        run_script(copy, ";".join(BACKUP_ACCOUNT))
        for user, options in itertools.product(LOGINS, ((), ("--single-transaction",))):
            codes.append(dump(copy, *LOGINS[user], *options, "--routines", "--all-databases")[0])
        check = ["mariadb-check", "--no-defaults", f"--socket={copy.socket}", "--all-databases", "--silent"]
        return codes, subprocess.check_output(check), user_data(copy)


def install_by_init(server, member):
    run_ok(member, "init", "--user", "installer")


def install_by_script(server, member):
    sql = run_ok(member, "init", "--print-sql").replace("<password>", f"'{PASSWORD}'")
    run_script(server, sql, user="installer")


@pytest.mark.parametrize(
    "install", [install_by_init, pytest.param(install_by_script, marks=pytest.mark.slice)]
)
def test_accounts_and_copies_work_as_without_us(group, lab, start_cluster, install):
    """A second administrator does the chores, after the installer's account is dropped."""
    server = start_cluster("--log-bin=b", *(sql.format(name) for name in USER_DATABASES for sql in USER_DATA))
    run_script(server, ACCOUNTS + "FLUSH BINARY LOGS")
    without = move_accounts(lab, server), back_up_a_copy(lab, server)
    assert without[0][:2] == (0, 0) and without[1] == (6 * [0], b"", WHOLE)

    member = add_member_on(group, server)
    install(server, member)
    server.query("DROP USER installer@localhost")
    run_script(server, dba_page.sql("Give an operator an account", "security.md"), user="dba")
    run_ok(member, "init", "--user", "dba", "--account-host", "192.0.2.%")
    assert (move_accounts(lab, server), back_up_a_copy(lab, server, "galera_lease")) == without

    # Debezium's grammar lacks SET DEFAULT ROLE ... FOR.
    logged = "\n".join(dba_page.logged_statements(server))
    assert "`guard`" in logged and not re.search(r"(?i)\b(DEFAULT|CREATE) ROLE\b", logged)


@pytest.mark.slice
def test_restored_member_row_does_not_hide_its_sidecar(group, node):
    """The row names a sidecar that has ended since the backup. A watch of it would take 40 s."""
    member = group.add(3, ttl="60s", priority=0)
    member.derived_times = True
    group.init()
    node.query(
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role) "
        "VALUES (%s, %s, 'of the backup', 7, 0, '2020-01-01', 'follower')",
        (group.lease, member.name),
    )
    run_ok(member, "init", "--restored")
    member.start()
    seen = "SELECT 1 FROM galera_lease.member WHERE seen_at > '2020-01-01'"
    wait_for("its heartbeat", lambda: node.query(seen), 15, strict=True)
    assert "start its sidecar" not in member.cli("check", inside=True).stdout
