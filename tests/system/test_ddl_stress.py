"""R30: DDL on all our tables, beside sidecars, verbs, guarded writes and readers.

DDL_COUNT is the number of DDL statements in each test. DDL_RELEASE=66e4f86e is the control: it must fail.
DDL_KINDS=optimize,force selects kinds of DDL."""

import contextlib
import itertools
import os
import random
import re
import time

import pytest

import released
from db_faults import global_variable
from ddl_load import Load, our_tables
from member_steps import start_follower, start_leader
from mixed_versions import drop_schema, install, run_init, run_verb
from sidecars import wait_for
from sql_session import Session
from synced import add_member, head, mark_as_seed, sync_option, wait_state, write

pytestmark = [pytest.mark.deep, pytest.mark.full]

COUNT = int(os.environ.get("DDL_COUNT", 400))
RELEASE = {None: None, **{r.name: r for r in released.WITH_SYNC}}[os.environ.get("DDL_RELEASE")]
DDL = {
    "optimize": ["OPTIMIZE TABLE {}"],
    "force": ["ALTER TABLE {} FORCE"],
    "copy": ["ALTER TABLE {} FORCE, ALGORITHM = COPY"],
    "comment": ["ALTER TABLE {} COMMENT 'altered'"],
    # As the first column, it keeps the nodes from applying a write set that has missed the change.
    "column": ["ALTER TABLE {} ADD COLUMN extra TEXT INVISIBLE FIRST", "ALTER TABLE {} DROP COLUMN extra"],
}
KINDS = os.environ.get("DDL_KINDS", ",".join(DDL)).split(",")
PAUSE_S = 0.04
CATCH_UP = "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1 FROM app.beside_ddl LIMIT 0"
LOGGED_FAULT = re.compile("got signal|BF-BF|BF lock wait long|apply failed|Inconsistency detected")


def ddl_statements(tables):
    """COUNT of them, or one more: no added column stays."""
    pairs, statements = [], []
    while len(statements) < COUNT:
        pairs = pairs or list(itertools.product(tables, KINDS))
        table, kind = pairs.pop(random.randrange(len(pairs)))
        statements += [sql.format(f"galera_lease.{table}") for sql in DDL[kind]]
    return statements


def start_members(group):
    """Their compared files differ, so each read of the members compares digests."""
    members = leader, *followers = [add_member(group, index, renew="200ms") for index in (1, 2, 3)]
    for member in members:
        install(member, RELEASE)
        member.options["files"] = sync_option(group, ["own.cnf"])
        write(member, "own.cnf", member.name)
        member.write_config()
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    run_init(leader)
    start_leader(leader)
    wait_state(leader, "stored")
    for member in followers:
        start_follower(member)


def run_ddl(lab, load):
    """Each statement comes from any node. On the two others, it aborts what is in its way."""
    sessions = [Session(node) for node in lab.nodes]
    for number, sql in enumerate(ddl_statements(our_tables(lab.nodes[0]))):
        answers = [random.choice(sessions)(sql), *(session(CATCH_UP) for session in sessions)]
        if any(isinstance(answer, int) for answer in answers):
            evidence = "\n".join(node.evidence() for node in lab.nodes)
            pytest.fail(f"DDL {number} has failed or hangs: {sql}: {answers}\n{evidence}")
        assert "error" not in [row[2] for row in answers[0]], answers[0]
        load.raise_failures()
        time.sleep(random.uniform(0, 2 * PAUSE_S))


def server_log(node):
    return (node.dir / "error.log").read_text(errors="replace")


@pytest.fixture(params=[1, 8])
def appliers(request, group, lab):
    """Also gives the test a schema of its own, and reads the servers' logs afterwards."""
    offsets = {node: len(server_log(node)) for node in lab.nodes}
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wsrep_slave_threads", request.param))
        drop_schema(lab.nodes[0])
        yield request.param
        logs = [server_log(node)[offset:] for node, offset in offsets.items()]
        group.end()
        lab.replace_if_hung()
    faults = [log[found.start() :][:6000] for log in logs if (found := LOGGED_FAULT.search(log))]
    assert not faults, "\n".join(faults)


def test_ddl_beside_all_our_statements(group, lab, appliers):
    start_members(group)
    for node in lab.nodes:
        assert int(node.query("SHOW STATUS LIKE 'wsrep_applier_thread_count'")[0][1]) == appliers
    load, member = Load(group), group.members[0]
    triggers = member.node.query("SHOW TRIGGERS FROM galera_lease")
    with load.running():
        run_ddl(lab, load)
    starts, snapshots = len(group.observer.spans()), head(member)["snapshot"]
    print(f"{COUNT} DDLs, {len(load.committed)} guarded commits, {starts} starts, {snapshots} snapshots")
    print({name: dict(counts) for name, counts in load.results.items()})
    run_verb(member, "start", "--no-wait")
    wait_for("a leader", group.leader, 60)
    group.end()
    assert lab.is_complete()
    assert member.node.query("SHOW TRIGGERS FROM galera_lease") == triggers, "init has changed the form"
    for node in lab.nodes:
        assert load.committed == {row[0] for row in node.causal("SELECT id FROM app.beside_ddl")}
    for table in our_tables(member.node):
        copies = {frozenset(node.causal(f"SELECT * FROM galera_lease.{table}")) for node in lab.nodes}
        assert len(copies) == 1, f"the nodes differ in {table}"
    assert starts > 1 and snapshots > 1 and all(load.results[k]["ok"] for k in ("guard", "views", "calls"))
