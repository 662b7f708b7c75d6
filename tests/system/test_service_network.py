"""R27: the neighbours in the network of a floating IP. The client's bridge is the gateway."""

import json
import time

import pytest

from cluster.lab import sh
from cluster.service_network import V4, V6, ip, lifetimes, present
from faults.takeover_faults import apply, create_account
from members.member_steps import reload, start_follower, start_leader
from members.sidecars import wait_for
from members.stall_steps import assert_undisturbed, start_members

FAMILIES = {
    "v4": (f"{V4}/24", "10.9.7.250", "10.9.8.0/24"),
    "v6": (f"{V6}/64", "fd00:9:7::250", "fd00:9:8::/64"),
}
pytestmark = pytest.mark.ci


def start(group, count, family="v4", **options):
    address, gateway, behind = FAMILIES[family]
    for index in range(1, count + 1):
        member = group.add(index, floating_ip=address, **options)
        if "neighbours" not in options:
            ip(member.node, f"route add {behind} via {gateway}")
    start_members(group)
    return group.members


def findings(member):
    listed = json.loads(member.cli("list", "--json").stdout)
    return {finding["code"]: finding["text"] for finding in listed["warnings"] + listed["notes"]}


def wait_finding(member, code):
    return wait_for(code, lambda: findings(member).get(code), 10)


@pytest.mark.parametrize("family", ["v4", pytest.param("v6", marks=pytest.mark.slice)])
def test_dead_uplink_moves_the_address_to_an_answered_member(group, network, family):
    first, second, third = start(group, 3, family)
    for member in (first, second):
        network.set_uplink(member.node, False)
    wait_for("the address on the third host", lambda: present(third), 10)
    assert not present(first) and "present=yes" not in second.log_text()
    assert f"{FAMILIES[family][1]} on svc0" in wait_finding(third, "network-cut-off")
    wait_for("no standby", lambda: "is cut off" in findings(third).get("no-failover", ""), 10)


@pytest.mark.slice
def test_dead_uplink_prefers_a_member_that_can_claim(group, network):
    first, second, third = group.add(1), group.add(2, user="locked", priority=200), group.add(3)
    group.init()
    create_account(second)
    try:
        for member in group.members:
            member.options |= {"floating_ip": f"{V4}/24", "neighbours": "10.9.7.250"}
            (start_leader if member is first else start_follower)(member)
        apply(second, "ALTER USER {account} ACCOUNT LOCK")
        reload(second)  # it rehearses at once
        wait_for("a failed rehearsal", lambda: "cannot-claim" in findings(first), 60)
        network.set_uplink(first.node, False)
        wait_for("the address on another host", lambda: present(second) or present(third), 10)
        assert present(third)
    finally:
        apply(second, "DROP USER {account}")


@pytest.mark.slice
def test_member_that_is_cut_off_is_elected_last(group, network):
    first, second, third = start(group, 3)
    network.set_uplink(second.node, False)
    wait_finding(first, "network-cut-off")
    time.sleep(3)  # each member reads that
    assert first.cli("step-down").returncode == 0
    wait_for("the address on the third host", lambda: present(third), 5)
    assert "present=yes" not in second.log_text()


@pytest.mark.slice
def test_silent_gateway_moves_nothing_and_prevents_no_election(group, network):
    first, second = start(group, 2, neighbours="10.9.7.250")
    for seconds in (1, 2, 3, 4, 8):
        time.sleep(4)
        network.client_ip("address delete 10.9.7.250/24 dev br0")
        time.sleep(seconds)
        network.client_ip("address add 10.9.7.250/24 dev br0")
    network.client_ip("address delete 10.9.7.250/24 dev br0")
    assert "nothing moves" in wait_finding(second, "network-silent")
    assert_undisturbed(group)
    assert first.cli("step-down").returncode == 0
    wait_for("the address on the second host", lambda: present(second), 5)


@pytest.mark.slice
def test_hold_keeps_the_address_behind_a_dead_uplink(group, network):
    first, second = start(group, 2)
    assert first.cli("hold", "--for", "10m", "--reason", "test").returncode == 0
    network.set_uplink(first.node, False)
    assert "clients may not reach" in wait_finding(second, "network-cut-off")
    time.sleep(6)
    assert present(first)
    assert first.cli("unhold").returncode == 0
    wait_for("the address on the second host", lambda: present(second), 10)


@pytest.mark.slice
def test_booting_gateway_keeps_its_address(group, network):
    """Its kernel would take a question without a sender for a rival (RFC 4862)."""
    start(group, 1, "v6")
    sh("nsenter", f"--net={network.namespace}", "sysctl", "net.ipv6.conf.br0.dad_transmits=3")
    for verb in ("delete", "add"):
        network.client_ip(f"address {verb} fd00:9:7::250/64 dev br0")
    wait_for("its address", lambda: "tentative" not in network.client_ip("address show br0"), 6)
    wait_for("our own address", lambda: "fd00:9:7::1 " in network.client_ip("neighbour"), 5)


@pytest.mark.slice
@pytest.mark.parametrize("family", FAMILIES)
def test_other_machine_with_the_address_is_reported(group, network, family):
    first, second = start(group, 2, family)
    address = FAMILIES[family][0]
    network.client_ip(f"address add {address} dev br0 {'nodad' * (family == 'v6')}")
    mac = json.loads(network.client_ip("-j link show br0"))[0]["address"]
    assert f"{mac} has {address[:-3]}" in wait_finding(second, "address-conflict")
    checked = second.cli("check", inside=True)
    assert checked.returncode == 2 and f"{mac} has" in checked.stdout.splitlines()[0]
    network.client_ip(f"address delete {address} dev br0")
    wait_for("its end", lambda: "address-conflict" not in findings(second), 20)
    assert present(first)
    assert_undisturbed(group)


@pytest.mark.slice
def test_router_with_proxy_arp_is_no_conflict(group, network):
    settings = ("net.ipv4.ip_forward=1", "net.ipv4.conf.br0.proxy_arp_pvlan=1")
    sh("nsenter", f"--net={network.namespace}", "sysctl", *settings)
    (leader,) = start(group, 1)
    time.sleep(10)
    assert "address-conflict" not in findings(leader)


def test_leader_takes_its_address_over_and_keeps_it_secondary(group, network):
    leader = group.add(1)
    start_members(group)
    ip(leader.node, f"address add {V4}/24 dev svc0")
    reload(leader, floating_ip=f"{V4}/24")
    wait_for("a lifetime", lambda: lifetimes(leader)[V4] < 60, 5)
    wait_finding(leader, "network-unwatched")
    renew = "ip address delete 10.9.7.1/24 dev svc0; ip address add 10.9.7.1/24 dev svc0"
    sh(*leader.node.inside(), "sh", "-ec", f"sysctl net.ipv4.conf.svc0.promote_secondaries=1; {renew}")
    wait_for("its own source", lambda: "src 10.9.7.1 " in ip(leader.node, "route get 10.9.7.250"), 3)
    wait_for("the floating IP", lambda: present(leader), 3)
    assert_undisturbed(group)
