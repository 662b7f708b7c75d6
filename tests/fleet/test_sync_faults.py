"""A random writer is the controller. After each fault, each start must find files that R18 allows."""

import collections
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import random
import shutil
import time

import pytest
import writer
from faults.write_stall import sleeping_ddl
from leases import kill
from lineage import SCAN_S, Journal, Lineage, Run, State
from shapes import AT_BOOT, Shape
from steps import wait_for

PROGRAM = "/usr/local/sbin/writer"
LAG_S = 5  # the stored files are about a second old; the rest is for a busy host
FIRST_CHECK_S = 5  # check_interval: a start stores nothing until then (R18.14)


def writer_shape(name, seed, as_command=False):
    paths = directory, settings, file = f"/var/lib/{name}", f"/etc/{name}.d", f"/etc/{name}.cnf"
    command = f"{PROGRAM} {name} {seed} {' '.join(paths)}"
    unit = f"{AT_BOOT}[Service]\nUser=worker\nSupplementaryGroups=users\nExecStart={command}\n"
    units = {} if as_command else {f"{name}.service": unit}
    drop_root = "/usr/bin/setpriv --reuid worker --regid worker --groups users"
    return Shape(
        name,
        list(units),
        {PROGRAM: pathlib.Path(writer.__file__).read_text(), **units},
        options=f"--command '{drop_root} {command}'" * as_command,
        main=f"pgrep -u worker -f '{PROGRAM} [{name[0]}]{name[1:]} '",
        synced=paths,
        # Each host has its own defaults. They must never spread.
        prepare=f"""set -e; mkdir {directory} {settings}; uname -n | tee {file} >{settings}/default
            chown -R worker: {" ".join(paths)}
            touch /var/log/work/{name}.journal; chown worker /var/log/work/{name}.journal""",
    )


class Trial:
    """Each fault is a method that gets the leader. It returns when the fault is over."""

    def __init__(self, lease, seed):
        self.lease, self.random = lease, random.Random(seed)
        self.journals = [
            Journal(m.name, m.root / f"var/log/work/{lease.name}.journal") for m in lease.machines
        ]
        self.lineage, self.checked = Lineage(wait_for("the first start", self.runs, 30)[0]), 1
        self.unstored = {}  # by host: the digests that its next start must keep
        self.lost_at = {}  # by host: it may raise the alarm as soon as it is back
        self.wiped, self.fault_at = None, 0
        self.counts, self.ages = collections.Counter(), []

    def runs(self):
        runs = [run for journal in self.journals for run in journal.read()]
        return sorted(runs, key=lambda run: run.states[0].since)

    def machine(self, run):
        return next(machine for machine in self.lease.machines if machine.name == run.host)

    def was_torn(self, run):
        """Is the snapshot torn that RUN has started with?"""
        older = [s for s in self.lease.snapshots(self.machine(run)) if s["epoch"] < int(run.epoch)]
        return bool(older and older[-1]["torn"])

    def check_backup(self, run):
        machine, wanted = self.machine(run), self.unstored.pop(run.host, set()) - {writer.digest(b"")}
        if wanted:
            assert wanted <= set(map(writer.digest, self.lease.backups(machine))), f"{run.host} lost files"
            log = self.lease.journal(machine, self.lost_at[run.host] * 1e6)
            assert "files-kept" in log, f"{run.host} raised no alarm"
            self.counts["backups"] += 1

    def check_starts(self, planned):
        for run in self.runs()[self.checked :]:
            last_host = self.lineage.run.host
            if planned or (run.host == last_host != self.wiped):
                self.lineage.finds_everything(run)
                self.counts["complete"] += 1
            else:
                torn = self.was_torn(run)
                age, lost = self.lineage.finds_recent(run, self.fault_at, torn)
                self.unstored[last_host] = set() if last_host == self.wiped else lost
                self.lost_at[last_host] = self.fault_at
                self.counts["torn" if torn else "recent"] += 1
                self.ages.append(round(age, 1))
            self.check_backup(run)
            self.checked, self.wiped = self.checked + 1, None

    def expect_start(self, planned):
        wait_for("the next start", lambda: len(self.runs()) > self.checked, 90)
        self.check_starts(planned)

    def wait_stored_again(self):
        """Without help, the leader stores what it has changed since now."""
        leader, since = self.lease.wait_members(), time.time()
        newest = self.lease.snapshots(leader)[-1]["snapshot"]
        wait_for("two new snapshots", lambda: self.lease.snapshots(leader)[-1]["snapshot"] > newest + 1, 30)
        self.check_starts(planned=False)
        self.lineage.stored_at = since

    def stores(self, leader):
        """Has this start begun to store its changes? It must, soon after its first check."""
        run, now = self.lineage.run, time.time()
        begun = self.lease.snapshots(leader)[-1]["epoch"] == self.lease.status(leader)["epoch"]
        assert begun or now < run.states[0].since + FIRST_CHECK_S + LAG_S, f"epoch {run.epoch} stores nothing"
        return begun

    def follower(self):
        return self.random.choice(self.lease.followers())

    def kill_worker(self, leader):
        sidecar = self.lease.status(leader)["pid"]
        kill(leader, int(leader.run(f"pgrep -P {sidecar} -f '^galera-lease-sync'").stdout))

    def kill_sidecar(self, leader):
        kill(leader, self.lease.status(leader)["pid"])

    def wipe(self, machine):
        shutil.rmtree(machine.root / self.lease.state_dir)
        self.unstored.pop(machine.name, None)
        self.wiped = machine.name
        return f"rm -r {' '.join(self.lease.shape.synced)}; {self.lease.shape.prepare}"

    @contextlib.contextmanager
    def stalled(self, seconds):
        """Each of two nodes sends a statement that sleeps on the other nodes."""
        senders = self.lease.machines[:2]
        senders[0].run("mariadb -e 'CREATE DATABASE IF NOT EXISTS stall'")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sent = [pool.submit(m.run, f'mariadb -e "{sleeping_ddl(seconds / 2, m.name)}"') for m in senders]
            time.sleep(self.random.uniform(0.5, seconds / 2))
            yield
            for statement in sent:
                statement.result()
        senders[0].run("mariadb -e 'DROP DATABASE stall'")

    # ---- planned

    def switchover(self, leader):
        self.lease.move_to(self.follower())
        self.expect_start(planned=True)

    def step_down(self, leader):
        self.lease.run(leader, "step-down")
        self.expect_start(planned=True)

    def restart(self, leader):
        self.lease.run(leader, "restart")
        self.expect_start(planned=True)

    def stop_and_start(self, leader):
        """The old leader is away at the start, so another host needs the files."""
        other = self.follower()
        self.lease.run(other, "stop --reason test")
        leader.run(f"systemctl stop {self.lease.sidecar}")
        self.lease.run(other, "start")
        self.expect_start(planned=True)
        leader.run(f"systemctl start {self.lease.sidecar}")

    def disable_and_enable(self, leader):
        self.lease.run(leader, "disable")
        self.expect_start(planned=True)
        self.lease.run(leader, "enable")

    def reboot(self, leader):
        leader.reboot()
        self.expect_start(planned=True)
        leader.wait_up()
        self.lease.hosts.wait_database()
        self.wait_stored_again()

    def switchover_without_worker(self, leader):
        self.kill_worker(leader)
        self.switchover(leader)

    def switchover_in_stall(self, leader):
        with self.stalled(4):
            self.switchover(leader)

    def reinstalled_follower(self, leader):
        machine = self.follower()
        machine.run(f"systemctl stop {self.lease.sidecar}")
        machine.run(self.wipe(machine))
        self.lease.run(machine, "enable")
        self.lease.move_to(machine)
        self.expect_start(planned=True)

    # ---- the controller should run on

    def killed_worker(self, leader):
        epoch = self.lease.status(leader)["epoch"]
        self.kill_worker(leader)
        self.wait_stored_again()
        assert self.lease.status(leader)["epoch"] == epoch

    def database_restart(self, leader):
        self.random.choice((leader, self.follower())).run("systemctl restart mariadb")
        self.lease.hosts.wait_database()
        self.wait_stored_again()

    def write_stall(self, leader):
        with self.stalled(8):
            pass
        self.wait_stored_again()

    # ---- the leader is lost

    def killed_controller(self, leader):
        kill(leader, int(leader.run(self.lease.shape.main).stdout))
        self.expect_start(planned=False)

    def killed_sidecar(self, leader):
        self.kill_sidecar(leader)
        self.expect_start(planned=False)

    def killed_sidecar_in_stall(self, leader):
        with self.stalled(8):
            self.kill_sidecar(leader)
        self.expect_start(planned=False)

    def partition(self, leader):
        leader.set_link(False)
        try:
            self.expect_start(planned=False)
        finally:
            leader.set_link(True)
            self.lease.hosts.wait_database()
        self.wait_stored_again()

    def power_cut(self, leader, reinstall=False):
        leader.power_off()
        try:
            if reinstall:
                leader.run_offline(self.wipe(leader))
            if self.random.random() < 0.3:
                leader.boot()  # it may be back in time to lead again
            self.expect_start(planned=False)
        finally:
            self.lease.power_on(leader)
        self.wait_stored_again()

    def reinstalled_leader(self, leader):
        self.power_cut(leader, reinstall=True)

    def follow(self, faults):
        for number, fault in enumerate(faults, 1):
            leader = self.lease.wait_members()
            if self.random.random() < 0.7 and fault in LOST:
                wait_for("the first snapshot of this start", functools.partial(self.stores, leader), 30)
            time.sleep(self.random.choice((0, 0.3, 1, 3)) * self.random.uniform(1, 2))
            if self.random.random() < 0.15:
                self.lineage.stored_at = time.time()
                self.lease.run(leader, "files push")
            assert len(self.runs()) == self.checked, "a start without a fault"
            if self.stores(leader):
                self.lineage.stored_at = max(self.lineage.stored_at, time.time() - LAG_S)
            self.fault_at = time.time()
            print(f"{self.fault_at:.3f}: fault {number}: {fault} on {leader.name}", flush=True)
            getattr(self, fault)(leader)
        for machine in self.lease.machines:
            if self.unstored.get(machine.name):
                self.lease.move_to(machine)
                self.expect_start(planned=True)
        print(f"starts: {dict(self.counts)}; seconds lost with a leader: {sorted(self.ages)}")


PLANNED = (
    "switchover",
    "step_down",
    "restart",
    "stop_and_start",
    "disable_and_enable",
    "reboot",
    "switchover_without_worker",
    "switchover_in_stall",
    "reinstalled_follower",
)
SURVIVED = ("killed_worker", "database_restart", "write_stall")
LOST = (
    "killed_controller",
    "killed_sidecar",
    "killed_sidecar_in_stall",
    "partition",
    "power_cut",
    "reinstalled_leader",
)
IN_CI = ("switchover", "killed_controller", "reinstalled_follower", "killed_worker", "partition")


@pytest.mark.slice
def test_each_start_finds_allowed_files(install):
    print("seed 1")
    Trial(install(writer_shape("writer", 1)).set_up(), 1).follow(IN_CI)


@pytest.mark.slice
@pytest.mark.parametrize("turn", range(4))
def test_each_start_finds_allowed_files_in_25_faults(install, turn):
    """The seed decides the faults and the writer's choices, but not their timing."""
    seed = int(os.environ.get("GALERA_LEASE_SEED", random.randrange(10**6)))
    print(f"GALERA_LEASE_SEED={seed}")
    faults = [*PLANNED, *SURVIVED, *LOST, *LOST, "power_cut"]
    random.Random(seed).shuffle(faults)
    trial = Trial(install(writer_shape(f"writer{turn}", seed)).set_up(), seed)
    trial.follow(faults)
    assert trial.counts["backups"] > 0, "no leader was lost with unstored files"


@pytest.mark.slice
def test_files_of_a_command_move(install):
    lease = install(writer_shape("scribe", 2, as_command=True)).set_up()
    Trial(lease, 2).follow(("switchover", "killed_controller", "step_down"))


def tree(a, b):
    return {name: ["file", content] for name, content in (("a", a), ("b", b)) if content}


@pytest.mark.parametrize(
    "found, planned, torn, allowed",
    [
        (tree("a3", "b3"), True, False, True),
        (tree("a2", "b2"), True, False, False),
        (tree("a2", "b2"), False, False, True),
        (tree("a0", "b0"), False, True, False),  # too old
        (tree("a2", "b3"), False, False, False),  # mixed, but not called torn
        (tree("a2", "b3"), False, True, True),
        (tree("a1", "b3"), False, True, False),  # no scan takes that long
        (tree("a2", "b4"), False, True, False),  # it was never written
        (tree("a2", None), False, True, False),  # it was never missing
    ],
)
def test_lineage_rejects_other_files(found, planned, torn, allowed):
    times = (0, 90 - LAG_S, 99 - SCAN_S, 100, float("inf"))
    states = [State(times[n], tree(f"a{n}", f"b{n}"), times[n + 1]) for n in range(4)]
    lineage, start = Lineage(Run("h1", "1", states, 100)), Run("h2", "2", [State(110, found)], 110)
    lineage.stored_at = 100 - LAG_S
    with contextlib.nullcontext() if allowed else pytest.raises(AssertionError, match="epoch 2 on h2"):
        if planned:
            lineage.finds_everything(start)
        else:
            lineage.finds_recent(start, 100, torn)
