"""R30.6: after DDL, MariaDB 11 can crash when a session calls a procedure again."""

import collections
import os
import re
import subprocess

import pytest

from members.mixed_versions import run_verb
from members.synced import add_member, head, start_synced, write, write_and_store

pytestmark = pytest.mark.slice

QUERY = re.compile(rb"^(?:\d{6} +[\d:]+)?\t+ *(\d+) Query\t(?:/\* \w+ \*/ )?(.{0,60})", re.M)


@pytest.fixture
def general_log(group, lab):
    """The first node logs its statements, and reports version 11.8."""
    node = lab.nodes[0]
    log = node.dir / "general.log"
    node.restart("--version=11.8.9-MariaDB", "--general-log", f"--general-log-file={log}")
    yield log
    group.end()
    node.restart()
    log.unlink()


def calls_by_connection(log):
    """For each connection, the procedures that it has called in each of its sessions."""
    connections = collections.defaultdict(lambda: [[]])
    for number, sql in QUERY.findall(log.read_bytes()):
        if sql.startswith(b"SET SESSION sql_mode"):
            connections[number].append([])
        elif called := re.match(rb"CALL galera_lease\.(write_lease|files_\w+)", sql):
            connections[number][-1].append(called[1].decode())
    return list(connections.values())


def test_sidecar_calls_each_procedure_in_a_new_session(group, general_log):
    member = add_member(group, 1)
    write(member, "etc/a.cnf", "a=1\n")
    start_synced(member)
    for _ in range(2):
        run_verb(member, "restart", "--reason", "x")
    write_and_store(member, "etc/deep/large", os.urandom(600_000))  # it needs three calls
    assert head(member)["directories"] == 2, "a reset has lost the variables of files_write"

    connections = calls_by_connection(general_log)
    assert [calls for sessions in connections for calls in sessions if len(calls) > 1] == []
    for name in ("write_lease", "files_write"):
        assert max(sessions.count([name]) for sessions in connections) >= 3, f"{name} needs a new login"
    claims = max(connections, key=lambda sessions: sessions.count(["write_lease"]))
    assert claims[-1] == ["write_lease"], "a reset has delayed the start of the controller"


def test_advised_optimize_leaves_our_tables_alone(group, lab):
    node = group.add(1).node
    group.init()
    node.query("CREATE DATABASE IF NOT EXISTS app")
    node.query("CREATE OR REPLACE TABLE app.optimized (id INT PRIMARY KEY)")
    command = "mariadb-check", "--no-defaults", f"--socket={node.socket}", "--optimize", "--all-databases"
    output = subprocess.check_output([*command, "--skip-database=galera_lease"], text=True)
    assert "app.optimized" in output and "galera_lease" not in output, output
