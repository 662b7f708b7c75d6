"""The commands of address.md and failover.md, and the extra hooks of hooks.md."""

import json
import re

import drills
import pytest
import shapes
from cmon_hosts import controller_pid
from cmon_site import code_blocks, page_section, run_lines
from machines import ADDRESS
from observers.failover import drill
from steps import switch_over, track_changes, wait_for, write

[ON_LEADER] = code_blocks(page_section("docs/address.md", "Add a floating IP"))
[ON_OTHERS] = code_blocks(page_section("docs/operate.md", "Copy the configuration"))
PREFER, RELOAD, *_ = code_blocks(page_section("docs/failover.md", "Prefer a host"))
FLOATING, FOREVER = f"{ADDRESS}100", 2**32 - 1
SANDBOX = "/etc/systemd/system/galera-lease@cmon.service.d/sandbox.conf"
ZONE = "$TTL 10\n@ SOA ns root 1 60 60 60 10\n@ NS ns\nns A 127.0.0.1\n"
NAMED = """options { directory "/var/cache/bind"; recursion no; dnssec-validation no; notify no; };
include "/etc/bind/dns.key";
zone "example.net" { type primary; file "zone"; allow-update { key dns; }; };
"""


def lifetime(machine, address):
    """0: the machine lacks the address."""
    listed = json.loads(machine.run("ip -j address show host0").stdout)[0]["addr_info"]
    return next((entry["valid_life_time"] for entry in listed if entry["local"] == address), 0)


def holders(hosts):
    return [machine for machine in hosts.machines if lifetime(machine, FLOATING)]


@pytest.fixture
def restored_config(hosts):
    before = {machine: (machine.root / drills.CONFIG).read_text() for machine in hosts.machines}
    yield
    for machine, text in before.items():
        write(machine, drills.CONFIG, text)
        machine.run("galera-lease enable")
    wait_for("no floating IP", lambda: holders(hosts) == [], 10)


@drill(in_ci="no-cut")
def test_running_lease_gets_an_address(restored_config, drill_hosts, endpoints):
    hosts, leader, others = drill_hosts, drill_hosts.leader(), drill_hosts.followers()
    pid = controller_pid(leader)
    run_lines(leader, ON_LEADER)
    assert holders(hosts) == [leader]
    for machine in others:
        run_lines(machine, ON_OTHERS, LEADER=leader.address)
        machine.run("grep 'Seccomp:.2' /proc/$(systemctl show -P MainPID galera-lease@cmon)/status")
    assert controller_pid(leader) == pid and "Nothing to change" in run_lines(leader, ON_LEADER)
    switch_over(leader, others[0])
    drills.cut_leader_off(hosts, endpoints)
    assert holders(hosts) == [hosts.wait_leader()]


def test_enable_refuses_an_address_that_cannot_work(hosts):
    leader, (follower, third) = hosts.leader(), hosts.followers()
    third.run(f"ip address add {FLOATING}/24 dev host0")
    try:
        for machine, entry, words in (
            (leader, f"{FLOATING}/24", "another machine"),
            (follower, f"{FLOATING}/24", "another machine"),
            (third, f"{FLOATING}/24", "galera-lease did not add it"),
            (leader, f"{third.address_v6}/64", "another machine"),
            (leader, f"{leader.address_v6}/64", "this host's own address"),
            (leader, f"{third.address}/24", "a database node"),
            (leader, "10.79.0.100/24", "no address of its own"),
            (leader, f"{ADDRESS}99/24 dev eth7", "eth7, which this host lacks"),
        ):
            with track_changes(machine) as changed:
                done = machine.run(f"galera-lease enable --floating-ip '{entry}'", check=False)
            assert done.returncode != 0 and words in done.stderr and not changed, done.stderr
    finally:
        third.run(f"ip address delete {FLOATING}/24 dev host0")
    warned = follower.run(f"galera-lease enable --dry-run --floating-ip {leader.address_v6}/64").stderr
    assert f"the leader, {leader.name}, shows it: galera-lease status --lease cmon\n" in warned


@pytest.mark.slice
def test_last_member_keeps_the_addresses(install):
    lease = install(shapes.with_floating_ips("last", 102))
    first, addresses = lease.first, lease.shape.floating_ips
    first.run(f"ip address add {addresses[0]}/32 dev host0")  # as keepalived does
    assert f"already has: {addresses[0]}\n" in lease.adopt()
    refused = first.run(f"galera-lease enable --lease cmon --floating-ip {addresses[0]}", check=False)
    assert refused.returncode == 2 and "each lease needs its own" in refused.stderr
    lease.run(lease.second, "disable")
    assert f"{addresses[1]} stays on this host until its next boot" in lease.run(first, "disable").stdout
    assert [lifetime(first, address) for address in addresses] == [FOREVER] * 2
    lease.wait_work(first)
    lease.run(first, "enable")
    assert all(0 < lifetime(first, address) < 60 for address in addresses)
    lease.run(lease.second, "enable")
    assert len(lease.spans(first)) == 1
    lease.move_to(lease.second)
    lease.wait_work(lease.second)


@pytest.mark.slice
def test_client_follows_a_power_cut_and_a_frozen_systemd(hosts, install):
    lease = install(shapes.with_floating_ips("power", 103))
    lease.adopt()
    lease.fence(lease.first)
    lease.second.power_off()
    try:
        lease.wait_work(lease.first, seconds=60)
    finally:
        lease.second.boot()
        lease.second.wait_up()
        hosts.wait_database()


@pytest.mark.slice
def test_sidecars_in_an_old_sandbox_get_the_address_after_a_switchover(restored_config, hosts):
    for machine in hosts.machines:
        machine.run(f"sed -i /CAP_NET_ADMIN/d {SANDBOX} && systemctl daemon-reload")
        machine.run("systemctl restart galera-lease@cmon && galera-lease enable")
        hosts.wait_settled()
    leader, successor = hosts.leader(), hosts.followers()[0]
    assert "once another member leads" in run_lines(leader, ON_LEADER)
    for machine in hosts.followers():
        run_lines(machine, ON_OTHERS, LEADER=leader.address)
    for old, new in (leader, successor), (successor, leader):
        switch_over(old, new)
        assert holders(hosts) == [new]


@drill()
def test_preferred_host_gets_the_controller_back(restored_config, drill_hosts, endpoints):
    hosts = drill_hosts
    hosts.leader().run("systemctl restart galera-lease@cmon")  # an operator may have chosen that leader
    hosts.wait_settled()
    best, second = hosts.followers()
    lines = PREFER.replace("node2", best.name).replace("node1", second.name).replace("5m", "3s")
    for machine in hosts.machines:
        write(machine, drills.CONFIG, (machine.root / drills.CONFIG).read_text() + lines)
        run_lines(machine, RELOAD.replace("@app", "@cmon"))
    wait_for("the failback", lambda: hosts.leader() is best, 30)
    drills.cut_leader_off(hosts, endpoints)
    wait_for("the failback after the cut", lambda: hosts.leader() is best, 60)


@pytest.fixture
def name_server(fleet):
    """BIND on the third machine. Yields its key."""
    server = fleet.machines[2]
    key = server.run("tsig-keygen dns").stdout
    for path, text in (
        ("etc/bind/dns.key", key),
        ("etc/bind/named.conf", NAMED),
        ("var/cache/bind/zone", ZONE),
    ):
        write(server, path, text)
    server.run("rm -f /var/cache/bind/zone.jnl; systemctl start named")
    yield key
    server.run("systemctl stop named")


@drill()
def test_mount_and_name_follow_the_controller(hosts, name_server, install, endpoints):
    page = page_section("docs/hooks.md", "Extra hooks").replace("10.0.0.", ADDRESS)
    mount, dns, *_ = re.findall(r"(?ms)^```sh\n(.*?)^```", page)
    files = {
        "/etc/galera-lease/report.d/10-mount": mount,
        "/etc/galera-lease/report.d/20-dns": dns,
        "/etc/galera-lease/dns.key": name_server,
        "/etc/fstab": "tmpfs /srv/report tmpfs noauto 0 0\n",
    }
    settings = "KillMode=mixed\nWorkingDirectory=/srv/report\n[Unit]\nAssertPathIsMountPoint=/srv/report"
    lease = install(shapes.daemon("report", settings, files=files, prepare="mkdir -p /srv/report"))

    def assert_only_on(leader):
        lease.wait_work(leader, seconds=60)
        assert lease.other(leader).run("mountpoint /srv/report", check=False).returncode != 0
        assert leader.run(f"dig +short @{ADDRESS}3 report.example.net").stdout == f"{leader.address}\n"

    run_lines(lease.first, code_blocks(page)[0])
    if endpoints == "local":
        text = (lease.first.root / lease.config).read_text()
        write(lease.first, lease.config, drills.ENDPOINTS.sub(drills.LOCAL_ENDPOINT, text))
    lease.join()
    assert_only_on(lease.first)
    assert lease.second.run("systemctl start report; systemctl is-active report", check=False).returncode
    lease.move_to(lease.second)
    assert_only_on(lease.second)
    if endpoints != "no-cut":
        lease.second.set_link(False)
        try:
            assert_only_on(lease.first)
        finally:
            lease.second.set_link(True)
            hosts.wait_database()
        lease.wait_settled()
        lease.fence(lease.first)
        assert_only_on(lease.second)
