"""R12, R15: a controller that migrates its schema at its start, beyond promote_budget and start_timeout."""

import os
import signal

import pytest

from database.lease_row import wait_marked
from faults import write_stall
from members.member_steps import write_script
from members.sidecars import wait_for
from members.stall_steps import TTL, assert_undisturbed, start_members
from observers.observer import spans
from observers.webhook_sink import WebhookSink

pytestmark = pytest.mark.ci
BUDGET_S = 6
MIGRATION_S = 9


@pytest.fixture
def migrating_member(group, lab):
    """Member m2. While its file `upgrade` exists, the promote hook migrates, and then the controller does.
    The health URL fails until both are done. The file `steps` records the progress."""
    write_stall.prepare(lab)
    server, answer = WebhookSink(group.dir, lab.nodes[1]), group.dir / "health"
    member = group.add(
        2,
        promote_budget=f"{BUDGET_S}s",
        start_timeout=f"{BUDGET_S}s",
        restarts=1,
        health_url=server.url(f"/file{answer}"),
        health_timeout="300ms",
    )
    member.upgrade, member.steps = member.dir / "upgrade", member.dir / "steps"
    member.steps.touch()
    clients = [f"mariadb --no-defaults --skip-ssl -uroot --socket={node.socket}" for node in lab.nodes[1:]]
    migrate = write_script(
        member.dir / "migrate",
        f"[ -e {member.upgrade} ] || exit 0\necho begin >>{member.steps}\n"
        f"{write_stall.migration(*clients, MIGRATION_S)}echo end >>{member.steps}\n",
    )
    member.hook["promote"] = write_script(
        member.dir / "promote", f"echo 503 >{answer}\n{migrate} && exec {member.hook['promote']}\n"
    )
    member.command = write_script(
        member.dir / "controller", f"({migrate} && echo 200 >{answer}) &\nexec {member.command}\n"
    )
    yield member
    server.end()


def assert_migrates(group, member, starts):
    def steps():
        return member.steps.read_text().split()

    wait_for("the first migration", steps, 15)
    epoch = wait_for("the status", lambda: member.role() == "promoting" and member.status()["epoch"], 5)
    wait_for(
        "the end of the start",
        lambda: len(steps()) >= 4 or member.role() not in ("promoting", "leader"),
        3 * MIGRATION_S,
    )
    assert steps() == ["begin", "end"] * 2
    wait_for("a good answer", lambda: member.status()["health_url"]["state"] == "healthy", 5)
    assert_undisturbed(group, starts)
    assert group.leader() is member and member.status()["epoch"] == epoch


@pytest.mark.slice
def test_migration_completes_at_first_start(group, migrating_member):
    migrating_member.upgrade.touch()
    standbys = [group.add(index, priority=0) for index in (1, 3)]
    group.init()
    for member in standbys:
        member.start()
    # The first heartbeat of a new lease may not say that yet.
    sql = "SELECT name FROM galera_lease.member WHERE lease = %s AND pulses_at = seen_at"
    wait_for("both read pulses", lambda: len(migrating_member.node.causal(sql, (group.lease,))) == 2, 10)
    migrating_member.start()
    assert_migrates(group, migrating_member, starts=1)


@pytest.mark.slice
def test_migration_completes_at_restart(group, migrating_member):
    group.add(1)
    group.add(3)
    start_members(group)
    wait_marked(group)
    wait_for("a good answer", lambda: migrating_member.status()["health_url"]["state"] == "healthy", 5)
    migrating_member.upgrade.touch()
    os.kill(spans(group)[0][1], signal.SIGKILL)
    assert_migrates(group, migrating_member, starts=2)


@pytest.mark.slice
def test_migration_completes_in_the_hold_of_a_start(group, migrating_member):
    member, first_ttl = migrating_member, migrating_member.dir / "ttl"
    member.options["stall_timeout"] = "0s"  # no pulses
    read = f"SELECT ttl_ms FROM galera_lease.lease WHERE name = '{group.lease}'"
    client = f"mariadb --no-defaults --skip-ssl -uroot --socket={member.node.socket}"
    member.hook["promote"] = write_script(
        member.dir / "read-ttl", f'{client} -Ne "{read}" >{first_ttl}\nexec {member.hook["promote"]}\n'
    )
    member.upgrade.touch()
    group.init()
    assert member.cli("stop", "--reason", "upgrade").returncode == 0
    assert member.cli("start", "--hold", "10m").returncode == 2
    member.start()
    started = member.cli("start", "--hold", "10m", "--reason", "migration")
    assert started.returncode == 0 and "m2: done" in started.stdout, started
    assert "end" not in member.steps.read_text(), "the verb has waited for the migration"
    assert_migrates(group, member, starts=1)
    log = member.log_text()
    assert int(first_ttl.read_text()) > 500_000 and log.index("event=hold") < log.index("hook=promote")
    assert member.cli("unhold").returncode == 0


@pytest.mark.slice
def test_start_does_not_need_the_request_table(group):
    member = group.add(1)
    group.init()
    member.node.query("ALTER TABLE galera_lease.request RENAME COLUMN claimed_by TO unreadable")
    try:
        member.start()
        wait_for("a leader", lambda: member.role() == "leader", 10)
        assert "promote-failed" not in member.log_text()
    finally:
        member.node.query("ALTER TABLE galera_lease.request RENAME COLUMN unreadable TO claimed_by")


def switchover(leader):
    wait_for("the request", lambda: leader.cli("switchover", "--to", "m2", "--no-wait").returncode == 0, 10)


HANDOVERS = {
    "switchover": switchover,
    "shutdown": lambda leader: leader.terminate(),
    "killed-sidecar": lambda leader: leader.kill(),
    "cut": lambda leader: leader.node.cut(),
}


@pytest.mark.slice
@pytest.mark.parametrize("cause", HANDOVERS)
def test_migration_completes_on_new_leader(group, migrating_member, cause):
    migrating_member.upgrade.touch()
    group.add(1)
    group.add(3, priority=0)
    group.members.sort(key=lambda member: member.name)
    leader = start_members(group)
    wait_marked(group)
    HANDOVERS[cause](leader)
    assert_migrates(group, migrating_member, starts=2)


@pytest.mark.slice
def test_promote_budget_resumes_after_stall(group, migrating_member):
    migrating_member.upgrade.touch()
    write_script(
        migrating_member.dir / "promote",
        f"{migrating_member.dir}/migrate\nrm {migrating_member.upgrade}\nexec sleep 600\n",
    )
    group.init().start()
    wait_for("the promote", lambda: migrating_member.role() == "promoting", 10)
    pause_s = MIGRATION_S + 1 + TTL  # the last round covers a ttl
    wait_for("its end", lambda: migrating_member.role() != "promoting", pause_s + BUDGET_S + 2, strict=True)
    assert migrating_member.steps.read_text().split() == ["begin", "end"]
