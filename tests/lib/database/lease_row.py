"""A group's lease row and requests. The row's reads are not causal, so they also answer in a write stall."""

from members.sidecars import wait_for


def _node(group):
    """The leader's node, if it runs: another one may be cut off."""
    nodes = [member.node for member in (group.leader(), *group.members) if member]
    return next(node for node in (*nodes, *group.lab.nodes) if node.process)


def _value(group, expression):
    return _node(group).query_retry(
        f"SELECT {expression} FROM galera_lease.lease WHERE name = %s", (group.lease,)
    )[0][0]


def is_marked(group):
    return bool(_value(group, "mark IS NOT NULL"))


def offered_nodes(group):
    """How many nodes the row's own offer names (R15.17); 0: it has none."""
    is_own = "quick_offer LIKE CONCAT_WS(' ', epoch, counter, LOWER(HEX(nonce)), '%%')"
    return len(_value(group, f"IF({is_own}, quick_offer, '')").split()[4:])


def pulse(group):
    sql = (
        "SELECT auto_increment FROM information_schema.tables "
        "WHERE table_schema = 'galera_lease' AND table_name = CONCAT('pulse_', MD5(%s))"
    )
    return _node(group).query_retry(sql, (group.lease,))[0][0]


def alarms(group):
    return _node(group).query_retry(
        "SELECT member, what, reason FROM galera_lease.alarms WHERE lease = %s", (group.lease,)
    )


def wait_renewals(group, count=3):
    goal = _value(group, "counter") + count
    wait_for(f"{count} renewals", lambda: _value(group, "counter") >= goal, 10 + count)


def wait_marked(group):
    """Waits until the leader knows that its row is marked (R15), and will keep it so.

    In a new lease, a member's first heartbeat may not say that it reads pulses. The leader then clears the
    mark until it has read a later heartbeat.
    """
    behind = "SELECT name FROM galera_lease.member WHERE lease = %s AND NOT pulses_at <=> seen_at"

    def stays_marked():
        if _node(group).query_retry(behind, (group.lease,)) or not is_marked(group):
            return False
        for _ in range(2):
            wait_renewals(group, 1)
            if not is_marked(group):
                return False
        return True

    wait_for("a marked row", stays_marked, 15)


def send_request(group, call, *args):
    """Sends a request through SQL. Returns its id."""
    group.lab.nodes[0].query(f"CALL galera_lease.{call}", (group.lease, *args))
    return group.lab.nodes[0].query(
        "SELECT MAX(id) FROM galera_lease.request WHERE lease = %s", (group.lease,)
    )[0][0]


def wait_outcome(group, request):
    return wait_for(
        f"the outcome of request {request}",
        lambda: group.lab.nodes[0].query(
            "SELECT outcome FROM galera_lease.request WHERE id = %s", (request,)
        )[0][0],
        15,
    )
