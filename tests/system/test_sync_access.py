"""R18: a host's own files do not block its start, its backups stay, and no file becomes more open."""

import json
import os
import subprocess

import pytest

from members.member_steps import start_follower
from members.sidecars import wait_for
from members.synced import add_member, alarms, start_synced, switch_to, tree, wait_ready, wait_state, write

pytestmark = pytest.mark.ci


def test_leader_that_outgrew_the_limit_leads_again(group):
    first, second = (add_member(group, i) for i in (1, 2))
    state = write(first, "etc/state", "stored\n")
    start_synced(first, second)
    os.truncate(state, 70 << 20)
    switch_to(second, "--force")
    wait_ready(first)
    wait_for("the alarm", lambda: any("kept in place" in text for text in alarms(first, "files-kept")), 10)
    switch_to(first)
    assert tree(first.root / "etc") == tree(second.root / "etc")
    [home] = first.root.glob(".galera-lease-kept.*")
    assert (home / group.root.relative_to("/") / "etc/state").stat().st_size == 70 << 20
    wait_for("its place", lambda: any(home.name in text for text in alarms(first, "files-kept")), 10)
    assert alarms(first, "files-torn") == []


def test_backup_stays_until_its_alarm_is_acknowledged(group):
    """The rows and directories are as 0.7.0 has left them. Backup 105 has no event."""
    first, second = (add_member(group, i) for i in (1, 2))
    write(first, "etc/state", "stored\n")
    write(second, "etc/own", "the only copy\n")
    backups = second.state / "files/backups"
    for number in range(101, 111):
        (backups / str(number)).mkdir(parents=True)
        os.utime(backups / str(number), (number, number))
    start_synced(first, second)
    for number, member, alarm, acked in [
        (101, second, 1, 1),  # the first one
        (102, second, 1, 1),
        (102, second, 1, 0),  # a later backup has got the same name
        (103, second, 0, 0),
        (104, first, 1, 1),
        (106, second, 1, 1),
        (107, second, 1, 1),  # one of the last five
    ]:
        second.node.query(
            "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm, acked_at) "
            "VALUES (%s, 1, %s, 'files-kept', %s, UTC_TIMESTAMP(), %s, IF(%s, UTC_TIMESTAMP(), NULL))",
            (group.lease, member.name, f"Not stored, and kept in {backups}/{number}: /a", alarm, acked),
        )
    switch_to(second)
    wait_for("the rotation", lambda: not (backups / "106").exists(), 10)
    switch_to(first)  # the rotation has ended by now
    assert {int(p.name) for p in backups.iterdir()} == {2, 101, 102, 103, 104, 105, 107, 108, 109, 110}


def test_open_standby_is_not_eligible_until_its_remedy(group):
    first, second = (add_member(group, i, paths=("app/etc",)) for i in (1, 2))
    write(first, "app/etc/tool", "").chmod(0o4755)
    (first.root / "app").chmod(0o750)
    write(second, "app/other", "")
    start_synced(first)
    start_follower(second)
    status = wait_state(second, "blocked")
    assert "app is root:root 0755 here, and root:root 0750 in" in status["problem"]
    assert "tool has a setuid bit" in first.cli("check").stdout
    wait_for("the remedy on the leader", lambda: status["remedy"] in first.cli("check").stdout, 15)
    assert first.cli("switchover", "--to", second.name, "--reason", "test").returncode != 0

    (second.root / "app").chmod(0o700)
    wait_ready(second)
    findings = json.loads(second.cli("check", "--json").stdout)["findings"]
    assert [f["level"] for f in findings if "no user gains access" in f["text"]] == ["OK"]

    (second.root / "app").chmod(0o755)
    wait_state(second, "blocked", 20)
    assert first.terminate() == 0
    assert not (second.root / "app/etc").exists()
    assert str(group.root) in status["remedy"]
    subprocess.run([*second.prefix, "sh", "-c", status["remedy"]], check=True)
    assert group.wait_leader() is second
