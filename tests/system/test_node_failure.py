"""A node other than the leader's dies, and all writes stall. The ttl of the sample configuration survives
this."""

import contextlib
import time

import pytest

from cluster.lab import DEFAULT_TIMEOUTS
from faults.db_faults import create_lock_target
from members.sidecars import wait_for


def epoch_and_counter(node, group):
    return node.query("SELECT epoch, counter FROM galera_lease.lease WHERE name = %s", (group.lease,))[0]


def measure_write_stall(node):
    """Returns how long writes were blocked."""
    started = time.monotonic()
    node.query_retry("INSERT INTO app.lock_target VALUES ()")
    return time.monotonic() - started


@pytest.mark.slice
@pytest.mark.parametrize(
    "ttl, timeouts, min_stall_s",
    [("10s", DEFAULT_TIMEOUTS, 4.5), ("4s", None, 0.8)],
    ids=["default", "tuned"],
)
@pytest.mark.parametrize("fault", ["kill", "cut"])
def test_leader_stays_when_another_node_dies(group, lab, ttl, timeouts, min_stall_s, fault):
    """The worst case is the node of the leader's spare connection. Even then the leader must not change."""
    for index in (1, 2, 3):
        group.add(index, ttl=ttl, check_interval="5s").derived_times = True
    group.init().start()
    leader = group.wait_leader(20)
    create_lock_target(lab.nodes[0])
    spare, third = [n for n in lab.nodes if n is not leader.node]
    with lab.galera_timeouts(timeouts) if timeouts else contextlib.nullcontext():
        time.sleep(2)
        epoch, _ = epoch_and_counter(third, group)
        getattr(spare, fault)()
        assert measure_write_stall(third) > min_stall_s  # otherwise the test proves nothing
        _, counter = epoch_and_counter(third, group)
        wait_for("renewals", lambda: epoch_and_counter(third, group)[1] > counter + 3, 10)
        assert leader.role() == "leader" and epoch_and_counter(third, group)[0] == epoch
        spare.heal()
