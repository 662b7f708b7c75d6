"""The table of faults: its columns, and how a fault is shared.

All selected shapes run at once, each with its own lease. A slow fault happens once, for its whole column.
Each cell then checks its own lease. Any selection of cells can run alone.
"""

import contextlib
import re
import time

from cmon_hosts import Hosts
from leases import SECOND, kill, now

CHECK_INTERVAL_S = 5


class Table:
    def __init__(self, fleet, cells, leases):
        """CELLS: pairs of a column and the name of a lease. All LEASES have the same two hosts."""
        self.hosts, self.cells, self.results = Hosts(fleet), cells, {}
        self.leases = {lease.name: lease for lease in leases}
        self.first, self.second = leases[0].first, leases[0].second

    def run_cell(self, column, name):
        lease = self.leases[name]
        since = lease.checked_until
        try:
            self.adopt(lease)
            column(self, lease)
            lease.wait_settled()
            lease.assert_exclusive()
        except AssertionError:
            lease.print_journals(since)
            raise

    def run_once(self, key, action):
        """Later calls get the same result, or the same failure."""
        if key not in self.results:
            try:
                self.results[key] = action()
            except AssertionError as failure:
                self.results[key] = failure
        if isinstance(self.results[key], AssertionError):
            raise self.results[key]
        return self.results[key]

    def adopt(self, lease):
        return self.run_once(lease.name, lambda: lease.install().adopt())

    def run_shared_fault(self, column, lease, leader, fault):
        """Runs FAULT once, with the leases of the column on LEADER. A broken lease fails only its cell."""

        def prepare(one):
            self.adopt(one)
            if one.wait_settled()[0] is not leader:
                one.move_to(leader)
                one.wait_settled()
            return one

        ready = []
        for name in (name for selected, name in self.cells if selected is column):
            with contextlib.suppress(AssertionError):  # raised again in its own cell
                ready.append(self.run_once((column, name), lambda: prepare(self.leases[name])))
        self.run_once((column, lease.name), None)
        return self.run_once(column, lambda: fault(ready))


def wait_failover(leases, successor):
    """Returns the leases whose work has begun on the successor."""
    since, waiting = now(), set(leases)
    while waiting and now() < since + 60 * SECOND:
        time.sleep(1)
        waiting = {lease for lease in waiting if not lease.has_worked(successor, since)}
    time.sleep(0.5)  # work that has survived writes more timestamps
    return set(leases) - waiting


def adoption(table, lease):
    """enable finds the set and does not interrupt it. A follower cannot start any member."""
    printed, config = table.adopt(lease), (lease.first.root / lease.config).read_text()
    assert re.search("keeps? running", printed), printed
    for unit in lease.shape.units:
        assert unit in printed and f'"{unit}"' in config
        if not unit.endswith(".slice"):
            started = lease.second.run(f"systemctl start {unit}; systemctl is-active {unit}", check=False)
            assert started.stdout == "inactive\n", unit
    assert [lease.findings(machine, "FAIL") for machine in lease.machines] == ["", ""]
    lease.wait_work(lease.first)
    assert [span.epoch for span in lease.spans(lease.first)] == ["-"] * len(lease.shape.parts)
    assert lease.spans(lease.second) == []


def switchover(table, lease):
    leader, follower = lease.wait_settled()
    epoch = lease.status(leader)["epoch"]
    lease.move_to(follower)
    lease.wait_work(follower)
    assert lease.status(follower)["epoch"] == epoch + 1, "the first start has failed"
    if lease.shape.writes_stop_file:
        leader.run(f"rm /run/{lease.name}.stopped")  # ExecStop= runs although the gate is closed


def reload(table, lease):
    """Reloads systemd, the sidecar, and the unit if it has ExecReload=. The epoch goes on."""
    leader = table.second

    def fault(leases):
        epochs = {one: one.status(leader)["epoch"] for one in leases}
        leader.run("systemctl daemon-reload")
        done = {
            one: leader.run(f"systemctl reload {one.sidecar} {one.shape.reload}", check=False)
            for one in leases
        }
        time.sleep(CHECK_INTERVAL_S + 1)
        return epochs, done

    epochs, done = table.run_shared_fault(reload, lease, leader, fault)
    assert done[lease].returncode == 0, done[lease].stderr
    assert lease.status(leader)["epoch"] == epochs[lease]


def main_killed(table, lease):
    leader, _ = lease.wait_settled()
    pid, before = lease.main_pid(leader), now()
    if lease.shape.on_demand:
        kill(leader, pid)
        lease.wait_work(leader, started_after=before)
    else:
        lease.assert_crash_is_detected(leader, pid)


def cut(table, lease):
    def fault(leases):
        table.second.set_link(False)
        try:
            return wait_failover(leases, table.first)
        finally:
            table.second.set_link(True)
            table.hosts.wait_database()

    assert lease in table.run_shared_fault(cut, lease, table.second, fault), "no failover"


def follower_rebooted(table, lease):
    """The units are enabled there, so the boot tries to start them."""

    def fault(leases):
        epochs, begin = {one: one.status(table.first)["epoch"] for one in leases}, now()
        table.second.reboot()
        table.second.wait_up()
        time.sleep(2)  # a timer would fire
        return epochs, begin

    epochs, begin = table.run_shared_fault(follower_rebooted, lease, table.first, fault)
    assert [span for span in lease.spans(table.second) if span.end > begin] == []
    assert lease.status(table.first)["epoch"] == epochs[lease]


def sidecar_killed(table, lease):
    """It stays dead until the other host works, so no new sidecar cleans up."""
    leader, no_restart = table.first, "/run/systemd/system/galera-lease@.service.d"

    def fault(leases):
        leader.run(
            f"mkdir {no_restart} && printf '[Service]\\nRestart=no\\n' >{no_restart}/test.conf && "
            "systemctl daemon-reload"
        )
        try:
            for one in leases:
                kill(leader, one.status(leader)["pid"])
            return wait_failover(leases, table.second)
        finally:
            sidecars = " ".join(one.sidecar for one in leases)
            leader.run(f"rm -r {no_restart} && systemctl daemon-reload && systemctl start {sidecars}")

    assert lease in table.run_shared_fault(sidecar_killed, lease, leader, fault), "no failover"


# In this order, each column leaves the leases where the next one needs them.
COLUMNS = (adoption, switchover, reload, main_killed, cut, follower_rebooted, sidecar_killed)
