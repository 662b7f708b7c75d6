"""A server's global settings must not change what our statements mean, or let a useless member lead."""

import contextlib
import time

import pytest

from database.sql_session import Session
from faults.db_faults import applier_held, create_lock_target, global_variable
from members.member_steps import start_follower, start_leader
from members.scheduler_hook import run_scheduler_hook
from members.sidecars import wait_for

FOLLOWS = "Another member holds the lease."
READ_ONLY_REASON = "Its controller cannot start: read_only is on at its database node"

pytestmark = pytest.mark.ci


def waiting_causal_reads(node):
    return node.query(
        "SELECT COUNT(*) FROM information_schema.processlist "
        "WHERE time >= 1 AND info LIKE '%SET STATEMENT wsrep_sync_wait = 1%'"
    )[0][0]


def test_causal_reads_wait_despite_dirty_reads(group, lab):
    """On a node that lags, the procedures, a verb and the sidecar wait for what the cluster has committed."""
    lagging = lab.nodes[1]
    member, client = group.add(2), group.add(2, name="client")
    member.endpoints = client.endpoints = [f"unix:{lagging.socket}"]
    group.init()
    client.write_config()
    create_lock_target(lab.nodes[0])
    with global_variable(lagging, "wsrep_dirty_reads", 1), applier_held(lab, lagging.index):
        calls = [
            Session(lagging).in_background(f"CALL galera_lease.{call}")
            for call in ("request_outcome(0)", "stop('none', 'test')", "forget_member('none', 'm', 'test')")
        ]
        wait_for("the procedures' reads", lambda: waiting_causal_reads(lagging) == 3, 5)
        assert "did not catch up" in client.cli("history", "--timeout", "2s").stderr
        wait_for("the verb's read", lambda: waiting_causal_reads(lagging) == 4, 5)
        member.start()
        wait_for("the sidecar's read", lambda: waiting_causal_reads(lagging) >= 5, 5)
        assert not member.status()["name_confirmed"]
    for call in calls:
        call.join()
    group.wait_leader(10)


def test_sidecars_stay_out_of_the_slow_log(group):
    leader, follower = group.add(1), group.add(1, name="follower")
    group.init()
    node = leader.node
    log = node.dir / "slow.log"
    with (
        global_variable(node, "slow_query_log_file", str(log)),
        global_variable(node, "slow_query_log", 1),
        global_variable(node, "log_queries_not_using_indexes", 1),
    ):
        start_leader(leader)
        start_follower(follower)
        before = len(log.read_text())
        time.sleep(3)
        assert "galera_lease." not in log.read_text()[before:]
        node.query("SELECT MAX(role) FROM galera_lease.member")
        wait_for("the scan of another session", lambda: "MAX(role)" in log.read_text(), 5)


def test_no_read_uses_the_query_cache(group):
    """It also answers on a node without a quorum."""
    member = group.add(1)
    group.init()

    def cached():
        return member.node.query("SHOW GLOBAL STATUS LIKE 'Qcache_inserts'")

    with global_variable(member.node, "query_cache_type", "ON"):
        before = cached()
        assert "free" in member.cli("list", "--json").stdout
        assert cached() == before
        member.node.query("SELECT MAX(version) FROM galera_lease.schema_version")
        assert cached() != before, "the cache is off: this test proves nothing"


def test_scheduler_hook_uses_its_own_settings(event_schema, tmp_path):
    first, node, _ = event_schema.nodes
    for name in ("a", "b"):
        first.query(f"CREATE EVENT ev.{name} ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DO 0")
    create_lock_target(first)
    enabled = "SELECT SUM(status = 'ENABLED') FROM information_schema.events WHERE event_schema = 'ev'"
    node.causal("SELECT COUNT(*) FROM app.lock_target")
    with global_variable(node, "sql_select_limit", 1), global_variable(node, "wsrep_OSU_method", "RSU"):
        assert run_scheduler_hook(node, "promote", tmp_path).returncode == 0
    assert (node.causal(enabled), first.causal(enabled)) == (((2,),), ((0,),))
    with applier_held(event_schema, node.index), node.connect() as admin:
        admin.query("SET GLOBAL wsrep_sync_wait = 15")
        try:
            done = run_scheduler_hook(node, "fence", tmp_path)
        finally:
            admin.query("SET GLOBAL wsrep_sync_wait = 0")
    assert done.returncode == 0 and node.query("SELECT @@event_scheduler") == (("OFF",),), done.stdout


def reason(member):
    return member.status().get("why_not_leader", "")


def test_member_with_read_only_node_is_not_elected(group):
    """The leader's node is read_only, too. It leads until it is asked to step down."""
    leader = group.add(2)
    group.init().start().wait_leader(10)
    first, last = group.add(1, priority=200).start(), group.add(3, priority=1).start()
    wait_for("two followers", lambda: reason(first) == reason(last) == FOLLOWS, 10)
    with global_variable(first.node, "read_only", 1), global_variable(leader.node, "read_only", 1):
        wait_for("its report", lambda: READ_ONLY_REASON in reason(first), 5)
        assert "SET GLOBAL read_only = 0" in first.cli("status").stdout
        wait_for("the reason in the list", lambda: READ_ONLY_REASON in last.cli("list").stdout, 5)
        wait_for("the leader's report", lambda: "This member keeps leading" in leader.log_text(), 5)
        assert group.leader() is leader and len(group.observer.spans()) == 1
        assert last.cli("step-down").returncode == 0
        assert group.wait_leader(10, other_than=leader) is last
    wait_for("its return", lambda: reason(first) == FOLLOWS, 5)
    assert first.log_text().count("event=startable ") == 2  # once for each change


def test_election_follows_the_end_of_read_only_on_all_nodes(group, lab):
    member = group.add(1)
    group.init()
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "read_only", 1))
        member.start()
        wait_for("its report", lambda: "event=startable " in member.log_text(), 5)
    group.wait_leader(5)
    assert "to=fenced" not in member.log_text()
