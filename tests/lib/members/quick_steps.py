"""Steps that the tests and the benches of the quick ttl share."""

from database.lease_row import offered_nodes
from members.sidecars import boottime_ns, wait_for


def wait_quick(group, nodes=3, timeout=30):
    """Waits until the row has an offer, and each follower with a quick ttl could use it."""

    def is_ready(member):
        ttl_ms = 1000 * int(member.options["ttl"].rstrip("s"))
        return member.role() == "leader" or (member.status().get("takeover_ms") or ttl_ms) < ttl_ms

    members = [m for m in group.members if "quick_ttl" in m.options and m.process.poll() is None]
    wait_for(
        "a quick ttl in use",
        lambda: group.leader() and offered_nodes(group) == nodes and all(map(is_ready, members)),
        timeout,
    )


def seconds_to_next_start(group, fault, timeout=30):
    before, at = len(group.observer.spans()), boottime_ns()
    fault()
    new, *_ = wait_for("the next start", lambda: group.observer.spans()[before:], timeout)
    return (new.start_ns - at) / 1e9
