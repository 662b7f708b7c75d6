"""R30.7: a sidecar never resets a session."""

import collections
import contextlib
import os
import re
import select
import subprocess

import pytest

from database.claims import rehearsal_sql
from database.sql_session import Session
from members.member_steps import run_verb, start_leader
from members.sidecars import BUILD
from members.synced import add_member, head, mark_as_seed, wait_state, write, write_and_store

pytestmark = pytest.mark.ci

QUERY = re.compile(rb"^(?:\d{6} +[\d:]+)?\t+ *(\d+) Query\t(.*)", re.M)
KINDS = "lease", "background", "files", "verb", "rehearsal"
PRUNE = "BEGIN NOT ATOMIC CALL galera_lease.prune_requests('{}', 90); END"


@pytest.fixture
def general_log(group, lab):
    """The first node logs its statements, and reports version 11.8 on any server."""
    node = lab.nodes[0]
    log = node.dir / "general.log"
    node.restart("--version=11.8.9-MariaDB", "--general-log", f"--general-log-file={log}")
    yield log
    group.end()
    node.restart()
    log.unlink()


@pytest.fixture
def member(group, general_log):
    added = add_member(group, 1)
    group.init()
    return added


def calls_by_connection(log):
    connections = collections.defaultdict(list)
    for number, sql in QUERY.findall(log.read_bytes()):
        connections[number] += re.findall(rb"CALL galera_lease\.(write_lease|files_\w+|prune_requests)", sql)
    return [[name.decode() for name in calls] for calls in connections.values() if calls]


def claim_and_store(member):
    write(member, "etc/a.cnf", "a=1\n")
    mark_as_seed(member)
    start_leader(member)
    wait_state(member, "stored")
    for _ in range(2):
        run_verb(member, "restart", "--reason", "x")
    write_and_store(member, "etc/deep/large", os.urandom(600_000))  # it needs three calls
    assert head(member)["directories"] == 2, "a new login has lost the variables of files_write"


def test_sidecar_keeps_its_sessions(member, general_log):
    claim_and_store(member)
    for name in ("write_lease", "files_write"):
        assert max(calls.count(name) for calls in calls_by_connection(general_log)) >= 3


class Connection:
    def __init__(self, kind, node):
        command = BUILD / "tests/lib/one_connection", kind, node.socket, "sidecar", "secret"
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def send(self, sql):
        print(sql, file=self.process.stdin, flush=True)

    def answer(self):
        return self.process.stdout.readline().strip()

    def close(self):
        self.process.kill()
        self.process.communicate()


@contextlib.contextmanager
def paused(node):
    """As for a backup: the node answers, and applies nothing."""
    backup = Session(node)
    try:
        assert backup("SET GLOBAL wsrep_desync = ON", "FLUSH TABLES WITH READ LOCK") == ()
        yield
    finally:
        assert backup("UNLOCK TABLES", "SET GLOBAL wsrep_desync = OFF") == ()


def test_causal_read_waits_on_a_paused_node_after_calls(group, lab, member, general_log, request):
    node, other = lab.nodes[:2]
    connections = {kind: Connection(kind, node) for kind in KINDS}
    for kind, connection in connections.items():
        request.addfinalizer(connection.close)
        for sql in (rehearsal_sql(group.lease), PRUNE.format(group.lease)) * 2:
            connection.send(sql)
            assert connection.answer() == "0", kind
    assert [len(calls) for calls in calls_by_connection(general_log)] == [4] * len(KINDS)

    with paused(node):
        other.query("UPDATE galera_lease.lease SET ttl_ms = 7777")
        for connection in connections.values():
            connection.send("SELECT ttl_ms FROM galera_lease.lease")
        early = select.select([c.process.stdout for c in connections.values()], [], [], 2)[0]
        assert [kind for kind, c in connections.items() if c.process.stdout in early] == []
    assert {kind: c.answer() for kind, c in connections.items()} == dict.fromkeys(KINDS, "0 7777")
