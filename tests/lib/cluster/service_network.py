"""A second network for the lab's hosts, with a client in it. The database does not use it."""

import json
import os
import subprocess

from cluster.lab import sh
from members.sidecars import wait_for

V4, V6 = "10.9.7.100", "fd00:9:7::100"
BOTH = {V4, V6}


class ServiceNetwork:
    """Each host has the interface svc0. The client has the bridge."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        self.namespace = f"/proc/{self.holder.pid}/ns/net"
        wait_for("a namespace", lambda: os.readlink(self.namespace) != os.readlink("/proc/self/ns/net"), 5)
        self.client_ip("link add br0 up type bridge mcast_snooping 0")
        self.client_ip("address add 10.9.7.250/24 dev br0")
        self.client_ip("address add fd00:9:7::250/64 dev br0 nodad")
        for node in nodes:
            self.client_ip(f"link add p{node.index} up master br0 type veth peer name svc0 netns {node.ns}")
            self.client_ip(f"link set p{node.index} arp off")  # else it answers for the bridge
            ip(node, "link set svc0 up")
            ip(node, f"address add 10.9.7.{node.index}/24 dev svc0")
            ip(node, f"address add fd00:9:7::{node.index}/64 dev svc0 nodad")

    def client_ip(self, words):
        return sh("nsenter", f"--net={self.namespace}", "ip", *words.split())

    def set_cable(self, node, plugged):
        self.client_ip(f"link set p{node.index} {'up' if plugged else 'down'}")

    def set_uplink(self, node, works):
        """The host keeps its carrier."""
        self.client_ip(f"link set p{node.index} {'master br0' if works else 'nomaster'}")

    def mislead_client(self):
        """The client sends nothing. So only an announcement can correct these entries."""
        for address in BOTH:
            self.client_ip(f"neighbour replace {address} lladdr 02:00:00:00:00:01 nud stale dev br0")

    def client_points_to(self, node):
        cache = {entry["dst"]: entry.get("lladdr") for entry in json.loads(self.client_ip("-j neighbour"))}
        return cache[V4] == cache[V6] == json.loads(ip(node, "-j link show svc0"))[0]["address"]

    def remove(self):
        for node in self.nodes:
            ip(node, "link delete svc0")
        self.holder.communicate()


def ip(node, words):
    return sh(*node.inside(), "ip", *words.split())


def lifetimes(member):
    """The floating IPs on the member's host, with the seconds that the kernel still gives them."""
    listed = json.loads(ip(member.node, "-j address show svc0"))[0]["addr_info"]
    return {entry["local"]: entry["valid_life_time"] for entry in listed if entry["local"] in BOTH}


def present(member):
    return set(lifetimes(member))
