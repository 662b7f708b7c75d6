"""Steps that the tests of write stalls share."""

from database.lease_row import alarms, wait_renewals
from members.sidecars import wait_for
from observers.observer import spans

TTL = 6


def start_members(group, **options):
    """Starts three members, unless the test has added some. The first one leads."""
    first, *others = group.members or [group.add(index, **options) for index in (1, 2, 3)]
    group.init()
    first.start()
    group.wait_leader(15)
    for member in others:
        member.start()
    group.wait_followers()
    wait_for("the controller", lambda: group.observer.watched, 5)
    return first


def assert_undisturbed(group, starts=1):
    """Call it after the stall. A claim that had queued up would win during these renewals."""
    assert group.observer.watched, "the controller has stopped"
    wait_renewals(group)
    assert group.observer.watched and len(spans(group)) == starts, spans(group)
    assert group.leader().status()["epoch"] == spans(group)[-1][2]
    assert alarms(group) == ()
    assert not any("event=regression" in member.log_text() for member in group.members)


def assert_recovers(group):
    wait_for("the next controller", lambda: len(spans(group)) > 1 and group.observer.watched, 3 * TTL)
    group.wait_leader(10)
