"""The leader's machine is cut off: galera-lease beside Debian's Pacemaker. `tests/run bench` runs it.

Both move the same unit between the same machines. Pacemaker has its defaults, and no fencing device."""

import re
import time

import activity
import drills
import pytest
from cluster.lab import DEFAULT_TIMEOUTS, TUNED_TIMEOUTS
from cmon_hosts import UNIT
from observers.bench_table import RUNS, TTL_S, row, row_of_longest_cut, row_with_aim, row_with_limit
from observers.bench_table import sleep_random_phase
from steps import wait_for, write

pytest_plugins = ["observers.bench_table"]

PACKAGES = ("corosync", "pacemaker", "pacemaker-cli-utils")
COROSYNC = """totem {{
    version: 2
    cluster_name: bench
}}
quorum {{
    provider: corosync_votequorum
}}
nodelist {{
{nodes}}}
"""
NODE = "    node {{\n        name: {0.name}\n        nodeid: {1}\n        ring0_addr: {0.address}\n    }}\n"
RESOURCE = (
    '<primitive id="rival" class="systemd" type="rival">'
    '<operations><op id="rival-monitor" name="monitor" interval="10s"/></operations></primitive>'
)


COMMIT = "until mariadb -e 'INSERT INTO bench.pause VALUES ()'; do :; done; date +%s.%N"


def cut_leader(machines, log):
    """Returns the seconds from the cut to the next start, those in which two controllers acted, and those
    until Galera commits again."""
    sleep_random_phase(TTL_S)
    before = activity.spans(machines, log)
    leader = next(machine for machine in machines if machine.name == before[-1].host)

    def has_moved():
        old, *new = activity.spans(machines, log)[len(before) - 1 :]
        return new and old.end / 1e6 < time.time() - 1 and (old, new[0])

    cut = time.time()
    leader.set_link(False)
    try:
        commit = float(next(m for m in machines if m is not leader).run(COMMIT).stdout)
        old, new = wait_for("another controller, and the end of this one", has_moved, 60, pause_s=1)
    finally:
        leader.set_link(True)
    return new.begin / 1e6 - cut, max(0, old.end - new.begin) / 1e6, commit - cut


def measure(machines, log, wait_settled):
    found = []
    machines[0].run("mariadb -e 'CREATE OR REPLACE DATABASE bench; CREATE TABLE bench.pause (id SERIAL)'")
    for _ in range(RUNS):
        wait_settled()
        found.append(cut_leader(machines, log))
    wait_settled()
    return zip(*found)


def sees_three_nodes(machine):
    return machine.run(drills.CLUSTER_SIZE, check=False).stdout.split()[1:] == ["3"]


def wait_three_nodes(machines):
    wait_for("a cluster of three", lambda: all(map(sees_three_nodes, machines)), 120, pause_s=1)


def configure(hosts, timeouts, ttl_s, more=""):
    options = ";".join(part for part in timeouts.split(";") if "inactive_check" not in part)
    for machine in sorted(hosts.machines, key=lambda m, leader=hosts.leader(): m is leader):
        machine.run(f"""mariadb -e "SET GLOBAL wsrep_provider_options = '{options}'" """)
        config = machine.root / drills.CONFIG
        config.write_text(re.sub(r"(?m)^ttl = .*", f'ttl = "{ttl_s}s";{more}', config.read_text()))
        machine.run("systemctl restart galera-lease@cmon")


def has_offer(hosts):
    return hosts.leader().run("mariadb -BNe 'SELECT quick_offer FROM galera_lease.lease'").stdout.split()[4:]


def measure_lease(hosts, remark, quick=False):
    def wait_settled():
        wait_three_nodes(hosts.machines)
        hosts.wait_database()
        hosts.wait_settled()
        time.sleep(TTL_S)  # the leader takes a node list, and the followers return to their own nodes
        assert not quick or has_offer(hosts), "the quick ttl is not in use"

    starts, overlaps, pauses = measure(hosts.machines, "activity", wait_settled)
    row("machine cut off: Galera commits again after", pauses, "s", remark)
    row_with_limit("machine cut off: two act at once for", overlaps, "s", 0, remark)
    return starts, pauses


@pytest.mark.parametrize(
    "name, timeouts, ttl_s",
    [("tuned", TUNED_TIMEOUTS, 4), ("default", DEFAULT_TIMEOUTS, 10)],
    ids=["tuned", "default"],
)
def test_galera_lease_after_cut(hosts, name, timeouts, ttl_s):
    configure(hosts, timeouts, ttl_s)
    remark = f"ttl {ttl_s} s, {name} Galera timeouts"
    starts, _ = measure_lease(hosts, remark)
    row_with_aim("machine cut off: next controller starts after", starts, "s", ttl_s + 0.2, remark)


def test_quick_ttl_after_cut(hosts):
    configure(hosts, DEFAULT_TIMEOUTS, 10, ' quick_ttl = "3s";')
    hosts.leader().run("galera-lease init")  # adds the column for offers
    remark = "quick ttl 3 s, default Galera timeouts"
    starts, pauses = measure_lease(hosts, remark, quick=True)
    row("machine cut off: next controller starts after", starts, "s", remark)
    ratios = [start / pause for start, pause in zip(starts, pauses)]
    row_with_aim("machine cut off: that time against Galera's pause", ratios, "times", 1.1, remark)
    configure(hosts, DEFAULT_TIMEOUTS, 10)


@pytest.fixture
def pacemaker(fleet):
    """Returns a function that waits until all machines are online, and Pacemaker has nothing to do."""
    machines, first = fleet.machines, fleet.machines[0]

    def is_online(machine):
        return machine.run("crm_mon --output-as=xml", check=False).stdout.count(' online="true"') == 3

    def wait_settled():
        wait_for("three nodes", lambda: all(map(is_online, machines)), 120, pause_s=1)
        wait_three_nodes(machines)
        first.run("crm_resource --wait")
        time.sleep(3)

    nodes = "".join(NODE.format(machine, number) for number, machine in enumerate(machines, 1))
    unit = UNIT.replace("Restart=always", "Environment=ACTIVITY_LOG=/var/log/rival")
    for machine in machines:
        write(machine, "etc/corosync/corosync.conf", COROSYNC.format(nodes=nodes))
        write(machine, "etc/systemd/system/rival.service", unit)
        machine.run("systemctl daemon-reload && systemctl start corosync pacemaker")
    wait_settled()
    first.run("crm_attribute --name stonith-enabled --update false")
    first.run(f"cibadmin --create --scope resources --xml-text '{RESOURCE}'")
    return wait_settled


def test_pacemaker_after_cut(fleet, pacemaker):
    def causes_move(seconds):
        before = activity.spans(fleet.machines, "rival")
        leader = next(machine for machine in fleet.machines if machine.name == before[-1].host)
        leader.set_link(False)
        time.sleep(seconds)
        leader.set_link(True)
        time.sleep(5)
        pacemaker()
        return len(activity.spans(fleet.machines, "rival")) > len(before)

    starts, overlaps, _ = measure(fleet.machines, "rival", pacemaker)
    product = fleet.machines[0].run("pacemakerd --version").stdout.splitlines()[0]
    row("machine cut off: next controller starts after", starts, "s", "defaults, no fencing device", product)
    remark = f"in {sum(overlap > 0 for overlap in overlaps)} of {len(overlaps)} cuts"
    row("machine cut off: two act at once for", overlaps, "s", remark, product)
    row_of_longest_cut(causes_move, 8, "defaults, no fencing device", product)
