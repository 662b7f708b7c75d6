"""Write stalls of a chosen length on the lab's cluster. Probes prove that nothing commits.

    with write_stall.Ddl(lab, 15) as stall:  # enters when commits hang
        ...                                  # stall.left_s() is the remaining time
    # leaves when commits work again; fails if a probe could commit during the stall

start() and finish() do the same without a block. A stall ends by itself, at a fixed time of day: a node that
restarts does not repeat it. Only Alter needs CPU, and its threads get the lowest priority.
"""

import contextlib
import os
import threading
import time

import pymysql
from members.sidecars import wait_for

HANGING_S = 0.3  # a commit that has waited this long counts as stalled
EARLY_S = 0.2  # the server's timers may end this much before ours
CONNECTION_ERRORS = (OSError, pymysql.MySQLError)  # a test may cut or kill a node during a stall


def connect(node):
    """A connection without a read timeout."""
    return pymysql.connect(unix_socket=str(node.socket), user="root", autocommit=True, connect_timeout=5)


def running_nodes(lab):
    return [node for node in lab.nodes if node.process]


def prepare(lab):
    """Creates the tables, once for each cluster."""
    first = running_nodes(lab)[0]
    if not first.causal(
        "SELECT 1 FROM information_schema.tables WHERE table_schema = 'stall' AND table_name = 'probe'"
    ):
        first.query_retry("CREATE DATABASE IF NOT EXISTS stall")
        for table in ("lock_target", "huge", "probe"):
            first.query_retry(
                f"CREATE TABLE IF NOT EXISTS stall.{table} (id BIGINT PRIMARY KEY AUTO_INCREMENT)"
            )
    catch_up(lab)


def catch_up(lab):
    for node in running_nodes(lab):
        node.causal("SELECT 1 FROM stall.lock_target LIMIT 1")


def seconds_until(wall_time):
    """An SQL expression. SYSDATE() is the time of the node that evaluates it."""
    return f"GREATEST(0, {wall_time} - UNIX_TIMESTAMP(SYSDATE(6)))"


def sleeping_ddl(seconds, name="sleep"):
    """A DDL statement that takes SECONDS, an SQL expression, on all nodes but its sender. It needs no CPU.
    The sender evaluates the schedule before it replicates, so a sleep there would block nothing."""
    return (
        f"CREATE OR REPLACE EVENT stall.{name} ON SCHEDULE AT NOW() + INTERVAL 1 + "
        f"SLEEP(IF(USER() LIKE 'root@%', 0, {seconds})) DAY DISABLE DO SELECT 1"
    )


def migration(first_client, second_client, seconds):
    """Shell lines that stall all nodes, and return when the stall ends. The clients are commands for
    two nodes. The lines fail unless their second statement had to wait for the first."""
    return f"""end=$(($(date +%s) + {seconds + 1}))
{first_client} <<END || exit 1
{sleeping_ddl(seconds_until("$end.1"))}
END
{second_client} <<END || exit 1
{sleeping_ddl(seconds_until("$end.1"), "reply")}
END
[ "$(date +%s)" -ge $end ] || exit 1
"""


class CommitProbe(threading.Thread):
    """An application that commits on one node all the time, until stop() or its first error."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.connection = connect(node)
        self.commits = []  # time.monotonic() of each answer
        self.sent = None  # when the pending commit was sent
        self.stopping = False

    def run(self):
        with contextlib.suppress(*CONNECTION_ERRORS), self.connection:
            while not self.stopping:
                self.sent = time.monotonic()
                self.connection.query("INSERT INTO stall.probe VALUES ()")
                self.commits.append(time.monotonic())
                self.sent = None
                time.sleep(0.01)
        self.sent = None

    def hangs(self):
        sent = self.sent
        return sent is not None and time.monotonic() - sent > HANGING_S

    def stop(self):
        self.stopping = True


class Stall:
    """The base class of all kinds. The constructor prepares the stall; all running nodes must be synced."""

    def __init__(self, lab, seconds, node=None):
        self.nodes = running_nodes(lab)
        self.seconds = seconds
        self.node = node or self.nodes[-1]
        self.others = [n for n in self.nodes if n is not self.node]
        self.stalled_nodes = self.nodes
        self.threads = []
        self.errors = []
        self.probes = []
        self.began = self.ends = None  # time.monotonic()
        prepare(lab)

    def start(self):
        self.probes = [CommitProbe(node) for node in self.stalled_nodes]
        self._inject()
        for probe in self.probes:
            probe.start()
        try:
            self._await(
                "hanging commits", lambda: self._is_blocked() and all(probe.hangs() for probe in self.probes)
            )
        finally:
            self._spawn(self._stop_probes)
        self.began = time.monotonic()
        return self

    def left_s(self):
        return max(0.0, self.ends - time.monotonic())

    def commits(self):
        """The commits that succeeded during the stall so far: (node, seconds after its start)."""
        return [
            (probe.node.name, round(at - self.began, 2))
            for probe in self.probes
            for at in probe.commits
            if self.began < at < self.ends - EARLY_S
        ]

    def finish(self, prove=True):
        """Waits for the end. Pass prove=False after a fault that may have ended the stall early."""
        time.sleep(self.left_s())
        wait_for(
            "the end of the stall", lambda: not any(t.is_alive() for t in self.threads + self.probes), 30
        )
        if prove:
            assert not self.commits(), f"commits during the stall: {self.commits()[:5]} {self.errors}"

    def __enter__(self):
        return self.start()

    def __exit__(self, error, *_):
        self.finish(prove=error is None)

    def _inject(self):
        raise NotImplementedError

    def _is_blocked(self):
        """Whether the server reports this stall's cause. A busy machine also makes commits hang."""
        raise NotImplementedError

    def _set_end(self):
        """Returns the end as a time of day."""
        self.ends = time.monotonic() + self.seconds
        return time.time() + self.seconds

    def _stop_probes(self):
        time.sleep(self.left_s())
        for probe in self.probes:
            probe.stop()

    def _await(self, what, condition):
        while not condition():
            if self.errors or not self.left_s():
                raise TimeoutError(f"{what}: the stall did not begin {self.errors}")
            time.sleep(0.05)

    def _spawn(self, work, *args):
        self.threads.append(threading.Thread(target=work, args=args, daemon=True))
        self.threads[-1].start()

    def _execute(self, node, statement):
        try:
            with connect(node) as connection:
                connection.query(statement)
        except CONNECTION_ERRORS as error:
            self.errors.append(error)


def threads_running(node, statement):
    """The kernel's ids of the node's threads whose statement begins with these words."""
    return [
        tid
        for (tid,) in node.query(
            "SELECT tid FROM information_schema.processlist WHERE info LIKE %s", (statement + "%",)
        )
    ]


class LaggingDdl(Stall):
    """NODE finishes a DDL statement at once, and the others lag. NODE commits until flow control stops it."""

    def __init__(self, lab, seconds, node=None):
        super().__init__(lab, seconds, node)
        self.stalled_nodes = self.others

    def _inject(self):
        self.node.query(sleeping_ddl(seconds_until(self._set_end())))

    def _is_blocked(self):
        return all(threads_running(node, "CREATE%EVENT") for node in self.others)


class Ddl(Stall):
    """Every node sleeps in a DDL statement. NODE sends one for the others, and gets one in return."""

    def _inject(self):
        seconds = seconds_until(self._set_end())
        self.node.query(sleeping_ddl(seconds))
        self._spawn(self._execute, self.others[0], sleeping_ddl(seconds, "reply"))

    def _is_blocked(self):
        return all(threads_running(node, "CREATE%EVENT") for node in self.nodes)


class Alter(Stall):
    """NODE sends an ALTER TABLE that copies a table. Each row is expensive until the time is over."""

    def __init__(self, lab, seconds, node=None):
        super().__init__(lab, seconds, node)
        self.node.query("CREATE OR REPLACE TABLE stall.altered (id INT PRIMARY KEY)")
        self.node.query(f"INSERT INTO stall.altered SELECT seq FROM stall.seq_1_to_{int(seconds * 500)}")
        catch_up(lab)

    def _inject(self):
        length = f"IF({seconds_until(self._set_end())} > 0, 4000000, 1)"
        self._spawn(
            self._execute,
            self.node,
            "ALTER TABLE stall.altered ADD digits INT DEFAULT "
            f"(LENGTH(SHA2(REPEAT(id % 10, {length}), 512))), ALGORITHM = COPY",
        )
        self._await("the ALTER", self._is_blocked)
        self._spawn(
            self._lower_priority, [t for node in self.nodes for t in threads_running(node, "ALTER TABLE")]
        )

    def _is_blocked(self):
        return all(threads_running(node, "ALTER TABLE") for node in self.nodes)

    def _lower_priority(self, threads):
        for policy in (os.SCHED_IDLE, os.SCHED_OTHER):
            for thread in threads:
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setscheduler(thread, policy, os.sched_param(0))
            time.sleep(self.left_s())


class FlowControl(Stall):
    """A table lock blocks the applier of NODE. The probes fill its queue, and it pauses the cluster."""

    def _inject(self):
        self._lock_table([self.node])
        self.others[0].query("INSERT INTO stall.lock_target VALUES ()")

    def _is_blocked(self):
        return all(
            node.query("SHOW STATUS LIKE 'wsrep_flow_control_active'")[0][1] == "true" for node in self.nodes
        )

    def _lock_table(self, nodes):
        connections = [connect(node) for node in nodes]
        for connection in connections:
            connection.query("LOCK TABLES stall.lock_target WRITE")
        self._set_end()
        self._spawn(self._unlock, connections)

    def _unlock(self, connections):
        time.sleep(self.left_s())
        for connection in connections:
            connection.close()


class HugeTransaction(FlowControl):
    """NODE commits many rows at once. On the others, the last row waits for a table lock: that sets the
    length of the stall, which would otherwise depend on the machine."""

    ROWS = 100_000

    def __init__(self, lab, seconds, node=None):
        super().__init__(lab, seconds, node)
        self.node.query("TRUNCATE stall.huge")
        catch_up(lab)

    def _inject(self):
        with connect(self.node) as connection:
            connection.begin()
            connection.query(f"INSERT INTO stall.huge SELECT seq FROM stall.seq_1_to_{self.ROWS}")
            connection.query("INSERT INTO stall.lock_target VALUES ()")
            self._lock_table(self.others)
            connection.commit()


KINDS = {
    "ddl": Ddl,
    "alter": Alter,
    "flow-control": FlowControl,
    "huge-transaction": HugeTransaction,
    "lagging-ddl": LaggingDdl,
}
