"""Faults of the cluster as a whole, and of clocks."""

import datetime
import os
import re
import signal
import subprocess
import sys
import time

import pytest

from faults.db_faults import applier_held, create_lock_target
from members.member_steps import assert_exits_within
from members.sidecars import BUILD, LIBEXEC, boottime_ns, wait_for
from observers.expected_events import LEADS, MISSES_DEADLINE, SIDECAR_DIES, UNDISTURBED, expect_events
from observers.observer import spans, wait_stopped, wait_watched

TTL = 6.0


@expect_events(MISSES_DEADLINE + "; * acquired * 2; * promoting * 2")
def test_controller_stops_without_quorum(running_group, lab):
    """All nodes are isolated: they answer, but cannot commit. The leader stops in time. Later a member leads
    again without help."""
    wait_watched(running_group)
    for node in lab.nodes:
        node.cut()
    wait_stopped(running_group, TTL + 1)
    assert running_group.leader() is None
    for node in lab.nodes:
        node.heal()
    running_group.wait_leader(60)
    wait_for("the next controller", lambda: len(spans(running_group)) == 2, 10)


@pytest.mark.ci
@expect_events(UNDISTURBED)
def test_leader_stays_when_commit_outcome_is_unknown(running_group, lab):
    """The leader's node can send group traffic but not receive it, so its writes have unknown outcomes. The
    nonce resolves them."""
    leader = running_group.leader()
    wait_watched(running_group)
    rules = (
        "add table inet drop_input; "
        "add chain inet drop_input incoming { type filter hook input priority 0; };"
        "add rule inet drop_input incoming tcp dport 4567 drop;"
        "add rule inet drop_input incoming tcp sport 4567 drop"
    )
    nft = [*leader.node.inside(), "nft"]
    subprocess.run([*nft, rules], check=True)
    try:
        time.sleep(2 * TTL)
        assert running_group.leader() is leader  # through another node
        assert len(spans(running_group)) == 1
        own = f"endpoint=unix:{leader.node.socket}"
        assert re.search(f"{own} .*(answer=unknown|no answer in time)", leader.log_text())
    finally:
        subprocess.run([*nft, "delete table inet drop_input"], check=True)


def disable_pulses(group):
    """Returns the leader, which no longer survives a write stall."""
    leader = group.leader()
    leader.options["stall_timeout"] = 0
    leader.write_config()
    leader.signal(signal.SIGHUP)
    wait_for("the reload", lambda: "stall_timeout" in leader.log_text(), 5)
    return leader


@expect_events(LEADS + "; L demoting deadline 1; * acquired * 2; * promoting * 2")
def test_flow_control_stops_leader_without_pulses(running_group, lab):
    """Flow control blocks writes on every endpoint. The leader steps down cleanly, and a member leads
    afterwards."""
    leader = disable_pulses(running_group)
    wait_watched(running_group)
    other = next(n for n in lab.nodes if n is not leader.node)
    create_lock_target(lab.nodes[0])
    with applier_held(lab, other.index):
        # A few dozen write sets fill the queue. Then no node can commit.
        filler = subprocess.Popen(
            [
                "mariadb",
                "--no-defaults",
                "--skip-ssl-verify-server-cert",
                f"--socket={leader.node.socket}",
                "--force",
                "-e",
                "CREATE DATABASE IF NOT EXISTS app; CREATE TABLE IF NOT EXISTS app.fill "
                "(id INT PRIMARY KEY AUTO_INCREMENT);" + "INSERT INTO app.fill VALUES ();" * 400,
            ],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        wait_stopped(running_group, 2 * TTL)
        assert "reason=deadline" in leader.log_text()
    filler.wait(60)
    running_group.wait_leader(30)
    wait_for("the next controller", lambda: len(spans(running_group)) == 2, 10)


def long_ddl(node, seconds):
    """Starts a DDL statement that keeps a core busy for about SECONDS. It blocks all writes of the
    cluster."""
    work = "SHA2(REPEAT('x', 8000000), 512)"
    with node.connect() as connection, connection.cursor() as cursor:
        started = time.monotonic()
        cursor.execute(f"SELECT BENCHMARK(5, {work})")
        rows = int(seconds / ((time.monotonic() - started) / 5)) + 1
        cursor.execute("CREATE DATABASE IF NOT EXISTS app")
        cursor.execute("CREATE OR REPLACE TABLE app.long_ddl (id INT PRIMARY KEY, x VARBINARY(1) NOT NULL)")
        cursor.execute("INSERT INTO app.long_ddl VALUES " + ", ".join(f"({i}, 'x')" for i in range(rows)))
    return subprocess.Popen(
        [
            "mariadb",
            "--no-defaults",
            "--skip-ssl-verify-server-cert",
            f"--socket={node.socket}",
            "-e",
            "ALTER TABLE app.long_ddl ADD COLUMN y CHAR(128) AS "
            f"({work.replace(chr(39) + 'x' + chr(39), 'x')}) STORED",
        ]
    )


@pytest.mark.slice
@expect_events(LEADS + "; L demoting deadline 1; * acquired * 2; * promoting * 2")
def test_long_ddl_stops_leader_without_pulses(running_group, lab):
    """The controller stops in time, no controllers overlap, and a member leads again without help."""
    leader = disable_pulses(running_group)
    wait_watched(running_group)
    ddl = long_ddl(next(n for n in lab.nodes if n is not leader.node), 1.5 * TTL)
    wait_stopped(running_group, 2 * TTL)
    assert ddl.poll() is None  # so the DDL caused the stop
    assert "reason=deadline" in leader.log_text()
    assert ddl.wait(120) == 0
    running_group.wait_leader(30)
    wait_for("the next controller", lambda: len(spans(running_group)) == 2, 10)


@pytest.mark.ci
@expect_events(UNDISTURBED)
def test_sidecar_waits_for_quorum_at_start(group, lab):
    """Without a quorum the sidecar waits, reports that, and exits at once on request. It leads when the
    quorum returns."""
    for index in (1, 2):
        group.add(index)
    group.init()
    for node in lab.nodes:
        node.cut()
    for node in lab.nodes:
        wait_for(
            "no quorum there",
            lambda n=node: n.query("SHOW STATUS LIKE 'wsrep_cluster_status'")[0][1] == "non-Primary",
            20,
        )
    group.start()
    first, second = group.members
    for m in group.members:
        wait_for(
            "its report",
            lambda m=m: "no quorum" in m.status().get("why_not_leader", "") or m.status().get("last_error"),
            15,
        )
        assert m.role() in ("boot", "follower")
    assert_exits_within(second, 4)
    for node in lab.nodes:
        node.heal()
    assert group.wait_leader(30) is first
    wait_for("its controller", lambda: len(spans(group)) == 1, 10)


def clocks_with(environment):
    """(CLOCK_REALTIME, CLOCK_BOOTTIME) in seconds, as a program in that environment sees them."""
    probe = "import time; print(time.time(), time.clock_gettime(time.CLOCK_BOOTTIME))"
    done = subprocess.run(
        [sys.executable, "-c", probe],
        env=os.environ | environment,
        capture_output=True,
        text=True,
        check=True,
    )
    return map(float, done.stdout.split())


def wrap_guardian(environment, member):
    """The sidecar does not pass its environment to the guardian, so this sets it."""
    libexec = member.dir / "libexec"
    libexec.mkdir()
    (libexec / "galera-lease-launch").symlink_to(LIBEXEC / "galera-lease-launch")
    (libexec / "galera-lease-process").symlink_to(LIBEXEC / "galera-lease-process")
    guardian = libexec / "galera-lease-guardian"
    guardian.write_text(
        f"#!/bin/sh\nexec env {' '.join(f'{k}={v}' for k, v in environment.items())} "
        f'{LIBEXEC}/galera-lease-guardian "$@"\n'
    )
    guardian.chmod(0o755)
    member.options["libexec_dir"] = str(libexec)


@pytest.mark.slice
# Two sequences, because the clocks of the logs disagree.
@expect_events(SIDECAR_DIES, "O acquired expired 2; O promoting expired 2")
def test_wall_clock_jump_does_not_affect_lease(group):
    """The wall clock of every sidecar and guardian jumps, as with a wrong NTP server. The lease's clocks do
    not. Finally all hosts disagree on the time, and the leader dies."""
    offsets = []
    for index in (1, 2, 3):
        m = group.add(index)
        offset = m.dir / "offset"
        offset.write_text("0\n")
        offsets.append(offset)
        m.environment = {
            "LD_PRELOAD": str(BUILD / "tests/lib/libwallclock.so"),
            "WALLCLOCK_OFFSET": str(offset),
        }
        wrap_guardian(m.environment, m)
    group.init().start()
    leader = group.wait_leader(10)
    for change in ("3600", "-3600", "0"):
        for offset in offsets:
            offset.write_text(change + "\n")
        time.sleep(TTL)
        written = leader.status()["written"]
        assert abs(written - time.time() - int(change)) < 5  # the fake clock is in effect
        wall, boot = clocks_with(leader.environment)
        assert abs(wall - time.time() - int(change)) < 5 and abs(boot - boottime_ns() / 1e9) < 5
        # Its controller is active.
        assert boottime_ns() - group.observer.last_tick(*spans(group)[-1][:3]) < 1e9
        assert group.leader() is leader and len(spans(group)) == 1, leader.log_text()
    for offset, change in zip(sorted(offsets, key=lambda o: o.parent != leader.dir), ("3600", "-3600", "0")):
        offset.write_text(change + "\n")
    killed = boottime_ns()
    leader.kill()
    group.wait_leader(15, other_than=leader)
    start = wait_for("the next controller", lambda: spans(group)[1:], 5)[0][3]
    assert TTL * 0.8 < (start - killed) / 1e9 < TTL * 1.01 + 2.2
    (fenced,) = re.findall("^ts=(\\S+)Z .*event=fence ", leader.log_text(), re.M)
    # its guardian used the fake clock
    assert abs(datetime.datetime.fromisoformat(fenced + "+00:00").timestamp() - time.time() - 3600) < 60
