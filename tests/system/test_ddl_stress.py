"""R30: DDL on all our tables, beside sidecars, verbs, guarded writes and readers.

DDL_COUNT is the number of DDL statements in each test. DDL_RELEASE=66e4f86e is the control: it must fail.
DDL_KINDS=optimize,force selects kinds of DDL. CHORES_S is the length of the test of rehearsals."""

import contextlib
import itertools
import os
import random
import re
import signal
import time

import pytest

from database.ddl_load import Load, our_tables
from database.installed_schema import drop_schema
from database.sql_session import Session
from faults.db_faults import global_variable
from faults.write_stall import Alter, Ddl, FlowControl
from members.member_steps import run_verb, start_follower, start_leader
from members.sidecars import wait_for
from members.synced import add_member, head, mark_as_seed, sync_option, wait_state, write
from programs.background import repeated

pytestmark = pytest.mark.slice

COUNT = int(os.environ.get("DDL_COUNT", 400))
DDL = {
    "optimize": ["OPTIMIZE TABLE {}"],
    "force": ["ALTER TABLE {} FORCE"],
    "copy": ["ALTER TABLE {} FORCE, ALGORITHM = COPY"],
    "comment": ["ALTER TABLE {} COMMENT 'altered'"],
    # As the first column, it keeps the nodes from applying a write set that has missed the change.
    "column": ["ALTER TABLE {} ADD COLUMN extra TEXT INVISIBLE FIRST", "ALTER TABLE {} DROP COLUMN extra"],
}
KINDS = os.environ.get("DDL_KINDS", ",".join(DDL)).split(",")
CHORES_S = int(os.environ.get("CHORES_S", 60))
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
        member.options["files"] = sync_option(group, ["own.cnf"])
        write(member, "own.cnf", member.name)
        member.write_config()
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    group.init()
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
        assert node.counter("wsrep_applier_thread_count") == appliers
    load, member = Load(group), group.members[0]
    with load.running():
        run_ddl(lab, load)
    starts, snapshots = len(group.observer.spans()), head(member)["snapshot"]
    print(f"{COUNT} DDLs, {len(load.committed)} guarded commits, {starts} starts, {snapshots} snapshots")
    print({name: dict(counts) for name, counts in load.results.items()})
    run_verb(member, "start", "--no-wait")
    wait_for("a leader", group.leader, 60)
    group.end()
    assert lab.is_complete()
    for node in lab.nodes:
        assert load.committed == {row[0] for row in node.causal("SELECT id FROM app.beside_ddl")}
    for table in our_tables(member.node):
        copies = {frozenset(node.causal(f"SELECT * FROM galera_lease.{table}")) for node in lab.nodes}
        assert len(copies) == 1, f"the nodes differ in {table}"
    assert starts > 1 and snapshots > 1 and all(load.results[k]["ok"] for k in ("guard", "views", "calls"))


def frequent_rehearsals(members):
    """Each reload repeats the rehearsal. There is time for the second one, which confirms a failure."""
    return repeated(lambda: random.uniform(2.5, 4), lambda: [m.signal(signal.SIGHUP) for m in members])


@pytest.mark.parametrize("appliers", [8], indirect=True)
def test_chores_fail_no_rehearsal(group, lab, appliers):
    """R36.3: DDL, write stalls and rolling restarts. The third member keeps the usual times."""
    for index in (1, 2, 3):
        group.add(index, tls=True, tls_ca=str(lab.authority.certificate))
    group.init().start().wait_followers()
    load, stalls = Load(group), itertools.cycle((Ddl, FlowControl, Alter))
    end, rollbacks = time.monotonic() + CHORES_S, 0
    with frequent_rehearsals(group.members[:2]):
        while time.monotonic() < end:
            run_ddl(lab, load)
            next(stalls)(lab, 12).start().finish(prove=False)
            for node in lab.nodes:
                rollbacks += node.counter("Com_rollback")
                node.stop()
                lab.repair()
            logged = [line for m in group.members for line in m.log_text().splitlines()]
            assert [line for line in logged if "event=rehearsal" in line] == []
    print(f"{rollbacks} rehearsed claims")
    assert rollbacks > CHORES_S / 10
