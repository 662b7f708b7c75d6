"""init upgrades the schema of the last release while that release works, on nodes with several appliers."""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import subprocess
import threading

import pytest

from database.installed_schema import drop_schema
from database.sql_session import DEADLOCK, SIGNAL, Session
from faults.db_faults import global_variable
from members.member_steps import run_init, start_follower, start_leader
from members.mixed_versions import use_release
from members.sidecars import wait_for
from members.synced import add_member, mark_as_seed, wait_state, write, write_and_store

pytestmark = pytest.mark.slice

ROUNDS = int(os.environ.get("UPGRADE_ROUNDS", 5))
VIEWS = "leader controllers outages write_stalls handovers history requests files damaged_leases".split()
VERBS = "list", "history --handovers", "hold --for 1m --reason x", "unhold", "files"


def statements(node, *steps):
    session, steps = Session(node), itertools.cycle(steps)
    return lambda: result if isinstance(result := session(*next(steps)), int) else "ok"


def verbs(member):
    program, words = (*member.prefix, *member.node.inside(), member.binary), itertools.cycle(VERBS)

    def step():
        command = *program, *next(words).split(), "--config", member.config
        done = subprocess.run(command, capture_output=True, text=True, timeout=90)
        return done.stderr if done.returncode else "ok"

    return step


@contextlib.contextmanager
def repeated(steps, results):
    done, begun = threading.Event(), set()

    def repeat(name):
        while not done.wait(0.01):
            results[name][steps[name]()] += 1
            begun.add(name)

    with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
        futures = [pool.submit(repeat, name) for name in steps]
        try:
            wait_for("the load", lambda: begun == set(steps), 20)
            yield
        finally:
            done.set()
        for future in futures:
            future.result()


def restore_released_schema(member, revision, objects):
    member.node.causal("DELETE FROM galera_lease.schema_code WHERE revision > %s", (revision,))
    run_init(member)
    for name, kind in set(member.node.query("SHOW FULL TABLES FROM galera_lease")) - objects:
        member.node.query(f"DROP {kind.removeprefix('BASE ')} galera_lease.{name}")


def crash_reports(lab):
    logs = ((node.dir / "error.log").read_text(errors="replace") for node in lab.nodes)
    return "\n".join(log.partition("got signal")[2][:6000] for log in logs)


def test_upgrade_beside_released_sidecars_verbs_and_readers(group, lab):
    members = leader, *followers = [add_member(group, index, ttl="10s") for index in (1, 2, 3)]
    for member in members:
        use_release(member)
    drop_schema(leader.node)
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    run_init(leader)
    start_leader(leader)
    wait_state(leader, "stored")
    for member in followers:
        start_follower(member)
    objects = set(leader.node.query("SHOW FULL TABLES FROM galera_lease"))
    revision = leader.node.query("SELECT MAX(revision) FROM galera_lease.schema_code")[0][0]
    guard = f"CALL galera_lease.guard('{group.lease}', {leader.status()['epoch']})"
    calls = "switchover('{}', 'absent', '')", "forget_member('{}', 'absent', '')", "request_outcome(1)"
    steps = {"guard": statements(leader.node, ("BEGIN", guard, "COMMIT")), "verbs": verbs(followers[0])}
    steps["files"] = lambda: write(leader, "etc/a.cnf", os.urandom(100)) and "ok"
    for node in lab.nodes:
        steps[f"views {node.name}"] = statements(node, *([f"SELECT * FROM galera_lease.{v}"] for v in VIEWS))
        steps[f"calls {node.name}"] = statements(
            node, *([f"CALL galera_lease.{call.format(group.lease)}"] for call in calls)
        )
    results = collections.defaultdict(collections.Counter)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wsrep_slave_threads", 4))
        stack.callback(lab.repair)
        for number, node in zip(range(ROUNDS), itertools.cycle(lab.nodes)):
            restore_released_schema(leader, revision, objects)
            node.causal("SELECT 1 FROM galera_lease.lease")
            with repeated(steps, results):
                done = leader.cli("init", "--socket", str(node.socket), timeout=120)
            print(number, {name: dict(counts) for name, counts in results.items()})
            assert lab.is_complete(), crash_reports(lab)
            assert done.returncode == 0, done.stderr
            assert "schema: replaced" in done.stdout, done.stdout
    write_and_store(leader, "etc/b.cnf", "b=1\n")
    assert len(group.observer.spans()) == 1 and set(results.pop("guard")) == {"ok"}
    assert all("(error 1213)" in text or text == "ok" for text in results.pop("verbs"))
    assert set().union(*results.values()) <= {"ok", DEADLOCK, SIGNAL}  # DDL aborts what is in its way
