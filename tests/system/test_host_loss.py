"""Which database nodes a standby needs (R9.4), and what remains when the leader's host is gone (R22.8)."""

import pytest

from faults.db_faults import global_variable
from faults.takeover_faults import findings, firewall
from members.check_report import CheckReport
from members.member_steps import reload, start_follower, start_leader
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


def address(node):
    return f"{node.address}:3306"


def wait_warning(leader, cause):
    found, *_ = wait_for(
        cause, lambda: [f for f in findings(leader, {"no-failover"}) if cause in f["text"]], 15
    )
    assert CheckReport(leader).has_finding("WARN", "members", cause)
    return found


def wait_no_warning(leader):
    wait_for("the end of the warning", lambda: not findings(leader, {"no-failover"}), 15)


@pytest.fixture
def pair(group):
    """Not started yet."""
    leader, standby = group.add(1), group.add(2)
    group.init()
    return leader, standby


def test_standby_that_needs_the_leaders_node_is_reported(pair):
    leader, standby = pair
    standby.options["controller_endpoint"] = address(leader.node)
    start_leader(leader)
    start_follower(standby)
    assert 'controller_endpoint = "any"' in wait_warning(leader, "controller of m2 needs that node")["action"]
    reload(standby, controller_endpoint="any")
    wait_no_warning(leader)


@pytest.mark.slice
def test_standby_that_reaches_only_the_leaders_node_is_reported(pair):
    leader, standby = pair
    third = leader.group.lab.nodes[2]
    standby.endpoints = [address(leader.node), address(third)]
    standby.options["controller_endpoint"] = "any"
    with firewall(f"ip daddr {third.address} tcp dport 3306 drop")(standby):
        start_leader(leader)
        start_follower(standby)
        wait_warning(leader, "m2 reaches no other node")
    wait_no_warning(leader)


@pytest.mark.slice
def test_quorum_that_needs_the_leaders_node_is_reported(pair, lab):
    leader, standby = pair
    start_leader(leader)
    start_follower(standby)
    leader.node.set_provider("pc.weight=2")
    try:
        wait_warning(leader, "2 of the cluster's 4 vote(s)")
    finally:
        leader.node.set_provider("pc.weight=1")
    wait_no_warning(leader)
    lab.nodes[2].stop()
    wait_warning(leader, "1 of the cluster's 2 vote(s)")
    lab.repair()
    wait_no_warning(leader)


@pytest.mark.slice
def test_node_that_a_hash_has_chosen_is_not_needed(pair, lab):
    """The standby's host has none of the listed nodes. One of the two comes first."""
    leader, standby = pair
    others = lab.nodes[0], lab.nodes[2]
    standby.endpoints = [address(node) for node in others]
    standby.options["own_node_first"] = True
    leader.endpoints = [f"unix:{standby.node.socket}"]
    start_leader(leader)
    start_follower(standby)
    for node in others:
        with global_variable(node, "wsrep_reject_queries", "ALL_KILL"):
            for target in standby, leader:
                wait_for("a switchover", lambda m=target: move_to(leader, m), 10)


def move_to(operator, member):
    operator.cli("switchover", "--to", member.name)
    return member.role() == "leader"


@pytest.mark.slice
def test_removed_node_is_needed_until_the_option_drops_it(pair, lab):
    """The directory of its socket remains."""
    leader, standby = pair
    standby.endpoints = [f"unix:{standby.dir}/mysqld.sock", address(lab.nodes[0]), address(lab.nodes[2])]
    standby.options["own_node_first"] = True
    start_leader(leader)
    standby.start()
    wait_for("its reason", lambda: "does not answer" in standby.status().get("why_not_leader", ""), 10)
    remedy = standby.status()["action"]
    assert 'set controller_endpoint = "any"' in remedy and "disk" not in remedy
    reload(standby, controller_endpoint="any")
    assert "mysqld.sock" not in str(CheckReport(standby, inside=True).problems())
    wait_for("a switchover", lambda: move_to(leader, standby), 10)
