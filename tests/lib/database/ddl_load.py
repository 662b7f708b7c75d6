"""All kinds of our statements, repeated in threads, as the load for DDL beside them."""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import random
import subprocess
import threading

import pymysql

from database.claims import rehearsal_sql
from database.sql_session import NO_REFERENCED_ROW, Session
from members.synced import write

WORK_TABLE = "CREATE OR REPLACE TABLE app.beside_ddl (id BIGINT PRIMARY KEY) ENGINE = InnoDB"
VERBS = (
    "step-down --reason x --timeout 5s",
    "list",
    "hold --for 5s --reason x",
    "unhold",
    "restart --reason x --timeout 5s",
    "history --handovers",
    "init --socket {socket}",
    "switchover --to {member} --timeout 5s",
    "check",
    "files",
    "alarm ack --reason x",
    "stop --reason x --timeout 5s",
    "start --timeout 5s",
    "start --no-wait",  # DDL may have aborted the first one
    "kill",
)
CALLS = (
    "REPLACE INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role) "
    "VALUES ('{0}', 'gone', '', 1, 0, UTC_TIMESTAMP(), 'ended')",
    "CALL forget_member('{0}', 'gone', '')",
    "CALL release_stopped('{0}', 0, 'not its epoch')",
    "CALL request_outcome(LAST_INSERT_ID())",
)


def our_tables(node, kind="BASE TABLE"):
    return [row[0] for row in node.causal("SHOW FULL TABLES FROM galera_lease WHERE table_type = %s", kind)]


def open_session(node):
    """The server's own retry of a CALL can send a malformed result, so the verbs turn it off, too."""
    session = Session(node)
    assert session("USE galera_lease", "SET wsrep_retry_autocommit = 0") == ()
    return session


def outcome(result):
    return result if isinstance(result, int) else "ok"


class Load:
    """Each kind of work is a generator. It yields the name and the result of each step."""

    def __init__(self, group):
        self.group, self.nodes = group, group.lab.nodes
        self.results = collections.defaultdict(collections.Counter)
        self.committed, self.ids = set(), itertools.count()
        self.done, self.futures = threading.Event(), []
        self.nodes[0].query("CREATE DATABASE IF NOT EXISTS app")
        self.nodes[0].query(WORK_TABLE)

    def read_lease(self, node):
        sql = "SELECT epoch, state FROM galera_lease.lease WHERE name = %s"
        return node.causal(sql, self.group.lease)[0]

    def guards(self, node):
        """A commit waits for DDL. So half of the transactions roll back, and the next one meets that DDL."""
        session, epoch = open_session(node), self.read_lease(node)[0]
        guard = f"CALL guard('{self.group.lease}', {{}})".format
        for number in self.ids:
            end = random.choice(("COMMIT", "ROLLBACK"))
            result = session("BEGIN", guard(epoch), f"INSERT INTO app.beside_ddl VALUES ({number})", end)
            if result != ():
                session("ROLLBACK")
            elif end == "COMMIT":
                self.committed.add(number)
            if result == NO_REFERENCED_ROW:
                refused, (epoch, state) = epoch, self.read_lease(node)
                assert epoch > refused or state == "free", "the rightful controller got error 1452"
            elif number % 20 == 0:
                assert session("BEGIN", guard(epoch - 1)) != (), f"{node.name} accepts an old epoch"
                session("ROLLBACK")
            yield "guard", outcome(result)

    def statements(self, name, texts):
        for session in itertools.cycle([open_session(node) for node in self.nodes]):
            for sql in texts:
                with session.connection.cursor() as cursor:
                    try:
                        cursor.execute(sql)
                        while cursor.nextset():  # an error can follow the first result
                            pass
                        result = "ok"
                    except pymysql.MySQLError as error:
                        result = error.args[0]
                yield name, result

    def files(self):
        while True:
            if leader := self.group.leader():
                write(leader, "etc/a.cnf", os.urandom(100))
            yield "edits", "ok" if leader else "no leader"

    def kill_leader(self):
        if not (leader := self.group.leader()):
            return "no leader"
        leader.kill()
        self.done.wait(7)  # longer than the ttl
        leader.start()
        return "ok"

    def verbs(self, lines):
        for line in itertools.cycle(lines):
            if line == "kill":
                yield line, self.kill_leader()
                continue
            m = random.choice(self.group.members)
            words = line.format(socket=m.node.socket, member=m.name).split()
            command = *m.prefix, *m.node.inside(), m.binary, *words, "--config", m.config
            done = subprocess.run(command, capture_output=True, text=True, timeout=120)
            text = f"{line}: exit {done.returncode}: {done.stdout}{done.stderr}"
            assert done.returncode >= 0 and (words[0], done.returncode) != ("selftest", 1), text
            assert "part(s) are missing" not in text, text
            if done.returncode:
                print(text.partition("\n")[0])
            yield words[0], done.returncode or "ok"

    def repeat(self, pause_s, steps):
        for name, result in steps:
            self.results[name][result] += 1
            if self.done.wait(random.uniform(0, 2 * pause_s)):
                return

    def raise_failures(self):
        for future in self.futures:
            if future.done():
                future.result()

    @contextlib.contextmanager
    def running(self):
        reads = [f"SELECT * FROM {view} LIMIT 20" for view in our_tables(self.nodes[0], "VIEW")]
        work = [
            *((0.04, self.guards(node)) for node in self.nodes),
            (0.08, self.statements("views", reads)),
            (0.08, self.statements("calls", [sql.format(self.group.lease) for sql in CALLS])),
            (0.01, self.statements("rehearsals", [rehearsal_sql(self.group.lease)])),
            (0.3, self.files()),
            (0.5, self.verbs(VERBS)),
            (10, self.verbs(["selftest"])),
        ]
        with concurrent.futures.ThreadPoolExecutor(len(work)) as pool:
            self.futures = [pool.submit(self.repeat, *item) for item in work]
            try:
                yield
            finally:
                self.done.set()
        self.raise_failures()
