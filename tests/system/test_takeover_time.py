"""What keeps a failover and a handover short. The bench has their times."""

import pytest

from faults.db_faults import port_blocked
from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import wait_for

pytestmark = pytest.mark.slice


def uses_own_node(member):
    return member.status()["endpoints"][0]["in_use"]


def test_follower_returns_to_its_node_once_that_rejoins(group, lab):
    """R17.8. The usual pause is 32 s at this ttl."""
    leader, follower = (group.add(index, ttl="10s") for index in (1, 2))
    group.init()
    wait_for("an old server", lambda: follower.node.age_s() > 38, 40)  # a sidecar counts 90 %, less 2 s
    start_leader(leader)
    start_follower(follower)
    with port_blocked(follower.node, 4567):
        wait_for("another node", lambda: not uses_own_node(follower), 10)
        wait_for("an unfit follower", lambda: member_column(leader.node, follower, "priority") == 0, 10)
    lab.repair()
    wait_for("its own node", lambda: uses_own_node(follower), 12, strict=True)


def member_column(node, member, column):
    sql = f"SELECT {column} FROM galera_lease.member WHERE lease = %s AND name = %s"
    return node.causal(sql, (member.group.lease, member.name))[0][0]


def test_slow_handover_shows_its_steps(group):
    """Heartbeats and events wait for a handover, but only for a moment."""
    old, new = (group.add(index, stop_timeout="60s") for index in (1, 2))
    gate = group.dir / "gate"
    for member, hook in (old, "demote"), (new, "promote"):
        script = f"while [ -e {gate}.{hook} ]; do sleep 0.05; done\nexec {member.hook[hook]}"
        member.hook[hook] = hook_script(member, hook, script)
    group.init()
    start_leader(old)
    start_follower(new)
    steps = (old, "demoting", gate.with_suffix(".demote")), (new, "promoting", gate.with_suffix(".promote"))
    for *_, file in steps:
        file.touch()
    try:
        assert old.cli("switchover", "--to", new.name, "--no-wait").returncode == 0
        for member, role, file in steps:
            wait_for(role, lambda m=member, r=role: member_column(m.node, m, "role") == r, 10)
            file.unlink()
    finally:
        for *_, file in steps:
            file.unlink(missing_ok=True)
    assert group.wait_leader(other_than=old) is new
