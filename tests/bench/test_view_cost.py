"""The time to read the views."""

import statistics
import time

import pytest
from builds import Figure, compare
from database.long_history import insert_starts
from database.sql_session import Session
from observers.bench_table import RUNS, SHORT, Tolerance, row, row_with_limit

pytestmark = pytest.mark.alone

VIEWS = {
    view: Figure(f"view {view}: a read", "times a read of the lease row", Tolerance(1.25))
    for view in ("leader", "controllers", "outages")
}


def ratio(session, sql, base_sql, repeats):
    """The two queries take turns."""

    def seconds(query):
        start = time.perf_counter()
        assert isinstance(session(query), tuple)
        return time.perf_counter() - start

    return statistics.median(seconds(sql) / seconds(base_sql) for _ in range(repeats))


@pytest.mark.parametrize("changes", [1, 25])
def test_handovers_with_many_restarts(group, changes):
    """The restarts follow the last change of leader, so the view must pass all of them."""
    node = group.add(1).node
    group.init()
    session, queries = Session(node), []
    for restarts in 10_000, 100:
        lease = f"restarts-{changes}-{restarts}"
        node.query("INSERT INTO galera_lease.lease (name, ttl_ms) VALUES (%s, 10000)", (lease,))
        insert_starts(node, lease, changes, restarts)
        queries.append(
            f"SELECT * FROM galera_lease.handovers WHERE lease = '{lease}' ORDER BY epoch DESC LIMIT 20"
        )
        assert len(session(queries[-1])) == min(changes, 20)
    what = f"view handovers: the newest rows of {changes}, with 10,000 restarts"
    ratios = [ratio(session, *queries, 21) for _ in range(RUNS)]
    if SHORT:  # beside other benches
        row(what, ratios, "times with 100")
    else:
        row_with_limit(what, ratios, "times with 100", 10)


def test_views_against_release(lab, tmp_path):
    def measure(group):
        group.start().wait_followers()
        session = Session(lab.nodes[0])
        for view, figure in VIEWS.items():
            sql = f"SELECT * FROM galera_lease.{view}"
            yield figure, ratio(session, sql, "SELECT * FROM galera_lease.lease", 5 if SHORT else 200)

    compare(lab, tmp_path, measure)
