"""The cluster, sidecars and controllers of one run, and how to repair them."""

import time

import pymysql
from cluster.lab import Lab
from commit_order import CommitOrder
from members import released
from members.mixed_versions import install_release
from members.sidecars import BINARY, BUILD, HOOK_DIR, LIBEXEC, TTL_DIVISORS, Group, wait_for
from observers.observer import Observer

TTL_S = 6.0
POLL_S = TTL_S / TTL_DIVISORS["poll"]
PROMOTE_S = 6.0
STOP_S = 3.0
QUICK_TTL = "3s"
RECOVERY_LIMIT_S = 180  # state transfers included
SETUP = """
CREATE DATABASE chaos;
CREATE TABLE chaos.job (lease VARCHAR(63) NOT NULL, epoch BIGINT NOT NULL, pid INT NOT NULL,
    writer INT NOT NULL, seq BIGINT NOT NULL, PRIMARY KEY (lease, epoch, pid, writer, seq)) ENGINE=InnoDB;
CREATE TABLE chaos.applier_block (id BIGINT AUTO_INCREMENT PRIMARY KEY) ENGINE=InnoDB;
CREATE TABLE chaos.big (id INT PRIMARY KEY, filler CHAR(250) NOT NULL DEFAULT 'x') ENGINE=InnoDB;
INSERT INTO chaos.big (id) SELECT seq FROM chaos.seq_1_to_60000;
CREATE USER job_writer@localhost;
GRANT INSERT ON chaos.* TO job_writer@localhost
"""
HOOK = """#!/bin/sh
cd {dir} || exit 1
[ "$GALERA_LEASE_HOOK" != promote ] || echo "$GALERA_LEASE_EPOCH" >>promotes
[ ! -r fault.$GALERA_LEASE_HOOK ] || . ./fault.$GALERA_LEASE_HOOK
exec {dir}/hooks/process
"""


class Testbed:
    def __init__(self, directory, lab, lease, options="", mixed=False, **sidecar_options):
        """MIXED: the last release installs the schema, and the third member runs it all the time."""
        self.dir = directory
        self.lab = lab
        directory.mkdir(parents=True)
        directory.chmod(0o755)
        self.group = Group(lab, directory, lease)
        for index in (1, 2, 3):
            self._configure(
                self.group.add(
                    index,
                    log_level="debug",
                    restarts=2,
                    promote_budget=f"{PROMOTE_S:.0f}s",
                    stop_timeout=f"{STOP_S:.0f}s",
                    **sidecar_options,
                ),
                options,
            )
        self.quick_ttl = sidecar_options.get("quick_ttl")
        self.always_released = set()  # the members that never run this build
        if mixed:
            third = self.group.members[2]
            self.always_released.add(third)
            self.install(third, release=True)
            install_release(third)
        self.group.init()
        self.commit_order = CommitOrder(lease)
        lab.nodes[0].query("GRANT EXECUTE ON PROCEDURE galera_lease.guard TO job_writer@localhost")
        self.observer = Observer(self.group)

    def _configure(self, member, options):
        hook = member.dir / "hook"
        hook.write_text(HOOK.format(dir=member.dir))
        (member.dir / "hooks").symlink_to(HOOK_DIR)
        hook.chmod(0o755)
        member.hook = dict.fromkeys(member.hook, str(hook))
        member.command = (
            f"{BUILD}/tests/lib/job_writer {member.ticks} {member.dir}/jobs {member.node.socket} "
            f"{self.group.lease} {options}"
        ).strip()

    def restart(self, member, release=False):
        """Restarts a member with the last release, or with this build. Configuration and state stay."""
        member.terminate(60)
        self.install(member, release or member in self.always_released)
        member.start()

    def install(self, member, release):
        member.options.pop("quick_ttl", None)
        if self.quick_ttl and not release:
            member.options["quick_ttl"] = self.quick_ttl
        if release:
            prefix = released.tree() / "usr/local"
            binary, libexec = prefix / "bin/galera-lease", prefix / "libexec/galera-lease"
            hooks, trace = libexec / "hooks", None  # only the build that wrote a trace can replay it
        else:
            binary, libexec, hooks, trace = BINARY, LIBEXEC, HOOK_DIR, member.dir / "trace"
        (member.dir / "hooks.new").symlink_to(hooks)
        (member.dir / "hooks.new").replace(member.dir / "hooks")
        member.binary, member.trace, member.options["libexec_dir"] = binary, trace, str(libexec)

    def end(self):
        self.group.end()
        self.observer.stop()

    # ------------------------------------------------------------ healing

    def heal(self):
        """Restarts every dead process, and waits until the cluster is complete."""
        self._heal_nodes()
        for m in self.group.members:
            if m.process.poll() is not None:
                m.start()

    def _heal_nodes(self):
        nodes = self.lab.nodes
        for node in nodes:
            if not _alive(node):
                self.commit_order.collect(node, running=False)  # before a state transfer deletes the logs
        running_nodes = [n for n in nodes if _alive(n)]
        if not running_nodes:
            self.lab.start_cluster()
        else:
            self._wait_primary(running_nodes)
            for node in nodes:
                if not _alive(node):
                    node.start()
                    self._wait_synced(node)
        self._wait_complete()

    def _wait_primary(self, running_nodes):
        """After a loss of quorum, bootstraps the most advanced node, as an operator would. That can be a dead
        one: the survivors drop a write set that reaches them only as they lose the quorum."""
        waited = 0
        while not any(n.synced() for n in running_nodes):
            time.sleep(0.5)
            waited += 0.5
            if waited >= (10 if len(running_nodes) < len(self.lab.nodes) else 40):
                best = max(running_nodes, key=_last_committed)
                dead = [node.position()[0] for node in self.lab.nodes if node not in running_nodes]
                if max(dead, default=-1) > _last_committed(best) and not best.synced():
                    for node in running_nodes:
                        node.stop()
                    self.lab.start_cluster()
                    return
                wait_for("a Primary component", lambda: best.synced() or _bootstrap(best), 60)

    def _wait_complete(self):
        """A node that was cut off still reports "synced" when its link returns, and becomes non-Primary a
        moment later."""
        end = time.monotonic() + RECOVERY_LIMIT_S
        while not self.lab.is_complete():
            if time.monotonic() > end:
                raise TimeoutError(
                    f"the cluster is not complete within {RECOVERY_LIMIT_S} s: "
                    f"{[n.cluster_size() for n in self.lab.nodes]}"
                )
            for node in self.lab.nodes:
                self._wait_synced(node)
            time.sleep(0.1)

    def _wait_synced(self, node):
        """A joiner exits if its donor was just frozen. Then it is started again."""
        for attempt in (1, 2, 3):
            try:
                wait_for(f"{node.name} Primary and Synced", lambda: not _alive(node) or node.synced(), 90)
            except TimeoutError:
                if attempt == 3:
                    raise
                node.process.kill()
                node.process.wait()
            if _alive(node):
                return
            node.start()
        raise TimeoutError(f"{node.name} does not come back: see {node.dir}/error.log")

    # ------------------------------------------------------------ queries

    def causal(self, sql, args):
        return self.lab.nodes[0].causal(sql, args)

    def active_leader(self):
        """The leader whose controller acts now, or None."""
        m = self.group.leader()
        if not m:
            return None
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        epoch = m.status().get("epoch")
        acting = [s for s in self.observer.spans() if s[0] == m.name and s[2] == epoch]
        return m if any(now - self.observer.last_tick(*s[:3]) < 300e6 for s in acting) else None


def _alive(node):
    return node.process is not None and node.process.poll() is None


def _bootstrap(node):
    """Returns whether the node is Primary and Synced. This fails during a view change: retry then."""
    try:
        for statement in node.provider_statements("pc.bootstrap=1"):
            node.query(statement)
    except pymysql.MySQLError:
        pass
    time.sleep(0.5)
    return node.synced()


def _last_committed(node):
    try:
        return node.counter("wsrep_last_committed")
    except pymysql.MySQLError:
        return -1


def new_lab():
    lab = Lab(binlog=True)
    try:
        lab.up()
        for sql in SETUP.strip().split(";\n"):
            lab.nodes[0].query(sql)
    except BaseException:
        lab.down()
        raise
    return lab
