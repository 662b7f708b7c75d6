"""Members of the last release and of this build share a schema. Each leads in turn, whichever of them created
the schema."""

import re
import subprocess

import pytest

from database.lease_row import wait_marked
from members import released
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


def hand_over_and_back(group):
    """Each member hands over to the other. A controller must run each time."""
    for _ in range(2):
        leader = group.wait_leader(30)
        other = next(m for m in group.members if m is not leader)
        wait_for(
            "the end of the follower's back-off",
            lambda: (
                other.role() == "follower"
                and leader.node.query(
                    "SELECT priority > 0 FROM galera_lease.member WHERE lease = %s AND name = %s",
                    (group.lease, other.name),
                )
                == ((1,),)
            ),
            30,
        )
        run_verb(other, "switchover", "--to", other.name, "--reason", "its turn")
        assert group.wait_leader(30, other_than=leader) is other
        wait_for("its controller", lambda: [key[0] for key in group.observer.watched] == [other.name], 10)


def wait_check_passes(member, warning=None):
    """Returns the output of check, once it passes. A member that has handed over backs off for a while."""

    def passed():
        done = subprocess.run(
            [member.binary, "check", "--config", member.config], stdout=subprocess.PIPE, text=True, timeout=60
        )
        print(done.stdout)
        if warning:
            return re.search(rf"0 failed, 1 warning.*{warning}", done.stdout)
        return done.returncode == 0 and done.stdout

    return wait_for("a check that passes", passed, 30)


def test_lease_survives_rolling_upgrade(group, mixed_members, current_tree):
    """The schema is upgraded under a released leader. The last member follows later."""
    old, new = mixed_members
    install_tree(new, released.tree())
    run_init(old)
    start_leader(old)
    start_follower(new)
    install_tree(new, current_tree)
    new.start()
    hand_over_and_back(group)
    wait_marked(group)
    assert re.search(r"WARN  schema: .*\n.*galera-lease init", wait_check_passes(new))
    starts = len(group.observer.spans())
    assert run_init(new).startswith("schema: ")
    assert run_init(new).startswith("lease ")  # nothing is left to repair
    assert group.leader() is old and len(group.observer.spans()) == starts
    hand_over_and_back(group)
    logged = len(old.log_text())
    install_tree(old, current_tree)
    old.start()
    wait_marked(group)
    hand_over_and_back(group)
    assert "event=schema " not in old.log_text()[logged:]
    assert "WARN  schema" not in wait_check_passes(new)


def test_release_works_on_the_new_schema(group, mixed_members):
    """One host was forgotten at the upgrade. Its verbs work, and it takes over from a dead new leader. Its
    init brings back the retired objects, and changes none of ours."""
    old, new = mixed_members
    run_init(old)
    run_init(new)
    start_leader(new)
    start_follower(old)
    hand_over_and_back(group)
    wait_marked(group)
    assert re.search(rf"(?m)^l .* {new.name} ", run_verb(old, "list"))
    routines = "SELECT name, body FROM mysql.proc WHERE db = 'galera_lease'"
    ours = set(new.node.causal(routines))
    run_init(old)
    assert ours < set(new.node.causal(routines))
    wait_check_passes(old, "rights on the whole schema")  # it takes SELECT and EXECUTE for more
    run_init(new)
    assert ours == set(new.node.causal(routines))
    new.kill()
    assert group.wait_leader(3 * TTL_S) is old
