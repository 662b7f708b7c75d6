-- galera-lease, schema version 1: views for operators. All times are UTC.

-- Internal: each member with the age of its heartbeat. A sidecar before 0.3.0 does not measure its offset, so
-- the clock of this node has to do. With LIMIT, shared_now() runs only once. A sidecar before 0.4.0
-- publishes no code for its reason.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.member_ages AS
SELECT m.*, COALESCE(TIMESTAMPDIFF(MICROSECOND, m.seen_at, c.now) / 1000 - m.clock_offset_ms,
                     TIMESTAMPDIFF(MICROSECOND, m.seen_at, UTC_TIMESTAMP(3)) / 1000) AS age_ms,
       IF(m.reason_code = '' OR LEFT(m.sidecar, 4) IN ('0.1.', '0.2.', '0.3.'),
          CASE m.why_not WHEN 'Another member holds the lease.' THEN 'held'
                         WHEN 'Its controller is starting.' THEN 'starting' ELSE 'other' END,
          m.reason_code) AS reason
FROM galera_lease.member m JOIN (SELECT galera_lease.shared_now() AS now FROM galera_lease.lease LIMIT 1) c;

-- One row for each lease whose writes do not arrive on this node. The same rules as
-- sidecar/db/report/freshness.c.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.write_stalls AS
SELECT p.lease AS lease, CAST(IF(p.pulsing, p.renewal_ms, p.newest_ms) / 1000 AS DECIMAL(12,1)) AS age_s,
       IF(p.pulsing, p.holder, NULL) AS leader,
       IF(p.pulsing, CONCAT('Writes are stalled; ', p.holder, ' keeps leading.'),
          'Writes are stalled, or this database node is behind.') AS comment
FROM (SELECT a.*, LEAST(COALESCE(a.renewal_ms, a.heartbeat_ms), a.heartbeat_ms) AS newest_ms,
             IF(a.state = 'held' AND a.renewal_ms > a.silence_ms / 2,
                galera_lease.pulse_age_ms(a.lease) < LEAST(a.silence_ms, a.renewal_ms), FALSE) AS pulsing
      FROM (SELECT l.name AS lease, l.holder AS holder, l.state AS state,
                   IF(l.hold_until IS NULL, l.ttl_ms, LEAST(l.ttl_ms, 60000)) * 2 / 5 + 1000 AS silence_ms,
                   COALESCE(TIMESTAMPDIFF(MICROSECOND, l.renewed_at, h.seen_at) / 1000 + h.age_ms,
                            TIMESTAMPDIFF(MICROSECOND, l.renewed_at, UTC_TIMESTAMP(3)) / 1000) AS renewal_ms,
                   m.heartbeat_ms AS heartbeat_ms
            FROM galera_lease.lease l
            LEFT JOIN (SELECT lease, MIN(age_ms) AS heartbeat_ms FROM galera_lease.member_ages
                       GROUP BY lease) m ON m.lease = l.name
            LEFT JOIN galera_lease.member_ages h ON h.lease = l.name AND h.name = l.holder) a) p
WHERE p.pulsing OR IF(p.newest_ms > p.silence_ms / 2, galera_lease.backlog() > 0, FALSE);

-- Internal: the details that count. After a downgrade, a member's row is that of another version.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.current_details AS
SELECT d.* FROM galera_lease.member_detail d
JOIN galera_lease.member m ON m.lease = d.lease AND m.name = d.member AND HEX(m.sidecar) = HEX(d.sidecar);

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.controllers AS
SELECT s.lease AS lease, s.name AS name, s.standing AS standing, s.version AS version,
       s.address AS address, s.port AS port, s.epoch AS epoch, s.seen_s AS seen_s, s.priority AS priority,
       CASE WHEN s.stall IS NOT NULL AND s.standing IN ('leader', 'unclear') THEN s.stall
            WHEN s.standing = 'leader' THEN 'Acting as leader.'
            WHEN s.standing = 'ended' THEN CONCAT('Ended at ', s.seen_at, '.')
            WHEN s.standing = 'not seen'
                THEN CONCAT('Not seen since ', s.seen_at, '.', IF(s.holds, ' It holds the lease.', ''))
            ELSE CONCAT(IF(s.reason = 'held', 'Accepting heartbeats.', s.why_not),
                        IF(s.standing = 'follower' AND s.drift <> '', CONCAT(' ', s.drift), ''),
                        IF(s.standing = 'follower' AND s.differs <> '',
                           CONCAT(' It differs from the leader in: ', s.differs, '.'), ''),
                        IF(s.standing = 'follower' AND s.last_start = 'failed',
                           ' Its last start failed.', ''))
       END AS comment,
       IF(s.standing = 'follower' AND s.ready_at >= s.seen_at,
          CAST(TIMESTAMPDIFF(MICROSECOND, s.seen_at, s.ready_at) / 1000000 AS DECIMAL(12,1)),
          NULL) AS takeover_s,
       s.differs AS differs, s.last_start AS last_start, s.start_at AS last_start_at,
       NULLIF(s.start_cause, '') AS last_start_cause
FROM (SELECT m.*, l.state <> 'free' AND l.holder = m.name AS holds, w.comment AS stall,
             IF(l.state <> 'free' AND l.holder = m.name, l.epoch, m.epoch_seen) AS epoch,
             CAST(GREATEST(0, m.age_ms) / 1000 AS DECIMAL(12,1)) AS seen_s,
             CASE WHEN m.role = 'ended' THEN 'ended'
                  WHEN w.leader = m.name AND m.role NOT IN ('demoting', 'fenced') THEN 'leader'
                  WHEN m.age_ms - COALESCE(w.age_s, 0) * 1000 > l.silence_ms THEN 'not seen'
                  WHEN m.age_ms > l.silence_ms THEN 'unclear'
                  WHEN m.role = 'leader' AND NOT (l.state <> 'free' AND l.holder = m.name) THEN 'unclear'
                  ELSE m.role END AS standing,
             COALESCE(galera_lease.file_drift(m.digest, h.digest), '') AS drift,
             CONCAT_WS(', ', IF(HEX(d.controller) <> HEX(hd.controller), 'controller', NULL),
                       IF(HEX(d.addresses) <> HEX(hd.addresses), 'floating_ip', NULL),
                       IF(HEX(d.sync_paths) <> HEX(hd.sync_paths), 'sync', NULL),
                       IF(HEX(d.extra_hooks) <> HEX(hd.extra_hooks), 'extra_hooks', NULL)) AS differs,
             IF(d.acked_start_at = d.start_at, 'acknowledged', d.start_result) AS last_start,
             d.start_at, d.start_cause
      FROM galera_lease.member_ages m
      JOIN (SELECT name, state, holder, epoch,
                   IF(hold_until IS NULL, ttl_ms, LEAST(ttl_ms, 60000)) * 2 / 5 + 1000 AS silence_ms
            FROM galera_lease.lease) l ON l.name = m.lease
      LEFT JOIN galera_lease.write_stalls w ON w.lease = m.lease
      LEFT JOIN galera_lease.current_details d ON d.lease = m.lease AND d.member = m.name
      LEFT JOIN galera_lease.current_details hd ON hd.lease = m.lease AND hd.member = l.holder
      LEFT JOIN galera_lease.member h ON h.lease = m.lease AND h.name = l.holder) s
ORDER BY s.lease, s.name;

-- One row for each lease that has been without a working controller for longer than its promised time. The
-- same rules as sidecar/report/rules_leader.c. h is the last holder, and f the member of the newest start.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.outages AS
SELECT o.lease AS lease, o.kind AS kind,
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
      FROM (SELECT l.name AS lease, l.epoch, l.holder, h.reason, h.why_not, c.standing <=> 'leader' AS leads,
                   l.state <> 'free' AND c.standing <> 'not seen' AS holds,
                   COALESCE(hd.failover_ms, l.ttl_ms * 1.1 + 2500) AS bound_ms,
                   COALESCE(TIMESTAMPDIFF(MICROSECOND, l.renewed_at, h.seen_at) / 1000 + h.age_ms,
                            TIMESTAMPDIFF(MICROSECOND, COALESCE(l.renewed_at, l.created_at),
                                          UTC_TIMESTAMP(3)) / 1000) AS unrenewed_ms,
                   TIMESTAMPDIFF(MICROSECOND, hd.down_since, t.now) / 1000 AS stop_ms,
                   COALESCE(TIMESTAMPDIFF(MICROSECOND, f.down_since, t.now) / 1000, 0) AS start_ms,
                   f.member AS starter, f.start_epoch, f.start_repeated, f.start_cause, f.start_log
            FROM galera_lease.lease l
            JOIN (SELECT galera_lease.shared_now() AS now FROM galera_lease.lease LIMIT 1) t
            LEFT JOIN galera_lease.member_ages h ON h.lease = l.name AND h.name = l.holder
            LEFT JOIN galera_lease.controllers c ON c.lease = l.name AND c.name = l.holder
            LEFT JOIN galera_lease.current_details hd ON hd.lease = l.name AND hd.member = l.holder
            LEFT JOIN (SELECT lease, MAX(start_epoch) AS epoch FROM galera_lease.current_details
                       GROUP BY lease) newest ON newest.lease = l.name
            LEFT JOIN galera_lease.current_details f ON f.lease = l.name AND f.start_epoch = newest.epoch
                AND f.start_result = 'failed'
                AND f.start_epoch + (l.state <> 'free' AND hd.member IS NOT NULL) >= l.epoch
            LEFT JOIN galera_lease.write_stalls w ON w.lease = l.name
            WHERE l.stopped_at IS NULL AND l.retired_at IS NULL AND w.lease IS NULL) a) o
WHERE o.kind IS NOT NULL
ORDER BY o.lease;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.leader AS
SELECT l.name AS lease, IF(l.state = 'free', NULL, l.holder) AS leader, l.state AS state, l.epoch AS epoch,
       m.address AS address, m.port AS port, l.acquired_at AS since, l.renewed_at AS renewed_at,
       l.ttl_ms AS ttl_ms,
       l.hold_until AS hold_until, l.hold_reason AS hold_reason
FROM galera_lease.lease l
LEFT JOIN galera_lease.member m ON m.lease = l.name AND m.name = l.holder AND l.state <> 'free'
ORDER BY l.name;

-- Internal: the table request with its restarts decoded (see write_request). The same rules as
-- sidecar/db/sql/action.h.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.decoded_requests AS
SELECT id, lease, IF(action = 'step_down' AND epoch >> 63, 'restart', action) AS action, target, hold_ms,
       IF(action = 'step_down', epoch << 1 >> 1, epoch) AS epoch, who, why, asked_at, claimed_by,
       IF(action = 'step_down' AND epoch >> 63 AND outcome = 'refused: it was meant for another epoch',
          'refused: the sidecar of this leader is too old for a restart. Nothing was stopped; upgrade it',
          outcome) AS outcome, finished_at, login
FROM galera_lease.request;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.requests AS
SELECT id, asked_at AS at, lease, action, target, hold_ms DIV 1000 AS hold_s, who, why AS reason,
       CASE WHEN outcome LIKE 'done%' THEN 'done'
            WHEN outcome LIKE 'unknown%' THEN 'unknown'
            WHEN outcome <> '' THEN 'refused'
            WHEN claimed_by <> '' THEN 'claimed'
            ELSE 'open' END AS standing,
       claimed_by AS member, outcome, finished_at, login
FROM galera_lease.decoded_requests
ORDER BY id;

-- Events and requests, in order of time.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.history AS
SELECT at, lease, epoch, member, IF(alarm, CONCAT('ALARM: ', what), what) AS what, reason,
       '' AS who, COALESCE(number, 0) AS number, login
FROM galera_lease.event
UNION ALL
SELECT asked_at, lease, epoch, target,
       CONCAT('asked: ', action, IF(hold_ms > 0, CONCAT(' ', hold_ms DIV 1000, ' s'), '')), why, who, 0,
       login
FROM galera_lease.decoded_requests
UNION ALL
SELECT finished_at, lease, epoch, claimed_by, CONCAT('answered: ', action), outcome, who, 0, login
FROM galera_lease.decoded_requests WHERE finished_at IS NOT NULL
ORDER BY at, number;

-- Alarms stay open until CALL alarm_ack(lease, reason).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.alarms AS
SELECT at, lease, epoch, member, what, reason
FROM galera_lease.event WHERE alarm = 1 AND acked_at IS NULL ORDER BY at;

-- The lease row as the sidecar reads it, so that it needs no privilege on the epoch table.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.lease_and_epoch AS
SELECT l.name, l.epoch, l.counter, l.nonce, l.holder, l.ttl_ms, l.state, l.target, l.hold_until,
       l.hold_reason, l.created_at, l.acquired_at, l.renewed_at,
       (SELECT COALESCE(MAX(e.epoch), 0) FROM galera_lease.epoch e WHERE e.name = l.name) AS epoch_table,
       l.pulse_ttl_ms, l.mark, l.stopped_at, l.retired_at, l.retired_by, l.reviving, l.sync
FROM galera_lease.lease l;
