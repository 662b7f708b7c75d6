-- galera-lease, schema version 1: the controller's files move with the lease (R18).
-- Only these procedures write the files' tables. The sealed values are opaque here.

DELIMITER $$

-- One transaction that commits only in this epoch, and only if the head still has the expected token.
--   new_chunks:    for each chunk its id (16 bytes), its size (4) and its sealed content
--   old_chunks:    ids to delete
--   old_snapshots: numbers to delete, with commas
--   new_head:      NULL: the head stays. With file_count it is a new snapshot, too.
-- The quota counts 128 bytes more for each chunk, so it also limits the rows.
-- With a snapshot, the sidecar sets @galera_lease_directories and @galera_lease_busiest.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.files_write(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED,
        IN old_token BIGINT UNSIGNED, IN new_token BIGINT UNSIGNED, IN seeds BOOLEAN,
        IN new_chunks MEDIUMBLOB, IN old_chunks BLOB, IN old_snapshots TEXT CHARACTER SET ascii,
        IN new_head VARBINARY(1024), IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN head_number BIGINT UNSIGNED, IN proven_number BIGINT UNSIGNED, IN restored BOOLEAN,
        IN file_count INT UNSIGNED, IN byte_count BIGINT UNSIGNED, IN is_torn BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: stores or prunes files, under the guard'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE found_token, used_bytes, chunk_size, snapshots, sync_state, old_number, ignored BIGINT UNSIGNED;
    DECLARE chunk_id BINARY(16);
    DECLARE chunk_sealed MEDIUMBLOB;
    DECLARE byte_at INT UNSIGNED DEFAULT 1;
    DECLARE new_bytes INT UNSIGNED DEFAULT COALESCE(LENGTH(new_chunks), 0) + COALESCE(LENGTH(new_head), 0);
    DECLARE idle_s DOUBLE;
    DECLARE now_at DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    IF LENGTH(new_chunks) > 262144 OR @@foreign_key_checks = 0 THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.files_write: at most 256 KB at a time, and only with foreign_key_checks';
    END IF;
    START TRANSACTION;
    -- The exclusive lock comes before the guard's shared one: see after_conflict.
    SELECT token, chunk_bytes INTO found_token, used_bytes FROM galera_lease.file_head
        WHERE lease = lease_key FOR UPDATE;
    -- The writes have the order of the view access_order.
    SELECT sync INTO sync_state FROM galera_lease.lease WHERE name = lease_key;
    -- A column of the lease row, so Galera certifies it against a claim.
    IF new_head IS NOT NULL AND sync_state <> 1 THEN
        UPDATE galera_lease.lease SET sync = 1 WHERE name = lease_key;
    END IF;
    -- As guard_row, which refuses a standalone server.
    SELECT COUNT(*) INTO ignored FROM galera_lease.epoch WHERE FALSE;
    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, lease_key, lease_epoch);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
    IF found_token IS NULL THEN
        INSERT INTO galera_lease.file_head (lease, token) VALUES (lease_key, 0)
            ON DUPLICATE KEY UPDATE lease = lease;
        SELECT token, chunk_bytes INTO found_token, used_bytes FROM galera_lease.file_head
            WHERE lease = lease_key FOR UPDATE;
    END IF;
    IF NOT found_token <=> old_token OR (sync_state = 2 AND NOT seeds) THEN
        SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT =
            'galera_lease.files_write: the head has changed: read it again';
    END IF;

    -- Only SET reads the lists: for any other statement the server quotes each variable into its text.
    WHILE byte_at <= LENGTH(old_chunks) DO
        SET chunk_id = SUBSTRING(old_chunks, byte_at, 16), chunk_size = NULL;
        SELECT size INTO chunk_size FROM galera_lease.file_chunk WHERE lease = lease_key AND id = chunk_id;
        DELETE FROM galera_lease.file_chunk WHERE lease = lease_key AND id = chunk_id;
        SET used_bytes = used_bytes - LEAST(used_bytes, COALESCE(chunk_size + 128, 0)),
            byte_at = byte_at + 16;
    END WHILE;
    listed: WHILE old_snapshots <> '' DO
        SELECT MIN(number) INTO old_number FROM galera_lease.file_snapshot WHERE lease = lease_key
            AND FIND_IN_SET(number, old_snapshots) AND (old_number IS NULL OR number > old_number);
        IF old_number IS NULL THEN LEAVE listed; END IF;
        DELETE FROM galera_lease.file_snapshot WHERE lease = lease_key AND number = old_number;
    END WHILE;
    SET byte_at = 1;
    WHILE byte_at <= LENGTH(new_chunks) DO
        SET chunk_size = CONV(HEX(SUBSTRING(new_chunks, byte_at + 16, 4)), 16, 10);
        SET chunk_id = SUBSTRING(new_chunks, byte_at, 16),
            chunk_sealed = SUBSTRING(new_chunks, byte_at + 20, chunk_size);
        REPLACE INTO galera_lease.file_chunk (lease, id, size, sealed)
            VALUES (lease_key, chunk_id, chunk_size, chunk_sealed);
        SET used_bytes = used_bytes + chunk_size + 128, byte_at = byte_at + 20 + chunk_size;
    END WHILE;
    IF new_head IS NOT NULL AND file_count IS NOT NULL THEN
        REPLACE INTO galera_lease.file_snapshot
            (lease, number, epoch, member, stored_at, files, bytes, torn, sealed)
            VALUES (lease_key, head_number, lease_epoch, member_key, UTC_TIMESTAMP(3), file_count, byte_count,
                    is_torn, new_head);
        SELECT COUNT(*) INTO snapshots FROM galera_lease.file_snapshot WHERE lease = lease_key;
    END IF;
    IF used_bytes > 320 << 20 THEN -- replaced chunks were counted twice
        SELECT COALESCE(SUM(size + 128), 0) INTO used_bytes FROM galera_lease.file_chunk
            WHERE lease = lease_key;
    END IF;
    IF (used_bytes > 320 << 20 AND new_chunks <> '') OR snapshots > 128 THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.files_write: the quota of a lease is 320 MB and 128 snapshots';
    END IF;

    -- Sums that decay need no write at rest: the view files computes what is left of them.
    SELECT COALESCE(GREATEST(0, TIMESTAMPDIFF(MICROSECOND, counted_at, now_at)), 0) / 1e6 INTO idle_s
        FROM galera_lease.file_head WHERE lease = lease_key FOR UPDATE;
    UPDATE galera_lease.file_head SET token = new_token, chunk_bytes = used_bytes,
        day_bytes = day_bytes * EXP(-idle_s / 86400) + IF(seeds, 0, new_bytes),
        burst_bytes = burst_bytes * EXP(-idle_s / 580) + new_bytes,
        counted_from = COALESCE(counted_from, now_at), counted_at = now_at,
        directories = IF(file_count IS NULL, directories, @galera_lease_directories),
        busiest = IF(file_count IS NULL, busiest, @galera_lease_busiest) WHERE lease = lease_key;
    IF new_head IS NOT NULL THEN
        UPDATE galera_lease.file_head SET sealed = new_head, snapshot = head_number, proven = proven_number,
            owner = member_key, restore = IF(restored, NULL, restore) WHERE lease = lease_key;
    END IF;
    COMMIT;
END$$

-- A member says what it has not stored, and why. With nothing to say it has no row.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.files_report(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_preference TINYINT UNSIGNED,
        IN record_epoch BIGINT UNSIGNED, IN record_number BIGINT UNSIGNED, IN unstored_ms BIGINT UNSIGNED,
        IN new_problem VARCHAR(255) CHARACTER SET utf8mb4, IN new_remedy VARCHAR(255) CHARACTER SET utf8mb4)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE members INT;
    DECLARE removed_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT '';

    CALL galera_lease.require_access(lease_key, TRUE);
    -- A member that was removed leaves its row behind.
    removed: LOOP
        SELECT MIN(member) INTO removed_key FROM galera_lease.file_member WHERE lease = lease_key
            AND member > removed_key
            AND member NOT IN (SELECT name FROM galera_lease.member WHERE lease = lease_key);
        IF removed_key IS NULL THEN LEAVE removed; END IF;
        DELETE FROM galera_lease.file_member WHERE lease = lease_key AND member = removed_key;
    END LOOP;
    SELECT COUNT(*) INTO members FROM galera_lease.member WHERE lease = lease_key AND name = member_key;
    IF members = 0 OR (new_preference = 0 AND unstored_ms IS NULL AND new_problem = '') THEN
        DELETE FROM galera_lease.file_member WHERE lease = lease_key AND member = member_key;
    ELSE
        REPLACE INTO galera_lease.file_member
            (lease, member, preference, epoch, number, unstored_at, problem, remedy)
            VALUES (lease_key, member_key, new_preference, record_epoch, record_number,
                    UTC_TIMESTAMP(3) - INTERVAL unstored_ms * 1000 MICROSECOND, new_problem, new_remedy);
    END IF;
END$$

-- Records the last good start, unless one after lease_epoch is recorded already.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.files_record_start(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED,
        IN good_epoch BIGINT UNSIGNED, IN good_number BIGINT UNSIGNED, IN earlier_epoch BIGINT UNSIGNED,
        IN earlier_number BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE heads INT;

    CALL galera_lease.require_access(lease_key, TRUE);
    SELECT COUNT(*) INTO heads FROM galera_lease.file_head WHERE lease = lease_key;
    IF heads > 0 THEN
        INSERT INTO galera_lease.file_start (lease, epoch, snapshot, previous_epoch, previous_snapshot)
            VALUES (lease_key, good_epoch, good_number, earlier_epoch, earlier_number)
            ON DUPLICATE KEY UPDATE snapshot = IF(epoch > lease_epoch, snapshot, good_number),
                previous_epoch = IF(epoch > lease_epoch, previous_epoch, earlier_epoch),
                previous_snapshot = IF(epoch > lease_epoch, previous_snapshot, earlier_number),
                epoch = IF(epoch > lease_epoch, epoch, good_epoch);
    END IF;
END$$

-- Asks the next start to apply an older snapshot. The token proves that no prune has come in between.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.files_ask_restore(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_token BIGINT UNSIGNED,
        IN new_token BIGINT UNSIGNED, IN sealed_request VARBINARY(128), IN snapshot_number BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease files restore'
BEGIN
    CALL galera_lease.require_access(lease_key, TRUE);
    SET @galera_lease_written = NULL;
    UPDATE galera_lease.file_head SET restore = sealed_request, token = (@galera_lease_written := new_token)
        WHERE lease = lease_key AND token = old_token;
    IF @galera_lease_written IS NULL THEN
        SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT =
            'galera_lease.files_ask_restore: the head has changed: read it again';
    END IF;
    CALL galera_lease.record_bar(lease_key, 'files-restore-asked', NULL,
        CONCAT('snapshot ', snapshot_number));
END$$

-- Each member leads with its own files from now on, until a host seeds again. The snapshots stay.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.files_off(IN lease_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the files no longer move with the lease'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE has_changed BOOLEAN;
    DECLARE tries INT;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('files_off', lease_name, NULL, COALESCE(reason, ''));
    SET lease_key = lease_name;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        SET @galera_lease_written = NULL;
        UPDATE galera_lease.lease SET sync = (@galera_lease_written := 2)
            WHERE name = lease_key AND sync <> 2;
        SET has_changed = @galera_lease_written IS NOT NULL;
        LEAVE attempt;
    END; END LOOP;
    IF has_changed THEN
        CALL galera_lease.record_bar(lease_key, 'files-off', NULL, reason);
    END IF;
    SELECT has_changed AS `changed`;
END$$

DELIMITER ;

-- One row for each lease that syncs files, or did so. unstored_s, problem and remedy are the owner's.
-- loss_s and limit_percent repeat the rules of sidecar/report/sync_cost.c.
--   bytes_per_day: in the first day it is projected from the time so far, but from at least a minute
--   rate_percent:  100 is a whole burst at once, or 128 KB/s for a long time.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.files AS
SELECT l.name AS lease, CONVERT(IF(l.sync = 2, 'off', 'on') USING utf8mb4) AS sync,
       h.snapshot, h.owner, s.stored_at,
       GREATEST(0, TIMESTAMPDIFF(SECOND, s.stored_at, UTC_TIMESTAMP(3))) AS age_s, s.files, s.bytes, s.torn,
       NULLIF(h.proven, 0) AS proven, h.restore IS NOT NULL AS restore_asked, h.chunk_bytes AS table_bytes,
       GREATEST(0, TIMESTAMPDIFF(SECOND, m.unstored_at, UTC_TIMESTAMP(3))) AS unstored_s,
       COALESCE(m.problem, '') AS problem, COALESCE(m.remedy, '') AS remedy,
       GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, m.unstored_at, UTC_TIMESTAMP(3)),
                            IF(s.stored_at > UTC_TIMESTAMP(3) - INTERVAL 3 SECOND,
                               TIMESTAMPDIFF(SECOND, s.stored_at, UTC_TIMESTAMP(3)) + 1, 0))) AS loss_s,
       h.directories, u.bytes_per_day, u.rate_percent,
       GREATEST(100 * s.bytes DIV (64 << 20), s.files DIV 100, COALESCE(h.directories, 0) DIV 100,
                u.rate_percent, 100 * h.chunk_bytes DIV (320 << 20)) AS limit_percent
FROM galera_lease.lease l
LEFT JOIN galera_lease.file_head h ON h.lease = l.name AND h.sealed IS NOT NULL
LEFT JOIN galera_lease.file_snapshot s ON s.lease = l.name AND s.number = h.snapshot
LEFT JOIN galera_lease.file_member m ON m.lease = l.name AND m.member = h.owner
LEFT JOIN (
    SELECT lease,
           CAST(day_bytes * EXP(-idle_s / 864e2) / (1 - EXP(-span_s / 864e2)) AS UNSIGNED) AS bytes_per_day,
           CAST(FLOOR(100 * burst_bytes * EXP(-idle_s / 58e1) / (580 * 131072)) AS UNSIGNED) AS rate_percent
    FROM (SELECT lease, day_bytes, burst_bytes,
                 GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, counted_at, UTC_TIMESTAMP(3)), 0)) AS idle_s,
                 GREATEST(60, COALESCE(TIMESTAMPDIFF(SECOND, counted_from, UTC_TIMESTAMP(3)), 0)) AS span_s
          FROM galera_lease.file_head) sums
) u ON u.lease = h.lease
WHERE l.sync <> 0
ORDER BY l.name;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.file_snapshots AS
SELECT s.lease, s.number AS snapshot, s.epoch, s.member, s.stored_at, s.files, s.bytes, s.torn,
       s.number = h.snapshot AS head, s.number = h.proven AS proven, s.number <=> g.snapshot AS started
FROM galera_lease.file_snapshot s JOIN galera_lease.file_head h ON h.lease = s.lease
LEFT JOIN galera_lease.file_start g ON g.lease = s.lease
ORDER BY s.lease, s.number DESC;
