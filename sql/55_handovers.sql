-- galera-lease, schema version 1: one row for each change of leader, derived from the events.
-- The rules at the top of 50_views.sql apply. The views merge into one join, so a LIMIT ends it early.
-- A subquery finds its rows in an index only by equalities. With a range of epochs it reads all events of
-- that kind. So a range is used only for rare kinds, or after an equality has found nothing.

-- Internal: the events, read by lease, kind and epoch.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.events_by_kind AS
SELECT id, lease, what, epoch, member, reason, at, number, clock_offset_ms
FROM galera_lease.event FORCE INDEX (event_kind);

-- Internal: the events with which a controller began to stop. A sidecar that starts, finds a rogue controller
-- or loses an election writes such events, too. The join makes an equality of each kind.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.stop_events AS
SELECT e.id, e.lease, e.epoch, e.member, e.reason, e.at, e.number
FROM (SELECT 1 AS n UNION ALL SELECT 2) kinds
STRAIGHT_JOIN galera_lease.event e FORCE INDEX (event_kind) ON e.what = ELT(kinds.n, 'demoting', 'fenced')
WHERE e.reason NOT IN ('start', 'rogue');

-- Internal: the blocks of 16 epochs in which any lease was claimed, and the block after each. A claim whose
-- answer was lost has no event, so the end of the last holder counts, too.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.claim_blocks AS
SELECT DISTINCT e.epoch DIV 16 + later.n AS epoch_block
FROM galera_lease.lease l
STRAIGHT_JOIN (SELECT 1 AS n UNION ALL SELECT 2 UNION ALL SELECT 3) kinds
STRAIGHT_JOIN galera_lease.event e FORCE INDEX (event_kind)
    ON e.lease = l.name AND e.what = ELT(kinds.n, 'acquired', 'released', 'last-seen')
STRAIGHT_JOIN (SELECT 0 AS n UNION ALL SELECT 1) later;

-- Internal: the facts of each change. The ends of the downtime are on the shared time. A restart in place is
-- no change. A leader that was frozen reports its stop only after the next start, so that report is ignored.
-- The aliases: l is the new leader's start, and ended its stop; p is the previous leader, and d its stop.
-- If that member led for longer than history_days, only its end is left.
-- A history can have very many restarts, so the CASE drops them before any join. A restart is a change only
-- if it interrupted a new leader's first start. Then a claim is near, and the epoch before it has no start.
-- The same holds for the restart that takes the place of an adoption (R14.8).
-- A new sidecar that resumes the lease, but must start the controller again, has left a gap: that has a row.
CREATE OR REPLACE ALGORITHM = MERGE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.handover_facts AS
SELECT l.at, l.lease, l.epoch, l.member AS to_member, l.reason AS start_reason,
       p.epoch AS from_epoch, p.member AS from_member,
       d.what AS stop_kind, SUBSTRING_INDEX(d.reason, ',', 1) AS stop_reason, seen.id IS NOT NULL AS was_lost,
       COALESCE(d.at + INTERVAL d.clock_offset_ms * 1000 MICROSECOND,
                seen.at + INTERVAL seen.clock_offset_ms * 1000 MICROSECOND) AS down_at,
       up.at + INTERVAL up.clock_offset_ms * 1000 MICROSECOND AS up_at,
       up.id = l.id AND NOT (ended.reason <=> 'unhealthy' AND ended.at < l.at + INTERVAL 1 MINUTE)
           AS began_well,
       (SELECT COUNT(*) FROM galera_lease.events_by_kind e
        WHERE e.lease = l.lease AND e.what = 'starting' AND e.epoch = p.epoch AND e.member = p.member) = 0
           OR (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = l.lease
               AND e.what = 'started' AND e.epoch = p.epoch AND e.member = p.member) > 0 AS ran_well
FROM galera_lease.event l FORCE INDEX (event_kind)
LEFT JOIN galera_lease.event p ON p.id = IF(l.epoch = 1, NULL, COALESCE(
    (SELECT e.id FROM (SELECT 1 AS n UNION ALL SELECT 2 UNION ALL SELECT 3 UNION ALL SELECT 4) back
     STRAIGHT_JOIN galera_lease.event e FORCE INDEX (event_kind)
     WHERE e.lease = l.lease AND e.what = 'leading' AND e.epoch = GREATEST(l.epoch, back.n + 1) - back.n
     ORDER BY e.epoch DESC, e.at LIMIT 1),
    (SELECT e.id FROM galera_lease.events_by_kind e
     WHERE e.lease = l.lease AND e.what = 'leading' AND e.epoch > 0 AND e.epoch < l.epoch
     ORDER BY e.epoch DESC LIMIT 1),
    (SELECT e.id FROM galera_lease.events_by_kind e
     WHERE e.lease = l.lease AND e.what = 'last-seen' AND e.epoch > 0 AND e.epoch < l.epoch
     ORDER BY e.epoch, e.at LIMIT 1),
    (SELECT e.id FROM galera_lease.stop_events e
     WHERE e.lease = l.lease AND e.epoch > 0 AND e.epoch < l.epoch AND e.reason <> 'lost'
     ORDER BY e.epoch, e.at, e.number LIMIT 1)))
LEFT JOIN galera_lease.event seen ON seen.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = l.lease AND e.what = 'last-seen' AND e.epoch = p.epoch AND e.member = p.member
    ORDER BY e.at LIMIT 1)
LEFT JOIN galera_lease.event d ON d.id = (
    SELECT e.id FROM galera_lease.stop_events e
    WHERE e.lease = l.lease AND e.epoch = p.epoch AND e.member = p.member ORDER BY e.at, e.number LIMIT 1)
    AND (l.reason <> 'expired' AND seen.id IS NULL
         OR d.at <= l.at + INTERVAL (l.clock_offset_ms - d.clock_offset_ms) * 1000 MICROSECOND)
LEFT JOIN galera_lease.event ended ON ended.id = (
    SELECT e.id FROM galera_lease.stop_events e
    WHERE e.lease = l.lease AND e.epoch = l.epoch AND e.member = l.member ORDER BY e.at, e.number LIMIT 1)
LEFT JOIN galera_lease.event up ON up.id = IF(
    (SELECT COUNT(*) FROM galera_lease.events_by_kind e
     WHERE e.lease = l.lease AND e.what = 'starting' AND e.epoch = l.epoch AND e.member = l.member) = 0, l.id,
    COALESCE((SELECT e.id FROM galera_lease.events_by_kind e
              WHERE e.lease = l.lease AND e.what = 'started' AND e.epoch = l.epoch AND e.member = l.member
              ORDER BY e.at LIMIT 1), ended.id))
WHERE l.what = 'leading' AND l.epoch > 0
    AND CASE WHEN l.reason IN ('restart', 'unhealthy', 'files') AND IF(
                 l.epoch DIV 16 IN (SELECT epoch_block FROM galera_lease.claim_blocks),
                 (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = l.lease
                  AND e.what = 'leading' AND e.epoch = GREATEST(l.epoch, 1) - 1) > 0, TRUE) THEN FALSE
             ELSE l.id = (SELECT e.id FROM galera_lease.events_by_kind e
                          WHERE e.lease = l.lease AND e.what = 'leading' AND e.epoch = l.epoch
                          AND e.member = l.member ORDER BY e.at LIMIT 1) END
    AND (l.reason IN ('free', 'expired', 'adopt') OR p.member <> l.member
         OR l.reason = 'resume' AND (SELECT COUNT(*) FROM galera_lease.events_by_kind e
             WHERE e.lease = l.lease AND e.what = 'promoting' AND e.epoch = l.epoch) > 0
         OR (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = l.lease
             AND e.what = 'acquired' AND e.epoch = GREATEST(l.epoch, 1) - 1 AND e.reason = 'adopt') > 0
         AND (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = l.lease
              AND e.what = 'demoting' AND e.epoch = GREATEST(l.epoch, 1) - 1 AND e.reason = 'restart') > 0);

-- Internal: the same, with what is known about the synced files. Only a planned stop waits for its last push.
-- The release has the result. Events from before 0.5.0 have only an alarm if that push failed (R18.13).
CREATE OR REPLACE ALGORITHM = MERGE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.handover_files AS
SELECT h.*, GREATEST(0, TIMESTAMPDIFF(MICROSECOND, h.down_at, h.up_at)) / 1000000 AS down_s,
       CONVERT(CASE
           WHEN aged.id IS NOT NULL OR unstored.id IS NOT NULL
               OR freed.last_push = 'failed' AND h.from_member <> h.to_member THEN 'old'
           WHEN torn.id IS NOT NULL THEN 'torn'
           WHEN (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = h.lease
                 AND e.what = 'files-restored' AND e.epoch > h.from_epoch AND e.epoch <= h.epoch) > 0
               THEN 'restored'
           WHEN (SELECT COUNT(*) FROM galera_lease.events_by_kind e
                 WHERE e.lease = h.lease AND e.what = 'files-corrected' AND e.epoch = h.epoch) > 0
               THEN 'corrected'
           WHEN h.from_member IS NULL
               OR (SELECT COUNT(*) FROM galera_lease.events_by_kind e
                   WHERE e.lease = h.lease AND e.what = 'files-applied' AND e.epoch = h.epoch) = 0
               AND (l.sync <> 1 OR (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = h.lease
                                    AND e.what = 'files-seeded' AND e.epoch >= h.epoch) > 0)
               THEN NULL
           WHEN kept.id IS NULL AND (h.from_member = h.to_member AND h.epoch = h.from_epoch + 1
               OR freed.last_push IN ('stored', '')
               AND (SELECT COUNT(*) FROM galera_lease.events_by_kind e WHERE e.lease = h.lease
                    AND e.what = 'fenced' AND e.epoch = h.from_epoch AND e.member = h.from_member) = 0)
               THEN 'complete'
           ELSE 'recent' END USING utf8mb4) AS files,
       aged.files_age_ms,
       CONCAT_WS('. ', COALESCE(aged.reason, unstored.reason), torn.reason, kept.reason) AS files_note
FROM galera_lease.handover_facts h
JOIN galera_lease.lease l ON l.name = h.lease
LEFT JOIN galera_lease.event freed ON freed.id = IF(
    h.stop_reason IN ('switchover', 'step-down', 'shutdown', 'address', 'tracked-unit'), COALESCE(
    (SELECT e.id FROM galera_lease.events_by_kind e
     WHERE e.lease = h.lease AND e.what = 'released' AND e.epoch = h.from_epoch AND e.member = h.from_member
     ORDER BY e.at LIMIT 1),
    (SELECT e.id FROM galera_lease.events_by_kind e
     WHERE e.lease = h.lease AND e.what = 'released' AND e.epoch > h.from_epoch AND e.epoch <= h.epoch
     AND e.member = h.from_member ORDER BY e.epoch LIMIT 1)), NULL)
LEFT JOIN galera_lease.event aged ON aged.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'files-old' AND e.epoch > h.from_epoch AND e.epoch <= h.epoch
    ORDER BY e.epoch, e.at LIMIT 1)
LEFT JOIN galera_lease.event torn ON torn.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'files-torn' AND e.epoch = h.epoch ORDER BY e.at LIMIT 1)
LEFT JOIN galera_lease.event unstored ON unstored.id = (
    SELECT MAX(e.id) FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'files-unstored' AND e.epoch >= h.from_epoch AND e.epoch < h.epoch
    AND e.member <> h.to_member AND e.at + INTERVAL e.clock_offset_ms * 1000 MICROSECOND >= h.down_at)
LEFT JOIN galera_lease.event kept ON kept.alarm AND kept.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'files-kept' AND e.epoch = h.epoch
    AND e.member = COALESCE(h.from_member, e.member) ORDER BY e.at LIMIT 1);

-- The downtime is an estimate unless the old leader stopped a healthy controller in time, and the new one was
-- healthy at once. no_quorum_s is the part of it in which the new leader reached no quorum (R43.3).
-- Recent files were stored at most 3 s before the old controller ended (R18.26).
CREATE OR REPLACE ALGORITHM = MERGE DEFINER = galera_lease_owner@localhost
SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.handovers AS
SELECT h.at AS at, h.lease AS lease, h.epoch AS epoch, h.from_member AS from_member, h.to_member AS to_member,
       CASE WHEN r.origin IN ('stop', 'failback', 'drill') THEN CONVERT(r.origin USING utf8mb4)
            WHEN r.action = 'release' THEN 'release'
            ELSE CONVERT(COALESCE(h.stop_reason, IF(h.was_lost, 'expired', h.start_reason)) USING utf8mb4)
       END AS cause,
       CASE r.origin WHEN 'stop' THEN SUBSTRING(r.why, 7) WHEN 'failback' THEN '' WHEN 'drill' THEN ''
            ELSE COALESCE(r.why, '') END AS reason,
       COALESCE(r.who, '') AS who,
       COALESCE(CONVERT(barred.login USING utf8mb4), CONVERT(r.login USING utf8mb4), '') AS login,
       CAST(h.down_s AS DECIMAL(14,2)) AS downtime_s,
       h.down_s IS NOT NULL AND NOT (h.stop_kind <=> 'demoting' AND h.ran_well AND h.began_well
           AND late.id IS NULL
           AND h.stop_reason NOT IN ('unhealthy', 'address', 'tracked-unit')) AS downtime_estimated,
       h.files AS files,
       CAST(CASE h.files WHEN 'complete' THEN 0 WHEN 'old' THEN h.files_age_ms / 1000
                         WHEN 'recent' THEN h.down_s + 3 END AS DECIMAL(14,1)) AS files_age_s,
       h.files <=> 'recent' AS files_age_estimated, h.files_note AS files_note,
       forced.reason AS forced_stop, late.reason AS late_fence,
       CAST(LEAST(TIMESTAMPDIFF(MICROSECOND, lost.at, back.at) / 1000000, h.down_s) AS DECIMAL(14,1))
           AS no_quorum_s
FROM galera_lease.handover_files h
LEFT JOIN galera_lease.event forced ON forced.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'forced-stop' AND e.epoch = h.from_epoch ORDER BY e.at LIMIT 1)
LEFT JOIN galera_lease.event late ON late.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'late-fence' AND e.epoch >= h.from_epoch AND e.epoch < h.epoch
    ORDER BY e.epoch DESC, e.at DESC LIMIT 1)
LEFT JOIN galera_lease.event back ON back.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'quorum-back' AND e.epoch <= h.epoch AND e.member = h.to_member
    AND e.at <= h.at AND e.at + INTERVAL e.clock_offset_ms * 1000 MICROSECOND > h.down_at
    ORDER BY e.at DESC LIMIT 1)
LEFT JOIN galera_lease.event lost ON lost.origin = back.origin AND lost.number = back.number - 1
LEFT JOIN galera_lease.request r ON r.id = (
    SELECT MIN(q.id) FROM galera_lease.request q FORCE INDEX (request_epoch)
    WHERE q.lease = h.lease AND q.epoch = h.from_epoch AND q.outcome NOT LIKE 'refused%'
    AND IF(h.stop_reason IN ('switchover', 'step-down'),
           q.action IN ('switchover', 'step_down') AND q.claimed_by <> '', q.action = 'release'))
LEFT JOIN galera_lease.event barred ON r.origin = 'stop' AND barred.id = (
    SELECT e.id FROM galera_lease.events_by_kind e
    WHERE e.lease = h.lease AND e.what = 'lease_stopped' AND e.epoch = h.from_epoch ORDER BY e.at LIMIT 1)
ORDER BY h.lease, h.epoch;
