"""R29: a DBA's backups and restores give the same results with galera-lease as without it.
test_replicas.py does the same for replicas."""

import contextlib
import itertools
import re

import pytest

from cluster.extra_servers import run_ok
from database import dba_page
from database.backups import (
    BACKUP_ACCOUNT,
    Automysqlbackup,
    MariadbBackup,
    MariadbDump,
    Mydumper,
    bootstrap,
    load_sql,
    new_server,
    run,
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


# ---------------------------------------------------------------- accounts and roles

ACCOUNTS = """
CREATE OR REPLACE USER installer@localhost, dba@localhost, app@localhost, web@localhost;
GRANT ALL ON *.* TO installer@localhost, dba@localhost WITH GRANT OPTION;
CREATE OR REPLACE USER clerk@localhost;
GRANT CREATE USER ON *.* TO clerk@localhost;
GRANT UPDATE ON mysql.* TO clerk@localhost;
GRANT ALL ON galera_lease.* TO clerk@localhost;
CREATE OR REPLACE ROLE shop_reader;
GRANT SELECT ON shop.* TO shop_reader;
GRANT shop_reader TO web@localhost;
SET DEFAULT ROLE shop_reader FOR web@localhost;
"""


def init_as(member, user):
    return member.cli("init", "--user", user, "--account-host", "192.0.2.%")


@pytest.fixture
def installed(group, node):
    """A member. Our roles belong to the account installer, and clerk may not read the grant tables."""
    # Accounts of earlier tests have lost their default role with the schema, so their dump would not load.
    for account in node.query("SELECT User, Host FROM mysql.user WHERE LOCATE('galera_lease', default_role)"):
        node.query("DROP USER %s@%s", account)
    run_script(node, ACCOUNTS)
    member = group.add(3, user="of_roles")
    member.write_config()
    run_ok(member, "init", "--user", "installer")
    yield member
    group.end()
    drop_schema(node)
    node.query("DROP ROLE shop_reader")
    users = "installer", "dba", "clerk", "app", "web", "alice", "of_roles"
    for account in node.query("SELECT User, Host FROM mysql.global_priv WHERE User IN %s", (users,)):
        node.query("DROP USER %s@%s", account)


def granted_roles(lab):
    first, *others = (set(node.causal("SELECT * FROM mysql.roles_mapping")) for node in lab.nodes)
    assert others == [first, first], "the nodes differ"
    return {(user, role) for _, user, role, _ in first}


def role_grants_of_the_manual():
    text = "".join(path.read_text() for path in sorted(dba_page.PAGE.parent.rglob("*.md")))
    blocks = [sql for sql in re.findall(r"(?s)```sql\n(.*?)```", text) if "GRANT galera_lease_" in sql]
    assert "".join(blocks).count("GRANT galera_lease_") == text.count("GRANT galera_lease_")
    return [sql.replace("CREATE USER", "CREATE OR REPLACE USER") for sql in blocks]


def test_second_administrator_changes_all_nodes_or_none(lab, node, installed):
    printed = run_ok(installed, "init", "--print-sql").replace("<password>", "'secret'")
    scripts, before = [*role_grants_of_the_manual(), printed], granted_roles(lab)
    for user in "dba", "clerk":
        done = init_as(installed, user)
        assert granted_roles(lab) == before and "A second administrator" in done.stderr
    for sql in scripts:
        assert "ERROR 1644" in run_script(node, sql, user="dba", check=False).stderr
        assert granted_roles(lab) == before
    run_script(node, dba_page.sql("A second administrator"), user="installer")
    for sql in scripts:
        run_script(node, sql, user="dba")
    assert init_as(installed, "dba").returncode == 0
    assert granted_roles(lab) >= {("app", "galera_lease_controller"), ("alice", "galera_lease_operator")}


def shell(server, directory, command):
    command = re.sub(r"mariadb(-dump)?", rf"\g<0> --no-defaults --socket={server.socket}", command)
    return run("sh", "-c", command, cwd=directory)


def grants(server):
    names = "web@localhost", "shop_reader", "dba@localhost", "backup@localhost"
    return [set(server.query(f"SHOW GRANTS FOR {name}")) for name in names]


@pytest.mark.slice
def test_dump_of_accounts_loads_by_the_page(group, lab, node, installed):
    run_script(node, dba_page.sql("A second administrator"), user="installer")
    dump, filtered_load = dba_page.commands("Dumps of accounts")[:2]
    old_job = dump.replace(" --routines", "").replace(" galera_lease", "")
    for job, load, works in (
        (dump, "mariadb <all.sql", True),
        (old_job, "mariadb <all.sql", False),
        (old_job, filtered_load, True),
    ):
        assert shell(node, group.dir, job) == 0
        with new_server(lab) as server:
            bootstrap(server)
            assert (shell(server, group.dir, load) == 0) == works
            if works:
                assert grants(server) == grants(node)
                assert Session(server, "web")("SELECT COUNT(*) FROM shop.orders") == ((2,),)
                run_ok(installed, "init", "--socket", str(server.socket), "--restored", "--accept-cluster")


@pytest.mark.slice
def test_roles_get_a_new_administrator(group, lab, node, installed):
    def dump_loads():
        assert shell(node, group.dir, dba_page.commands("Dumps of accounts")[0]) == 0
        with new_server(lab) as server:
            bootstrap(server)
            return load_sql(server, (group.dir / "all.sql").read_bytes()) == 0

    node.query("DROP USER installer@localhost")
    assert "If the installer is gone" in init_as(installed, "dba").stderr and not dump_loads()
    start_leader(installed)
    for one in lab.nodes:
        run_script(one, dba_page.sql("If the installer is gone"), user="dba")
    assert init_as(installed, "dba").returncode == 0 and ("dba", "galera_lease_reader") in granted_roles(lab)
    assert installed.role() == "leader" and len(group.observer.spans()) == 1
    assert dump_loads()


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
