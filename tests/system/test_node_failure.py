"""A node other than the leader's dies, and all writes stall. The ttl of the sample configuration survives
this."""
import contextlib
import time

import pytest
from lab import GALERAS_OWN
from sidecars import wait_for


def row(node, group):
    return node.query("SELECT epoch, counter FROM galera_lease.lease WHERE name = %s", (group.lease,))[0]


def writes_stop(node):
    """Returns how long writes were blocked."""
    begun = time.monotonic()
    node.insist("INSERT INTO app.brake VALUES ()")
    return time.monotonic() - begun


@pytest.mark.deep
@pytest.mark.full
@pytest.mark.parametrize("ttl, values, least", [("10s", GALERAS_OWN, 4.5), ("4s", None, 0.8)],
                         ids=["default", "tuned"])
@pytest.mark.parametrize("how", ["kill", "cut"])
def test_leader_stays_when_another_node_dies(group, lab, ttl, values, least, how):
    """The worst case is the node of the leader's spare connection. Even then the leader must not change."""
    for index in (1, 2, 3):
        group.add(index, ttl=ttl, check_interval="5s").derived_times = True
    group.init().start()
    leader = group.wait_leader(20)
    lab.nodes[0].query("CREATE DATABASE IF NOT EXISTS app")
    lab.nodes[0].query("CREATE TABLE IF NOT EXISTS app.brake (id INT PRIMARY KEY AUTO_INCREMENT)")
    spare, third = [n for n in lab.nodes if n is not leader.node]
    with lab.times(values) if values else contextlib.nullcontext():
        time.sleep(2)
        epoch, _ = row(third, group)
        getattr(spare, how)()
        assert writes_stop(third) > least  # otherwise the test proves nothing
        _, counter = row(third, group)
        wait_for("renewals", lambda: row(third, group)[1] > counter + 3, 10)
        assert leader.role() == "leader" and row(third, group)[0] == epoch
        spare.heal()
