"""R15: the same controller runs through a write stall. See test_stall_faults.py and test_stall_start.py."""

import contextlib
import time

import pymysql
import pytest

from cluster.topology import arbitrator, proxy
from database.lease_row import is_marked, pulse, wait_marked, wait_renewals
from faults import write_stall
from members.member_steps import reload
from members.sidecars import Group, wait_for
from members.stall_steps import TTL, assert_recovers, assert_undisturbed, start_members
from observers.observer import Observer, spans, wait_stopped
from observers.webhook_sink import WebhookSink

STALL_S = 2.5 * TTL


def assert_stops_in_a_stall(group):
    with write_stall.Ddl(group.lab, TTL + 2):
        wait_stopped(group, TTL)
    assert_recovers(group)


def test_controller_survives_short_stall(running_group, lab):
    wait_marked(running_group)
    pulse_before = pulse(running_group)
    with write_stall.Ddl(lab, TTL + 2):
        pass
    assert_undisturbed(running_group)
    assert pulse(running_group) > pulse_before


@pytest.mark.ci
@pytest.mark.parametrize(
    "kind, index",
    [
        ("lagging-ddl", 2),
        pytest.param("alter", 2, marks=[pytest.mark.slice, pytest.mark.alone]),
        *(
            pytest.param(*case, marks=pytest.mark.slice)
            for case in (
                ("ddl", 1),
                ("lagging-ddl", 1),
                ("flow-control", 1),
                ("flow-control", 2),
                ("huge-transaction", 1),
                ("huge-transaction", 2),
            )
        ),
    ],
)
def test_controller_survives_long_stall(group, lab, kind, index):
    """The stall comes from the leader's node (1), or from a follower's."""
    start_members(group)
    wait_marked(group)
    with write_stall.KINDS[kind](lab, STALL_S, lab.nodes[index - 1]):
        pass
    assert_undisturbed(group)


@pytest.mark.slice
def test_controller_survives_repeated_stalls(group, lab):
    start_members(group)
    wait_marked(group)
    for stall in [write_stall.Ddl(lab, seconds) for seconds in (TTL, 2, 3, TTL)]:
        stall.start().finish()
    assert_undisturbed(group)


@pytest.mark.slice
def test_pulses_skip_node_that_left(group, lab):
    start_members(group)
    lab.nodes[2].stop()
    wait_renewals(group, 15)  # the leader takes a node list once a ttl
    with write_stall.Ddl(lab, STALL_S):
        pass
    assert_undisturbed(group)


@pytest.mark.slice
def test_health_failures_count_only_after_stall(group, lab, request):
    server, answer = WebhookSink(group.dir, lab.nodes[0]), group.dir / "health"
    request.addfinalizer(server.end)
    answer.write_text("200")
    group.add(1, health_url=server.url(f"/file{answer}"), health_timeout="300ms", check_interval="1500ms")
    group.add(2)
    leader = start_members(group)
    wait_marked(group)
    wait_for("a good answer", lambda: leader.status()["health_url"]["state"] == "healthy", 10)
    with write_stall.Ddl(lab, STALL_S):
        answer.write_text("503")
    assert group.observer.watched and len(spans(group)) == 1
    assert leader.status()["health_url"]["state"] == "unhealthy"
    assert_recovers(group)
    assert "reason=unhealthy" in leader.log_text()


@pytest.mark.slice
def test_controller_stops_at_stall_timeout(group, lab):
    start_members(group, stall_timeout="10s")
    wait_marked(group)
    with write_stall.Ddl(lab, 10 + TTL + 2):
        time.sleep(8)
        assert group.observer.watched
        wait_stopped(group, 2 + TTL)
    assert_recovers(group)


@pytest.mark.slice
def test_stall_timeout_zero_disables_pulses(group):
    start_members(group, stall_timeout="0s")
    pulse_before = pulse(group)
    assert_stays_unmarked(group)
    assert_stops_in_a_stall(group)
    group.end()
    assert pulse(group) == pulse_before


@pytest.mark.slice
def test_stall_timeout_is_reloaded(group, lab):
    leader = start_members(group)
    wait_marked(group)
    reload(leader, stall_timeout="0s")
    wait_for("an unmarked row", lambda: not is_marked(group), 5)
    reload(leader, stall_timeout="6s")
    wait_marked(group)
    with write_stall.Ddl(lab, 4 * TTL) as stall:
        reload(leader, stall_timeout="1h")
        time.sleep(stall.left_s() - 1.75 * TTL)
        assert group.observer.watched
        reload(leader, stall_timeout="6s")
        wait_stopped(group, TTL)
    assert_recovers(group)


@contextlib.contextmanager
def no_free_connection(node):
    """The limit stays exceeded, also when a sidecar closes a connection."""
    with contextlib.ExitStack() as stack:
        admin, *_ = [stack.enter_context(node.connect()) for _ in range(12)]
        limit = node.query("SELECT @@max_connections")[0][0]
        stack.callback(admin.query, f"SET GLOBAL max_connections = {limit}")
        admin.query("SET GLOBAL max_connections = 10")
        with pytest.raises(pymysql.OperationalError, match="1040"):
            node.connect()
        yield


@pytest.mark.slice
def test_pulses_work_at_max_connections(group, lab):
    """Applications whose commits hang open more and more connections."""
    start_members(group)
    wait_marked(group)
    with contextlib.ExitStack() as stack, write_stall.Ddl(lab, STALL_S):
        for node in lab.nodes:
            stack.enter_context(no_free_connection(node))
    assert_undisturbed(group)


@pytest.fixture
def second_group(group, lab):
    (group.dir / "second").mkdir()
    second = Group(lab, group.dir / "second", "2" + group.lease)
    second.observer = Observer(second)
    yield second
    second.end()
    second.observer.stop()
    assert second.observer.violations() == []


@pytest.mark.slice
def test_pulses_do_not_delay_another_lease(group, second_group, lab):
    """Row locks stall only the first lease. The second one fails over meanwhile."""
    start_members(group)
    leader = start_members(second_group)
    wait_marked(group)
    wait_marked(second_group)
    with write_stall.Ddl(lab, TTL + 2):
        pass
    assert_undisturbed(second_group)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            write_stall.catch_up(lab)  # a renewal that arrives later would break the lock
            connection = stack.enter_context(node.connect())
            connection.begin()
            connection.query(f"SELECT 1 FROM galera_lease.lease WHERE name = '{group.lease}' FOR UPDATE")
        leader.kill()
        wait_for("the failover", lambda: len(spans(second_group)) == 2, 1.5 * TTL, strict=True)
        before = pulse(group)
        wait_for("a pulse of the first lease", lambda: pulse(group) > before, 5)
    assert_undisturbed(group)


def assert_stays_unmarked(group):
    for _ in range(15):  # more than a ttl, so it includes a new node list
        assert not is_marked(group)
        wait_renewals(group, 1)


@pytest.mark.slice
def test_arbitrator_leaves_the_row_unmarked(group, lab):
    """No endpoint answers for garbd, so it could be a data node with a challenger."""
    start_members(group)
    wait_marked(group)
    node = lab.nodes[2]
    with arbitrator(node, group.dir):
        wait_for("the arbitrator", lambda: node.cluster_size() == 4, 20)
        wait_for("an unmarked row", lambda: not is_marked(group), 2 * TTL)
        assert_stays_unmarked(group)
        assert_stops_in_a_stall(group)
    wait_marked(group)


@pytest.mark.slice
def test_proxy_leaves_the_row_unmarked(group, lab):
    """There are as many endpoints as nodes, but two of them lead to one node."""
    first, second, _ = lab.nodes
    group.add(1).endpoints = [f"unix:{first.socket}", "127.0.0.1:3307", "127.0.0.1:3308"]
    group.add(3)
    with proxy(first, group.dir, [3307, 3308], [second]):
        start_members(group)
        assert_stays_unmarked(group)
        proxied = second.query(
            "SELECT 1 FROM information_schema.processlist WHERE host LIKE %s", (f"{first.address}:%",)
        )
        assert len(proxied) >= 2
        assert_stops_in_a_stall(group)
