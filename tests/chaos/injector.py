"""Injects each fault of plan.py into real processes, links and tables, and undoes it."""

import os
import signal
import subprocess
import time

import pymysql
from faults import write_stall
from plan import HOOKS

HOOK_FAULTS = {"slow": "sleep 0.4", "hang": "sleep 600", "fail": "exit 1"}
NFT = {
    "drop-input": ["in iifname eth0 drop"],
    "drop-output": ["out oifname eth0 drop"],
    "galera-drop-input": ["in tcp dport 4567 drop", "in tcp sport 4567 drop"],
    "galera-drop-output": ["out tcp dport 4567 drop", "out tcp sport 4567 drop"],
    "sql-cut": ["in tcp dport 3306 drop", "in tcp sport 3306 drop"],
}
BLOCKED_INSERT = "INSERT INTO chaos.applier_block VALUES ()"


def run(*args):
    subprocess.run(args, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


class Injector:
    """One active fault on one host. begin() and end() name their target. A target that is already gone is not
    an error."""

    def __init__(self, testbed, fault, member):
        self.testbed = testbed
        self.fault = fault
        self.member = member
        self.node = member.node
        self.component, self.action = fault.kind.name.split(".")
        self._hook_fault_file = member.dir / f"fault.{self.component}"  # read by the hook in testbed.py
        if self.component in HOOKS:
            self.component = "hook"
        elif self.action in ("join", "released"):
            self.component = self.action
        self.pid = 0
        self.connection = None

    def prepare(self):
        """Runs before the round, on a healthy cluster."""
        if self.action == "join":
            self.node.stop()
            self.testbed.commit_order.collect(self.node, running=False)

    def begin(self):
        return getattr(self, f"begin_{self.component}")()

    def end(self):
        handler = getattr(self, f"end_{self.component}", None)
        return handler() if handler else None

    def _signal(self, pid):
        number = {
            "kill": signal.SIGKILL,
            "kill-again": signal.SIGKILL,
            "freeze": signal.SIGSTOP,
            "stop": signal.SIGTERM,
        }[self.action]
        self.pid = pid
        if pid <= 0:
            return "no such process"
        try:
            os.kill(pid, number)
        except ProcessLookupError:
            self.pid = 0
            return "already gone"
        return f"pid {pid}"

    def _thaw(self):
        if self.action == "freeze" and self.pid > 0:
            try:
                os.kill(self.pid, signal.SIGCONT)
            except ProcessLookupError:
                return "already gone"
        return None

    # ------------------------------------------------------------ processes

    def begin_sidecar(self):
        running = self.member.process and self.member.process.poll() is None
        return self._signal(self.member.process.pid if running else 0)

    def end_sidecar(self):
        if self.action == "freeze":
            return self._thaw()
        if self.pid > 0:
            self.member.process.wait(30)
            self.member.start()
        return None

    def begin_released(self):
        self.testbed.restart(self.member, release=True)

    def end_released(self):
        self.testbed.restart(self.member)

    def begin_join(self):
        self.node.start()

    def begin_guardian(self):
        return self._signal(self.member.guardian())

    def end_guardian(self):
        if self.action == "kill-again":
            return self._signal(self.member.guardian())
        return self._thaw()

    def begin_controller(self):
        alive = [pid for name, pid, _ in list(self.testbed.observer.watched) if name == self.member.name]
        return self._signal(alive[-1] if alive else 0)

    def end_controller(self):
        return self._thaw()

    def begin_database(self):
        process = self.node.process
        alive = process is not None and process.poll() is None
        # nsenter has exec'd the server, so they have the same pid.
        return self._signal(process.pid if alive else 0)

    def end_database(self):
        if self.action == "freeze":
            return self._thaw()
        if self.pid > 0:
            try:
                self.node.process.wait(20)
            except subprocess.TimeoutExpired:  # a clean stop can hang without quorum
                self.node.process.kill()
                self.node.process.wait(20)
        return "restarts during the healing"

    # ------------------------------------------------------------ a host whose controller outlives its lease

    def begin_host(self):
        self.frozen = []
        running = self.member.process and self.member.process.poll() is None
        self.pid = self.member.process.pid if running else 0
        supervisors = [self.member.guardian(), self.pid]  # in this order, neither process has time to fence
        if self.action == "kill-supervisors":
            return self._signal_all(supervisors, signal.SIGKILL)
        self.frozen = [
            pid for name, pid, _ in list(self.testbed.observer.watched) if name == self.member.name
        ] + supervisors
        return self._signal_all(self.frozen, signal.SIGSTOP)

    def end_host(self):
        """The controller thaws first. It acts on stale knowledge until the sidecar and the guardian thaw."""
        for pid in self.frozen:
            self._signal_all([pid], signal.SIGCONT)
            time.sleep(0.5)
        if self.action == "kill-supervisors" and self.pid > 0:
            self.member.process.wait(10)
            self.member.start()

    @staticmethod
    def _signal_all(pids, number):
        for pid in pids:
            try:
                if pid > 0:
                    os.kill(pid, number)
            except ProcessLookupError:
                pass
        return f"pids {pids}"

    # ------------------------------------------------------------ the network

    def begin_net(self):
        if self.action == "cut":
            return self.node.cut()
        rules = [
            f"add chain inet chaos {direction} {{ type filter hook {direction}put priority 0; }}"
            for direction in ("in", "out")
        ]
        rules += [f"add rule inet chaos {rule}" for rule in NFT[self.action]]
        run(*self.node.inside(), "nft", "add table inet chaos; " + "; ".join(rules))
        return None

    def end_net(self):
        if self.action == "cut":
            return self.node.heal()
        run(*self.node.inside(), "nft", "delete table inet chaos")
        return None

    # ------------------------------------------------------------ database load

    def start_stall(self):
        """Returns when commits hang. The round's clock starts then."""
        self.stall = write_stall.KINDS[self.action](self.testbed.lab, self.fault.lasts_s, self.node).start()

    def begin_stall(self):
        return "commits hang"

    def end_stall(self):
        self.stall.finish(prove=False)
        early = self.stall.commits()
        return f"another fault ended it early: {early[0]}" if early else "nothing was committed"

    def begin_applier(self):
        other = next(n for n in self.testbed.lab.nodes if n is not self.node)
        try:
            self.connection = self.node.connect()
            with self.connection.cursor() as cursor:
                cursor.execute("LOCK TABLES chaos.applier_block WRITE")
            with other.connect() as writer, writer.cursor() as cursor:
                cursor.execute(BLOCKED_INSERT)
        except (OSError, pymysql.MySQLError) as error:
            return f"not held: {error}"
        return None

    def end_applier(self):
        if self.connection:
            self.connection.close()

    def begin_ddl(self):
        """Runs DDL statements in a row while the fault lasts. Each blocks all writes in the cluster."""
        until, done = time.monotonic() + self.fault.lasts_s, 0
        try:
            with self.node.connect() as connection, connection.cursor() as cursor:
                while time.monotonic() < until:
                    cursor.execute("ALTER TABLE chaos.big FORCE, ALGORITHM = COPY")
                    done += 1
        except (OSError, pymysql.MySQLError) as error:
            return f"{done} done, then: {error}"
        return f"{done} done"

    # ------------------------------------------------------------ hooks

    def begin_hook(self):
        self._hook_fault_file.write_text(HOOK_FAULTS[self.action] + "\n")

    def end_hook(self):
        self._hook_fault_file.unlink(missing_ok=True)

    # ------------------------------------------------------------ operators

    def begin_request(self):
        others = [m for m in self.testbed.group.members if m is not self.member]
        arguments = {
            "step-down": ("step-down", "--no-wait"),
            "switchover": ("switchover", "--to", others[0].name, "--no-wait"),
            "hold": ("hold", "--for", "12s", "--reason", "chaos", "--no-wait"),
            "unhold": ("unhold", "--no-wait"),
        }[self.action]
        try:
            done = self.member.cli(*arguments, inside=True, timeout=15)
        except subprocess.TimeoutExpired:
            return "no answer"
        return (done.stdout + done.stderr).strip().replace("\n", " | ")[:200]

    # ------------------------------------------------------------ the whole cluster

    def begin_cluster(self):
        for node in self.testbed.lab.nodes:
            if self.action == "split":
                node.cut()
            elif node.process and node.process.poll() is None:
                node.process.kill()

    def end_cluster(self):
        for node in self.testbed.lab.nodes:
            if self.action == "split":
                node.heal()
