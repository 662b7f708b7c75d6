"""The events of many starts, without the sidecars that would write them."""


def insert_starts(server, lease, changes, restarts):
    """So many switchovers, and then so many restarts in place. The last one was just now."""
    last = changes + restarts
    server.query(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at) "
        f"SELECT '{lease}', e.seq, CONCAT('old', LEAST(e.seq, {changes}) MOD 2), "
        "ELT(step.seq, 'acquired', 'promoting', 'leading', 'demoting', 'stopped', 'released'), "
        f"IF(e.seq + (step.seq > 3) > {changes}, 'restart', IF(step.seq > 3, 'switchover', 'free')), "
        f"UTC_TIMESTAMP() - INTERVAL ({last} - e.seq) * 600 + 6 - step.seq SECOND "
        f"FROM galera_lease.seq_1_to_{last} e JOIN galera_lease.seq_1_to_6 step "
        f"WHERE step.seq BETWEEN 2 AND 5 OR e.seq + (step.seq > 3) <= {changes} ORDER BY e.seq, step.seq"
    )


def insert_requests(server, lease, changes, restarts):
    """The requests for the switchovers of insert_starts()."""
    at = f"UTC_TIMESTAMP() - INTERVAL ({changes + restarts} - seq) * 600 + 3 SECOND"
    server.query(
        "INSERT INTO galera_lease.request (lease, action, target, epoch, who, asked_at, claimed_by, "
        "claimed_at, outcome, finished_at, origin) "
        f"SELECT '{lease}', 'switchover', CONCAT('old', (seq + 1) MOD 2), seq, 'operator', {at}, "
        f"CONCAT('old', seq MOD 2), {at}, 'done', {at}, 'operator' FROM galera_lease.seq_1_to_{changes}"
    )
