"""The events that a fault test expects in its members' logs. The `group` fixture checks them after the test.

A sequence is a text of steps, "MEMBER EVENT REASON EPOCH; ...". Other events may come in between. L is the
member that matches the first step with an L, O is another member, and "*" matches anything. A test can expect
several parallel sequences: a new leader may take the lease before the old leader's release is confirmed.
"""

import pytest

# Each test in these modules must name its events.
FAULT_MODULES = (
    "test_sidecar",
    "test_cluster",
    "test_faults",
    "test_manual_edits",
    "test_disk",
    "test_roles",
    "test_endpoints",
    "test_history",
    "test_hold",
    "test_eligibility",
)

LEADS = "L acquired free 1; L promoting free 1; L leading free 1"
UNDISTURBED = LEADS + "; L demoting shutdown *"
MISSES_DEADLINE = LEADS + "; L demoting deadline 1"
SIDECAR_DIES = LEADS + "; L fence sidecar-died 1"
FINDS_TWIN = LEADS + "; L lost twin 1; L fenced twin *; L fence ordered 1; L stopped twin *"
THEN_EXPIRES = "; O acquired expired 2; O promoting expired 2"
THEN_HANDS_OVER = "; O acquired free 2; O promoting free 2"
THEN_RESUMES = "; L acquired resume 1; L promoting resume 2"
FORCED_STOP = "; L unstopped step-down 1; L fence ordered 1"


def stop_sequences(reason, started=LEADS, then=THEN_HANDS_OVER, forced=""):
    """Two sequences: L stops for that reason and releases the lease, and O takes over."""
    stop = f"L demoting {reason} 1{forced}; L stopped {reason} 1"
    return f"{started}; {stop}{then}", f"{stop}; L released {reason} 1"


def expect_events(*sequences):
    return expect_events_by_case({None: sequences})


def expect_events_by_case(cases):
    """For a parametrized test. CASES has one sequence, or a tuple of them, for each parameter id."""
    return pytest.mark.expect_events(cases)


def expected_sequences(item):
    """The sequences of a pytest item. None if it names none."""
    marker = item.get_closest_marker("expect_events")
    cases = marker.args[0] if marker else {}
    sequences = cases.get(item.name.partition("[")[2][:-1], cases.get(None))
    return (sequences,) if isinstance(sequences, str) else sequences
