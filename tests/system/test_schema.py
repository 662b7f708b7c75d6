"""init on an existing schema adds what is missing, replaces what differs, and leaves rows and leaders
alone."""

import concurrent.futures
import re
import subprocess
import time

import pytest

from database.accounts import add_account
from database.claims import claim
from database.sql_session import execute, login
from faults.db_faults import DDL_COUNT, LatencyProbe
from members.sidecars import wait_for

pytestmark = pytest.mark.any_server

# The damage, and how init reports its repair.
DAMAGE = {
    "DROP TABLE galera_lease.event": "added TABLE event",
    "ALTER TABLE galera_lease.member DROP COLUMN digest, DROP COLUMN http_port": "added COLUMN member.digest",
    "DROP INDEX request_unanswered ON galera_lease.request": "added INDEX request_unanswered",
    "DROP VIEW galera_lease.lease_and_epoch": "added VIEW lease_and_epoch",
    "DROP PROCEDURE galera_lease.move_epoch": "added PROCEDURE move_epoch",
    "DROP PROCEDURE galera_lease.hold": "added PROCEDURE hold",
    "DROP USER galera_lease_owner@localhost": "added USER galera_lease_owner@localhost",
    "CREATE OR REPLACE VIEW galera_lease.leader AS SELECT 1 AS lease": "replaced VIEW leader",
    "CREATE OR REPLACE PROCEDURE galera_lease.guard() SELECT 1": "replaced PROCEDURE guard",
}


def init(member, *args):
    """Runs init and returns what it repaired."""
    done = member.cli("init", "--socket", str(member.node.socket), *args)
    assert done.returncode == 0, done.stderr
    return re.findall(r"^schema: (.*)$", done.stdout, re.M)


@pytest.fixture
def initialized_member(group):
    member = group.add(1)
    group.init()
    yield member
    group.init()  # all tests share the schema


def test_init_repairs_damaged_objects(initialized_member, group, lab):
    """init repairs and names each damaged object, with its dependencies. A second run finds nothing to do."""
    root = lab.nodes[0].connect()
    lease = execute(root, f"SELECT * FROM galera_lease.lease WHERE name = '{group.lease}'")
    for damage, repair in DAMAGE.items():
        assert not isinstance(execute(root, damage), int), damage
        repairs = init(initialized_member)
        # Also the owner's grants, or on MySQL the views of a table.
        assert repair in repairs and len(repairs) <= 9, (damage, repairs)
        before = execute(root, DDL_COUNT)
        assert init(initialized_member) == [] and execute(root, DDL_COUNT) == before, damage
    assert execute(root, f"SELECT * FROM galera_lease.lease WHERE name = '{group.lease}'") == lease


@pytest.mark.slice
def test_leader_stays_while_routines_are_replaced(group, lab):
    """As at an upgrade. No other write of the cluster is blocked for long."""
    leader = group.add(1)
    group.init().start()
    group.wait_leader(10)
    lab.nodes[0].query("CREATE DATABASE IF NOT EXISTS app")
    lab.nodes[0].query(
        "CREATE TABLE IF NOT EXISTS app.written (id INT PRIMARY KEY AUTO_INCREMENT) ENGINE=InnoDB"
    )
    writers = [LatencyProbe(node) for node in lab.nodes]
    try:
        for _ in range(3):
            lab.nodes[0].query("DELETE FROM galera_lease.schema_code")
            repairs = init(leader)
            assert "replaced PROCEDURE write_lease" in repairs and len(repairs) > 25, repairs
    finally:
        blocked_s = max(writer.end() for writer in writers)
        lab.nodes[0].query("DROP DATABASE app")
    assert blocked_s < 1, blocked_s
    assert group.leader() is leader and [span[2] for span in group.observer.spans()] == [1]


def test_init_keeps_objects_of_later_revision(initialized_member, lab):
    """This build's init runs after a later build's. It keeps the later view, and creates the missing
    objects."""
    root = lab.nodes[0].connect()
    later = (
        "CREATE OR REPLACE DEFINER = galera_lease_owner@localhost VIEW galera_lease.alarms AS "
        "SELECT 'later' AS lease"
    )
    execute(root, later)
    execute(
        root,
        "UPDATE galera_lease.schema_code SET revision = 999, source = 'later' "
        "WHERE object IN ('VIEW alarms', 'SCHEMA')",
    )
    execute(root, "DROP VIEW galera_lease.requests")
    try:
        assert init(initialized_member) == ["added VIEW requests"]
        assert execute(root, "SELECT lease FROM galera_lease.alarms") == (("later",),)
        assert execute(root, "SELECT revision FROM galera_lease.schema_code WHERE object = 'SCHEMA'") == (
            (999,),
        )
    finally:
        execute(root, "DELETE FROM galera_lease.schema_code WHERE object IN ('VIEW alarms', 'SCHEMA')")


@pytest.mark.slice
def test_init_completes_dump_without_routines(group, lab):
    """By default, mariadb-dump omits routines."""
    member = group.add(1)
    group.init()
    node = lab.nodes[0]
    client = ["--no-defaults", f"--socket={node.socket}", "--user=root"]
    dump = subprocess.run(
        [lab.dump, *client, "--single-transaction", "--databases", "galera_lease"],
        stdout=subprocess.PIPE,
        check=True,
    ).stdout
    node.query_retry("DROP DATABASE galera_lease")
    subprocess.run([lab.client, *client], input=dump, check=True)
    assert {"added PROCEDURE guard", "added PROCEDURE switchover"} <= set(init(member))
    assert init(member) == []
    member.start()
    group.wait_leader(20)


def test_printed_sql_equals_init(initialized_member, lab):
    """The printed SQL is for an administrator to run. Afterwards init has nothing to do."""
    node = lab.nodes[0]
    sql = initialized_member.cli("init", "--print-sql", "--dialect", lab.dialect).stdout.replace(
        "<password>", "'secret'"
    )
    node.query_retry("DROP VIEW galera_lease.leader")
    node.query_retry("DELETE FROM galera_lease.schema_code")
    subprocess.run(
        [lab.client, "--no-defaults", f"--socket={node.socket}", "--user=root"],
        input=sql,
        text=True,
        check=True,
    )
    assert init(initialized_member) == []


def test_init_names_all_missing_privileges(initialized_member, group, lab):
    node = lab.nodes[0]
    node.query("CREATE USER reader@localhost IDENTIFIED BY 'secret'")
    node.query("GRANT SELECT ON *.* TO reader@localhost")
    node.query("DROP VIEW galera_lease.alarms")
    login = ("--user", "reader", "--password-file", str(group.dir / "password"))
    done = initialized_member.cli("init", "--socket", str(node.socket), *login)
    node.query("DROP USER reader@localhost")
    init(initialized_member)
    last = {"mariadb": "TRIGGER, EXECUTE, UPDATE", "mysql": "SHOW VIEW, UPDATE"}[lab.dialect]
    assert "it lacks ALTER, " in done.stderr and f"{last}. Nothing was changed" in done.stderr, done.stderr


def test_init_changes_nothing_without_privileges(initialized_member, group, lab):
    """The administrator has rights only on tables. init checks the rights before it changes anything."""
    root = lab.nodes[0].connect()
    ((_, create_table),) = execute(root, "SHOW CREATE TABLE galera_lease.timer")
    (group.dir / "dba").write_text("secret\n")
    (group.dir / "dba").chmod(0o600)
    for sql in (
        "CREATE OR REPLACE USER dba3@localhost IDENTIFIED BY 'secret'",
        "GRANT SELECT ON mysql.* TO dba3@localhost",
        "GRANT ALL ON galera_lease.* TO dba3@localhost WITH GRANT OPTION",
        "DROP TABLE galera_lease.timer",
        "CREATE OR REPLACE VIEW galera_lease.alarms AS SELECT 1 AS lease",
    ):
        assert not isinstance(execute(root, sql), int), sql
    arguments = (
        "init",
        "--socket",
        str(initialized_member.node.socket),
        "--user",
        "dba3",
        "--password-file",
        str(group.dir / "dba"),
    )
    lacks = {
        "mariadb": "CREATE USER, SET USER",
        "mysql": "CREATE USER, SET_ANY_DEFINER, SELECT ON *.*",
    }[lab.dialect]
    before = execute(root, DDL_COUNT)
    done = initialized_member.cli(*arguments)
    assert done.returncode == 1 and f"it lacks {lacks}. Nothing was changed" in done.stderr, done.stderr
    assert execute(root, DDL_COUNT) == before
    assert execute(root, create_table.replace("`timer`", "galera_lease.timer", 1)) == ()
    done = initialized_member.cli(*arguments)  # the remaining difference does no harm
    assert done.returncode == 0 and f"schema: left as it is: this account lacks {lacks}\n" in done.stdout, (
        done.stdout + done.stderr
    )
    execute(root, "DROP TABLE galera_lease.timer")
    execute(root, "DROP USER dba3@localhost")
    assert {"added TABLE timer", "replaced VIEW alarms"} <= set(init(initialized_member))


DEFINERS_SQL = (
    "SELECT 'procedure', routine_name, definer FROM information_schema.routines "
    "WHERE routine_schema = 'galera_lease' "
    "UNION SELECT 'trigger', trigger_name, definer FROM information_schema.triggers "
    "WHERE trigger_schema = 'galera_lease' "
    "UNION SELECT 'view', table_name, definer FROM information_schema.views "
    "WHERE table_schema = 'galera_lease'"
)


def test_init_replaces_older_bodies_and_keeps_rows(held_lease, lab):
    """init writes the version row last. If it is missing, init processes every object again."""
    owned = execute(held_lease.root, DEFINERS_SQL)
    assert len(owned) > 15 and {row[2] for row in owned} == {"galera_lease_owner@localhost"}
    execute(held_lease.root, "CREATE OR REPLACE PROCEDURE galera_lease.guard() SELECT 'old'")
    execute(held_lease.root, "CREATE OR REPLACE VIEW galera_lease.leader AS SELECT 'old'")
    execute(held_lease.root, "DROP PROCEDURE galera_lease.move_epoch")
    execute(held_lease.root, "DELETE FROM galera_lease.schema_version")
    request = execute(held_lease.root, f"CALL galera_lease.unhold('{held_lease.lease}')")[0][0]
    for _ in range(2):
        held_lease.init()
    assert sorted(execute(held_lease.root, DEFINERS_SQL)) == sorted(owned)
    assert execute(
        held_lease.root,
        f"SELECT epoch, holder, ttl_ms FROM galera_lease.lease WHERE name = '{held_lease.lease}'",
    ) == ((7, "m1", 6000),)
    assert execute(held_lease.root, f"SELECT COUNT(*) FROM galera_lease.request WHERE id = {request}") == (
        (1,),
    )
    assert execute(held_lease.root, "SELECT version FROM galera_lease.schema_version") == ((1,),)
    assert claim(held_lease.root, held_lease.lease, 8, "m1") == ()
    assert execute(
        held_lease.root, f"SELECT epoch FROM galera_lease.epoch WHERE name = '{held_lease.lease}'"
    ) == ((8,),)


@pytest.mark.mariadb_only("several nodes")
def test_init_reaches_all_nodes_under_rsu(group, lab):
    member = group.add(1)
    member.write_config()
    root = lab.nodes[0].connect()
    execute(root, "DROP DATABASE IF EXISTS galera_lease")
    execute(root, "SET GLOBAL wsrep_OSU_method = 'RSU'")
    try:
        group.init()
    finally:
        execute(root, "SET GLOBAL wsrep_OSU_method = 'TOI'")
    lab.wait_complete()
    assert lab.nodes[1].causal("SELECT COUNT(*) FROM galera_lease.lease WHERE name = %s", group.lease) == (
        (1,),
    )


# ---- forget


@pytest.mark.ci
def test_forget_removes_only_dead_member(running_group, lab):
    """forget refuses a live member and the leader. It removes a member whose host is gone from all lists."""
    leader = running_group.leader()
    follower, gone = (m for m in running_group.members if m is not leader)
    for member, reason in ((follower, "is alive"), (leader, "holds the lease")):
        refused = gone.cli("forget", "--member", member.name)
        assert refused.returncode == 1 and f"{member.name} {reason}" in refused.stderr, refused.stderr
    guardian = gone.guardian()
    gone.kill()
    wait_for(
        "the end of its guardian",
        lambda: not any(pid == guardian for pid, _ in running_group.leftovers()),
        10,
    )
    done = follower.cli("forget", "--member", gone.name, "--reason", "scrapped")
    assert done.returncode == 0 and f"{gone.name} is forgotten" in done.stdout, done.stderr
    assert gone.name not in follower.cli("list").stdout
    assert "scrapped" in follower.cli("history").stdout
    again = follower.cli("forget", "--member", gone.name)
    assert again.returncode == 1 and "there is no such member" in again.stderr
    gone.start()
    wait_for("its return", lambda: gone.name in follower.cli("list").stdout, 15)


def test_forget_refuses_member_with_higher_epoch(initialized_member, group, lab):
    """forget refuses a member that remembers a higher epoch than the lease: commits were lost, and the next
    epoch must be higher still."""
    root = lab.nodes[0].connect()
    execute(
        root,
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, "
        f"role) VALUES ('{group.lease}', 'm7', '', 1, 7, UTC_TIMESTAMP(3) - INTERVAL 1 DAY, 'ended')",
    )
    add_account(lab.nodes[0], "operator", "alice")
    alice = login(lab.nodes[0], "alice")
    call = f"CALL galera_lease.forget_member('{group.lease}', 'm7', 'gone')"
    assert execute(alice, call) == 1644
    execute(root, f"UPDATE galera_lease.lease SET epoch = 7, counter = 1 WHERE name = '{group.lease}'")
    assert execute(alice, call) == ((1,),)
    assert execute(root, f"SELECT what, reason FROM galera_lease.history WHERE lease = '{group.lease}'") == (
        ("forgotten", "alice@localhost: gone"),
    )
    execute(root, "DROP USER alice@localhost")


@pytest.mark.ci
def test_forget_refuses_member_after_write_stall(initialized_member, group, lab):
    """When a database node dies, all writes stall for 6.5 s, including heartbeats."""
    root = lab.nodes[0].connect()
    execute(root, f"UPDATE galera_lease.lease SET ttl_ms = 10000 WHERE name = '{group.lease}'")
    execute(
        root,
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, "
        f"role) VALUES ('{group.lease}', 'm8', '', 1, 0, UTC_TIMESTAMP(3), 'follower')",
    )
    with concurrent.futures.ThreadPoolExecutor() as pool:
        forget = pool.submit(initialized_member.cli, "forget", "--member", "m8", timeout=60)
        time.sleep(7)
        execute(root, f"UPDATE galera_lease.member SET heartbeat = 2 WHERE lease = '{group.lease}'")
        assert "m8 is alive" in forget.result().stderr
    execute(root, f"DELETE FROM galera_lease.member WHERE lease = '{group.lease}'")
