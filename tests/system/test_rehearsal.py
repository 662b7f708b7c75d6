"""R36: a standby that looks ready can take over, and no planned move begins without a successor.

A reload repeats the rehearsal at once. Only the tests of the promised times wait for the regular one."""

import contextlib
import signal
import time

import pytest

from database.claims import claim, rehearsal_sql
from database.sql_session import Session
from faults import takeover_faults as faults
from faults import write_stall
from faults.db_faults import global_variable
from faults.takeover_faults import REHEARSAL_CODES, altered, findings, on_each_node, setting, statement
from members.check_report import OK, CheckReport
from members.member_steps import published_priority, reload, start_follower
from members.sidecars import wait_for
from observers.failover import bound_s, first_promote

pytestmark = pytest.mark.ci

# The fault, and words of the cause that the leader's host must print.
NAMED = {
    "old-password": (faults.old_password, "Access denied"),
    "wrong-password-file": (faults.replaced("password", lambda _: "typo\n"), "Access denied"),
    "exposed-password-file": (faults.exposed_password, "is not private"),
    "locked-account": (faults.locked_account, "locked"),
    "expired-password": (altered("PASSWORD EXPIRE", "IDENTIFIED BY 'secret'"), "SET PASSWORD"),
    "client-certificate-required": (altered("REQUIRE X509", "REQUIRE NONE"), "Access denied"),
    "connections-of-the-account": (
        altered("WITH MAX_USER_CONNECTIONS -1", "WITH MAX_USER_CONNECTIONS 0"),
        "max_user_connections",
    ),
    "connections-of-the-server": (on_each_node(faults.full_server), "Too many connections"),
    "lost-claim": (faults.lost_claim, "write_lease"),
    "revoked-from-the-owner": (
        statement("REVOKE DELETE ON galera_lease.* FROM galera_lease_owner@localhost"),
        "DELETE command denied",
    ),
    "lost-routine": (faults.lost_routine, "touch_guard"),
    "lost-routine-on-one-node": (lambda m: faults.without_routine(m.group.lab.nodes[2]), "on n3:3306: "),
    "old-routine-table": (on_each_node(faults.old_routine_table), "mysql.proc"),
    "lost-epoch-row": (statement("DELETE FROM galera_lease.epoch WHERE name = '{lease}'"), "epoch lacks"),
    "lost-table": (statement("DROP TABLE galera_lease.guard"), "guard"),
    "failing-init-connect": (setting("init_connect", "SELECT * FROM no.such"), "init_connect"),
    "read-only-node": (lambda m: global_variable(m.group.lab.nodes[2], "read_only", 1), "read-only"),
    "expired-certificate": (faults.certificate(days=-1), "expired"),
    "other-ca": (faults.other_ca, "certificate"),
    "firewall-for-new-connections": (
        faults.firewall("tcp dport 3306 tcp flags == syn reject with tcp reset"),
        "Can't connect",
    ),
    "firewall-that-drops": (faults.dropped_connections, "a new connection got no answer"),
    "lost-names": (faults.lost_names, "cannot resolve n2, n3"),
    "full-state-dir": (faults.full_state_dir, "is full"),
}


def about(member, cause):
    leader = member.group.members[0]
    return [f for f in findings(leader) if f["member"] == member.name and cause in f["text"]]


def rehearse_until_unready(*members):
    for member in members:
        member.signal(signal.SIGHUP)
    names, leader = {m.name for m in members}, members[0].group.members[0]
    wait_for("the verdicts", lambda: names <= {f["member"] for f in findings(leader, {"cannot-claim"})}, 10)


def assert_failover(group, successor):
    leader, began = group.leader(), time.time()
    leader.kill()
    assert group.wait_leader(other_than=leader) is successor
    assert first_promote([successor], began) - began < bound_s(6, 0.15)


def drop_connections(member):
    for node in faults.nodes_of(member):
        faults.unreplicated(node, f"KILL USER {member.options['user']}")


@pytest.mark.slice
@pytest.mark.parametrize("name", NAMED)
def test_broken_takeover_is_named_on_the_leader(group, standby, name):
    leader, (fault, cause) = group.members[0], NAMED[name]
    with fault(standby):
        standby.signal(signal.SIGHUP)
        finding, *_ = wait_for("the warning", lambda: about(standby, cause), 25)
        assert finding["level"] == "WARN" and finding["action"]
        report = CheckReport(leader)
        assert report.code != OK and cause in report.text, report.text
    standby.signal(signal.SIGHUP)
    wait_for("the end of the warning", lambda: not about(standby, cause), 10)
    assert len(group.observer.spans()) == 1
    assert_failover(group, standby)


@pytest.mark.slice
def test_old_connections_are_enough_after_a_pause(group, standby):
    """The firewall is too new for any rehearsal. The stall is longer than the time-out of a heartbeat."""
    leader = group.members[0]
    time.sleep(32)  # the idle connection to the controller's node is closed
    with faults.dropped_connections(standby):
        with write_stall.Ddl(group.lab, 5):
            leader.kill()
        assert group.wait_leader(10, other_than=leader) is standby


@pytest.mark.slice
def test_lease_connection_keeps_a_standby_eligible(group, standby):
    """The stall takes its background connection, so no heartbeat proves that its node answers."""
    leader = group.members[0]
    assert leader.cli("hold", "--for", "2m", "--reason", "the leader outlasts the stall").returncode == 0
    time.sleep(35)  # the idle connection to the controller's node is closed
    with faults.dropped_connections(standby):
        write_stall.Ddl(group.lab, 6).start().finish()
        time.sleep(10)  # a new login to that node times out
        assert leader.cli("unhold").returncode == 0
        leader.kill()
        assert group.wait_leader(10, other_than=leader) is standby


@pytest.mark.slice
def test_silent_node_fails_no_rehearsal(group, standby):
    """Its logins time out, but no old connection answers either."""
    with faults.firewall(f"ip daddr {group.lab.nodes[2].address} tcp dport 3306 drop")(standby):
        standby.signal(signal.SIGHUP)
        time.sleep(25)  # as long as a firewall for new connections may stay unreported
    assert "event=rehearsal" not in standby.log_text()


@pytest.mark.slice
def test_changed_password_blocks_no_account(running_group):
    """Three members would use up the three refusals, and no rehearsal knows of the others in time."""
    leader = running_group.leader()
    with contextlib.ExitStack() as stack:
        for node in running_group.lab.nodes:
            stack.enter_context(global_variable(node, "max_password_errors", 3))
        for member in running_group.members:
            reload(member)  # a new login reads that setting
        assert CheckReport(leader).has_finding("WARN", "setting", "cannot rehearse", fix="= 7")
        time.sleep(3)
        leader.node.query("ALTER USER sidecar@'%' IDENTIFIED BY 'changed'")
        stack.callback(leader.node.query, "ALTER USER sidecar@'%' IDENTIFIED BY 'secret'")
        time.sleep(55)
        (running_group.dir / "password").write_text("changed\n")
        assert "is blocked" not in CheckReport(leader, inside=True).text


@pytest.mark.slice
def test_stop_right_after_a_lost_routine(two_member_group):
    leader = two_member_group.leader()
    leader.node.query(faults.DROP_CLAIM)
    with faults.then(two_member_group.init):
        done = leader.cli("stop", "--reason", "no rehearsal has failed yet", "--timeout", "20s")
        assert done.returncode == 0 and "the controller is stopped" in done.stdout, done


@pytest.mark.slice
def test_claim_needs_no_temporary_file(group, standby):
    with on_each_node(faults.without_tmpdir)(standby):
        assert isinstance(Session(standby.node)("SELECT * FROM information_schema.columns LIMIT 1"), int)
        standby.terminate()
        start_follower(standby)
        assert_failover(group, standby)


@pytest.mark.slice
@pytest.mark.parametrize("name_server", ["refuses", "is-silent"])
def test_last_addresses_outlast_the_name_service(group, standby, name_server):
    """Also through a restart of the sidecar. The certificates have only names."""
    verdict = "reject" if name_server == "refuses" else "drop"
    with faults.lost_names(standby), faults.firewall(f"udp dport 53 {verdict}", "input")(standby):
        assert CheckReport(standby, inside=True, timeout=40).has_finding("WARN", "endpoint", "last addresses")
        standby.terminate()
        start_follower(standby)
        wait_for("the warning", lambda: about(standby, "cannot resolve"), 20)
        drop_connections(standby)
        assert_failover(group, standby)
        for record in standby.run.glob("addresses.*"):
            record.unlink()
        assert CheckReport(standby, inside=True, timeout=40).has_finding("FAIL", "endpoint", "resolved")


@pytest.mark.slice
@pytest.mark.parametrize(
    "fault, limit_s", [(faults.lost_routine, 20), (faults.old_password, 60)], ids=["claim", "login"]
)
def test_failure_is_reported_in_time(group, standby, fault, limit_s):
    """The fault comes right after a rehearsal, which is the worst time."""
    rollbacks = {node: node.counter("Com_rollback") for node in faults.nodes_of(standby)}
    standby.signal(signal.SIGHUP)
    wait_for("a rehearsal", lambda: all(n.counter("Com_rollback") > old for n, old in rollbacks.items()), 5)
    with fault(standby):
        wait_for("the warning", lambda: findings(group.members[0], {"cannot-claim"}), limit_s, strict=True)


@pytest.mark.slice
def test_refused_password_is_not_tried_again(group, standby):
    node = standby.node
    with global_variable(node, "max_password_errors", 2):
        reload(standby)  # a new login reads that setting
        time.sleep(3)
        denied = node.counter("Access_denied_errors")
        with faults.old_password(standby):
            rehearse_until_unready(standby)
            time.sleep(45)  # without that limit, it would try again
            assert node.counter("Access_denied_errors") == denied + 1
        (standby.dir / "password").write_text("secret\n")
        wait_for("the end of the warning", lambda: not findings(group.members[0], REHEARSAL_CODES), 15)


@pytest.mark.slice
@pytest.mark.mariadb_only("max_password_errors")
def test_refused_password_is_tried_again_without_a_limit(group, standby):
    with faults.old_password(standby):
        rehearse_until_unready(standby)
    wait_for("the end of the warning", lambda: not findings(group.members[0], REHEARSAL_CODES), 50)


@pytest.mark.slice
def test_wrong_verdict_costs_no_failover(group, standby):
    """The password works again, but the rehearsal still pauses."""
    with faults.old_password(standby):
        rehearse_until_unready(standby)
    assert findings(group.members[0], {"no-failover"})
    assert published_priority(standby)[0] == 100
    assert_failover(group, standby)


@pytest.mark.slice
def test_unready_member_ranks_last(group, standby):
    third = group.add(3, priority=1)
    start_follower(third)
    with faults.locked_account(standby):
        rehearse_until_unready(standby)
        done = third.cli("switchover", "--to", "m2")
        assert done.returncode == 1 and "locked" in done.stdout, done
        wait_for("the new ranks", lambda: (third.status()["rank"], standby.status()["rank"]) == (0, 1), 10)
        assert_failover(group, third)


@pytest.mark.any_server
def test_no_planned_move_without_a_successor(two_member_group):
    group = two_member_group
    leader = group.leader()
    (follower,) = [m for m in group.members if m is not leader]
    leader.node.query(faults.DROP_CLAIM)
    with faults.then(group.init):
        rehearse_until_unready(leader, follower)
        for verb in (
            "step-down",
            "step-down --force",
            f"switchover --to {follower.name}",
            "restart",
            "drill --yes",
        ):
            done = leader.cli(verb)
            assert done.returncode == 1 and "write_lease" in done.stdout + done.stderr, done
        assert group.leader() is leader and len(group.observer.spans()) == 1
        done = leader.cli("stop", "--reason", "needs no successor")
        assert done.returncode == 0, done


@pytest.mark.slice
def test_override_moves_anyway(group, standby):
    with faults.locked_account(standby):
        rehearse_until_unready(standby)
        done = group.members[0].cli("switchover", "--to", "m2", "--ignore-rehearsal")
        assert done.returncode == 0 and "m2 leads now" in done.stdout, done


@pytest.mark.slice
def test_no_failback_to_an_unready_member(group, standby):
    with faults.locked_account(standby):
        rehearse_until_unready(standby)
        reload(standby, priority=200, failback_after="1s")
        time.sleep(6)
        assert "event=failback" not in standby.log_text()
    standby.signal(signal.SIGHUP)
    assert group.wait_leader(other_than=group.members[0]) is standby


@pytest.mark.slice
def test_switchover_that_lands_elsewhere_says_why(group, standby):
    with faults.lost_routine(standby):
        done = group.members[0].cli("switchover", "--to", "m2", "--ignore-rehearsal")
        assert "m1 leads, not m2" in done.stderr and "touch_guard" in done.stderr, done


def test_rehearsal_commits_nothing_and_shares_no_lock(group):
    node = group.add(1).node
    group.init()
    real, rehearsing = Session(node), Session(node)
    assert claim(real, group.lease, 1, "m1") == ()
    sent = node.counter("wsrep_replicated")
    assert rehearsing(rehearsal_sql(group.lease)) == ((1,),)
    assert node.counter("wsrep_replicated") == sent
    assert node.query("SELECT name FROM galera_lease.epoch WHERE name LIKE '~%'") == ()

    # The same statements, held open before their rollback.
    scratch_claim = rehearsal_sql(group.lease).replace("write_lease", "change_lease")[:-1] + ", @matches)"
    rehearsing("SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "START TRANSACTION")
    assert rehearsing(f"CALL galera_lease.add_scratch_lease('~', '{group.lease}')", scratch_claim) == ()
    with faults.then(rehearsing, "ROLLBACK"):
        real("SET SESSION innodb_lock_wait_timeout = 1")
        assert real("START TRANSACTION", f"CALL galera_lease.guard('{group.lease}', 1)", "COMMIT") == ()
        assert claim(real, group.lease, 2, "m1") == ()


def test_rehearsal_leaves_no_row_in_another_engine(group):
    node = group.add(1).node
    group.init()
    faults.unreplicated(node, "ALTER TABLE galera_lease.lease ENGINE = MyISAM")
    with faults.then(node.query, "DROP DATABASE galera_lease"):
        assert Session(node)(rehearsal_sql(group.lease)) == 1644
        assert node.query("SELECT name FROM galera_lease.lease WHERE name LIKE '~%'") == ()
