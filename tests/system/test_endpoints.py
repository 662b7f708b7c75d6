"""Faulty endpoints, while leading and while following. The group fixture checks overlap and epochs."""

import contextlib
import re
import time

import pymysql
import pytest

from database.lease_row import wait_marked
from faults.db_faults import global_variable, kill_sessions
from members.member_steps import assert_exits_within
from members.sidecars import boottime_ns, wait_for
from observers.expected_events import (
    LEADS,
    MISSES_DEADLINE,
    SIDECAR_DIES,
    THEN_EXPIRES,
    UNDISTURBED,
    expect_events,
)

TTL = 6.0


def endpoints_in_use(member):
    return [e["endpoint"] for e in member.status().get("endpoints", []) if e["in_use"]]


def uses_other_endpoint(member, first):
    used = endpoints_in_use(member)  # read once, because the file may change
    return bool(used) and used[0] != first


def endpoint_error(member, endpoint):
    """The endpoint's newest error, as `status` reports it."""
    return next((e["error"] for e in member.status().get("endpoints", []) if e["endpoint"] == endpoint), "")


def logged_error(member, endpoint):
    return f"endpoint={endpoint} error=" in member.log_text()


@pytest.mark.slice
@pytest.mark.parametrize("mode", ["silent", "garbage", "reset"])
@expect_events(UNDISTURBED)
def test_leader_switches_away_from_faulty_endpoint(proxied_member, group, mode):
    proxied_member.start()
    group.wait_leader(10)
    wait_for(
        "the first endpoint", lambda: endpoints_in_use(proxied_member) == proxied_member.endpoints[:1], 5
    )
    proxied_member.set_mode(mode)
    wait_for("another endpoint", lambda: uses_other_endpoint(proxied_member, proxied_member.endpoints[0]), 5)
    time.sleep(TTL / 2)  # past the deadline that it had before the fault
    assert proxied_member.role() == "leader"
    assert [span[2] for span in group.observer.spans()] == [1]
    assert logged_error(proxied_member, proxied_member.endpoints[0])
    assert_exits_within(proxied_member, 4)


@pytest.mark.slice
@pytest.mark.parametrize("mode", ["silent", "garbage", "reset"])
@expect_events(SIDECAR_DIES + THEN_EXPIRES)
def test_follower_takes_over_despite_faulty_endpoint(proxied_member, group, mode):
    leader = group.add(2).start()
    group.wait_leader(10)
    proxied_member.set_mode(mode)
    proxied_member.start()
    wait_for(
        "a follower",
        lambda: proxied_member.role() == "follower" and proxied_member.status().get("holder") == leader.name,
        8,
    )
    killed = boottime_ns()
    leader.kill()
    group.wait_leader(TTL + 6, other_than=leader)
    start = wait_for("its controller", lambda: group.observer.spans()[1:], 5)[0]
    assert start[0] == proxied_member.name
    assert (start[3] - killed) / 1e9 < TTL * 1.01 + 3.5
    assert_exits_within(proxied_member, 4)


@expect_events(LEADS)
def test_follower_does_not_wait_for_silent_endpoint(proxied_member, group):
    """It counts the ttl from its first sight of the last renewal, so each second without a read delays a
    failover."""
    leader = group.add(2).start()
    group.wait_leader(10)
    proxied_member.options |= {
        "ttl": "60s",
        "renew": "500ms",
        "poll": "500ms",
    }  # an endpoint may be silent for 24 s
    proxied_member.start()
    wait_for(
        "a follower",
        lambda: (
            proxied_member.status().get("holder") == leader.name
            and endpoints_in_use(proxied_member) == proxied_member.endpoints[:1]
        ),
        8,
    )
    proxied_member.set_mode("silent")
    wait_for(
        "another endpoint",
        lambda: uses_other_endpoint(proxied_member, proxied_member.endpoints[0]),
        10,
        strict=True,
    )
    proxied_member.set_mode("pass")
    proxied_member.terminate()


@pytest.mark.slice
@expect_events(LEADS)
def test_leader_fails_back_to_first_endpoint(proxied_member, group):
    """The failback comes after about three ttl, and needs no new epoch."""
    proxied_member.options["ttl"] = "5s"
    proxied_member.start()
    group.wait_leader(10)
    proxied_member.set_mode("reset")
    wait_for("another endpoint", lambda: uses_other_endpoint(proxied_member, proxied_member.endpoints[0]), 5)
    moved = time.monotonic()
    proxied_member.set_mode("pass")
    wait_for(
        "the first endpoint", lambda: endpoints_in_use(proxied_member) == proxied_member.endpoints[:1], 60
    )
    assert time.monotonic() - moved > 12
    time.sleep(1)
    assert endpoints_in_use(proxied_member) == proxied_member.endpoints[:1]
    assert [span[2] for span in group.observer.spans()] == [1]


@pytest.mark.parametrize("name, bad, error", [("wsrep_reject_queries", "ALL", 1047), ("read_only", 1, 1290)])
@expect_events(LEADS + "; L demoting shutdown 1")
def test_leader_stays_when_its_node_refuses_writes(running_group, name, bad, error):
    leader = running_group.leader()
    with global_variable(leader.node, name, bad):
        wait_for("another endpoint", lambda: uses_other_endpoint(leader, f"unix:{leader.node.socket}"), 5)
        time.sleep(TTL / 2)
        assert running_group.leader() is leader
        assert f"endpoint=unix:{leader.node.socket} error={error}" in leader.log_text()
        assert [span[2] for span in running_group.observer.spans()] == [1]
        assert_exits_within(leader, 4)


@expect_events(
    LEADS + "; L hold hold 1; L demoting step-down 1; L stopped step-down 1; L released step-down 1"
)
def test_verbs_write_through_writable_endpoint(group):
    """The first endpoint refuses writes, or may lag without limit. If there is no other endpoint, its error
    is reported."""
    leader, client = group.add(1), group.add(2)
    group.init()
    leader.start()
    group.wait_leader(10)
    args = ("hold", "--for", "20s", "--reason", "test")

    def newest_request_is_from(node):
        """Each node uses its own auto-increment offset."""
        newest = max(
            n.query("SELECT MAX(id) FROM galera_lease.request")[0][0] for n in (leader.node, client.node)
        )
        step, first = node.query("SELECT @@auto_increment_increment, @@auto_increment_offset")[0]
        return step > 1 and (newest - first) % step == 0

    def use_endpoints(*endpoints):
        client.endpoints = endpoints
        client.write_config()

    use_endpoints(f"unix:{client.node.socket}", f"unix:{leader.node.socket}")
    with global_variable(client.node, "read_only", 1):
        done = client.cli(*args)
        assert done.returncode == 0 and "done" in done.stdout, done.stdout + done.stderr
        use_endpoints(f"unix:{client.node.socket}", f"unix:{client.dir}/none")
        refused = client.cli(*args)
        assert refused.returncode == 1 and "--read-only" in refused.stderr, refused.stdout + refused.stderr
    use_endpoints(f"unix:{client.node.socket}", f"unix:{leader.node.socket}")
    with global_variable(client.node, "wsrep_desync", 1):
        done = client.cli("step-down")
        assert done.returncode == 0 and "done" in done.stdout, done.stdout + done.stderr
    assert newest_request_is_from(leader.node)
    group.wait_leader(10)
    # the first endpoint is used again after it recovers
    assert client.cli(*args, "--no-wait").returncode == 0 and newest_request_is_from(client.node)


@expect_events(UNDISTURBED)
def test_member_skips_endpoint_at_max_connections(group, lab):
    member = group.add(1)
    member.endpoints = [f"unix:{member.node.socket}"] + [f"{n.address}:3306" for n in lab.nodes[1:]]
    member.options["controller_endpoint"] = member.endpoints[1]
    group.init()
    connections = []
    with global_variable(member.node, "max_connections", 10):
        try:
            with contextlib.suppress(pymysql.MySQLError):
                while True:
                    connections.append(member.node.connect())
            group.start()
            group.wait_leader(10)
            assert endpoints_in_use(member)[0] in member.endpoints[1:]  # the second, unless it is slow
            assert f"endpoint={member.endpoints[0]} error=1040" in member.log_text()
            assert_exits_within(member, 4)
        finally:
            for connection in connections:
                connection.close()


@pytest.mark.slice
@expect_events(UNDISTURBED)
def test_leader_stays_at_max_connections(group):
    """The leader's connections to its node are killed. The node accepts no new ones, even when the leader
    tries to return."""
    member = group.add(1)
    group.init().start()
    group.wait_leader(10)
    connections = [member.node.connect() for _ in range(12)]
    with global_variable(member.node, "max_connections", 10):
        try:
            with connections[0].cursor() as cursor:
                cursor.execute("KILL USER sidecar@localhost")
            wait_for("another endpoint", lambda: uses_other_endpoint(member, f"unix:{member.node.socket}"), 5)
            wait_for(
                "its failback attempt",
                lambda: "Too many connections" in endpoint_error(member, f"unix:{member.node.socket}"),
                45,
            )
            assert member.role() == "leader"
            assert [span[2] for span in group.observer.spans()] == [1]
        finally:
            for connection in connections:
                connection.close()


@pytest.mark.slice
@expect_events(UNDISTURBED)
def test_leader_stays_through_password_rotation(running_group, lab, change_password):
    leader = running_group.leader()
    (running_group.dir / "password").write_text("rotated\n")
    change_password("rotated")
    for node in lab.nodes:
        node.causal("SELECT COUNT(*) FROM mysql.global_priv")  # wait until the node has applied the change
    kill_sessions(lab.nodes)
    time.sleep(TTL)
    assert running_group.leader() is leader
    assert [span[2] for span in running_group.observer.spans()] == [1]


@pytest.mark.ci
@expect_events(MISSES_DEADLINE + "; L acquired free 2; L promoting free 2")
def test_leader_stops_until_password_is_fixed(group, lab, change_password):
    member = group.add(1)
    group.init().start()
    group.wait_leader(10)
    wait_for("the watch on its controller", lambda: group.observer.watched, 5)
    change_password("rotated")
    for node in lab.nodes:
        node.causal("SELECT COUNT(*) FROM mysql.global_priv")  # wait until the node has applied the change
    kill_sessions(lab.nodes)
    wait_for("no controller", lambda: not group.observer.watched, TTL + 1, strict=True)
    assert "error=1045" in member.log_text()
    (group.dir / "password").write_text("rotated\n")
    wait_for("a leader again", lambda: member.role() == "leader", TTL + 6)


@expect_events("L stopped start 0")
def test_member_follows_if_password_is_wrong_at_start(group, change_password):
    member = group.add(1)
    group.init()
    change_password("rotated")
    group.start()
    wait_for("the logged error", lambda: "error=1045" in member.log_text(), 5)
    wait_for("a follower", lambda: member.role() == "follower", 5)
    assert_exits_within(member, 2)


def reads_in_trace(member):
    """(server instance, counter) of each read of the lease row."""
    return re.findall(r" answer=row instance=(\d+) .* counter=(\d+) ", member.trace.read_text())


@pytest.mark.slice
@expect_events(UNDISTURBED)
def test_follower_fails_back_only_with_a_renewal(proxied_member, group):
    """Another server restarts the watch on a marked row. Between renewals, that would delay a failover."""
    times = {"ttl": "5s", "poll": "20ms"}  # most reads show no renewal
    group.add(2, **times).start()
    group.wait_leader(10)
    # Over TCP, each read that takes longer than a poll would change the endpoint, and delay the return.
    socket = f"unix:{group.lab.nodes[1].socket}"
    proxied_member.endpoints[1:] = [socket]
    proxied_member.options |= times | {"controller_endpoint": socket}
    proxied_member.set_mode("reset")
    proxied_member.start()
    wait_for("another endpoint", lambda: uses_other_endpoint(proxied_member, proxied_member.endpoints[0]), 5)
    proxied_member.set_mode("pass")
    wait_marked(group)
    wait_for(
        "the first endpoint", lambda: endpoints_in_use(proxied_member) == proxied_member.endpoints[:1], 60
    )
    assert proxied_member.terminate() == 0
    reads = reads_in_trace(proxied_member)
    before, after = [pair for pair in zip(reads, reads[1:]) if pair[0][0] != pair[1][0]][-1]
    assert int(after[1]) > int(before[1])
