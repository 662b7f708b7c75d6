-- galera-lease, schema version 1: views for operators. All times are UTC.
-- Every view in this schema must leave the user's dumps whole, and work in every session (R29):
-- - It calls no stored function. A backup account may not execute one, and a dump may lack it.
-- - It is INVOKER, so a server that does not know our owner can dump it. Readers have SELECT on the database.
-- - "or DEFINER" marks a documented view. It is made DEFINER while an account or a role has a grant on that
--   view alone, which is then enough to read it (embed.py). No other view may read such a view.
-- - A text column that consists only of literals gets a CONVERT. Otherwise its collation conflicts with that
--   of a literal from another session (error 1267).
-- - It groups by an expression, never by a column. MariaDB plans such a subquery again for each join, and can
--   crash if the statement is aborted meanwhile (measured).
-- A view comes after the procedures that read it: an older one can crash the server if it is replaced.

-- only: mariadb
-- A dump locks one table after the other, by name, and a view's tables in the place of that view. An applier
-- that takes two of them in another order deadlocks with it, and its node leaves the cluster (measured).
-- This name sorts first, so this is the dump's order. A transaction must write these tables in the same
-- order, and before any other. Once it has guard, the dump waits for it, and holds none of the others.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.access_order AS
SELECT 1 AS unused
FROM galera_lease.selftest_row, galera_lease.request, galera_lease.lease, galera_lease.epoch,
     galera_lease.guard
WHERE FALSE;
-- end only

-- Internal: how many write sets wait on this node; flow control counts as one. On PXC each reader would need
-- a grant on performance_schema for that, so its views see no stall.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.node_backlog AS
-- only: mysql pxc
SELECT 0 AS write_sets;
-- only: mariadb
SELECT COALESCE(SUM(IF(variable_name LIKE '%queue', variable_value, variable_value = 'true')), 0)
           AS write_sets
FROM information_schema.global_status
WHERE variable_name IN ('wsrep_local_recv_queue', 'wsrep_local_send_queue', 'wsrep_flow_control_active');
-- end only

-- only: mariadb
-- Internal: the shared time (database/sql/shared_time.h), in one row. It is the newest heartbeat, plus the
-- time since this node applied it. InnoDB gives that time in whole seconds. So the node's own clock is used,
-- unless it disagrees. The cases, in order:
-- 1. There is no heartbeat.
-- 2. There was no write since the server or the table began; a minute shows that enough.
-- 3. The node's clock is right, or behind.
-- 4. The last write was no new heartbeat: it was a restore, a forget_member, or a heartbeat that has waited
--    in a long queue. After half a minute every member is silent anyway.
-- 5. The node's clock is ahead.
-- update_time is in the session's time zone. local_us is wrong across a change of daylight saving time, and
-- unix_us in the hour that is repeated. The wrong one is negative, or the larger one.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.shared_clock AS
SELECT CAST(CASE
    WHEN a.newest IS NULL THEN UTC_TIMESTAMP(3)
    WHEN a.updated IS NULL THEN GREATEST(UTC_TIMESTAMP(3), a.newest + INTERVAL LEAST(
        (SELECT CAST(MAX(variable_value) AS SIGNED) FROM information_schema.global_status
         WHERE variable_name = 'Uptime'),
        COALESCE(TIMESTAMPDIFF(SECOND, a.created, NOW()), 0), 60) - 1 SECOND)
    WHEN UTC_TIMESTAMP(3) <= a.newest + INTERVAL a.idle_us + 250000 MICROSECOND
        THEN GREATEST(UTC_TIMESTAMP(3), a.newest + INTERVAL GREATEST(0, a.idle_us - 1000000) MICROSECOND)
    WHEN a.updated <= a.created + INTERVAL 1 SECOND OR a.idle_us > 30000000
        OR (SELECT what FROM galera_lease.event ORDER BY id DESC LIMIT 1) = 'forgotten'
            AND (SELECT MAX(update_time) FROM information_schema.tables
                 WHERE table_schema = 'galera_lease' AND table_name = 'event') >= a.updated
        OR (SELECT write_sets FROM galera_lease.node_backlog) > 100 THEN UTC_TIMESTAMP(3)
    ELSE a.newest + INTERVAL GREATEST(0, a.idle_us - 1000000) MICROSECOND END AS DATETIME(3)) AS now
FROM (SELECT m.newest, t.created, t.updated,
             IF(LEAST(t.local_us, t.unix_us) > -60000000,
                LEAST(t.local_us, t.unix_us), GREATEST(t.local_us, t.unix_us)) AS idle_us
      FROM (SELECT MAX(create_time) AS created, MAX(update_time) AS updated,
                   TIMESTAMPDIFF(MICROSECOND, MAX(update_time), NOW(3)) AS local_us,
                   TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3))
                       - UNIX_TIMESTAMP(MAX(update_time)) * 1000000 AS unix_us
            FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name = 'member') t
      JOIN (SELECT MAX(seen_at + INTERVAL COALESCE(clock_offset_ms, 0) * 1000 MICROSECOND) AS newest
            FROM galera_lease.member WHERE seen_at < UTC_TIMESTAMP(3) + INTERVAL 100 YEAR) m) a
LIMIT 1;
-- only: mysql pxc
-- Internal: the shared time (database/sql/shared_time.h), in one row. MySQL shows a table's times as they
-- were up to a day ago. So this is the node's clock, plus the smallest offset of the newest heartbeats.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.shared_clock AS
SELECT CAST(COALESCE(GREATEST(MAX(n.newest),
                              UTC_TIMESTAMP(3) + INTERVAL MIN(m.clock_offset_ms) * 1000 MICROSECOND),
                     UTC_TIMESTAMP(3)) AS DATETIME(3)) AS now
FROM (SELECT MAX(seen_at + INTERVAL clock_offset_ms * 1000 MICROSECOND) AS newest
      FROM galera_lease.member WHERE seen_at < UTC_TIMESTAMP(3) + INTERVAL 100 YEAR) n
JOIN galera_lease.member m
    ON m.seen_at + INTERVAL m.clock_offset_ms * 1000 MICROSECOND > n.newest - INTERVAL 10 SECOND;
-- end only

-- Internal: each member with the age of its heartbeat. Until a member has measured its offset, the clock of
-- this node has to do.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.member_ages AS
SELECT m.*, COALESCE(TIMESTAMPDIFF(MICROSECOND, m.seen_at, c.now) / 1000 - m.clock_offset_ms,
                     TIMESTAMPDIFF(MICROSECOND, m.seen_at, UTC_TIMESTAMP(3)) / 1000) AS age_ms,
       m.reason_code AS reason
FROM galera_lease.member m JOIN galera_lease.shared_clock c;

-- Internal: one row for each lease whose writes do not arrive on this node. The same rules as
-- database/facts/freshness.c. A pulse (R15) from the future means that the clock was set back since. LIKE
-- keeps the server from opening the other tables.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.stalled_leases AS
SELECT p.lease AS lease, CAST(IF(p.pulsing, p.renewal_ms, p.newest_ms) / 1000 AS DECIMAL(12,1)) AS age_s,
       IF(p.pulsing, p.holder, NULL) AS leader,
       IF(p.pulsing, CONCAT('Writes are stalled; ', p.holder, ' keeps leading.'),
          'Writes are stalled, or this database node is behind.') AS comment
FROM (SELECT a.*, LEAST(COALESCE(a.renewal_ms, a.heartbeat_ms), a.heartbeat_ms) AS newest_ms,
             IF(a.state = 'held' AND a.renewal_ms > a.silence_ms / 2,
                a.pulse_ms >= -1000 AND a.pulse_ms < LEAST(a.silence_ms, a.renewal_ms), FALSE) AS pulsing
      FROM (SELECT l.name AS lease, l.holder AS holder, l.state AS state,
                   IF(l.hold_until IS NULL, l.ttl_ms, LEAST(l.ttl_ms, 60000)) * 2 / 5 + 1000 AS silence_ms,
                   COALESCE(m.renewal_ms,
                            TIMESTAMPDIFF(MICROSECOND, l.renewed_at, UTC_TIMESTAMP(3)) / 1000) AS renewal_ms,
                   m.heartbeat_ms AS heartbeat_ms,
-- only: mysql pxc
                   NULL AS pulse_ms
            FROM galera_lease.lease l
-- only: mariadb
                   TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) / 1000 - t.at_ms AS pulse_ms
            FROM galera_lease.lease l
            LEFT JOIN (SELECT MIN(table_name) AS name, MAX(auto_increment) / 1000 AS at_ms
                       FROM information_schema.tables WHERE table_schema = 'galera_lease'
                       AND table_name LIKE 'pulse%' GROUP BY HEX(table_name)) t
                ON UNHEX(SUBSTRING(t.name, 7)) = UNHEX(MD5(l.name))
-- end only
            LEFT JOIN (SELECT MIN(g.lease) AS lease, MIN(g.age_ms) AS heartbeat_ms,
                              MIN(TIMESTAMPDIFF(MICROSECOND, held.renewed_at, g.seen_at) / 1000 + g.age_ms)
                                  AS renewal_ms
                       FROM galera_lease.member_ages g
                       LEFT JOIN galera_lease.lease held ON held.name = g.lease AND held.holder = g.name
                       GROUP BY HEX(g.lease)) m ON m.lease = l.name) a) p
WHERE p.pulsing
    OR IF(p.newest_ms > p.silence_ms / 2, (SELECT write_sets FROM galera_lease.node_backlog) > 0, FALSE);

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.write_stalls AS
SELECT lease, age_s, leader, comment FROM galera_lease.stalled_leases;

-- Internal: the details that count. After a downgrade, a member's row is that of another version.
-- The server would expand d.* only once, so an upgraded schema would lack later columns here.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.current_details AS
SELECT d.lease, d.member, d.failover_ms, d.controller, d.addresses, d.sync_paths, d.extra_hooks,
       d.start_result, d.start_epoch, d.start_at, d.start_cause, d.start_log, d.start_repeated,
       d.acked_start_at, d.down_since
FROM galera_lease.member_detail d
JOIN galera_lease.member m ON m.lease = d.lease AND m.name = d.member AND HEX(m.sidecar) = HEX(d.sidecar);

-- Internal: each member with its standing.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.member_standings AS
SELECT m.*, l.holder AS holder, l.state <> 'free' AND l.holder = m.name AS holds, w.comment AS stall,
       IF(l.state <> 'free' AND l.holder = m.name, l.epoch, m.epoch_seen) AS epoch,
       CASE WHEN m.role = 'ended' THEN 'ended'
            WHEN w.leader = m.name AND m.role NOT IN ('demoting', 'fenced') THEN 'leader'
            WHEN m.age_ms - COALESCE(w.age_s, 0) * 1000 > l.silence_ms THEN 'not seen'
            WHEN m.age_ms > l.silence_ms THEN 'unclear'
            WHEN m.role = 'leader' AND NOT (l.state <> 'free' AND l.holder = m.name) THEN 'unclear'
            ELSE m.role END AS standing
FROM galera_lease.member_ages m
JOIN (SELECT name, state, holder, epoch,
             IF(hold_until IS NULL, ttl_ms, LEAST(ttl_ms, 60000)) * 2 / 5 + 1000 AS silence_ms
      FROM galera_lease.lease) l ON l.name = m.lease
LEFT JOIN galera_lease.stalled_leases w ON w.lease = m.lease;

-- A digest with '~' leaves out synced paths, so it is compared only with another such digest.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.controllers AS
SELECT s.lease AS lease, s.name AS name, s.standing AS standing, s.version AS version,
       s.address AS address, s.port AS port, s.epoch AS epoch,
       CAST(GREATEST(0, s.age_ms) / 1000 AS DECIMAL(12,1)) AS seen_s, s.priority AS priority,
       CASE WHEN s.stall IS NOT NULL AND s.standing IN ('leader', 'unclear') THEN s.stall
            WHEN s.standing = 'leader' THEN 'Acting as leader.'
            WHEN s.standing = 'ended' THEN CONCAT('Ended at ', s.seen_at, '.')
            WHEN s.standing = 'not seen'
                THEN CONCAT('Not seen since ', s.seen_at, '.', IF(s.holds, ' It holds the lease.', ''))
            ELSE CONCAT(IF(s.reason IN ('held', 'watches'), 'Accepting heartbeats.', s.why_not),
                        IF(s.standing = 'follower', s.drift, ''),
                        IF(s.standing = 'follower' AND s.differs <> '',
                           CONCAT(' It differs from the leader in: ', s.differs, '.'), ''),
                        IF(s.standing = 'follower' AND s.last_start = 'failed',
                           ' Its last start failed.', ''))
       END AS comment,
       IF(s.standing = 'follower' AND s.ready_at >= s.seen_at,
          CAST(TIMESTAMPDIFF(MICROSECOND, s.seen_at, s.ready_at) / 1000000 AS DECIMAL(12,1)),
          NULL) AS takeover_s,
       CONVERT(s.differs USING utf8mb4) AS differs, s.last_start AS last_start, s.start_at AS last_start_at,
       NULLIF(s.start_cause, '') AS last_start_cause
FROM (SELECT m.*,
             CASE WHEN m.digest IN ('', h.digest) OR COALESCE(h.digest, '') IN ('', '?') THEN ''
                  WHEN m.digest = '?' THEN ' Its files have not been read yet.'
                  WHEN (m.digest LIKE '%:~%') = (h.digest LIKE '%:~%')
                      THEN ' Its files differ from those of the leader.' ELSE '' END AS drift,
             CONCAT_WS(', ', IF(HEX(SUBSTRING_INDEX(d.controller, ': ', 1)) <>
                                HEX(SUBSTRING_INDEX(hd.controller, ': ', 1)), 'controller', NULL),
                       IF(HEX(d.addresses) <> HEX(hd.addresses), 'floating_ip', NULL),
                       IF(HEX(d.sync_paths) <> HEX(hd.sync_paths), 'sync', NULL),
                       IF(HEX(d.extra_hooks) <> HEX(hd.extra_hooks), 'extra_hooks', NULL)) AS differs,
             IF(d.acked_start_at = d.start_at, 'acknowledged', d.start_result) AS last_start,
             d.start_at, d.start_cause
      FROM galera_lease.member_standings m
      LEFT JOIN galera_lease.current_details d ON d.lease = m.lease AND d.member = m.name
      LEFT JOIN galera_lease.current_details hd ON hd.lease = m.lease AND hd.member = m.holder
      LEFT JOIN galera_lease.member h ON h.lease = m.lease AND h.name = m.holder) s
ORDER BY s.lease, s.name;

-- Internal: the leases that serve commands (R38), and so have no holder between runs. This is the one place
-- that knows a lease's kind. Each member of a command publishes the version 'run --', as 0.7.0 expects.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.command_leases AS
SELECT l.name AS lease FROM galera_lease.lease l
WHERE COALESCE((SELECT MIN(m.version = 'run --') FROM galera_lease.member m WHERE m.lease = l.name),
               EXISTS (SELECT 1 FROM galera_lease.command_mark c WHERE c.lease = l.name));

-- Internal: the table run. A run without an end is unknown once its epoch is over, or no longer renewed.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.run_states AS
SELECT r.lease, r.job, r.epoch, r.number, r.member, r.started_at, r.duration_ms, r.exit_status, r.cause,
       r.failures, r.good_at, r.outcome = 'running' AS is_open,
       CONVERT(IF(r.outcome <> 'running' OR l.state <> 'free' AND l.epoch = r.epoch
                      AND l.renewed_at + INTERVAL l.ttl_ms DIV 1000 + 60 SECOND > UTC_TIMESTAMP(3),
                  r.outcome, 'unknown') USING utf8mb4) AS outcome
FROM galera_lease.run r JOIN galera_lease.lease l ON l.name = r.lease;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.runs AS
SELECT lease, CONVERT(job USING utf8mb4) AS job, epoch, member, started_at,
       CAST(duration_ms / 1000 AS DECIMAL(14,3)) AS duration_s, outcome, exit_status, cause
FROM galera_lease.run_states
ORDER BY lease, epoch, number;

-- Each job with its last result; before the first one, with the run that is under way. n is the newest run.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.jobs AS
SELECT n.lease AS lease, CONVERT(n.job USING utf8mb4) AS job, COALESCE(p.member, n.member) AS member,
       COALESCE(p.started_at, n.started_at) AS started_at,
       CAST(COALESCE(p.duration_ms, n.duration_ms) / 1000 AS DECIMAL(14,3)) AS duration_s,
       IF(p.is_open, 'unknown', COALESCE(p.outcome, n.outcome)) AS outcome,
       COALESCE(p.exit_status, n.exit_status) AS exit_status, COALESCE(p.cause, n.cause) AS cause,
       n.failures + (n.number = 0 AND n.is_open AND n.outcome = 'unknown') AS failures,
       n.good_at AS last_good_at, IF(n.outcome = 'running', n.member, NULL) AS running_on,
       IF(n.outcome = 'running', n.started_at, NULL) AS running_since,
       (SELECT MIN(t.next_at) FROM galera_lease.timer t WHERE t.lease = n.lease
        AND CAST(t.job AS BINARY) = n.job AND t.next_epoch = t.epoch AND t.stopped_at IS NULL) AS next_at
FROM galera_lease.run_states n
LEFT JOIN galera_lease.run_states p ON n.outcome = 'running' AND p.lease = n.lease AND p.job = n.job
    AND (p.epoch, p.number) = (SELECT b.epoch, b.number FROM galera_lease.run b
                               WHERE b.lease = n.lease AND b.job = n.job
                               AND (b.epoch, b.number) < (n.epoch, n.number)
                               ORDER BY b.epoch DESC, b.number DESC LIMIT 1)
WHERE NOT EXISTS (SELECT 1 FROM galera_lease.run a WHERE a.lease = n.lease AND a.job = n.job
                  AND (a.epoch, a.number) > (n.epoch, n.number))
ORDER BY n.lease, n.job;

-- One row for each lease that has been without a working controller for longer than its promised time. The
-- same rules as sidecar/report/rules_leader.c. h is the last holder, and f the member of the newest start.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.outages AS
SELECT o.lease AS lease, CONVERT(o.kind USING utf8mb4) AS kind,
       CAST(CASE o.kind WHEN 'idle' THEN o.unrenewed_ms WHEN 'start' THEN GREATEST(o.start_ms, o.unrenewed_ms)
            ELSE o.stop_ms END / 1000 AS DECIMAL(14,1)) AS down_s,
       CASE o.kind WHEN 'idle' THEN NULL WHEN 'start' THEN o.starter ELSE o.holder END AS member,
       CASE o.kind WHEN 'idle' THEN NULL WHEN 'start' THEN o.start_cause ELSE o.why_not END AS cause,
       IF(o.kind = 'start', o.start_log, NULL) AS log
FROM (SELECT a.*,
             CASE WHEN a.leads AND a.reason = 'tracked-down' AND a.stop_ms > a.bound_ms THEN 'tracked-unit'
                  WHEN a.leads AND a.reason NOT IN ('unproven', 'starting') THEN NULL
                  WHEN a.holds AND a.reason = 'upgrade-overdue' THEN 'upgrade'
                  WHEN a.holds AND a.reason = 'unstopped' AND a.stop_ms > a.bound_ms THEN 'stop'
                  WHEN a.start_repeated AND a.start_ms > a.bound_ms THEN 'start'
                  WHEN a.unrenewed_ms > a.bound_ms AND NOT a.leads
                      THEN IF(a.start_epoch = a.epoch, 'start', 'idle') END AS kind
      FROM (SELECT l.name AS lease, l.epoch, l.holder, h.reason, h.why_not, h.standing <=> 'leader' AS leads,
                   l.state <> 'free' AND h.standing <> 'not seen' AS holds,
                   COALESCE(hd.failover_ms, l.ttl_ms * 1.1 + 2500) AS bound_ms,
                   COALESCE(TIMESTAMPDIFF(MICROSECOND, l.renewed_at, h.seen_at) / 1000 + h.age_ms,
                            TIMESTAMPDIFF(MICROSECOND, COALESCE(l.renewed_at, l.created_at),
                                          UTC_TIMESTAMP(3)) / 1000) AS unrenewed_ms,
                   TIMESTAMPDIFF(MICROSECOND, hd.down_since, t.now) / 1000 AS stop_ms,
                   COALESCE(TIMESTAMPDIFF(MICROSECOND, f.down_since, t.now) / 1000, 0) AS start_ms,
                   f.member AS starter, f.start_epoch, f.start_repeated, f.start_cause, f.start_log
            FROM galera_lease.lease l
            JOIN galera_lease.shared_clock t
            LEFT JOIN galera_lease.member_standings h ON h.lease = l.name AND h.name = l.holder
            LEFT JOIN galera_lease.current_details hd ON hd.lease = l.name AND hd.member = l.holder
            LEFT JOIN (SELECT MIN(d.lease) AS lease, MAX(d.start_epoch) AS epoch
                       FROM galera_lease.current_details d
                       GROUP BY HEX(d.lease)) newest ON newest.lease = l.name
            LEFT JOIN galera_lease.current_details f ON f.lease = l.name AND f.start_epoch = newest.epoch
                AND f.start_result = 'failed'
                AND f.start_epoch + (l.state <> 'free' AND hd.member IS NOT NULL) >= l.epoch
            LEFT JOIN galera_lease.stalled_leases w ON w.lease = l.name
            WHERE l.stopped_at IS NULL AND l.retired_at IS NULL AND w.lease IS NULL
            AND NOT EXISTS (SELECT 1 FROM galera_lease.command_leases c WHERE c.lease = l.name)) a) o
WHERE o.kind IS NOT NULL
ORDER BY o.lease;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.leader AS
SELECT l.name AS lease, IF(l.state = 'free', NULL, l.holder) AS leader, l.state AS state, l.epoch AS epoch,
       m.address AS address, m.port AS port, l.acquired_at AS since, l.renewed_at AS renewed_at,
       l.ttl_ms AS ttl_ms,
       l.hold_until AS hold_until, l.hold_reason AS hold_reason
FROM galera_lease.lease l
LEFT JOIN galera_lease.member m ON m.lease = l.name AND m.name = l.holder AND l.state <> 'free'
ORDER BY l.name;

-- Internal: the table request with its restarts decoded (see write_request). The same rules as
-- database/sql/action.h.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.decoded_requests AS
SELECT id, lease, IF(action = 'step_down' AND epoch >> 63, 'restart', action) AS action, target, hold_ms,
       IF(action = 'step_down', epoch << 1 >> 1, epoch) AS epoch, who, why, asked_at, claimed_by,
       outcome, finished_at, login
FROM galera_lease.request;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.requests AS
SELECT id, asked_at AS at, lease, action, target, hold_ms DIV 1000 AS hold_s, who, why AS reason,
       CONVERT(CASE WHEN outcome LIKE 'done%' THEN 'done'
                    WHEN outcome LIKE 'unknown%' THEN 'unknown'
                    WHEN outcome <> '' THEN 'refused'
                    WHEN claimed_by <> '' THEN 'claimed'
                    ELSE 'open' END USING utf8mb4) AS standing,
       claimed_by AS member, outcome, finished_at, login
FROM galera_lease.decoded_requests
ORDER BY id;

-- Events and requests, in order of time. LEFT gives an empty text the collation of a column.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.history AS
SELECT at, lease, epoch, member, IF(alarm, CONCAT('ALARM: ', what), what) AS what, reason,
       LEFT(reason, 0) AS who, COALESCE(number, 0) AS number, login, request_origin
FROM galera_lease.event
UNION ALL
SELECT asked_at, lease, epoch, target,
       CONCAT('asked: ', action, IF(hold_ms > 0, CONCAT(' ', hold_ms DIV 1000, ' s'), '')), why, who, 0,
       login, LEFT(login, 0)
FROM galera_lease.decoded_requests
UNION ALL
SELECT finished_at, lease, epoch, claimed_by, CONCAT('answered: ', action), outcome, who, 0, login,
       LEFT(login, 0)
FROM galera_lease.decoded_requests WHERE finished_at IS NOT NULL
ORDER BY at, number;

-- Alarms stay open until CALL alarm_ack(lease, reason).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.alarms AS
SELECT at, lease, epoch, member, what, reason
FROM galera_lease.event WHERE alarm = 1 AND acked_at IS NULL ORDER BY at;

-- Each lease whose row needs a repair (35_repair.sql), and the columns at fault. The epoch table counts as
-- "epoch".
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.damaged_leases AS
SELECT f.lease AS lease, f.epoch AS epoch, CONVERT(f.bad_columns USING utf8mb4) AS bad_columns
FROM (SELECT l.name AS lease, l.epoch AS epoch, CONCAT_WS(',',
          IF(GREATEST(l.epoch, (SELECT COALESCE(MAX(e.epoch), 0) FROM galera_lease.epoch e
                                WHERE e.name = l.name)) > (1 << 62) - 1 + LEAST(l.counter, 1 << 48),
             'epoch', NULL),
          IF(l.counter > 1 << 61, 'counter', NULL),
          IF(l.state + 0 = 0 OR (l.state = 'free') <> (l.nonce = UNHEX(REPEAT('0', 32))), 'state', NULL),
          IF(CONVERT(l.holder USING utf8mb4) COLLATE utf8mb4_bin
             REGEXP '[^A-Za-z0-9._-]|^[.-]', 'holder', NULL),
          IF(CONVERT(l.target USING utf8mb4) COLLATE utf8mb4_bin
             REGEXP '[^A-Za-z0-9._-]|^[.-]', 'target', NULL),
          IF(l.ttl_ms < 1000 OR (l.ttl_ms > 3600000 AND (l.state = 'free' OR l.hold_until IS NULL)),
             'ttl_ms', NULL),
          IF(l.mark IS NOT NULL AND (l.state = 'free' OR l.mark <> l.nonce), 'mark', NULL)) AS bad_columns
      FROM galera_lease.lease l) f
WHERE f.bad_columns <> '';

-- The lease row as the sidecar reads it.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.lease_and_epoch AS
SELECT l.name, l.epoch, l.counter, l.nonce, l.holder, l.ttl_ms,
       IF(l.dump_mark + 0 = 1, 'restored', l.state) AS state, l.target, l.hold_until,
       l.hold_reason, l.created_at, l.acquired_at, l.renewed_at,
       (SELECT COALESCE(MAX(e.epoch), 0) FROM galera_lease.epoch e WHERE e.name = l.name) AS epoch_table,
       l.pulse_ttl_ms, l.mark, l.stopped_at, l.retired_at, l.retired_by, l.reviving, l.sync
FROM galera_lease.lease l;

-- Internal: the members without which their lease would have no candidate. A candidate is alive, and leads
-- or could be elected. One that follows another lease moves with that. A command needs no standby.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.last_candidates AS
SELECT m.lease, m.name FROM galera_lease.member m
JOIN galera_lease.lease l ON l.name = m.lease AND l.stopped_at IS NULL AND l.retired_at IS NULL
LEFT JOIN (SELECT MIN(s.lease) AS lease, MIN(s.name) AS first_name, MAX(s.name) AS last_name
           FROM galera_lease.member_standings s
           LEFT JOIN galera_lease.drain d ON d.lease = s.lease AND d.member = s.name
           WHERE d.member IS NULL AND s.standing NOT IN ('ended', 'not seen') AND s.reason <> 'cannot-claim'
           AND (s.holds OR s.priority > 0 OR s.ready_at >= s.seen_at OR s.reason = 'other-lease')
           GROUP BY HEX(s.lease)) c ON c.lease = m.lease
WHERE m.version <> 'run --' AND (c.lease IS NULL OR c.first_name = m.name AND c.last_name = m.name);

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.drains AS
SELECT lease, member, drained_at, drained_by, reason FROM galera_lease.drain
ORDER BY lease, member;
