"""R15.17 to R15.23: the quick ttl on a real cluster. tests/bench/test_quick_ttl.py measures its times."""

import json
import signal
import time

import pytest

from cluster.lab import DEFAULT_TIMEOUTS
from cluster.topology import arbitrator, bare_hosts
from database.installed_schema import drop_schema
from database.lease_row import offered_nodes, pulse, wait_renewals
from faults import write_stall
from faults.takeover_faults import findings, firewall
from members.check_report import CheckReport
from members.member_steps import start_follower, start_leader
from members.mixed_versions import install_release, use_release
from members.quick_steps import seconds_to_next_start, wait_quick
from members.sidecars import wait_for
from members.stall_steps import assert_undisturbed, start_members
from observers.observer import spans, wait_stopped

TTL, QUICK_TTL = 10, 3
TIMES = {"ttl": f"{TTL}s", "quick_ttl": f"{QUICK_TTL}s"}
EARLY_S = 7  # a failover by the ttl takes longer than this, and one by the quick ttl much less
UNUSED = "quick-ttl-unused"


@pytest.fixture(autouse=True)
def own_schema(lab):
    """Other tests expect no column for offers."""
    yield
    lab.repair()
    if not lab.standalone:
        drop_schema(lab.nodes[0])


@pytest.fixture
def leader(group):
    first = start_members(group, **TIMES)
    wait_quick(group)
    return first


@pytest.fixture
def hosts(group, lab):
    with bare_hosts(lab, 2) as made:
        yield made
        group.end()


def assert_fails_over_early(group, fault):
    assert QUICK_TTL * 0.8 < seconds_to_next_start(group, fault) < EARLY_S


def assert_fails_over_by_the_ttl(group, fault):
    assert seconds_to_next_start(group, fault) > TTL * 0.9


def wait_cause(member, cause, where):
    """Both reports name the member, the cause, and the time that holds."""
    (found,) = wait_for(cause, lambda: [f for f in findings(member, {UNUSED}) if cause in f["text"]], 25)
    assert "a failover takes up to 12." in found["text"] and where.name in json.dumps(found)
    assert CheckReport(member, inside=True).has_finding("WARN", "times", cause)


def test_host_without_a_node_is_replaced_after_the_quick_ttl(group, hosts):
    for host in hosts:
        group.add_on(host, **TIMES)
    leader = start_members(group)
    wait_quick(group)
    assert CheckReport(leader, inside=True).has_finding("OK", "times", "a failover takes about 3.2 s")
    assert findings(leader, {UNUSED}) == []
    assert_fails_over_early(group, leader.node.cut)


@pytest.mark.ci
def test_host_with_a_node_is_replaced_after_the_quick_ttl(group, leader):
    assert_fails_over_early(group, leader.node.cut)


@pytest.mark.ci
@pytest.mark.parametrize("fault", ["cut", pytest.param("kill", marks=pytest.mark.slice)])
def test_loss_of_another_host_restarts_nothing(group, lab, leader, fault):
    """With Galera's own timeouts, its pause is twice as long as the quick ttl."""
    with lab.galera_timeouts(DEFAULT_TIMEOUTS):
        before = pulse(group)
        getattr(lab.nodes[2], fault)()
        wait_for("a cluster of two", lambda: leader.node.cluster_size() == 2, 20)
        assert_undisturbed(group)
        assert pulse(group) > before
    wait_quick(group, timeout=60)
    assert_undisturbed(group)


@pytest.mark.ci
def test_controller_survives_a_stall_longer_than_both_ttls(group, lab, leader):
    with write_stall.Ddl(lab, TTL + 2):
        pass
    assert_undisturbed(group)
    assert findings(leader, {UNUSED}) == []


@pytest.mark.slice
def test_leader_that_reaches_a_minority_stops_in_a_stall(group, lab, leader):
    """Its own node takes its pulses, but the challengers see two quiet nodes."""
    with write_stall.Ddl(lab, 2 * QUICK_TTL + 2), firewall("tcp dport 3306 drop")(leader):
        wait_stopped(group, QUICK_TTL + 1)
    wait_for("the next controller", lambda: len(spans(group)) > 1, 2 * TTL)


@pytest.mark.slice
def test_paused_sidecar_is_replaced_early(group, leader):
    assert_fails_over_early(group, lambda: leader.signal(signal.SIGSTOP))


@pytest.mark.slice
def test_hold_suspends_the_quick_ttl(group, lab, leader):
    assert leader.cli("hold", "--for", "10m", "--reason", "test").returncode == 0
    wait_for("a row without an offer", lambda: offered_nodes(group) == 0, 5)
    wait_renewals(group)
    leader.node.cut()
    time.sleep(TTL + 2)
    lab.repair()
    assert group.observer.watched and len(spans(group)) == 1 and findings(leader, {UNUSED}) == []
    assert leader.cli("unhold").returncode == 0
    wait_quick(group, timeout=60)
    assert_undisturbed(group)


@pytest.mark.ci
def test_two_nodes_use_the_ttl(group, lab, leader):
    lab.nodes[2].stop()
    wait_cause(leader, "fewer than three nodes", leader)
    assert_undisturbed(group)
    assert_fails_over_by_the_ttl(group, leader.kill)


@pytest.mark.slice
def test_arbitrator_means_the_ttl(group, lab, leader):
    with arbitrator(lab.nodes[2], group.dir):
        wait_cause(leader, "garbd", leader)
        assert offered_nodes(group) == 0
    wait_quick(group, timeout=60)
    wait_for("the end of the warning", lambda: not findings(leader, {UNUSED}), 15)
    assert_undisturbed(group)


@pytest.mark.slice
@pytest.mark.parametrize(
    "who, options, cause",
    [
        (0, {}, "one endpoint"),
        (1, {}, "too few of the leader's database nodes"),
        (0, {"stall_timeout": "0s"}, "stall_timeout"),
    ],
    ids=["leader", "standby", "no-pulses"],
)
def test_member_without_a_majority_uses_the_ttl(group, who, options, cause):
    members = [group.add(index, **TIMES) for index in (1, 2)]
    members[who].options |= options
    if not options:
        members[who].endpoints = [f"unix:{members[who].node.socket}"]
    leader = start_members(group)
    wait_cause(leader, cause, members[who])
    assert_undisturbed(group)
    assert_fails_over_by_the_ttl(group, leader.kill)


@pytest.mark.slice
def test_schema_that_stores_no_offer_means_the_ttl_until_init(group, leader):
    leader.node.query_retry("ALTER TABLE galera_lease.lease DROP COLUMN quick_offer")
    try:
        wait_cause(leader, "the schema lacks a column or a privilege", leader)
        assert group.observer.watched and len(spans(group)) == 1
    finally:
        group.init()
    wait_quick(group, timeout=7 * TTL)
    assert group.observer.watched and len(spans(group)) == 1


@pytest.mark.slice
def test_thread_pool_means_the_ttl(group, lab, leader):
    """Pulses could wait there for as long as Galera pauses."""
    try:
        lab.nodes[1].restart("--thread-handling=pool-of-threads")
        wait_cause(leader, "thread pool", leader)
        assert offered_nodes(group) == 0
    finally:
        lab.nodes[1].restart()
    wait_quick(group, timeout=60)
    assert_undisturbed(group)


@pytest.mark.ci
def test_only_a_quick_ttl_adds_the_column_for_offers(group):
    """It would make each renewal larger. A DBA can add it with the printed SQL."""
    leader = start_members(group, ttl="4s")
    column = "SHOW COLUMNS FROM galera_lease.lease LIKE 'quick_offer'"
    assert not leader.node.query(column)
    leader.options["quick_ttl"] = "2s"
    leader.write_config()
    printed = leader.cli("init", "--print-sql").stdout
    assert "ADD COLUMN IF NOT EXISTS quick_offer" in printed
    init = "init", "--socket", str(leader.node.socket)
    assert "added COLUMN lease.quick_offer" in leader.cli(*init).stdout and leader.node.query(column)
    assert "quick_offer" not in leader.cli(*init).stdout
    assert_undisturbed(group)


@pytest.mark.slice
def test_leader_that_renews_slowly_is_not_taken_for_lost(group):
    """It has no quick ttl, so it renews far less often than the follower would."""
    group.add(1, ttl="20s").derived_times = True
    follower = group.add(2, ttl="20s", quick_ttl="1s")
    start_members(group)
    for _ in range(3):
        assert follower.cli("release", "--i-stopped-it", "--reason", "test").returncode != 0
    for _ in range(50):
        assert "silent" not in follower.status()["why_not_leader"]
        time.sleep(0.1)
    assert_undisturbed(group)


@pytest.mark.slice
def test_released_members_keep_the_ttl(group):
    """Neither as a challenger nor as a holder does a member without the option use an offer."""
    new, old = group.add(1, **TIMES), group.add(2, ttl=TIMES["ttl"])
    install_release(old)
    group.init()
    start_leader(new)
    use_release(old)
    start_follower(old)
    wait_cause(new, "no standby uses it", new)
    assert_fails_over_by_the_ttl(group, new.kill)
    start_follower(new)
    wait_cause(new, "the leader does not offer it", new)
    assert_fails_over_by_the_ttl(group, old.kill)


@pytest.mark.slice
def test_released_sidecar_resumes_a_lease_with_an_offer(group):
    """It leaves the offer in the row, and keeps only the ttl."""
    for index in 1, 2, 3:
        group.add(index, **TIMES)
    install_release(group.members[0])
    leader = start_members(group)
    wait_quick(group)
    del leader.options["quick_ttl"]
    use_release(leader)
    leader.kill()
    leader.start()
    assert group.wait_leader(10) is leader
    wait_renewals(group)
    assert_fails_over_by_the_ttl(group, lambda: leader.signal(signal.SIGSTOP))


def wait_standalone(leader):
    wait_for("the cause", lambda: "standalone" in str(findings(leader, {UNUSED})), 25)


@pytest.mark.slice
def test_server_without_galera_uses_the_ttl(group, plain_server):
    member = group.add(1, standalone=True, **TIMES)
    member.endpoints = [f"unix:{plain_server.socket}"]
    member.write_config()
    assert member.cli("init").returncode == 0
    start_leader(member)
    wait_standalone(member)
    assert len(spans(group)) == 1 and member.terminate() == 0


@pytest.mark.slice
@pytest.mark.mysql_only
def test_mysql_uses_the_ttl(group):
    leader = start_members(group, **TIMES)
    wait_standalone(leader)
    assert_fails_over_by_the_ttl(group, leader.kill)
