"""What a guard costs a transaction, in time and in replicated bytes, against the last release."""

import statistics
import time

import pymysql
import pytest
from builds import Figure, compare
from database.lease_forms import claim
from observers.bench_table import QUICK_RUNS, RUNS, Tolerance

BATCH = 30
BULK = 5000
TIME, BYTES = Tolerance(1.25, 0.1), Tolerance(1.05)
WITH_DYNAMIC_SQL = Tolerance(2.5)  # 0.6.0 has none (R30.6)

SMALL = {
    "guard()": (
        Figure("a transaction with guard(): added time", "ms", WITH_DYNAMIC_SQL, 0.5),
        Figure("a transaction with guard(): added replication", "bytes", BYTES, 700),
    ),
    "protected": (
        Figure("a transaction on a protected table: added time", "ms", TIME, 0.5),
        Figure("a transaction on a protected table: added replication", "bytes", BYTES, 800),
    ),
}
PLAIN = Figure("a transaction without a guard", "ms")
BULK_TITLE = f"{BULK} rows in one statement"
BULK_MS = {table: Figure(f"{BULK_TITLE}, {table}", "ms") for table in ("plain", "empty_call", "protected")}
BULK_ADDED = Figure(f"{BULK_TITLE}, protected: added to a row", "us", Tolerance(1.25))
BULK_SLOWER = Figure(f"{BULK_TITLE}, protected / plain: time", "times")
BULK_BYTES = Figure(f"{BULK_TITLE}, protected / plain: bytes", "times", BYTES, 1.2)


def run_timed(connection, statements, runs):
    """The median milliseconds of a run of the statements, and the bytes replicated in one."""

    def replicated():
        with connection.cursor() as cursor:
            cursor.execute("SHOW STATUS LIKE 'wsrep_replicated_bytes'")
            return int(cursor.fetchone()[1])

    times, before = [], replicated()
    for _ in range(runs):
        start_time = time.perf_counter()
        for sql in statements:
            with connection.cursor() as cursor:
                cursor.execute(sql)
        times.append((time.perf_counter() - start_time) * 1000)
    return statistics.median(times), (replicated() - before) / runs


def connect_as_leader(group):
    """The table empty_call has a trigger that calls an empty procedure: any guard must cost that much."""
    node = group.lab.nodes[0]
    assert claim(node.connect(), group.lease, 1, "m1") == ()
    for sql in (
        "CREATE OR REPLACE DATABASE app",
        "CREATE TABLE app.plain (id BIGINT AUTO_INCREMENT PRIMARY KEY, v INT)",
        "CREATE TABLE app.protected LIKE app.plain",
        "CREATE TABLE app.empty_call LIKE app.plain",
        "CREATE PROCEDURE app.nothing(lease VARBINARY(63)) BEGIN END",
        "CREATE TRIGGER app.nothing BEFORE INSERT ON app.empty_call FOR EACH ROW CALL app.nothing('x')",
        "CREATE USER IF NOT EXISTS bench@localhost",
        "GRANT ALL ON app.* TO bench@localhost",
        "GRANT EXECUTE ON PROCEDURE galera_lease.guard TO bench@localhost",
        f"CALL galera_lease.allow_writer('bench', '{group.lease}', 'm1')",
        f"CALL galera_lease.protect_table('app', 'protected', '{group.lease}')",
    ):
        node.query(sql)
    return pymysql.connect(unix_socket=str(node.socket), user="bench", autocommit=True)


def measure_small_transactions(connection, lease):
    insert = "INSERT INTO app.{} (v) VALUES (1)".format
    bodies = {
        "plain": [insert("plain")],
        "guard()": [f"CALL galera_lease.guard('{lease}', 1)", insert("plain")],
        "protected": [insert("protected")],
    }
    for repetition in range(QUICK_RUNS + 1):
        found = {
            name: run_timed(connection, ["START TRANSACTION", *body, "COMMIT"], BATCH)
            for name, body in bodies.items()
        }
        for name, figures in SMALL.items() if repetition > 0 else ():  # the first one warms up
            yield from zip(figures, (value - plain for value, plain in zip(found[name], found["plain"])))
        yield PLAIN, found["plain"][0]


def measure_bulk_inserts(connection, lab):
    for _ in range(RUNS):
        took_ms, size = {}, {}
        for table in BULK_MS:
            for node in lab.nodes:
                node.causal("SELECT 1 FROM app.plain LIMIT 1")  # the appliers share our CPUs
            insert = f"INSERT INTO app.{table} (v) SELECT seq FROM app.seq_1_to_{BULK}"
            took_ms[table], size[table] = run_timed(connection, [insert], 1)
            yield BULK_MS[table], took_ms[table]
        yield BULK_ADDED, (took_ms["protected"] - took_ms["plain"]) * 1000 / BULK
        yield BULK_SLOWER, took_ms["protected"] / took_ms["plain"]
        yield BULK_BYTES, size["protected"] / size["plain"]


@pytest.mark.alone
def test_guard_cost_against_release(lab, tmp_path):
    def measure(group):
        with connect_as_leader(group) as connection:
            yield from measure_small_transactions(connection, group.lease)
            yield from measure_bulk_inserts(connection, lab)

    compare(lab, tmp_path, measure)
