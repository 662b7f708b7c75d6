"""Calls that take the lease `a` through all writes of our procedures. They need empty tables."""


def write_lease(epoch):
    return (
        "SELECT epoch, counter, nonce INTO @e, @c, @n FROM lease WHERE name = 'a'",
        f"CALL write_lease('a', @e, @c, @n, {epoch}, 'n', 'm1', 10000, 'held', '', FALSE, 0, 0, '', TRUE)",
    )


def many(count):
    digits = "(SELECT 0 AS d" + "".join(f" UNION SELECT {d}" for d in range(1, 10)) + ")"
    number = "a.d + 10 * b.d + 100 * c.d + 1000 * e.d + 10000 * f.d"
    tables = ", ".join(f"{digits} {name}" for name in "abcef")
    return f"(SELECT {number} + 1 AS n FROM {tables} WHERE {number} < {count}) numbers"


def write_key(period, state):
    return f"CALL write_key('a', 'k', {period}, 'r', 'm1', 1, NULL, '{state}', 0)", "COMMIT"


def write_run(epoch, outcome):
    return f"CALL write_run('a', 'j', {epoch}, 0, 'm1', NOW(), 1, '{outcome}', 0, '')", "COMMIT"


INSERT_KEYS = "INSERT INTO run_key (lease, name, period, owner, member, epoch, taken_at, keep_until, state) "
JOB_CALLS = (
    "CALL write_run('a', 'first', 1, 0, 'm1', NOW(), 1, 'good', 0, '')",
    "COMMIT",
    "INSERT INTO run (lease, job, epoch, number, member, started_at, outcome) "
    f"SELECT 'a', 'j', 0, n, 'm1', '2000-01-01', 'good' FROM {many(4050)}",
    *write_run(1, "failed"),
    *write_run(2, "good"),
    *write_run(3, "failed"),
    "CALL alarm_ack('a', 'x')",
    INSERT_KEYS + f"SELECT 'a', 'k', n, 'r', 'm1', 1, NOW(), '2000-01-01', 'ended' FROM {many(1010)}",
    INSERT_KEYS + f"SELECT 'a', n, 0, 'r', 'm1', n, NOW(), NULL, 'ended' FROM {many(10010)}",
    *write_key(2000, "taken"),
    *write_key(2000, "free"),
    *write_key(2000, "taken"),
    *write_key(2000, "running"),
    "CALL prune_runs('a', 1)",
    "INSERT INTO timer SET lease = 'a', name = 'j', job = 'j', outcome = 'none', covered_until = NOW(), "
    "epoch = 1",
    "CALL pause_timers('a')",
    "CALL delete_timer('a', 'j')",
    "COMMIT",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role, version) "
    "VALUES ('a', 'c1', 'x', 1, 0, '2000-01-01', 'ended', 'run --')",
    "INSERT INTO member_detail SET lease = 'a', member = 'c1', sidecar = ''",
    "CALL prune_members('a')",
)

DELETE_CALLS = (
    "CALL add_lease('d', 10000)",
    "INSERT INTO lease_access VALUES ('root', 'd')",
    "INSERT INTO file_head (lease, token) VALUES ('d', 1)",
    "INSERT INTO file_chunk VALUES ('d', 'c', 0, '')",
    "INSERT INTO file_snapshot VALUES ('d', 1, 1, 'm1', NOW(), 1, 1, 0, 'x')",
    "INSERT IGNORE INTO file_start SET lease = 'd'",
    "INSERT IGNORE INTO file_member SET lease = 'd', member = 'm1'",
    "INSERT IGNORE INTO event SET lease = 'd', at = NOW()",
    "INSERT IGNORE INTO request SET lease = 'd', asked_at = NOW()",
    "INSERT IGNORE INTO run SET lease = 'd', started_at = NOW()",
    INSERT_KEYS + "VALUES ('d', 'k', 0, 'r', 'm1', 1, NOW(), NULL, 'ended')",
    "INSERT INTO timer SET lease = 'd', name = 't', job = '', outcome = 'none', covered_until = NOW(), "
    "epoch = 1",
    "INSERT INTO drain VALUES ('d', 'c1', NOW(), '', '')",
    "INSERT INTO command_mark VALUES ('d')",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role, version) "
    "VALUES ('d', 'c1', 'x', 1, 0, NOW(), 'ended', 'run --')",
    "INSERT INTO member_detail SET lease = 'd', member = 'c1', sidecar = ''",
    "CALL delete_lease('d')",
)

# Each write of each procedure changes a row here. The other statements prepare that.
CALLS = (
    "CALL add_lease('a', 10000)",
    "INSERT INTO lease_access VALUES ('root', 'a')",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, ready_at, priority) "
    "VALUES ('a', 'm1', 'x', 1, 0, NOW(), NOW(), 0), ('a', 'm2', 'x', 1, 0, NOW(), NOW(), 0)",
    *JOB_CALLS,
    "CALL stop('a', 'x')",
    "CALL start_with_hold('a', 60, 'x')",
    "CALL switchover('a', 'm1', '')",
    *write_lease(1),
    "BEGIN",
    "CALL guard('a', 1)",
    "CALL guard_row('a', 1)",
    "COMMIT",
    "CALL files_write('a', 1, 0, 1, 1, CONCAT(REPEAT('c', 16), x'0000000100'), '', '', 'h', 'm1', 1, 0, 0, "
    "1, 1, 0)",
    "CALL files_write('a', 1, 1, 2, 0, '', REPEAT('c', 16), '1', NULL, 'm1', 1, 0, 0, NULL, 0, 0)",
    "CALL files_record_start('a', 1, 1, 1, 0, 0)",
    "CALL files_ask_restore('a', 2, 3, 'r', 1)",
    "CALL files_report('a', 'm1', 1, 1, 1, 0, '', '')",
    "CALL files_report('a', 'm2', 1, 1, 1, 0, '', '')",
    "CALL files_off('a', 'x')",
    "CALL drill_switchover('a', 'm2', 1)",
    "UPDATE request SET outcome = 'done' WHERE id = LAST_INSERT_ID()",
    "CALL drill_switchover('a', 'm2', 1)",
    "CALL unhold('a')",
    "CALL claim_request('a', LAST_INSERT_ID(), 'm1')",
    "CALL abandon_requests('a', LAST_INSERT_ID(), 'm1', 'unknown')",
    "COMMIT",
    "CALL drill_progress('a', 1, 1, 0)",
    "INSERT INTO event (lease, epoch, member, what, at, alarm) VALUES ('a', 1, 'm1', 'rogue', NOW(), TRUE)",
    "INSERT INTO member_detail (lease, member, sidecar, start_result, start_at, edited_files, edited_digest) "
    "VALUES ('a', 'm2', '', 'failed', NOW(), 'f', 1)",
    "CALL drill_record_fence('a', 'm2', 7)",
    "CALL alarm_ack('a', 'x')",
    "UPDATE member SET role = 'ended' WHERE lease = 'a' AND name = 'm2'",
    "CALL drain('a', 'm2', 'x')",
    "CALL undrain('a', 'm2')",
    "CALL drain('a', 'm2', 'x')",
    "CALL forget_member('a', 'm2', '')",
    "CALL files_report('a', 'm1', 0, 0, 0, NULL, '', '')",
    "CALL stop('a', 'x')",
    *write_lease(1),
    "CALL start('a')",
    "INSERT INTO member_detail SET lease = 'a', member = 'm1', sidecar = '', "
    "conditions = JSON_ARRAY('cannot-claim')",
    "CALL stop('a', 'x')",
    "CALL start('a')",
    "CALL retire('a', 'm1')",
    "INSERT INTO timer SET lease = 'a', name = 't', job = '', outcome = 'none', covered_until = NOW(), "
    "epoch = 1",
    "CALL revive('a', NULL)",
    "CALL retire('a', 'm1')",
    "CALL revive('a', 'm1')",
    *write_lease(1),
    "UPDATE lease SET dump_mark = '' WHERE name = 'a'",
    "CALL raise_epoch('a', 5)",
    "BEGIN",
    "INSERT INTO epoch VALUES ('a', 4)",
    "CALL touch_guard('a', 4)",
    "COMMIT",
    "CALL raise_epoch('a', 5)",  # it only deletes that row
    "UPDATE galera_lease.lease SET dump_mark = 1 WHERE name = 'a'",
    "DELETE FROM sidecar_account",
    "INSERT INTO sidecar_account VALUES ('confined')",
    "INSERT INTO lease_access VALUES ('confined', '*')",
    "UPDATE request SET outcome = '' WHERE origin = 'drill'",
    "INSERT INTO timer SET lease = 'a', name = 't', job = '', outcome = 'none', covered_until = NOW(), "
    "epoch = 1",
    "CALL raise_epoch('a', NULL)",
    *write_lease(1 << 63),  # that damages the row
    f"CALL release_stopped('a', {1 << 63}, 'x')",
    "UPDATE request SET asked_at = '2000-01-01', finished_at = NULL",
    "CALL prune_requests('a', 1)",
    "CALL selftest_record('inconclusive', '', '')",
    *DELETE_CALLS,
)
