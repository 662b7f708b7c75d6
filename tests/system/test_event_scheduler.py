"""hooks/event-scheduler on the real cluster: events run only on the leader's node, and move with the
lease."""

import os
import shutil
import signal
import subprocess
import time

import pytest

from members.scheduler_hook import SCHEDULER_HOOK, run_scheduler_hook
from members.sidecars import wait_for

RUNNING, STOPPED = 0, 3
GRANTS = "SUPER, SET USER, PROCESS, CONNECTION ADMIN, EVENT"


def create_event(node, name="ev.tick", body="INSERT INTO ev.t (node, at) VALUES (@@wsrep_node_name, NOW(3))"):
    node.query(f"CREATE EVENT {name} ON SCHEDULE EVERY 1 SECOND DO {body}")


def nodes_that_ran_events(node, last="1500000 MICROSECOND"):
    return {
        row[0] for row in node.query(f"SELECT DISTINCT node FROM ev.t WHERE at > NOW(3) - INTERVAL {last}")
    }


def statuses(node):
    return dict(
        node.query("SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME), STATUS FROM information_schema.EVENTS")
    )


def test_promote_enables_events_and_keeps_definitions(event_schema, tmp_path):
    """The account has only the privileges that the script's comment lists."""
    first, second, third = event_schema.nodes
    first.query("CREATE USER ev_switch@localhost IDENTIFIED BY 'x'")
    first.query(f"GRANT {GRANTS} ON *.* TO ev_switch@localhost")
    first.query("CREATE USER `o'd@d``user`@localhost IDENTIFIED BY 'x'")
    first.query("GRANT ALL ON ev.* TO `o'd@d``user`@localhost")
    cnf = tmp_path / "cnf"
    cnf.write_text("[client]\nuser=ev_switch\npassword=x\n")
    try:
        create_event(first)
        with first.connect() as c, c.cursor() as cursor:
            cursor.execute("SET sql_mode = 'ANSI_QUOTES', time_zone = '+03:00'")
            cursor.execute(
                "CREATE DEFINER = `o'd@d``user`@localhost EVENT ev.`a\\b``c\n"
                "'d` ON SCHEDULE EVERY 1 DAY STARTS '2020-01-01 01:02:03' COMMENT 'daily' "
                "DO INSERT INTO ev.t (node) VALUES ('daily')"
            )
        first.query(
            "CREATE EVENT ev.off ON SCHEDULE EVERY 1 SECOND DISABLE COMMENT 'disabled: not yet'"
            " DO INSERT INTO ev.t (node) VALUES ('off')"
        )
        columns = (
            "EVENT_NAME, DEFINER, TIME_ZONE, SQL_MODE, EVENT_DEFINITION, INTERVAL_VALUE, STARTS, "
            "ON_COMPLETION, EVENT_COMMENT, CHARACTER_SET_CLIENT, COLLATION_CONNECTION, "
            "DATABASE_COLLATION"
        )
        before = first.query(f"SELECT {columns} FROM information_schema.EVENTS ORDER BY 1")
        assert len(before) == 3
        assert run_scheduler_hook(second, "check", tmp_path, DEFAULTS_FILE=cnf).returncode == STOPPED
        done = run_scheduler_hook(second, "promote", tmp_path, DEFAULTS_FILE=cnf)
        assert done.returncode == 0, done.stdout
        assert run_scheduler_hook(second, "check", tmp_path, DEFAULTS_FILE=cnf).returncode == RUNNING
        assert run_scheduler_hook(first, "check", tmp_path, DEFAULTS_FILE=cnf).returncode == STOPPED
        assert second.query(f"SELECT {columns} FROM information_schema.EVENTS ORDER BY 1") == before
        assert statuses(second) == {
            "ev.tick": "ENABLED",
            "ev.a\\b`c\n'd": "ENABLED",
            "ev.off": "SLAVESIDE_DISABLED",
        }
        assert statuses(third)["ev.tick"] == statuses(first)["ev.tick"] == "SLAVESIDE_DISABLED"
        wait_for("an event", lambda: nodes_that_ran_events(second), 5)
        assert nodes_that_ran_events(second, "1 HOUR") == {"n2"}
        done = run_scheduler_hook(second, "fence", tmp_path, DEFAULTS_FILE=cnf)
        assert done.returncode == 0, done.stdout
        assert run_scheduler_hook(second, "check", tmp_path, DEFAULTS_FILE=cnf).returncode == STOPPED
    finally:
        first.query("DROP USER ev_switch@localhost, `o'd@d``user`@localhost")


@pytest.mark.slice
@pytest.mark.parametrize("kind, budget_s, min_s", [("demote", 10, 6.9), ("fence", 60, 0)])
def test_stop_ends_running_events(event_schema, tmp_path, kind, budget_s, min_s):
    """Only demote waits, for 70 % of its budget."""
    node = event_schema.nodes[1]
    create_event(node, "ev.slow", "BEGIN DO SLEEP(60); INSERT INTO ev.t (node) VALUES ('late'); END")
    assert run_scheduler_hook(node, "promote", tmp_path).returncode == 0
    wait_for(
        "the event",
        lambda: node.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'"),
        5,
    )
    node.query("SET GLOBAL event_scheduler = OFF")  # as an operator would
    assert (
        run_scheduler_hook(node, "check", tmp_path).returncode == RUNNING
    )  # not stopped while an event is running
    start = time.monotonic()
    done = run_scheduler_hook(node, kind, tmp_path, budget_ms=1000 * budget_s)
    took = time.monotonic() - start
    assert done.returncode == 0 and min_s <= took <= 15, done.stdout
    assert run_scheduler_hook(node, "check", tmp_path).returncode == STOPPED
    assert not node.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'")
    assert node.query("SELECT COUNT(*) FROM ev.t") == ((0,),)


@pytest.mark.slice
@pytest.mark.parametrize("kind", ["demote", "fence"])
def test_events_are_killed_on_a_slow_host(event_schema, tmp_path, monkeypatch, kind):
    """One poll takes longer than the share of the budget that is meant for the kill."""
    node = event_schema.nodes[1]
    create_event(node, "ev.slow", "DO SLEEP(60)")
    assert run_scheduler_hook(node, "promote", tmp_path).returncode == 0
    running = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'"
    wait_for("the event", lambda: node.query(running), 5)
    (tmp_path / "mariadb").write_text(f'#!/bin/sh\nsleep 0.7\nexec {shutil.which("mariadb")} "$@"\n')
    (tmp_path / "mariadb").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    done = run_scheduler_hook(node, kind, tmp_path, budget_ms=700)
    assert done.returncode == 0 and not node.query(running), done.stdout


def test_demote_lets_short_events_finish(event_schema, tmp_path):
    node = event_schema.nodes[1]
    node.query(
        "CREATE EVENT ev.short ON SCHEDULE AT NOW() ON COMPLETION PRESERVE DO BEGIN DO SLEEP(1);"
        " INSERT INTO ev.t (node) VALUES ('done'); END"
    )
    assert run_scheduler_hook(node, "promote", tmp_path).returncode == 0
    wait_for(
        "the event",
        lambda: node.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'"),
        5,
    )
    assert run_scheduler_hook(node, "demote", tmp_path).returncode == 0
    assert node.query("SELECT COUNT(*) FROM ev.t") == ((1,),)


@pytest.mark.slice
def test_only_dead_server_counts_as_stopped(event_schema, tmp_path):
    node = event_schema.nodes[1]
    create_event(node)
    assert run_scheduler_hook(node, "promote", tmp_path).returncode == 0
    node.signal(signal.SIGSTOP)
    try:
        for kind in ("check", "fence"):
            # The budget ends it, which does not mean "stopped".
            with pytest.raises(subprocess.TimeoutExpired):
                subprocess.run(
                    [str(SCHEDULER_HOOK)],
                    timeout=2,
                    env={
                        "PATH": os.environ["PATH"],
                        "GALERA_LEASE_HOOK": kind,
                        "GALERA_LEASE_STATEDIR": str(tmp_path),
                        "GALERA_LEASE_BUDGET_MS": "2000",
                    },
                )
    finally:
        node.signal(signal.SIGCONT)
    node.wait_synced()
    assert run_scheduler_hook(node, "check", tmp_path).returncode == RUNNING
    node.kill()
    assert run_scheduler_hook(node, "check", tmp_path).returncode == STOPPED
    assert run_scheduler_hook(node, "demote", tmp_path).returncode == 0
    refused = run_scheduler_hook(node, "promote", tmp_path)
    assert refused.returncode == 1 and "2002" in refused.stdout
    assert (
        run_scheduler_hook(event_schema.nodes[0], "check", tmp_path, DEFAULTS_FILE="/nowhere").returncode == 1
    )


def test_events_are_stopped_despite_broken_config(event_schema, tmp_path):
    """Events run on a server that the file no longer names. The hook still finds and stops them."""
    node = event_schema.nodes[1]
    create_event(node)

    def run(kind, socket):
        return run_scheduler_hook(node, kind, tmp_path, run_dir=tmp_path, SOCKET=socket)

    wrong_socket = f"{node.socket}k"
    unanswered = run("check", wrong_socket)
    assert unanswered.returncode == 1 and "no server has ever answered" in unanswered.stdout
    assert run("promote", node.socket).returncode == 0
    assert run("check", wrong_socket).returncode == RUNNING
    assert run("demote", wrong_socket).returncode == 0
    assert node.query("SELECT @@GLOBAL.event_scheduler") == (("OFF",),)
    assert run("check", wrong_socket).returncode == STOPPED
    assert run("promote", wrong_socket).returncode == 1
    assert node.query("SELECT @@GLOBAL.event_scheduler") == (("OFF",),)


@pytest.mark.slice
def test_events_run_on_leaders_node_only(event_schema, running_group):
    lab = event_schema
    running_group.end()
    for m in running_group.members:
        m.hook = {kind: str(SCHEDULER_HOOK) for kind in m.hook}
        m.options["ttl"] = "12s"  # each hook starts a client, which must fit in kill_budget
        (m.state / "event-scheduler.conf").write_text(f'SOCKET="{m.node.socket}"\n')
        m.start()
    first = running_group.wait_leader(20)
    create_event(lab.nodes[0])  # the node that creates it does not matter
    create_event(first.node, "ev.tock")
    wait_for(
        "events of the leader's node", lambda: nodes_that_ran_events(lab.nodes[0]) == {first.node.name}, 10
    )

    # The leader's host is cut off: its node is non-Primary, and its scheduler is off before another's is on.
    first.node.cut()
    second = running_group.wait_leader(25, other_than=first)
    assert first.node.query("SELECT @@GLOBAL.event_scheduler") == (("OFF",),)
    wait_for(
        "events of the next leader's node",
        lambda: nodes_that_ran_events(second.node) == {second.node.name},
        10,
    )
    first.node.heal()
    first.node.wait_synced()

    # A scheduler that is switched on by hand on a follower is switched off again.
    follower = next(m for m in running_group.members if m is not second and m is not first)
    follower.node.query("SET GLOBAL event_scheduler = ON")
    wait_for(
        "the scheduler off again",
        lambda: follower.node.query("SELECT @@GLOBAL.event_scheduler") == (("OFF",),),
        10,
    )

    # After all sidecars have stopped, no event runs.
    running_group.end()
    assert {n.query("SELECT @@GLOBAL.event_scheduler") for n in lab.nodes} == {(("OFF",),)}
    time.sleep(2)
    assert nodes_that_ran_events(lab.nodes[0]) == set()
