"""A lease with years of history. Everyday queries must read only the rows that they show."""

import time

import pytest
from cluster.extra_servers import run_ok
from database.accounts import let_root_serve
from database.long_history import insert_starts
from members.member_http import HTTP_PORT, wait_dashboard
from members.sidecars import wait_for

EVENTS, REQUESTS = 100_000, 20_000
MAX_ROWS_READ = 10_000  # rows; a scan of the whole history reads ten times as many


def fill_history(server, lease):
    """Inserts events half a minute apart, up to now, and requests that were answered without a sidecar."""
    server.query(
        "INSERT INTO event (lease, epoch, member, what, reason, at, origin, number, alarm, "
        "acked_at) SELECT %s, 0, 'm1', 'leading', 'free', UTC_TIMESTAMP(3) - INTERVAL (%s - seq) "
        "* 30 SECOND, 'another instance', seq, seq %% 100 = 0, IF(seq %% 100 = 0, UTC_TIMESTAMP(3), "
        f"NULL) FROM seq_1_to_{EVENTS}",
        (lease, EVENTS),
        database="galera_lease",
    )
    server.query(
        "INSERT INTO request (lease, action, epoch, who, why, asked_at, claimed_at, outcome, "
        "finished_at) SELECT %s, 'ack', 0, 'x', 'x', UTC_TIMESTAMP(3) - INTERVAL (%s - seq) * 60 "
        "SECOND, UTC_TIMESTAMP(3), 'done: x', UTC_TIMESTAMP(3) - INTERVAL (%s - seq) * 60 SECOND "
        f"FROM seq_1_to_{REQUESTS}",
        (lease, REQUESTS, REQUESTS),
        database="galera_lease",
    )
    server.query("ANALYZE TABLE event, request", database="galera_lease")


def rows_read(server):
    """The number of rows that the server has read since its start."""
    return sum(int(value) for _, value in server.query("SHOW GLOBAL STATUS LIKE 'Handler_read%'"))


@pytest.mark.slice
def test_queries_read_few_rows_of_long_history(initialized_cluster, group):
    server, member = initialized_cluster
    let_root_serve(server, group.lease)
    fill_history(server, group.lease)
    member.options["http_listen"] = f"{member.node.address}:{HTTP_PORT}"
    member.start()
    group.wait_leader(10)
    before = rows_read(server)
    time.sleep(2)  # several renewals, each with a query for requests
    server.query("CALL galera_lease.prune_requests(%s, 90)", (group.lease,))
    assert rows_read(server) - before < MAX_ROWS_READ
    for verb, limit in (
        ("list", MAX_ROWS_READ),
        ("history --since 1h", MAX_ROWS_READ + 3 * REQUESTS),
        ("history --since 8760h", MAX_ROWS_READ + 3 * REQUESTS),
    ):
        before = rows_read(server)
        run_ok(member, verb)
        assert rows_read(server) - before < limit, verb

    other = group.add(2, ttl="10s")
    other.derived_times, other.endpoints = True, member.endpoints
    other.start()
    wait_for("a follower", lambda: "Accepting heartbeats." in run_ok(member, "list"), 10)
    server.query(
        "UPDATE galera_lease.event SET acked_at = NULL WHERE origin = 'another instance' AND number = 100"
    )
    cost = {}
    for name, action in (
        ("page", lambda: wait_dashboard(member)["alarms"]),
        ("ack", lambda: "1 alarm(s)" in run_ok(member, "alarm ack", "--reason", "seen")),
        ("switchover", lambda: "leads now" in run_ok(member, "switchover", "--to", other.name)),
    ):
        before = rows_read(server)
        assert action(), name
        cost[name] = rows_read(server) - before
    assert max(cost.values()) < EVENTS / 2, cost

    # More former members than a sidecar ranks.
    server.query(
        "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, role, seen_at) "
        "SELECT %s, CONCAT('gone-', seq), 'x', 1, 0, 'ended', UTC_TIMESTAMP(3) FROM seq_1_to_300",
        (group.lease,),
        database="galera_lease",
    )
    assert run_ok(member, "list").count("gone-") == 300


@pytest.mark.ci
def test_handovers_read_few_rows_of_long_history(initialized_cluster, group):
    server, member = initialized_cluster
    changes = 600
    server.query(
        "INSERT INTO event (lease, epoch, member, what, reason, at) SELECT %s, seq, CONCAT('m', seq %% 2), "
        f"what, reason, UTC_TIMESTAMP(3) FROM seq_1_to_{changes} "
        "JOIN (SELECT 'leading' AS what, 'free' AS reason UNION SELECT 'demoting', 'switchover') steps",
        (group.lease,),
        database="galera_lease",
    )
    before = rows_read(server)
    assert run_ok(member, "history --handovers").count("why: switchover") == 20
    assert rows_read(server) - before < MAX_ROWS_READ
    assert len(server.query("SELECT * FROM galera_lease.handovers")) == changes
    assert rows_read(server) - before < 200 * changes


@pytest.mark.ci
def test_handovers_pass_restarts_without_a_join(initialized_cluster, group):
    """Each restart costs its own row, and one lookup in memory."""
    server, member = initialized_cluster
    restarts = 10_000
    insert_starts(server, group.lease, 25, restarts)
    before = rows_read(server)
    assert run_ok(member, "history --handovers").count("why: switchover") == 20
    assert rows_read(server) - before < 3 * restarts


@pytest.mark.slice
def test_old_history_is_pruned_in_batches(initialized_cluster, group):
    """Old history is deleted in several small batches."""
    server, member = initialized_cluster
    server.query(
        "INSERT INTO event (lease, epoch, member, what, at) "
        "SELECT %s, 0, 'm1', 'leading', UTC_TIMESTAMP(3) - INTERVAL 1 YEAR FROM seq_1_to_350",
        (group.lease,),
        database="galera_lease",
    )
    member.start()
    group.wait_leader(10)
    counts = []

    def pruned():
        counts.append(
            server.query(
                "SELECT COUNT(*) FROM galera_lease.event WHERE at < UTC_TIMESTAMP() - INTERVAL 100 DAY"
            )[0][0]
        )
        return counts[-1] == 0

    wait_for("the end of old events", pruned, 15)
    assert set(counts) <= {350, 250, 150, 50, 0}, counts
