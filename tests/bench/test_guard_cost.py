"""What a guard costs a transaction, in time and in replicated bytes. Printed, not asserted."""

import statistics
import time

import pymysql
import pytest
from table import RUNS as ROUNDS, row

BATCH = 30
BULK = 5000


def measure(connection, statements, runs):
    """The milliseconds of each run of the statements, and the bytes replicated in one."""
    times = []

    def replicated():
        with connection.cursor() as cursor:
            cursor.execute("SHOW STATUS LIKE 'wsrep_replicated_bytes'")
            return int(cursor.fetchone()[1])

    before = replicated()
    for i in range(runs):
        start_time = time.perf_counter()
        for sql in statements:
            with connection.cursor() as cursor:
                cursor.execute(sql)
        times.append((time.perf_counter() - start_time) * 1000)
    return times, (replicated() - before) / runs


def report_bulk_insert(lab, connection):
    """One large statement. A trigger that calls an empty procedure shows what any guard must cost."""
    for sql in (
        "TABLE app.empty_call LIKE app.plain",
        "PROCEDURE app.nothing(lease VARBINARY(63)) BEGIN END",
        "TRIGGER app.nothing BEFORE INSERT ON app.empty_call FOR EACH ROW CALL app.nothing('x')",
    ):
        lab.nodes[0].query(f"CREATE OR REPLACE {sql}")
    times, sizes = {"plain": [], "empty_call": [], "protected": []}, {}
    for _ in range(ROUNDS):
        for table in times:
            for node in lab.nodes:
                node.causal("SELECT 1 FROM app.plain LIMIT 1")  # the appliers share our CPUs
            insert = f"INSERT INTO app.{table} (v) SELECT seq FROM app.seq_1_to_{BULK}"
            took, sizes[table] = measure(connection, [insert], 1)
            times[table] += took
    title = f"{BULK} rows in one statement"
    for table in times:
        row(f"{title}, {table}", times[table], "ms", "")
        row(f"{title}, {table}: replicated", [sizes[table] / BULK], "bytes a row", "")
    slower = statistics.median(times["protected"]) / statistics.median(times["plain"])
    row(f"{title}, protected / plain: time", [slower], "times", "<= 5 times")
    row(f"{title}, protected / plain: bytes", [sizes["protected"] / sizes["plain"]], "times", "<= 1.2 times")


@pytest.mark.alone
def test_guard_overhead(group, lab):
    group.add(1)
    group.init()
    node = lab.nodes[0]
    for sql in (
        "CREATE DATABASE IF NOT EXISTS app",
        "CREATE OR REPLACE TABLE app.plain (id BIGINT AUTO_INCREMENT PRIMARY KEY, v INT)",
        "CREATE OR REPLACE TABLE app.protected LIKE app.plain",
        "CREATE USER IF NOT EXISTS bench@localhost",
        "GRANT ALL ON app.* TO bench@localhost",
        "GRANT EXECUTE ON PROCEDURE galera_lease.guard TO bench@localhost",
        "UPDATE galera_lease.lease SET epoch = 1, counter = 1, nonce = '1', holder = 'm1', state = "
        f"'held' WHERE name = '{group.lease}'",
        f"CALL galera_lease.allow_writer('bench', '{group.lease}', 'm1')",
        f"CALL galera_lease.protect_table('app', 'protected', '{group.lease}')",
    ):
        node.query(sql)
    connection = pymysql.connect(unix_socket=str(node.socket), user="bench", autocommit=True)
    guard = f"CALL galera_lease.guard('{group.lease}', 1)"
    variants = {
        "no guard": ["START TRANSACTION", "INSERT INTO app.plain (v) VALUES (1)", "COMMIT"],
        "guard()": ["START TRANSACTION", guard, "INSERT INTO app.plain (v) VALUES (1)", "COMMIT"],
        "protected table": ["START TRANSACTION", "INSERT INTO app.protected (v) VALUES (1)", "COMMIT"],
    }
    times, sizes = {name: [] for name in variants}, {name: [] for name in variants}
    for repetition in range(ROUNDS + 1):  # alternate, as the machine's speed varies; round 0 warms up
        for name, statements in variants.items():
            took, size = measure(connection, statements, BATCH)
            if repetition > 0:
                times[name] += took
                sizes[name].append(size)
    plain, plain_size = statistics.median(times["no guard"]), statistics.median(sizes["no guard"])
    for name in variants:
        row(f"a transaction, {name}", times[name], "ms", "")
        if name != "no guard":
            row(
                f"a transaction, {name}: added time",
                [statistics.median(times[name]) - plain],
                "ms",
                "<= 0.5 ms",
            )
            row(
                f"a transaction, {name}: added replication",
                [statistics.median(sizes[name]) - plain_size],
                "bytes",
                "<= 700 bytes",
            )
    report_bulk_insert(lab, connection)
    node.query("CALL galera_lease.unprotect_table('app', 'protected')")
