"""What a lease costs the nodes at rest."""

import statistics
import time

import pytest

COUNT = "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'sidecar'"


@pytest.mark.slice
def test_lease_holds_four_connections_on_a_node(running_group, lab):
    """The samples begin once the connections of the start are closed, and span a round of rehearsals."""
    time.sleep(33)
    samples = []
    for _ in range(40):
        samples.append(statistics.mean(node.query(COUNT)[0][0] for node in lab.nodes))
        time.sleep(0.5)
    print(f"{statistics.mean(samples):.2f} connections on a node")
    assert 3.5 <= statistics.mean(samples) <= 4.5
