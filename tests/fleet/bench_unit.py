"""The handover of a unit, beside a bare stop and start of the same service. `tests/run bench` runs it."""

import statistics
import time

import activity
from cmon_hosts import UNIT
from observers.bench_table import QUICK_RUNS, row, row_with_aim
from steps import wait_for, write

pytest_plugins = ["observers.bench_table"]

BARE = "a=$(date +%s%N); systemctl stop bare; systemctl start bare; echo $(($(date +%s%N) - a))"
ELECTABLE = "mariadb -Ne 'SELECT COUNT(*) FROM galera_lease.member WHERE priority > 0'"


def hand_over(hosts):
    """Milliseconds from the old controller's last activity to the next one's first."""
    leader = hosts.wait_leader()
    wait_for("a successor", lambda: int(leader.run(ELECTABLE).stdout) > 1, 30)
    time.sleep(1)
    hosts.clear_activity()
    leader.run("galera-lease step-down --lease cmon")
    return wait_for("the next controller", lambda: activity.gaps(hosts.machines), 10)[0] * 1000


def test_unit_handover(hosts):
    machine = hosts.machines[0]
    unit = UNIT.replace(
        "[Service]", "StartLimitIntervalSec=0\n[Service]\nEnvironment=ACTIVITY_LOG=/var/log/bare"
    )
    write(machine, "etc/systemd/system/bare.service", unit)
    machine.run("systemctl daemon-reload && systemctl start bare")
    ours, bare = [], []
    for _ in range(QUICK_RUNS):
        ours.append(hand_over(hosts))
        time.sleep(1)
        bare.append(int(machine.run(BARE).stdout) / 1e6)
    machine.run("sleep 0.5; systemctl stop bare")
    spans = activity.spans([machine], "bare")
    gaps = [(after.begin - before.end) / 1000 for before, after in zip(spans, spans[1:])]
    aim = round(2 * statistics.median(bare))
    row_with_aim("handover of a unit: gap between the controllers", ours, "ms", aim)
    row("stop and start of a unit: both commands", bare, "ms", product="systemctl")
    row("stop and start of a unit: gap between the controllers", gaps, "ms", product="systemctl")
