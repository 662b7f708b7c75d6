"""A site with triggers on its lease table comes to this build, by the steps of the upgrade guide (R31)."""

import collections
import contextlib
import threading

import pytest

from database.installed_schema import form_of
from database.sql_session import NO_REFERENCED_ROW, Session
from faults.db_faults import global_variable
from members import released
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


@contextlib.contextmanager
def guarded_work(group):
    """Guards transactions for the running controller, on its node. Yields the counts of the answers."""
    answers, done = collections.Counter(), threading.Event()
    sessions = {m.name: Session(m.node) for m in group.members}

    def work():
        while not done.wait(0.02):
            for controller in list(group.observer.watched):
                name, _, epoch = controller
                answer = sessions[name](
                    "BEGIN", f"CALL galera_lease.guard('{group.lease}', {epoch})", "COMMIT"
                )
                sessions[name]("ROLLBACK")
                if answer == NO_REFERENCED_ROW:
                    done.wait(0.5)  # the observer may not have seen its end yet
                answers[answer] += controller in group.observer.watched

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield answers
    finally:
        done.set()
        thread.join()


def test_running_site_with_triggers_is_migrated(group, lab, mixed_members, current_tree):
    first, second = mixed_members
    install_tree(second, released.tree())
    run_init(first, "--lease-table", "triggers")
    start_leader(first)
    start_follower(second)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wsrep_slave_threads", 4))
        answers = stack.enter_context(guarded_work(group))
        run_verb(first, "stop", "--reason", "the lease table")
        install_tree(second, current_tree)
        output = run_init(second)
        assert "changed the layout" in output and "restore" not in output, output
        assert [form_of(node) for node in lab.nodes] == ["plain"] * 3
        second.start()
        run_verb(second, "start")
        group.wait_leader(3 * TTL_S)
        guarded = answers[()]
        wait_for("its guarded work", lambda: answers[()] > guarded, 10)
    assert answers[NO_REFERENCED_ROW] == 0
    assert second.node.causal("SELECT what, reason FROM galera_lease.alarms") == ()
    leader = group.leader()
    leader.kill()
    group.wait_leader(3 * TTL_S, other_than=leader)
