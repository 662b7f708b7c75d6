"""Debian's HAProxy on two hosts, and one address for them, in a network apart from the database.

A namespace has the switch, the gateway and a client that polls the address."""

import pathlib
import subprocess
import sys
import time

from leases import SECOND, Lease, now
from machines import command
from shapes import Shape
from steps import apt, wait_for, write

ADDRESS, GATEWAY = "10.79.0.100", "10.79.0.254"
HAPROXY = """defaults
  mode http
  timeout client 5s
frontend all
  bind :8098
  http-request return status 200 content-type text/plain string {host}
"""
KEEPALIVED = """vrrp_script haproxy {{
  script "/usr/bin/pgrep -x haproxy"
  user root
}}
vrrp_instance one {{
  interface svc0
  virtual_router_id 79
  nopreempt
  virtual_ipaddress {{
    {address}
  }}
  track_script {{
    haproxy
  }}
}}
"""
NO_RESTART = {"haproxy.service.d/restart.conf": "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=no\n"}


class AddressLease(Lease):
    def __init__(self, fleet):
        options = f"--floating-ip {ADDRESS}/24 --track-unit haproxy"
        super().__init__(fleet, Shape("haproxy", ["haproxy.service"], {}, parts=(), options=options))
        self.switch, self.log = f"{fleet.prefix}svc", fleet.dir / "address-client"
        self.client, self.has_keepalived = None, False

    def switch_ip(self, words):
        command("ip", "-n", self.switch, *words.split())

    def install(self):
        command("ip", "netns", "add", self.switch)
        self.switch_ip("link add host0 address 02:00:00:00:79:fe up promisc on type bridge")
        for address in ("10.79.0.250", GATEWAY):
            self.switch_ip(f"address add {address}/24 dev host0")
        for number, m in enumerate(self.machines, 1):
            self.switch_ip(f"link add {m.name} up master host0 type veth peer name svc0 netns {m.label}")
            self.switch_ip(f"link set {m.name} arp off")  # else it answers for the gateway
            write(m, "etc/haproxy/haproxy.cfg", HAPROXY.format(host=m.name))
            m.run(
                f"ip address add 10.79.0.{number}/24 dev svc0 && ip link set svc0 up && "
                f"ip route add 10.80.0.0/16 via {GATEWAY} && systemctl enable --now haproxy"
            )
        for m in self.machines:  # the kernel reports a new carrier up to a second late
            wait_for("the link", lambda m=m: "state UP" in m.run("ip link show svc0").stdout, 5)
        self.log.write_text("")
        program = pathlib.Path(__file__).with_name("address_client.py")
        self.client = subprocess.Popen(
            ["ip", "netns", "exec", self.switch, sys.executable, program, self.log, "0.01", ADDRESS]
        )
        return self

    def remove(self):
        if self.client:
            self.client.kill()
            self.client.wait()
        super().remove()
        for machine in self.machines:
            if self.has_keepalived:
                apt(machine, "purge keepalived")
            machine.run("ip link delete svc0", check=False)
        command("ip", "netns", "delete", self.switch)

    def set_up(self):
        self.enable()
        self.join()
        self.wait_served(self.first)
        self.wait_ready()
        time.sleep(4.5)  # the leader hands over only once it has seen two heartbeats of the follower

    def start_keepalived(self, address=ADDRESS):
        """The first host becomes its master."""
        self.has_keepalived = True
        for machine in self.machines:
            apt(machine, "install --no-download --no-install-recommends keepalived")
            write(machine, "etc/keepalived/keepalived.conf", KEEPALIVED.format(address=address))
            machine.run("systemctl restart keepalived")
            self.wait_served(self.first)

    def wait_ready(self):
        wait_for("a lease without warnings", lambda: not self.warnings(self.first), 60, 0.3)

    def set_uplink(self, machine, works):
        """The machine keeps its carrier."""
        self.switch_ip(f"link set {machine.name} {'master host0' if works else 'nomaster'}")

    def holders(self):
        def has_it(machine):
            return f"|-- {ADDRESS}\n" in pathlib.Path(f"/proc/{machine.pid1()}/net/fib_trie").read_text()

        return [machine for machine in self.machines if has_it(machine)]

    def answers(self, since, asked=ADDRESS):
        lines = map(str.split, self.log.read_text().split("\n")[:-1])
        return [(int(at), answer) for at, name, *answer in lines if name == asked and int(at) > since]

    def wait_served(self, machine, seconds=30):
        since = now()
        wait_for(
            f"an answer of {machine.name}",
            lambda: any(host == [machine.name] for _, host in self.answers(since)),
            seconds,
            0.2,
        )

    def gap_s(self, since):
        """The longest time for which the client has waited."""
        times = [since, *(at for at, _ in self.answers(since))]
        return max(after - before for before, after in zip(times, times[1:])) / SECOND

    def assert_one_holder(self, since=0):
        assert {len(macs) for _, macs in self.answers(since, "arp")} == {1}
