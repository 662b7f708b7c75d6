"""The compared products. Each has three members, with the same controller and observer. They run on the lab's
nodes, or on the hosts without a node that the caller gives. Each class offers:

    names               the names of its members
    start()             starts all three, and waits for a leader
    host(name)          the lab node on which the member runs
    kill(name)          kill -9, without a restart
    recover(name)       ends what a fault has left of the member, and starts it again
    hand_over(name)     moves the controller away gracefully, as an operator would
    member_pids(name)   the pids of one member, without the controller and the store
    store_pid(node)     the pid of the store on that host
    hosts_store_leader(name)
                        whether the store's own leader runs on the member's host
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import time

from members.member_steps import use_controller_command
from members.quick_steps import wait_quick
from members.sidecars import TICKER, Group, open_to_all_users, wait_for
from observers.bench_table import TTL_S
from observers.observer import Observer


class GaleraLease:
    product, label, options = "galera-lease", f"ttl {TTL_S} s", {}

    def __init__(self, lab, directory, hosts=None):
        self.lab = lab
        self.group = Group(lab, directory, f"{directory.name}.{lab.tag}")
        for index in (1, 2, 3):
            options = {"ttl": f"{TTL_S}s"} | self.options
            add, where = (self.group.add_on, hosts[index - 1]) if hosts else (self.group.add, index)
            member = add(where, **options)
            member.options.pop("check_interval")  # use the default
            member.derived_times = True
            use_controller_command(member)  # as enable --command does
        for member in self.group.members:
            member.trace = None
        self.observer = Observer(self.group)
        self.members = {m.name: m for m in self.group.members}
        self.names = list(self.members)
        self.full_restarts = 0

    def start(self):
        # On a newly started server, members wait a whole ttl for a free lease. Do not measure that.
        wait_for(
            "enough server uptime",
            lambda: all(n.counter("Uptime") > 1.5 * TTL_S for n in self.lab.nodes),
            3 * TTL_S,
        )
        self.group.init().start()
        self.wait_settled()

    def wait_settled(self):
        """One member leads, the others follow, and no back-off is active."""
        wait_for(
            "a leader and two followers",
            lambda: sorted(str(m.role()) for m in self.group.members) == ["follower", "follower", "leader"],
            8 * TTL_S,
        )
        in_backoff = "SELECT name FROM galera_lease.member WHERE lease = %s AND priority = 0"
        wait_for(
            "members that may lead",
            lambda: not any(n.causal(in_backoff, (self.group.lease,)) for n in self.lab.nodes),
            8 * TTL_S,
        )

    def host(self, name):
        return self.members[name].node

    def kill(self, name):
        self.members[name].kill()

    def recover(self, name):
        if self.members[name].process.poll() is not None:
            self.members[name].start()
        self.wait_settled()

    def hand_over(self, name):
        done = self.members[name].cli("step-down", "--reason", "bench")
        assert done.returncode == 0, done.stderr

    def member_pids(self, name):
        return [self.members[name].process.pid, self.members[name].guardian()]

    def store_pid(self, node):
        return node.pid()

    def hosts_store_leader(self, _):
        return False  # Galera has none

    def end(self):
        self.group.end()
        self.observer.stop()
        self.group.kill_leftovers()


class QuickGaleraLease(GaleraLease):
    label, options = "quick ttl 3 s", {"quick_ttl": "3s"}

    def wait_settled(self):
        super().wait_settled()
        wait_quick(self.group, timeout=8 * TTL_S)


class TracedGaleraLease(GaleraLease):
    def __init__(self, lab, directory, hosts=None):
        super().__init__(lab, directory, hosts)
        for member in self.group.members:
            member.trace = member.run.with_suffix(".trace")


class LockClient:
    """`etcdctl lock NAME -- ticker` on one host. It exits with its controller, and is started again."""

    def __init__(self, etcd, node):
        self.etcd = etcd
        self.node = node
        self.name = f"w{node.index}"
        self.ticks = etcd.dir / f"{self.name}.ticks"
        self.process = None

    def start(self):
        nodes = sorted(self.etcd.lab.nodes, key=lambda node: node is not self.node)
        endpoints = ",".join(f"http://{n.address}:2379" for n in nodes)
        # etcd's fencing token is the revision of the lock's key.
        controller = f"GALERA_LEASE_EPOCH=$ETCD_LOCK_REV exec {TICKER} {self.ticks}"
        self.process = subprocess.Popen(
            [
                *self.node.inside(),
                "etcdctl",
                f"--endpoints={endpoints}",
                "lock",
                f"--ttl={TTL_S}",
                "bench",
                "--",
                "sh",
                "-c",
                controller,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=open(self.etcd.dir / f"{self.name}.log", "ab"),
            start_new_session=True,
        )


class EtcdLock:
    """Three etcd nodes with default settings, on the same hosts and disk as the database."""

    product, label = "etcdctl lock", f"ttl {TTL_S} s"

    def __init__(self, lab, directory, hosts=None):
        self.lab = lab
        self.dir = directory
        self.servers = {}
        self.full_restarts = 0
        self.members = [LockClient(self, node) for node in hosts or lab.nodes]
        self.names = [m.name for m in self.members]
        self.observer = Observer(self)

    def start(self):
        cluster = ",".join(f"{n.name}=http://{n.address}:2380" for n in self.lab.nodes)
        for n in self.lab.nodes:
            self.servers[n.name] = subprocess.Popen(
                [
                    *n.inside(),
                    "etcd",
                    "--name",
                    n.name,
                    "--data-dir",
                    str(self.dir / f"etcd-{n.name}"),
                    "--listen-peer-urls",
                    f"http://{n.address}:2380",
                    "--initial-advertise-peer-urls",
                    f"http://{n.address}:2380",
                    "--listen-client-urls",
                    f"http://{n.address}:2379",
                    "--advertise-client-urls",
                    f"http://{n.address}:2379",
                    "--initial-cluster",
                    cluster,
                ],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=open(self.dir / f"{n.name}.log", "ab"),
                start_new_session=True,
            )
        for n in self.lab.nodes:
            wait_for(
                f"etcd on {n.name}", lambda n=n: self.etcdctl(n, "endpoint", "health").returncode == 0, 60
            )
        self.restart()

    def etcdctl(self, node, *args):
        return subprocess.run(
            [*node.inside(), "etcdctl", f"--endpoints=http://{node.address}:2379", *args],
            capture_output=True,
            text=True,
        )

    def wait_settled(self):
        """Three clients wait for or hold the lock, and one controller acts. A healthy holder may lose its
        lease if its renewals went to the cut-off host, and a waiter may give up. Then all three restart, and
        the restart is counted."""
        end = time.monotonic() + 3 * TTL_S
        while not self._is_settled():
            if time.monotonic() > end:
                self.full_restarts += 1
                self.restart()
                return
            time.sleep(0.5)

    def _is_settled(self):
        keys = self.etcdctl(self.lab.nodes[0], "get", "--prefix", "bench/", "--keys-only").stdout.split()
        return (
            len(keys) == 3
            and len(self.observer.watched) == 1
            and all(m.process.poll() is None for m in self.members)
        )

    def restart(self):
        for member in self.members:
            self._kill_member(member)
        for member in self.members:
            member.start()
        wait_for("one holder, two waiters", self._is_settled, 6 * TTL_S)

    def _kill_member(self, member):
        for pid in self._controllers(member.name):
            os.kill(pid, signal.SIGKILL)
        if member.process and member.process.poll() is None:
            member.process.kill()
        if member.process:
            member.process.wait()

    def _member(self, name):
        return next(m for m in self.members if m.name == name)

    def _controllers(self, name):
        return [pid for member, pid, _ in list(self.observer.watched) if member == name]

    def host(self, name):
        return self._member(name).node

    def kill(self, name):
        self._member(name).process.kill()
        self._member(name).process.wait()

    def recover(self, name):
        self._kill_member(self._member(name))
        self._member(name).start()
        self.wait_settled()

    def hand_over(self, name):
        for pid in self._controllers(name):
            os.kill(pid, signal.SIGTERM)

    def member_pids(self, name):
        return [self._member(name).process.pid]

    def store_pid(self, node):
        return self.servers[node.name].pid

    def hosts_store_leader(self, name):
        node = self.host(name)
        if node not in self.lab.nodes:
            return False
        status = json.loads(self.etcdctl(node, "endpoint", "status", "-w", "json").stdout)[0]["Status"]
        return status["leader"] == status["header"]["member_id"]

    def end(self):
        for member in self.members:
            self._kill_member(member)
        for server in self.servers.values():
            server.kill()
            server.wait()
        for name in self.servers:
            shutil.rmtree(self.dir / f"etcd-{name}", ignore_errors=True)
        self.observer.stop()


@contextlib.contextmanager
def running(kind, lab, tmp_path_factory, hosts=None):
    lab.repair()
    directory = tmp_path_factory.mktemp("contender")
    open_to_all_users(directory)
    contender = kind(lab, directory, hosts)
    try:
        contender.start()
        yield contender
    finally:
        contender.end()
        lab.repair()


def heal_host(contender, name):
    contender.host(name).heal()
    contender.lab.repair()
    contender.recover(name)
