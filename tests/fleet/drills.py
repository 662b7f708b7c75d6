"""The two ends of a drill: the endpoints before a procedure, and the loss of the leader after it."""

import contextlib
import re
import time

import activity
from observers import failover
from steps import wait_for

CONFIG = "etc/galera-lease/cmon.conf"
ENDPOINTS = re.compile(r"(?m)^endpoints = [^;]*;")
LOCAL_ENDPOINT = 'endpoints = ("unix:/run/mysqld/mysqld.sock");'
CLUSTER_SIZE = """mariadb -Ne 'SHOW STATUS LIKE "wsrep_cluster_size"'"""


def _set_endpoints(hosts, lines, service):
    """Restarts the leader's sidecar last. A host that a test has left without a configuration is skipped."""
    leader = hosts.leader()
    for machine in sorted(hosts.machines, key=lambda m: m is leader):
        if (config := machine.root / CONFIG).exists():
            config.write_text(ENDPOINTS.sub(lines[machine], config.read_text()))
            machine.run(f"systemctl try-restart {service}")


@contextlib.contextmanager
def using(hosts, endpoints, service="galera-lease@cmon"):
    if endpoints != "local":
        yield hosts
        return
    before = {m: ENDPOINTS.search((m.root / CONFIG).read_text())[0] for m in hosts.machines}
    _set_endpoints(hosts, dict.fromkeys(before, LOCAL_ENDPOINT), service)
    hosts.wait_settled()
    hosts.assert_exclusive()
    wait_for("its controller", lambda: activity.spans(hosts.machines), 30)
    try:
        yield hosts
    finally:
        _set_endpoints(hosts, before, "galera-lease@cmon")


def _cluster_size(machine):
    return int(machine.run(CLUSTER_SIZE).stdout.split()[1])


def _first_promote(machines, after, lease):
    journal = f"journalctl -q -o short-unix --since @{after:.6f} -u galera-lease@{lease}"
    text = "".join(machine.run(journal).stdout for machine in machines)
    times = re.findall(r"(?m)^(\S+) .*: hook-start .* hook=promote ", text)
    return min(map(float, times), default=None)


@contextlib.contextmanager
def failing_over(hosts, leader, leases, fault):
    """After fault(), another member must begin each start in time. The bound counts from the end of Galera's
    own stall. The host returns after the block."""
    others = [machine for machine in hosts.machines if machine is not leader]
    configs = {
        lease: leader.run(f"galera-lease run --print-config --lease {lease}").stdout for lease in leases
    }
    began = time.time()
    fault()
    try:
        wait_for("a cluster of two", lambda: all(_cluster_size(m) == 2 for m in others), 60)
        healthy = time.time()
        for lease, config in configs.items():
            bound_s = failover.bound_of_config_s(config)
            promoted = wait_for("a promote hook", lambda: _first_promote(others, began, lease), 3 * bound_s)
            print(
                f"{lease}: replaced after {promoted - began:.1f} s; the cluster took {healthy - began:.1f} s"
            )
            assert promoted - healthy <= bound_s
        yield began
    finally:
        leader.set_link(True)
        if not leader.pid1():
            leader.boot()
            leader.wait_up()
    wait_for("a cluster of three", lambda: _cluster_size(leader) == 3, 120)
    hosts.wait_database()


def cut_leader_off(hosts, endpoints):
    if endpoints == "no-cut":
        return
    hosts.wait_database()
    leader = hosts.wait_leader()
    wait_for("a follower", hosts.followers, 30)
    with failing_over(hosts, leader, ["cmon"], lambda: leader.set_link(False)) as cut:
        wait_for("its controller", lambda: activity.spans(hosts.machines)[-1].begin > cut * 1e6, 30)
