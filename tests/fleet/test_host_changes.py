"""What a host changes under its sidecar: mounts, its name and address, and the way to the database."""

import itertools
import json

import pytest
from shapes import AT_BOOT, WORK, Shape
from steps import wait_for

pytestmark = pytest.mark.slice
DATA = "/srv/app-data"
MOUNT = r"'srv-app\x2ddata.mount'"
RELOAD = "systemctl daemon-reload"
DROP_FSTAB_LINE = f"sed -i /app-data/d /etc/fstab && {RELOAD}"
NUMBERS = itertools.count(1)  # a lease stays in the database after its test


def app(settings=""):
    name = f"changing{next(NUMBERS)}"
    unit = f"{AT_BOOT}[Service]\nExecStart={WORK} {name}.main\n{settings}"
    return Shape(
        name, [f"{name}.service"], {f"{name}.service": unit}, synced=(DATA,), prepare=f"mkdir -p {DATA}"
    )


def complaints(lease, machine, topic=None):
    found = json.loads(lease.run(machine, "check --json", check=False).stdout)["findings"]
    return "\n".join(
        json.dumps(each)
        for each in found
        if each["level"] in ("WARN", "FAIL") and topic in (None, each["topic"])
    )


def wait_complaint(lease, machine, text):
    wait_for(text, lambda: text in complaints(lease, machine), 40, 1)


def refusal(lease, machine):
    said = lease.run(machine, "enable", check=False)
    assert said.returncode == 1, said.stdout
    return said.stderr


def state(machine):
    return machine.run(f"cat {DATA}/state").stdout.strip()


@pytest.fixture
def mounted(install):
    lease = install(app())
    for machine in lease.machines:
        machine.run(f"mkdir /disk && echo '/disk {DATA} none bind' >>/etc/fstab && {RELOAD} && mount {DATA}")
    lease.first.run(f"echo precious >{DATA}/state")
    yield lease.set_up()
    for machine in lease.machines:
        machine.run(f"umount {DATA}; rm -r /disk; {DROP_FSTAB_LINE}")


def test_standby_follows_its_mount(mounted):
    lease, standby = mounted, mounted.second
    pid = lease.status(standby)["pid"]
    standby.run(f"systemctl stop {MOUNT}")
    wait_complaint(lease, lease.first, "on another mount")
    assert "is not mounted" in refusal(lease, standby)
    standby.run(f"systemctl start {MOUNT}")
    lease.wait_clean()
    assert lease.status(standby)["pid"] == pid

    standby.run(f"systemctl stop {lease.sidecar} {MOUNT}")
    assert f"systemctl start {lease.sidecar}" in complaints(lease, standby, "sidecar")
    standby.run(f"systemctl start {lease.sidecar} && mountpoint {DATA}")

    standby.run(f"systemctl stop {lease.sidecar} {MOUNT} && {DROP_FSTAB_LINE}")
    standby.run(f"systemctl start {lease.sidecar}")
    wait_complaint(lease, lease.first, "on another mount")
    standby.run(f"echo 'sync_exclude = (\"*.log\");' >>/{lease.config}")
    standby.run(f"systemctl reload {lease.sidecar}; sed -i /^sync_exclude/d /{lease.config}")
    assert "accept the changed mount" in lease.run(standby, "enable").stdout
    lease.wait_clean()
    lease.move_to(standby)
    assert state(standby) == "precious"


def test_enable_stores_no_lost_mount_as_a_deletion(mounted):
    lease, leader = mounted, mounted.first
    leader.run(f"umount {DATA} && {DROP_FSTAB_LINE}")
    assert f"lacks {DATA}/state" in refusal(lease, leader)
    assert "on another mount" in lease.run(leader, "files push", check=False).stderr
    leader.run(f"cp /disk/state {DATA}")
    lease.run(leader, "enable")
    lease.run(leader, "files push")

    leader.run(f"echo seeded >/disk/state && mount --bind /disk {DATA}")
    lease.run(leader, "files seed")
    leader.run(f"umount {DATA} && rm {DATA}/state")
    lease.run(leader, "step-down --force")
    assert state(lease.wait_leader(other_than=leader)) == "seeded"
    wait_for("enable", lambda: lease.run(leader, "enable", check=False).returncode == 0, 30, 2)
    lease.wait_members()
    lease.move_to(leader)
    assert state(leader) == "seeded"


def test_check_warns_of_another_name(hosts):
    machine = hosts.leader()
    for change in "hostname {}", "echo {} >/etc/hostname":
        machine.run(change.format("renamed"))
        said = machine.run("galera-lease check", check=False)
        machine.run(change.format(machine.name))
        assert said.returncode != 0 and f'member = "{machine.name}";' in said.stdout, said.stdout
    assert "as another member" not in machine.run("galera-lease check", check=False).stdout


def test_member_follows_its_address(install):
    lease = install(app())
    leader = lease.first
    lease.write_files({"/etc/moving-hook": "#!/bin/sh\n"})
    leader.run("chmod 755 /etc/moving-hook")
    lease.enable("--extra-hooks /etc/moving-hook")
    leader.run(f"sed -i 's,^address.*,address = \"192.0.2.0/24\";,' /{lease.config}")
    leader.run(f"systemctl reload {lease.sidecar}")
    for address in "192.0.2.1", "192.0.2.2":
        leader.run(f"ip address add {address}/32 dev lo")
        try:
            assert "uses this member" not in complaints(lease, leader)
            assert not complaints(lease, leader, "sidecar")
            wait_complaint(lease, leader, f"hooks have run before it got the address {address}")
            assert f'"{address}"' in lease.run(leader, "list --json", check=False).stdout
            lease.run(leader, "restart")
            wait_for("no warning", lambda: "condition" not in lease.warnings(leader), 20, 0.5)
        finally:
            leader.run(f"ip address delete {address}/32 dev lo")
    wait_complaint(lease, leader, "lost its address in 192.0.2.0/24")


@pytest.fixture
def relayed(install):
    """The first host runs a proxy to its database."""
    lease = install(app(f"ExecStop=/bin/sh -c 'sleep 2; echo saved >{DATA}/state'\n"))
    lease.write_files(
        {
            "relay.service": f"{AT_BOOT}[Service]\nType=notify\nExecStart=haproxy -Ws -f /etc/relay.cfg\n",
            "/etc/relay.cfg": "listen db\n bind 127.0.0.1:3307\n bind /run/relay.sock\n"
            " server own /run/mysqld/mysqld.sock\n",
        }
    )
    lease.set_up()
    lease.first.run(f"{RELOAD} && systemctl enable --now relay")
    yield lease
    lease.run(lease.first, "disable")
    lease.first.run(
        f"systemctl disable --now relay && test ! -e /etc/systemd/system/{lease.sidecar}.service.d"
    )


def use_endpoint(lease, endpoint):
    lease.first.run(f"sed -i 's,^endpoints.*,endpoints = (\"{endpoint}\");,' /{lease.config}")


def test_shutdown_stops_the_sidecar_before_its_proxy(relayed):
    lease, leader = relayed, relayed.first
    for endpoint in "unix:/var/run/relay.sock", "localhost:3307", "127.0.0.1:3307":
        use_endpoint(lease, endpoint)
        assert "After=relay.service" in complaints(lease, leader, "boot"), endpoint
    lease.run(leader, "enable")
    assert not complaints(lease, leader, "boot")
    leader.run(f"systemctl restart {lease.sidecar}")
    if lease.wait_members() is not leader:
        lease.move_to(leader)
    leader.run(f"echo running >{DATA}/state")
    lease.run(leader, "files push")
    leader.reboot()
    lease.power_on(leader)
    assert state(lease.wait_members()) == "saved" and lease.leader() is not leader


def test_sidecar_is_not_ordered_into_a_cycle(relayed):
    lease, leader = relayed, relayed.first
    use_endpoint(lease, "127.0.0.1:3307")
    for earlier in lease.units, "multi-user.target":
        lease.write_files({"relay.service.d/order.conf": f"[Unit]\nAfter={earlier}\n"})
        leader.run(RELOAD)
        assert "a shutdown may stop relay.service" in lease.run(leader, "enable").stderr
        assert "relay.service" not in leader.run(f"systemctl show -p After {lease.sidecar}").stdout
        assert f"it starts after {earlier}" in complaints(lease, leader, "boot")
