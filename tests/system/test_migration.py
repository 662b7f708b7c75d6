"""Running members change the layout of the lease table, by the steps of the upgrade guide (R31)."""

import collections
import contextlib
import os
import threading

import pytest

from database.lease_forms import form_of
from database.sql_session import NO_REFERENCED_ROW, Session
from faults.db_faults import global_variable
from members import released
from members.check_report import CheckReport
from members.member_steps import start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree, run_init, run_verb
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

ROUNDS = int(os.environ.get("MIGRATIONS", 1))  # for each release


def change_form(member, form, node):
    run_verb(member, "stop", "--reason", "the lease table")
    output = run_verb(member, "init", "--socket", node.socket, "--lease-table", form)
    assert "changed the layout" in output and "restore" not in output, output
    run_verb(member, "start")
    member.group.wait_leader(3 * TTL_S)
    wait_for("its controller", lambda: member.group.observer.watched, 10)
    assert [form_of(n) for n in member.group.lab.nodes] == [form] * 3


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


@released.each(released.WITH_TRIGGERS, in_ci=[released.LATEST_WITH_TRIGGERS])
def test_migration_from_a_release(group, lab, mixed_members, current_tree):
    old, new = mixed_members
    run_init(old)
    start_leader(old)
    start_follower(new)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wsrep_slave_threads", 4))
        answers = stack.enter_context(guarded_work(group))
        install_tree(old, current_tree)
        assert group.wait_leader(3 * TTL_S) is new
        start_follower(old)
        run_init(new)
        for number in range(ROUNDS):
            if number > 0:
                change_form(old, "triggers", lab.nodes[(number + 1) % 3])
            change_form(new, "plain", lab.nodes[number % 3])
    print(dict(answers))
    assert answers[()] > 0 and answers[NO_REFERENCED_ROW] == 0
    assert new.node.causal("SELECT what, reason FROM galera_lease.alarms") == ()
    leader = group.leader()
    leader.kill()
    group.wait_leader(3 * TTL_S, other_than=leader)


@released.each(released.WITHOUT_PLAIN, in_ci=())
def test_released_sidecar_leads_only_with_the_triggers(group, release, mixed_members):
    old, new = mixed_members
    group.init_flags = ()
    run_init(new)
    start_leader(new)
    start_follower(old)
    report = CheckReport(new)
    assert report.has_finding("WARN", "members", "cannot claim", old.name, "--lease-table triggers"), (
        report.text
    )
    assert "no other member" in new.cli("list").stdout
    sql = "SELECT comment, takeover_s FROM galera_lease.controllers WHERE name = %s"
    ((comment, takeover_s),) = new.node.causal(sql, (old.name,))
    assert comment in report.text and takeover_s is None
    assert "upgrade it" in new.cli("switchover", "--to", old.name).stderr and group.leader() is new
    assert new.terminate() == 0
    wait_for(
        "its claim", lambda: "claim_needs_galera_lease_0_5_0" in old.log_text() or old.starts(), 3 * TTL_S
    )
    assert not old.starts() and old.terminate() == 0
    run_verb(new, "init", "--socket", new.node.socket, "--lease-table", "triggers")
    start_leader(old)
    start_follower(new)
    old.kill()
    assert group.wait_leader(3 * TTL_S) is new
