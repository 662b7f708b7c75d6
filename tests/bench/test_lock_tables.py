"""How often LOCK TABLES harms the cluster: in a dump, and in the load of one. The control is a plain
application that writes as often as three sidecars with changing files, one table at a time."""

import contextlib
import itertools
import os
import random
import subprocess
import time

import pytest
from database.installed_schema import drop_schema
from database.sql_session import LOCK_WAIT, Session
from members.sidecars import wait_for
from members.synced import add_member, start_synced, write
from observers.bench_table import RUNS, SHORT, row
from programs.background import repeated

DUMPS, LOCKS, LOADS = (1, 10, 1) if SHORT else (4 * RUNS, 120 * RUNS, 2 * RUNS)
FILE_BYTES = 20_000
CONTROL_WRITES = (  # node, seconds between writes, table, bytes
    (0, 0.5, "lease", 16),
    *((node, 2, "member", 16) for node in range(3)),
    (0, 1, "file_chunk", FILE_BYTES),
)


def every(period_s, work, *args):
    return repeated(lambda: period_s * random.uniform(0.9, 1.1), lambda: work(*args))


def start_control(lab, stack):
    """Its tables have our names, so a dump takes as many locks."""
    first = lab.nodes[0]
    first.query("CREATE OR REPLACE DATABASE control")
    for table, _ in first.query("SHOW FULL TABLES FROM galera_lease WHERE table_type = 'BASE TABLE'"):
        first.query(f"CREATE TABLE control.{table} (id INT PRIMARY KEY, v BLOB)")
    for node, period_s, table, size in CONTROL_WRITES:
        sql = f"REPLACE INTO control.{table} VALUES ({node}, RPAD(RAND(), {size}, 'x'))"
        stack.enter_context(every(period_s, Session(lab.nodes[node]), sql))
    time.sleep(2)


@pytest.fixture(params=["galera_lease", "control"])
def database(request, group, lab):
    drop_schema(lab.nodes[0])
    members = [add_member(group, index, ttl="10s") for index in (1, 2, 3)]
    for member in members:
        member.derived_times = True
    group.sabotaged = True  # a load sets the epoch back

    def change_file():
        write(group.leader() or members[0], "etc/data", os.urandom(FILE_BYTES))

    with contextlib.ExitStack() as stack:
        if request.param == "control":
            group.init()
            start_control(lab, stack)
        else:
            change_file()
            start_synced(*members, busy=True)
            stack.enter_context(every(0.5, change_file))
        yield request.param
    group.end()
    drop_schema(lab.nodes[0])


def run(program, node, *args, limit_s, **options):
    """None: it hung."""
    with contextlib.suppress(subprocess.TimeoutExpired):
        command = program, "--no-defaults", "--user=root", f"--socket={node.socket}", *args
        return subprocess.run(command, capture_output=True, timeout=limit_s, **options)


def commits(lab):
    return lab.nodes[0].counter("wsrep_last_committed")


def test_dump_with_default_locks(lab, database):
    """Only the dump's LOCK TABLES can deadlock. Alone, it gives many more samples."""
    first_commit, began = commits(lab), time.monotonic()
    dumps = (run("mariadb-dump", lab.nodes[i % 3], database, limit_s=8) for i in range(DUMPS))
    failed = sum(not done or done.returncode != 0 for done in dumps)
    row("dumps with default locks that hung or failed", [failed], f"of {DUMPS}", product=database)
    sessions = [Session(node) for node in lab.nodes]
    tables = [f"{database}.{table} READ LOCAL" for (table,) in sessions[0](f"SHOW TABLES FROM {database}")]
    results = []
    for session in itertools.islice(itertools.cycle(sessions), LOCKS):
        results.append(session(f"LOCK TABLES {', '.join(tables)} WAIT 3", "UNLOCK TABLES"))
        time.sleep(0.005)
    rate = f"{(commits(lab) - first_commit) / (time.monotonic() - began):.1f} commits a second"
    row("their LOCK TABLES alone: hung", [results.count(LOCK_WAIT)], f"of {LOCKS}", rate, database)
    assert set(results) <= {(), LOCK_WAIT} and all(node.synced() for node in lab.nodes)


@pytest.mark.parametrize("locks", ["--add-locks", "--skip-add-locks"])
def test_load(lab, database, locks):
    """It ends at the first hang. A write can also make a load fail with a duplicate key."""
    node = lab.nodes[1]
    dump = run("mariadb-dump", node, "--single-transaction", locks, database, limit_s=30, check=True).stdout
    for count in range(1, LOADS + 1):
        done = run("mariadb", node, "--force", database, input=dump, limit_s=20)
        if not done or not all(n.synced() for n in lab.nodes):
            break
        time.sleep(3)  # the writers recover
    evidence = lab.replace_if_hung()
    print(evidence)
    row(f"loads with {locks} that broke the cluster", [int(bool(evidence))], f"of {count}", product=database)


def test_load_hangs_at_one_plain_write(lab):
    """The control, with the bad order forced. A dump has these two statements before each table's rows."""
    load, node = Session(lab.nodes[0]), lab.nodes[0]
    assert load("CREATE OR REPLACE DATABASE control", "CREATE TABLE control.t (id INT PRIMARY KEY)") == ()
    assert load("LOCK TABLES control.t WRITE") == ()
    assert Session(lab.nodes[1])("SET wsrep_sync_wait = 15", "INSERT INTO control.t VALUES (1)") == ()
    wait_for("the applier", lambda: "Waiting " in node.evidence(), 10)
    load.in_background("ALTER TABLE control.t DISABLE KEYS", "UNLOCK TABLES")
    assert "DISABLE KEYS" in lab.replace_if_hung()
    row("loads that hung when a write met their lock", [1], "of 1", product="control")
