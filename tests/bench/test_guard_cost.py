"""What a guard costs a transaction, in time and in replicated bytes, against the last release."""

import statistics
import time

import pymysql
import pytest
from builds import Figure, compare
from database.accounts import access_sql
from database.claims import claim
from database.sql_session import Session
from observers.bench_table import QUICK_RUNS, Tolerance

BATCH = 30
ADDED = (
    Figure("a transaction with guard(): added time", "ms", Tolerance(1.25, 0.1), 0.5),
    Figure("a transaction with guard(): added replication", "bytes", Tolerance(1.05), 700),
)
PLAIN = Figure("a transaction without a guard", "ms")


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
    node = group.lab.nodes[0]
    session = Session(node)
    session(access_sql("root", group.lease))  # the release has no such table
    assert claim(session, group.lease, 1, "m1") == ()
    for sql in (
        "CREATE OR REPLACE DATABASE app",
        "CREATE TABLE app.plain (id BIGINT AUTO_INCREMENT PRIMARY KEY, v INT)",
        "CREATE USER IF NOT EXISTS bench@localhost",
        "GRANT ALL ON app.* TO bench@localhost",
        "GRANT EXECUTE ON PROCEDURE galera_lease.guard TO bench@localhost",
    ):
        node.query(sql)
    return pymysql.connect(unix_socket=str(node.socket), user="bench", autocommit=True)


def measure_transactions(connection, lease):
    def run(*guard):
        insert = "INSERT INTO app.plain (v) VALUES (1)"
        return run_timed(connection, ["START TRANSACTION", *guard, insert, "COMMIT"], BATCH)

    for repetition in range(QUICK_RUNS + 1):
        plain, guarded = run(), run(f"CALL galera_lease.guard('{lease}', 1)")
        if repetition > 0:  # the first one warms up
            yield from zip(ADDED, (value - base for value, base in zip(guarded, plain)))
        yield PLAIN, plain[0]


@pytest.mark.alone
def test_guard_cost_against_release(lab, tmp_path):
    def measure(group):
        with connect_as_leader(group) as connection:
            yield from measure_transactions(connection, group.lease)

    compare(lab, tmp_path, measure)
