"""Changes the lab's cluster for one test: an arbitrator, a proxy, more hosts, a node with other settings."""

import contextlib
import subprocess

from cluster.lab import TUNED_TIMEOUTS, Node, sh


@contextlib.contextmanager
def running_on(node, *command):
    with subprocess.Popen([*node.inside(), *command], stdin=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def arbitrator(node, directory):
    """garbd on NODE's host. It joins through the first node."""
    return running_on(
        node,
        "garbd",
        "--group",
        "lab",
        "--address",
        f"gcomm://{node.lab.nodes[0].address}:4567",
        "--log",
        directory / "garbd.log",
        "--options",
        f"base_dir={directory};gmcast.listen_addr=tcp://{node.address}:4570;{TUNED_TIMEOUTS}",
    )


def proxy(node, directory, ports, servers):
    """HAProxy on the loopback of NODE's host. Each connection goes to the next of SERVERS."""
    config = directory / f"haproxy-{node.name}.cfg"
    config.write_text(
        "listen database\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n"
        + "".join(f" bind 127.0.0.1:{port}\n" for port in ports)
        + "".join(f" server {server.name} {server.address}:3306\n" for server in servers)
    )
    return running_on(node, "haproxy", "-db", "-f", config)


class BareHost(Node):
    """A host without a database node. The tests' own queries go to the first node."""

    def __init__(self, lab, index):
        super().__init__(lab, index)
        self.socket = lab.nodes[0].socket


@contextlib.contextmanager
def bare_hosts(lab, count):
    hosts = [BareHost(lab, len(lab.nodes) + 1 + number) for number in range(count)]
    try:
        for host in hosts:
            lab.connect_to_bridge(host)
        yield hosts
    finally:
        for host in hosts:
            sh(*host.inside(), "ip", "link", "delete", "eth0", check=False)
            sh("ip", "netns", "del", host.ns, check=False)


@contextlib.contextmanager
def restarted(node, **options):
    """NODE runs with these options of Node.start()."""

    def restart(**arguments):
        node.stop()
        node.start(**arguments)
        node.lab.wait_complete()

    restart(**options)
    try:
        node.lab.wait_min_uptime()
        yield
    finally:
        restart()
