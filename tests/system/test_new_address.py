"""R19, R28: a floating IP that the lease does not use yet never gets a second holder."""

import json
import os
import subprocess
import time

import pytest

from cluster.service_network import BOTH, V4, V6, ip, present
from members.member_steps import published_priority, reload
from members.sidecars import BINARY, wait_for
from members.stall_steps import start_members

pytestmark = pytest.mark.slice
ENTRIES = {V4: f"{V4}/24", V6: f"{V6}/64"}


def start_pair(group, **options):
    members = [group.add(index, **options) for index in (1, 2)]
    start_members(group)
    return members


def warnings(member, code):
    listed = json.loads(member.cli("list", "--json").stdout)["warnings"]
    return [found["text"] for found in listed if found["code"] == code]


def wait_withheld(member, address, count):
    wait_for(
        f"{count} members that withhold {address}",
        lambda: sum(address in text for text in warnings(member, "address-withheld")) == count,
        10,
    )


def switch_over(member, *flags):
    wait_for(f"{member.name} as a candidate", lambda: published_priority(member)[0], 10)
    return member.cli("switchover", "--to", member.name, *flags)


def service_reload(member, user="root"):
    """As the unit does it. Its checks refuse each change of the setup here: the file is not in /etc."""
    return subprocess.run(
        [*member.node.inside(), str(BINARY), "enable", "--reload", "--config", str(member.config)],
        env=os.environ | {"MAINPID": str(member.process.pid), "USER": user},
        timeout=30,
    ).returncode


@pytest.mark.parametrize("old, new", [(V4, V6), (V6, V4)], ids=["v6", "v4"])
def test_start_withholds_only_the_address_of_another_machine(group, network, old, new):
    first, second = start_pair(group, floating_ip=ENTRIES[old])
    network.client_ip(f"address add {ENTRIES[new]} dev br0 {'nodad' * (new == V6)}")
    reload(first, floating_ip=list(ENTRIES.values()))
    assert second.terminate() == 0
    second.options["floating_ip"] = list(ENTRIES.values())
    wait_withheld(second.start(), new, 2)
    assert switch_over(second).returncode == 0
    assert group.wait_leader(5) is second and present(second) == {old}
    assert f"answers for the floating IP {new}" in second.cli("status").stdout
    network.client_ip(f"address delete {ENTRIES[new]} dev br0")
    wait_for("the free address", lambda: present(second) == BOTH, 5)
    wait_withheld(second, new, 0)


def test_failover_of_a_used_address_asks_no_machine(group, network):
    first, second = start_pair(group)
    for member in (first, second):
        reload(member, floating_ip=ENTRIES[V4])
        wait_for("its record", lambda: (member.state / "used-ips").read_text() == V4, 5)
    network.client_ip(f"address add {ENTRIES[V4]} dev br0")  # as a switch that answers from its cache
    first.kill()
    assert group.wait_leader(20, other_than=first) is second and present(second) == {V4}


def test_move_is_refused_if_the_leader_would_keep_the_address(group, network):
    first, second = start_pair(group)
    ip(first.node, f"address add {ENTRIES[V4]} dev svc0")
    reload(second, floating_ip=ENTRIES[V4])
    wait_withheld(second, V4, 1)
    for done in (switch_over(second), first.cli("step-down")):
        assert done.returncode == 1 and f"the leader would keep {V4}" in done.stdout + done.stderr
    assert len(first.starts()) == 1 and first.role() == "leader"
    assert switch_over(second, "--force").returncode == 0 and not present(second)
    assert switch_over(first).returncode == 0
    ip(first.node, f"address delete {ENTRIES[V4]} dev svc0")
    assert switch_over(second).returncode == 0
    wait_for("the address", lambda: present(second), 5)


def test_refusal_outlasts_a_signal_an_edit_and_a_restart(group, network):
    member = group.add(1, floating_ip=ENTRIES[V4])
    start_members(group)
    member.options |= {"floating_ip": [ENTRIES[V4], "10.9.6.100/24"], "controller_accept_risk": True}
    member.write_config()
    assert service_reload(member) != 0
    wait_for("the refusal", lambda: warnings(member, "pending"), 5)
    reload(member, priority=7)
    assert "option=priority from" in member.log_text() and "accept_risk from" not in member.log_text()
    assert member.terminate() == 0
    wait_withheld(member.start(), "10.9.6.100", 1)
    assert group.wait_leader(15) is member and present(member) == {V4}
    assert service_reload(member) != 0
    assert member.terminate() == 0
    member.options["floating_ip"] = ENTRIES[V4]
    member.start()
    wait_for(
        "the report", lambda: "accept_risk that a reload has refused" in str(warnings(member, "pending")), 10
    )
    del member.options["controller_accept_risk"]
    reload(member)
    wait_for("its end", lambda: not warnings(member, "pending"), 5)


def test_restart_does_not_take_over_a_refused_address_of_its_host(group, network):
    member = group.add(1, floating_ip=ENTRIES[V6])
    start_members(group)
    ip(member.node, f"address add {ENTRIES[V4]} dev svc0")
    member.options["floating_ip"] = list(ENTRIES.values())
    member.write_config()
    assert service_reload(member) != 0 and member.terminate() == 0
    member.start()
    assert group.wait_leader(15) is member
    time.sleep(3)  # it renews its addresses
    wait_withheld(member, V4, 1)
    assert member.terminate() == 0 and present(member) == {V4}


def test_root_only_signals_the_sidecar_of_another_user(group):
    member = group.add(1)
    start_members(group)
    member.options["controller_accept_risk"] = True
    member.write_config()
    assert "do: kill -HUP " in member.cli("check", inside=True).stdout
    assert service_reload(member, user="app") == 0
    wait_for("the reload", lambda: "option=controller_accept_risk from" in member.log_text(), 5)
    assert not (member.run / "reload.lock").exists()
