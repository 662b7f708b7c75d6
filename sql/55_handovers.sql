-- galera-lease, schema version 1: one row for each change of leader, derived from the events.
-- The searches are functions, because the server reads a range of an index only between constants. With
-- subqueries, the time of the view would grow with the square of the history. DETERMINISTIC lets a join use
-- the result as a key; it does not change within a statement.
DELIMITER $$

-- Internal: the id of the first such event in these epochs. A member_key of NULL matches all members.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.first_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, kind VARCHAR(63) CHARACTER SET ascii,
        member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        first_epoch BIGINT UNSIGNED, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE found_id BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT id INTO found_id FROM galera_lease.event
        WHERE lease = lease_key AND what = kind AND epoch BETWEEN first_epoch AND last_epoch
        AND member = COALESCE(member_key, member) ORDER BY epoch, at LIMIT 1;
    RETURN found_id;
END$$

-- Internal: the id of the event with which a controller began to stop. A sidecar that starts, finds a rogue
-- controller or loses an election writes such events, too.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.stop_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        first_epoch BIGINT UNSIGNED, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE found_id BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT id INTO found_id FROM galera_lease.event
        WHERE lease = lease_key AND what IN ('demoting', 'fenced')
        AND epoch BETWEEN first_epoch AND last_epoch AND reason NOT IN ('start', 'rogue')
        AND COALESCE(member = member_key, reason <> 'lost') ORDER BY epoch, at, number LIMIT 1;
    RETURN found_id;
END$$

-- Internal: the id of an event that has the member and the epoch of the previous leader. If that member led
-- for longer than history_days, only its end is left.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.previous_leader_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE led BIGINT UNSIGNED;

    SELECT MAX(epoch) INTO led FROM galera_lease.event
        WHERE lease = lease_key AND what = 'leading' AND epoch BETWEEN 1 AND last_epoch;
    RETURN COALESCE(galera_lease.first_event(lease_key, 'leading', NULL, led, led),
                    galera_lease.first_event(lease_key, 'last-seen', NULL, 1, last_epoch),
                    galera_lease.stop_event(lease_key, NULL, 1, last_epoch));
END$$

DELIMITER ;

-- Internal: the facts of each change. The ends of the downtime are on the shared time. A restart in place is
-- no change. A leader that was frozen reports its stop only after the next start, so that report is ignored.
-- The aliases: l is the new leader's start, p the previous leader, and d its stop.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.handover_facts AS
SELECT l.at, l.lease, l.epoch, l.member AS to_member, l.reason AS start_reason,
       p.epoch AS from_epoch, p.member AS from_member,
       d.what AS stop_kind, SUBSTRING_INDEX(d.reason, ',', 1) AS stop_reason, seen.id IS NOT NULL AS was_lost,
       COALESCE(d.at + INTERVAL d.clock_offset_ms * 1000 MICROSECOND,
                seen.at + INTERVAL seen.clock_offset_ms * 1000 MICROSECOND) AS down_at,
       up.at + INTERVAL up.clock_offset_ms * 1000 MICROSECOND AS up_at,
       up.id = l.id AND early.id IS NULL AS began_well,
       galera_lease.first_event(l.lease, 'starting', p.member, p.epoch, p.epoch) IS NULL
           OR galera_lease.first_event(l.lease, 'started', p.member, p.epoch, p.epoch) IS NOT NULL
           AS ran_well
FROM galera_lease.event l
LEFT JOIN galera_lease.event p ON p.id = galera_lease.previous_leader_event(l.lease, GREATEST(l.epoch, 1) - 1)
LEFT JOIN galera_lease.event seen
    ON seen.id = galera_lease.first_event(l.lease, 'last-seen', p.member, p.epoch, p.epoch)
LEFT JOIN galera_lease.event d ON d.id = galera_lease.stop_event(l.lease, p.member, p.epoch, p.epoch)
    AND (l.reason <> 'expired' AND seen.id IS NULL
         OR d.at <= l.at + INTERVAL (l.clock_offset_ms - d.clock_offset_ms) * 1000 MICROSECOND)
LEFT JOIN galera_lease.event up
    ON up.id = IF(galera_lease.first_event(l.lease, 'starting', l.member, l.epoch, l.epoch) IS NULL, l.id,
                  COALESCE(galera_lease.first_event(l.lease, 'started', l.member, l.epoch, l.epoch),
                           galera_lease.stop_event(l.lease, l.member, l.epoch, l.epoch)))
LEFT JOIN galera_lease.event early ON early.id = galera_lease.stop_event(l.lease, l.member, l.epoch, l.epoch)
    AND early.reason = 'unhealthy' AND early.at < l.at + INTERVAL 1 MINUTE
WHERE l.what = 'leading' AND l.epoch > 0
    AND l.id = galera_lease.first_event(l.lease, 'leading', l.member, l.epoch, l.epoch)
    AND (l.reason IN ('free', 'expired', 'adopt') OR p.member <> l.member);

-- Internal: the same, with what is known about the synced files. Only a planned stop waits for its last push,
-- and raises an alarm if that fails (R18.13). A fence ends that wait.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
VIEW galera_lease.handover_files AS
SELECT h.*, GREATEST(0, TIMESTAMPDIFF(MICROSECOND, h.down_at, h.up_at)) / 1000000 AS down_s,
       CASE WHEN aged.id IS NOT NULL OR unstored.id IS NOT NULL THEN 'old'
            WHEN torn.id IS NOT NULL THEN 'torn'
            WHEN galera_lease.first_event(h.lease, 'files-restored', NULL, h.from_epoch + 1, h.epoch) > 0
                THEN 'restored'
            WHEN galera_lease.first_event(h.lease, 'files-corrected', NULL, h.epoch, h.epoch) > 0
                THEN 'corrected'
            WHEN h.from_member IS NULL
                OR galera_lease.first_event(h.lease, 'files-applied', NULL, h.epoch, h.epoch) IS NULL
                AND (l.sync <> 1 OR galera_lease.first_event(h.lease, 'files-seeded', NULL, h.epoch, ~0) > 0)
                THEN NULL
            WHEN kept.id IS NULL AND (h.from_member = h.to_member AND h.epoch = h.from_epoch + 1
                OR h.stop_reason IN ('switchover', 'step-down', 'shutdown', 'address', 'tracked-unit')
                AND galera_lease.first_event(h.lease, 'fenced', h.from_member, h.from_epoch, h.from_epoch)
                    IS NULL
                AND galera_lease.first_event(h.lease, 'released', h.from_member, h.from_epoch, h.epoch) > 0)
                THEN 'complete'
            ELSE 'recent' END AS files,
       aged.files_age_ms,
       CONCAT_WS('. ', COALESCE(aged.reason, unstored.reason), torn.reason, kept.reason) AS files_note
FROM galera_lease.handover_facts h
JOIN galera_lease.lease l ON l.name = h.lease
LEFT JOIN galera_lease.event aged
    ON aged.id = galera_lease.first_event(h.lease, 'files-old', NULL, h.from_epoch + 1, h.epoch)
LEFT JOIN galera_lease.event torn
    ON torn.id = galera_lease.first_event(h.lease, 'files-torn', NULL, h.epoch, h.epoch)
LEFT JOIN galera_lease.event unstored ON unstored.id = (
    SELECT MAX(e.id) FROM galera_lease.event e FORCE INDEX (event_kind)
    WHERE e.lease = h.lease AND e.what = 'files-unstored' AND e.epoch >= h.from_epoch AND e.epoch < h.epoch
    AND e.member <> h.to_member AND e.at + INTERVAL e.clock_offset_ms * 1000 MICROSECOND >= h.down_at)
LEFT JOIN galera_lease.event kept
    ON kept.id = galera_lease.first_event(h.lease, 'files-kept', h.from_member, h.epoch, h.epoch)
    AND kept.alarm;

-- The downtime is an estimate unless the old leader stopped a healthy controller, and the new one was
-- healthy at once. Recent files were stored at most 3 s before the old controller ended (R18.26).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER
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
           AND h.stop_reason NOT IN ('unhealthy', 'address', 'tracked-unit')) AS downtime_estimated,
       h.files AS files,
       CAST(CASE h.files WHEN 'complete' THEN 0 WHEN 'old' THEN h.files_age_ms / 1000
                         WHEN 'recent' THEN h.down_s + 3 END AS DECIMAL(14,1)) AS files_age_s,
       h.files <=> 'recent' AS files_age_estimated, h.files_note AS files_note
FROM galera_lease.handover_files h
LEFT JOIN galera_lease.request r ON r.id = (
    SELECT MIN(q.id) FROM galera_lease.request q FORCE INDEX (request_epoch)
    WHERE q.lease = h.lease AND q.epoch = h.from_epoch AND q.outcome NOT LIKE 'refused%'
    AND IF(h.stop_reason IN ('switchover', 'step-down'),
           q.action IN ('switchover', 'step_down') AND q.claimed_by <> '', q.action = 'release'))
LEFT JOIN galera_lease.event barred ON r.origin = 'stop'
    AND barred.id = galera_lease.first_event(h.lease, 'lease_stopped', NULL, h.from_epoch, h.from_epoch)
ORDER BY h.lease, h.epoch;
