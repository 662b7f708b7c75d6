"""A sidecar in every role: terminated, killed, or frozen together with its guardian."""

import os
import re
import signal
import time

import pytest

from faults.freezer import freeze
from members.member_steps import hook_script
from members.sidecars import boottime_ns, wait_for
from observers.expected_events import (
    FINDS_TWIN,
    LEADS,
    SIDECAR_DIES,
    THEN_EXPIRES,
    UNDISTURBED,
    expect_events,
    expect_events_by_case,
    stop_sequences,
)
from observers.observer import spans, wait_watched

TTL = 6.0

SLOW_HOOKS = {  # how to make a role last: which hook sleeps, and when
    "boot": ("demote", '[ "$GALERA_LEASE_REASON" = start ] && sleep 2'),
    "promoting": ("promote", "sleep 2"),
    "demoting": ("demote", '[ "$GALERA_LEASE_REASON" = start ] || sleep 1'),
    "fenced": ("fence", "sleep 0.5"),
}


def enter_role(group, role, slow_claims):
    """Brings the first member into ROLE, with a second member beside it. Only the first has slow hooks."""
    first = group.add(1, priority=200, demote_budget="2500ms")
    group.add(2)
    if role in SLOW_HOOKS:
        hook, pause = SLOW_HOOKS[role]
        first.hook[hook] = hook_script(first, hook, f'{pause}\nexec {first.hook[hook]} "$@"\n')
    group.init()
    if role == "acquiring":
        slow_claims()
    if role == "follower":
        group.members[1].start()
        group.wait_leader(10)
    first.start()
    if role in ("leader", "demoting", "fenced"):
        assert group.wait_leader(10) is first
        group.members[1].start()
        group.members[1].wait_joined()
    elif role == "boot":
        group.members[1].start()
    if role == "demoting":
        first.cli("step-down", "--no-wait")
    if role == "fenced":
        group.lab.nodes[0].query(
            "UPDATE galera_lease.lease SET counter = counter + 1000 WHERE name = %s", (group.lease,)
        )
    wait_for(role, lambda: first.role() == role, 10)
    if role == "follower":
        first.wait_joined()
    if role in ("promoting", "acquiring"):
        group.members[1].start()
    return first


ROLES = ("boot", "follower", "acquiring", "promoting", "leader", "demoting", "fenced")


@pytest.mark.slice
@pytest.mark.parametrize("role", ROLES)
@expect_events_by_case(
    {
        "boot": "* leading * *",
        "follower": LEADS + "; O stopped start *; L demoting shutdown 1",
        "acquiring": ("L acquired free 1; O leading * *", "L acquired free 1; L released shutdown 1"),
        "promoting": stop_sequences("shutdown", started="L acquired free 1; L promoting free 1"),
        "leader": stop_sequences("shutdown"),
        "demoting": stop_sequences("step-down"),
        "fenced": FINDS_TWIN + THEN_EXPIRES,
    }
)
def test_sigterm_ends_sidecar_in_every_role(group, role, slow_claims):
    """The sidecar exits cleanly: none of its processes is left, its row is "ended", and the other member
    leads."""
    member = enter_role(group, role, slow_claims)
    assert member.terminate(15) == 0
    assert [key for key in group.observer.watched if key[0] == member.name] == []
    assert re.search("event=signal .* signal=15 ", member.log_text()) and "event=end " in member.log_text()
    assert group.lab.nodes[0].causal(
        "SELECT role FROM galera_lease.member WHERE lease = %s AND name = %s", (group.lease, member.name)
    ) == (("ended",),)
    wait_for("the other to lead", lambda: group.leader() is group.members[1], 15)


@pytest.mark.ci
@pytest.mark.parametrize(
    "after_ttl",
    (False, pytest.param(True, marks=pytest.mark.slice)),
    ids=("at_once", "after_ttl"),
)
@pytest.mark.parametrize("role", ROLES)
@expect_events_by_case(
    {
        "boot-at_once": "* leading * *",
        "boot-after_ttl": "* leading * *",
        "follower-at_once": UNDISTURBED,
        "follower-after_ttl": UNDISTURBED,
        "acquiring-at_once": "* leading * *",
        "acquiring-after_ttl": "* leading * *",
        "promoting-at_once": "L acquired free 1; L promoting free 1; L fence * 1; * promoting * 2",
        "promoting-after_ttl": "L acquired free 1; L promoting free 1; L fence sidecar-died 1" + THEN_EXPIRES,
        "leader-at_once": SIDECAR_DIES + "; * promoting * 2",
        "leader-after_ttl": SIDECAR_DIES + THEN_EXPIRES,
        "demoting-at_once": LEADS + "; L demoting step-down 1; L fence sidecar-died 1; * promoting * 2",
        "demoting-after_ttl": LEADS + "; L demoting step-down 1; L fence sidecar-died 1" + THEN_EXPIRES,
        "fenced-at_once": LEADS + "; L lost twin 1; L fenced twin *; L fence * 1; * promoting * 2",
        "fenced-after_ttl": LEADS + "; L lost twin 1; L fenced twin *; L fence * 1" + THEN_EXPIRES,
    }
)
def test_lease_recovers_from_kill_in_every_role(group, role, after_ttl, slow_claims):
    member = enter_role(group, role, slow_claims)
    member.kill()
    if after_ttl:
        time.sleep(TTL * 1.1)
    member.start()
    group.wait_leader(20)
    wait_for(
        "two members at rest",
        lambda: sorted(str(m.role()) for m in group.members) == ["follower", "leader"],
        20,
    )
    wait_for("a controller", lambda: group.observer.watched, 10)
    time.sleep(1)
    assert len(group.observer.watched) == 1, "\n".join(m.log_text() for m in group.members)


@pytest.mark.ci
@pytest.mark.parametrize("first", ("sidecar", "guardian"))
def test_first_thawed_process_stops_controller(group, first):
    """No process can fence in time, so an overlap is allowed. But the first process that thaws stops the
    old controller. The guardian does so at once. A sidecar gives its guardian the time of a fence, then
    starts another guardian."""
    group.sabotaged = True  # the test checks the spans itself; an overlap is expected
    for index in (1, 2):
        member = group.add(index)
        if first == "sidecar":  # its demote hook would race with the detection of the lost lease
            member.hook["demote"] = hook_script(
                member,
                "demote",
                '[ "$GALERA_LEASE_REASON" != deadline ] || exec sleep 600\n'
                f'exec {member.hook["demote"]} "$@"\n',
            )
    group.init().start()
    leader = group.wait_leader(10)
    wait_watched(group)
    old = spans(group)[0]
    guardian = leader.guardian()
    freeze(guardian)
    leader.signal(signal.SIGSTOP)
    group.wait_leader(20, other_than=leader)
    thawed = boottime_ns()
    if first == "sidecar":
        leader.signal(signal.SIGCONT)
    else:
        os.kill(guardian, signal.SIGCONT)
    wait_for("its end", lambda: (leader.name, old[1], old[2]) in group.observer.ends, 15)
    if first == "guardian":
        assert (group.observer.ends[(leader.name, old[1], old[2])] - thawed) / 1e9 < 1.0
        leader.signal(signal.SIGCONT)
    else:
        assert "The guardian is frozen during a fence" in leader.log_text()
        wait_for("another guardian", lambda: leader.guardian() not in (0, guardian), 5)
    wait_for("the old leader to follow", lambda: leader.role() == "follower", 10)
    epochs = [s[2] for s in spans(group)]
    assert epochs == sorted(set(epochs))


@pytest.mark.ci
@expect_events(UNDISTURBED)
def test_leader_survives_short_freeze(running_group):
    """The freeze is shorter than the silence that a lease survives, so nothing happens."""
    leader = running_group.leader()
    guardian = leader.guardian()
    freeze(guardian)
    leader.signal(signal.SIGSTOP)
    time.sleep(TTL / 4)
    leader.signal(signal.SIGCONT)
    os.kill(guardian, signal.SIGCONT)
    time.sleep(TTL)
    assert running_group.leader() is leader and len(spans(running_group)) == 1
