"""hooks/floating-ip in network namespaces: two hosts that may have the address, and one neighbour."""

import os
import shutil
import signal
import subprocess

import pytest

from cluster.lab import sh
from members.sidecars import HOOK_DIR, ROOT, wait_for

HOOK = HOOK_DIR / "floating-ip"
RUNNING, STOPPED = 0, 3

pytestmark = pytest.mark.ci


class Host:
    def __init__(self, net, name, address, directory):
        self.ns = f"{net.prefix}{name}"
        self.dir = directory / name
        self.dir.mkdir()
        self.conf = self.dir / "floating-ip.conf"
        sh("ip", "netns", "add", self.ns)
        net.namespaces.append(self.ns)
        sh("ip", "link", "add", f"{self.ns}v", "type", "veth", "peer", "name", "eth0", "netns", self.ns)
        sh("ip", "link", "set", f"{self.ns}v", "netns", net.switch)
        sh(
            "nsenter",
            f"--net=/run/netns/{net.switch}",
            "ip",
            "link",
            "set",
            f"{self.ns}v",
            "master",
            "br0",
            "up",
        )
        for text in ("link set lo up", "link set eth0 up", f"addr add {address}/24 dev eth0"):
            self.ip(*text.split())
        self.mac = self.ip("-o", "link", "show", "eth0").split("link/ether ")[1].split()[0]

    def inside(self, *command):
        return ["nsenter", f"--net=/run/netns/{self.ns}", *command]

    def ip(self, *text):
        return sh(*self.inside("ip", *text))

    def configure(self, address="10.9.8.100/24", interface="eth0"):
        self.conf.write_text(f'ADDRESS="{address}"\nINTERFACE="{interface}"\n')

    def hook(self, kind, path="/usr/sbin:/usr/bin:/sbin:/bin"):
        environment = {
            "PATH": path,
            "GALERA_LEASE_HOOK": kind,
            "GALERA_LEASE_RUNDIR": str(self.dir),
            "GALERA_LEASE_STATEDIR": str(self.dir),
        }
        return subprocess.run(
            self.inside(str(HOOK)),
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=20,
        )

    def has_address(self, address="10.9.8.100"):
        return f" {address}/" in self.ip("-o", "-4", "addr", "show")


class Net:
    def __init__(self, directory):
        self.prefix = f"glf{os.getpid()}"
        self.switch = f"{self.prefix}s"
        self.namespaces = [self.switch]
        sh("ip", "netns", "add", self.switch)
        sh("nsenter", f"--net=/run/netns/{self.switch}", "ip", "link", "add", "br0", "type", "bridge")
        sh("nsenter", f"--net=/run/netns/{self.switch}", "ip", "link", "set", "br0", "up")
        self.a, self.b, self.neighbour = (
            Host(self, n, f"10.9.8.{i}", directory) for i, n in enumerate("abn", 1)
        )
        for host in (self.a, self.b):
            host.configure()
        self.arp_log = directory / "arp.log"
        self.watcher = subprocess.Popen(
            self.neighbour.inside("/usr/bin/python3", str(ROOT / "tests/lib/programs/arpwatch.py")),
            stdout=open(self.arp_log, "wb"),
        )
        wait_for("the ARP watcher", lambda: self.arp_log.read_text().startswith("ready"), 5)

    def announced(self, host, address="10.9.8.100"):
        return {
            line.split()[0]
            for line in self.arp_log.read_text().splitlines()[1:]
            if line.split()[1:] == [address, host.mac]
        }

    def cached_mac(self, address="10.9.8.100"):
        """The MAC in the neighbour's cache. Reading it sends no request."""
        return next(
            (w for w in self.neighbour.ip("neigh", "show", address).split() if w.count(":") == 5), None
        )

    def end(self):
        self.watcher.send_signal(signal.SIGTERM)
        self.watcher.wait(5)
        for namespace in self.namespaces:
            sh("ip", "netns", "del", namespace, check=False)


@pytest.fixture
def net(tmp_path):
    net = Net(tmp_path)
    yield net
    net.end()


def test_neighbour_learns_moved_address(net):
    assert net.a.hook("check").returncode == STOPPED
    assert net.a.hook("promote").returncode == 0
    assert net.a.has_address() and net.a.hook("check").returncode == RUNNING
    assert net.b.hook("check").returncode == STOPPED  # the hook checks only its own host
    assert net.announced(net.a) == {"request", "reply"}
    sh(*net.neighbour.inside("ping", "-c", "1", "-W", "2", "10.9.8.100"))
    assert net.cached_mac() == net.a.mac
    # Host a is cut off and keeps its address. Only the announcement informs the neighbour.
    net.a.ip("link", "set", "eth0", "down")
    assert net.b.hook("promote").returncode == 0
    assert net.cached_mac() == net.b.mac
    assert net.announced(net.b) == {"request", "reply"}
    sh(*net.neighbour.inside("ping", "-c", "1", "-W", "2", "10.9.8.100"))


@pytest.mark.parametrize("kind", ["demote", "fence"])
def test_hooks_are_idempotent(net, kind):
    assert net.a.hook(kind).returncode == 0  # removing an absent address succeeds
    assert net.a.hook("promote").returncode == 0
    assert net.a.hook("promote").returncode == 0  # as after a restart in place
    assert net.a.hook(kind).returncode == 0
    assert not net.a.has_address() and net.a.has_address("10.9.8.1")
    assert net.a.hook("check").returncode == STOPPED
    assert net.a.hook(kind).returncode == 0


def test_old_address_is_removed_after_config_edit(net):
    assert net.a.hook("promote").returncode == 0
    net.a.configure("10.9.8.101")
    assert net.a.hook("check").returncode == RUNNING  # the old address is still there
    refused = net.a.hook("promote")
    assert (
        refused.returncode == 1
        and "not as configured" in refused.stdout
        and not net.a.has_address("10.9.8.101")
    )
    assert net.a.hook("demote").returncode == 0
    assert not net.a.has_address() and net.a.hook("check").returncode == STOPPED
    assert net.a.hook("promote").returncode == 0
    assert net.a.has_address("10.9.8.101") and "10.9.8.101/32" in net.a.ip("-o", "addr", "show")


def test_address_on_another_interface_is_found(net):
    net.a.ip("addr", "add", "10.9.8.100/32", "dev", "lo")
    assert net.a.hook("check").returncode == RUNNING
    assert net.a.hook("fence").returncode == 0
    assert not net.a.has_address()


def test_hooks_fail_when_ip_fails(net, tmp_path):
    assert net.a.hook("promote").returncode == 0
    tools = tmp_path / "tools"
    tools.mkdir()
    (tools / "ip").write_text("#!/bin/sh\nexit 1\n")
    (tools / "ip").chmod(0o755)
    broken_path = f"{tools}:/usr/bin:/bin"
    for kind in ("check", "demote", "fence", "promote"):
        done = net.a.hook(kind, path=broken_path)
        assert done.returncode == 1 and "cannot tell" in done.stdout, kind
    assert net.a.has_address()


def test_stored_address_is_used_without_config(net):
    """Before a promote, the address is unknown. After it, the hook uses the address that promote stored."""
    net.a.conf.unlink()
    for kind in ("check", "demote", "fence", "promote"):
        done = net.a.hook(kind)
        assert done.returncode == 1 and "cannot be read" in done.stdout, kind
    net.a.configure()
    assert net.a.hook("promote").returncode == 0
    net.a.conf.unlink()
    assert net.a.hook("check").returncode == RUNNING
    done = net.a.hook("demote")
    assert done.returncode == 0 and "cannot be read" in done.stdout and not net.a.has_address()
    assert net.a.hook("check").returncode == STOPPED
    assert net.a.hook("promote").returncode == 1 and not net.a.has_address()


def test_leading_zero_is_refused(net):
    """ip reads 070 as octal (56), which gives an unintended address."""
    net.a.configure("10.9.8.070")
    done = net.a.hook("promote")
    assert done.returncode == 1 and "may not begin with 0" in done.stdout
    assert "10.9.8.56" not in net.a.ip("-o", "addr", "show")


@pytest.mark.parametrize(
    "address, interface, text",
    [
        ("", "eth0", "not an IPv4 address"),
        ("fd00::1", "eth0", "not an IPv4 address"),
        ("10.9.8.100/24/1", "eth0", "not an IPv4 address"),
        ("10.9.8", "eth0", "not an IPv4 address"),
        ("10.9.8.100", "", "not a valid interface"),
        ("10.9.8.100", "-all", "not a valid interface"),
        ("10.9.8.300", "eth0", "10.9.8.300"),
        ("10.9.8.100", "eth7", "cannot be added to eth7"),
    ],
)
def test_invalid_config_adds_no_address(net, address, interface, text):
    net.a.configure(address, interface)
    done = net.a.hook("promote")
    assert done.returncode == 1 and text in done.stdout
    assert not net.a.has_address()


def test_check_config_names_a_missing_interface_or_tool(net, tmp_path):
    assert net.a.hook("check-config").returncode == 0
    (tmp_path / "bin").mkdir()
    for present, missing in (("sed", "ip"), ("ip", "arping")):
        for tool in {present, "nsenter"} - set(os.listdir(tmp_path / "bin")):
            (tmp_path / "bin" / tool).symlink_to(shutil.which(tool))
        done = net.a.hook("check-config", path=str(tmp_path / "bin"))
        assert done.returncode == 1 and done.stdout.startswith(f"{missing} is missing")
    net.a.configure(interface="eth7")
    done = net.a.hook("check-config")
    assert done.returncode == 1 and '"eth7" does not exist on this host' in done.stdout


@pytest.mark.slice
def test_address_moves_with_leader(running_group, tmp_path):
    """On the real cluster, with hook directories: the address moves with the controller."""
    address = f"10.77.{running_group.lab.net}.200"
    running_group.end()
    for m in running_group.members:
        for kind in ("promote", "demote", "fence", "check"):
            directory = m.dir / f"{kind}.d"
            directory.mkdir()
            (directory / "10-floating-ip").symlink_to(HOOK)
            (directory / "20-process").symlink_to(HOOK_DIR / "process")
            m.hook[kind] = str(directory)
        (m.state / "floating-ip.conf").write_text(f'ADDRESS="{address}/24"\nINTERFACE="eth0"\n')
        m.start()

    def members_with_address():
        return [
            m
            for m in running_group.members
            if f" {address}/" in sh(*m.node.inside(), "ip", "-o", "-4", "addr", "show")
        ]

    first = running_group.wait_leader(20)
    assert members_with_address() == [first]
    first.kill()  # its guardian fences
    wait_for("the address gone", lambda: members_with_address() == [], 10)
    second = running_group.wait_leader(20, other_than=first)
    assert members_with_address() == [second]
    second.terminate()
    wait_for(
        "the third",
        lambda: len(members_with_address()) == 1 and members_with_address()[0] not in (first, second),
        20,
    )
