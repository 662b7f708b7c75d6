"""R18: a host's own files do not block its start, and check names the access that would differ."""

import os

import pytest

from members.sidecars import wait_for
from members.synced import add_member, alarms, start_synced, switch_to, tree, wait_ready, write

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


@pytest.mark.slice
def test_check_names_what_is_not_kept(group):
    first, second = (add_member(group, i, paths=("app/etc",)) for i in (1, 2))
    write(first, "app/etc/tool", "").chmod(0o4755)
    (first.root / "app").chmod(0o750)
    write(second, "app/other", "")
    start_synced(first, second)
    assert "tool has a setuid bit" in first.cli("check").stdout
    assert "app is root:root 0755 here, and root:root 0750 in" in second.cli("check").stdout
    wait_for("the warning on the leader", lambda: "would differ" in first.cli("check").stdout, 15)
    (second.root / "app").chmod(0o750)
    wait_for("its end", lambda: "would differ" not in second.cli("check").stdout, 30)
