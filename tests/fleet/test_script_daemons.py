"""Debian's nginx, Redis and BIND by their own commands and pid files, with their units masked.

A client on each host keeps asking that host's daemons. So their own logs show when each of them worked."""

import concurrent.futures
import dataclasses
import datetime
import itertools
import re
import time

import drills
import pytest
from leases import kill
from shapes import AT_BOOT, Shape
from steps import apt, wait_for
from synced_lease import SyncedLease

pytestmark = pytest.mark.slice

DOWNLOADS = {"nginx"}
UNITS = "nginx redis-server named"
CLIENT = r"""#!/bin/bash
while sleep 0.1; do
    printf 'GET /\r\n' >/dev/tcp/127.0.0.1/8181
    : >/dev/tcp/127.0.0.1/6389
    printf '\0\1\0\0\0\1\0\0\0\0\0\0\0\0\2\0\1' >/dev/udp/127.0.0.1/5363
done 2>/dev/null
"""


@dataclasses.dataclass
class Daemon:
    """DIR is its directory, with the files conf and log."""

    config: str
    start: str
    stop: str
    pid_file: str
    request: str  # finds the time of a request in the log
    time_format: str = ""  # the default is seconds
    user: str = "root"


DAEMONS = {
    "own-nginx": Daemon(
        "worker_processes 2; user www-data; pid /run/own-nginx.pid; events {} http { log_format t $msec;"
        "access_log DIR/log t; server { listen 127.0.0.1:8181; return 200; } }",
        "nginx -c DIR/conf",
        "nginx -c DIR/conf -s quit",
        "/run/own-nginx.pid",
        r"(?m)^([\d.]+)\n",
    ),
    # Its pid file outlasts a power cut.
    "own-redis": Daemon(
        'daemonize yes\nport 6389\nbind 127.0.0.1\nsave ""\nloglevel verbose\n'
        "logfile DIR/log\npidfile DIR/pid\n",
        "redis-server DIR/conf",
        "redis-cli -p 6389 shutdown",
        "DIR/pid",
        r":M (.*) - Accepted",
        "%d %b %Y %H:%M:%S.%f",
        user="redis",
    ),
    # Root starts it, and it changes its user.
    "own-named": Daemon(
        'options { directory "DIR"; pid-file "/run/own-named/pid"; listen-on port 5363 { 127.0.0.1; };'
        "listen-on-v6 { none; }; recursion no; dnssec-validation no; }; controls { };"
        'logging { channel c { file "log"; print-time yes; }; category queries { c; };'
        "category security { null; }; };",
        "install -d -o bind /run/own-named && named -u bind -c DIR/conf",
        "pkill -F /run/own-named/pid",
        "/run/own-named/pid",
        r"(?m)^(\S+ \S+) client ",
        "%d-%b-%Y %H:%M:%S.%f",
    ),
}


class Service(SyncedLease):
    def __init__(self, fleet, name):
        self.directory = f"/srv/{name}"
        self.daemon = Daemon(
            *(text.replace("DIR", self.directory) for text in dataclasses.astuple(DAEMONS[name]))
        )
        self.leaders, self.since = [], 0
        files = {f"{self.directory}/conf": self.daemon.config}
        super().__init__(fleet, Shape(name, [], files, parts=(), prepare=f"chmod 777 {self.directory}"))

    def requests(self, machine):
        log, form = machine.root / self.directory[1:] / "log", self.daemon.time_format
        return [
            datetime.datetime.strptime(f"{at}Z", f"{form}%z").timestamp() if form else float(at)
            for at in re.findall(self.daemon.request, log.read_text() if log.exists() else "")
        ]

    def wait_request(self, machine):
        since = time.time()
        wait_for(f"{self.name}: work", lambda: max(self.requests(machine), default=0) > since, 30, 0.5)

    def wait_serving(self, other_than=None):
        leader = self.wait_leader(other_than)
        self.wait_request(leader)
        self.leaders.append(leader.name)

    def enable_while_it_runs(self):
        d = self.daemon
        for machine in self.first, self.second:
            machine.run(f"runuser -u {d.user} -- sh -c '{d.start}' >/dev/null 2>&1")
            self.wait_request(machine)
        flags = f"--promote '{d.start}' --demote '{d.stop}' --pid-file {d.pid_file}"
        said = self.run(self.first, f"enable {flags} --run-as {d.user}").stdout
        assert "restarted once" in said and "by force" not in said
        self.join_others(self.first)
        self.since = time.time()
        self.wait_serving()

    def switch_to(self, machine):
        if self.wait_members() is not machine:
            self.move_to(machine)
        self.wait_serving()

    def kill_main_process(self):
        leader = self.leader()
        epoch, pid = self.status(leader)["epoch"], int(leader.run(f"cat {self.daemon.pid_file}").stdout)
        workers = leader.run(f"pgrep -d, -P {pid}", check=False).stdout.strip()
        assert bool(workers) == (self.name == "own-nginx")
        kill(leader, pid)
        wait_for("the next start", lambda: self.status(leader)["epoch"] > epoch, 10)
        self.wait_serving()
        assert leader.run(f"ps -o pid= -p {workers or pid}", check=False).stdout == ""

    def assert_exclusive(self):
        """In an overlap, the requests of two hosts would alternate."""
        served = sorted((at, m.name) for m in self.machines for at in self.requests(m) if at > self.since)
        assert runs_of(host for _, host in served) == runs_of(self.leaders)


def runs_of(names):
    return [name for name, _ in itertools.groupby(names)]


@pytest.fixture
def services(hosts):
    hosts.on_all(lambda m: m.run(f"systemctl mask {UNITS}") and apt(m, "install --no-download nginx"))
    services = [Service(hosts.fleet, name).install() for name in DAEMONS]
    unit = f"{AT_BOOT}[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/usr/local/bin/own-client\n"
    services[0].write_files({"/usr/local/bin/own-client": CLIENT, "own-client.service": unit})
    hosts.on_all(lambda m: m.run("systemctl enable --now own-client"))
    yield services
    hosts.on_all(lambda m: m.run("systemctl disable --now own-client"))
    for service in services:
        service.print_journals()
        service.remove()
    hosts.on_all(
        lambda m: m.run(f"rm -r /srv/own-*; systemctl unmask {UNITS}") and apt(m, "purge --autoremove nginx")
    )


def test_daemons_survive_each_fault(hosts, services):
    def on_each(what):
        with concurrent.futures.ThreadPoolExecutor(len(services)) as pool:
            list(pool.map(what, services))

    for service in services:
        service.enable_while_it_runs()
    host = hosts.machines[2]
    on_each(lambda service: service.switch_to(host))
    on_each(Service.kill_main_process)
    for fault in lambda: host.set_link(False), host.power_off, host.shut_down:
        with drills.failing_over(hosts, host, DAEMONS, fault):
            on_each(lambda service: service.wait_serving(other_than=host))
        on_each(Service.wait_members)
        time.sleep(11)  # R4: for one ttl, a host that has returned takes no free lease
        on_each(lambda service: service.switch_to(host))
    for service in services:
        service.assert_exclusive()
        assert "alarms" not in service.warnings(host), service.history(host)
