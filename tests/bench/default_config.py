"""Three members with the default times, for the benches of failovers and write stalls."""

import pytest
from members.sidecars import wait_for

TTL_S = 10
TUNED_TTL_S = 4


@pytest.fixture
def default_group(group, request):
    """Three members whose times follow from the ttl."""
    ttl_s = TUNED_TTL_S if "tuned" in request.node.name else TTL_S
    for index in (1, 2, 3):
        member = group.add(index, ttl=f"{ttl_s}s", restarts=3, stop_timeout="60s")
        member.options.pop("check_interval")
        member.derived_times = True
        member.trace = None
    group.init()
    return group


def wait_settled(group):
    wait_for(
        "a leader and its followers",
        lambda: sorted(str(m.role()) for m in group.members) == ["follower", "follower", "leader"],
        60,
    )
    wait_for("the controller", lambda: group.observer.watched, 10)
