-- galera-lease, schema version 1: the new epoch after a restore, and the forced release, which also repairs a
-- row after a manual UPDATE. The limits are those of lease/core/message.h: an epoch may exceed 2^62 - 1 by no
-- more than the counter, and by no more than 2^48.

DELIMITER $$

-- Gives the lease a valid epoch and counter. The epoch is one that no controller has used: so no old version
-- of the row returns (R2), and guard() admits no old controller. The caller's transaction has locked the row.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.repair_version(IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for release_stopped'
BEGIN
    DECLARE new_epoch BIGINT UNSIGNED;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    -- R8. Members remember only valid epochs. The other tables also get copies of an invalid one. The margin
    -- is wide, because the last leader's epoch may be recorded nowhere.
    SELECT COALESCE(MAX(u.epoch), 0) + 1000 INTO new_epoch FROM (
        SELECT MAX(epoch_seen) AS epoch FROM galera_lease.member
            WHERE lease = lease_key AND epoch_seen < (1 << 62) + (1 << 48)
        UNION ALL SELECT epoch FROM galera_lease.lease WHERE name = lease_key AND epoch < 1 << 62
        UNION ALL SELECT MAX(epoch) FROM galera_lease.epoch WHERE name = lease_key AND epoch < 1 << 62
        UNION ALL SELECT MAX(epoch) FROM galera_lease.event WHERE lease = lease_key AND epoch < 1 << 62) u;
    CALL galera_lease.move_epoch(lease_key, new_epoch);
    UPDATE galera_lease.epoch SET epoch = new_epoch WHERE name = lease_key AND epoch > new_epoch;
    CALL galera_lease.touch_guard(lease_key, new_epoch);
    -- No member has held the new epoch.
    UPDATE galera_lease.lease SET epoch = new_epoch, holder = '',
        counter = GREATEST(IF(counter > 1 << 61, 0, counter), GREATEST(new_epoch, 1 << 62) - (1 << 62)) + 1
        WHERE name = lease_key;
END$$

-- For emergencies: an operator declares that the controller of this epoch is stopped, and frees the row. No
-- other procedure overrules a holder. A stop and a retirement stay.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.release_stopped(IN lease_name TEXT, IN stopped_epoch BIGINT UNSIGNED, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'frees a lease whose controller YOU have stopped, and repairs its row'
BEGIN
    DECLARE own_transaction BOOLEAN;
    DECLARE tries INT;
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE request_id BIGINT UNSIGNED;
    DECLARE matches, is_held BOOLEAN;
    DECLARE bad_columns TEXT;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.preload();
    CALL galera_lease.count_tries(tries);
    SET own_transaction = tries > 1;
    CALL galera_lease.ask('release', lease_name, NULL, NULL, reason);
    SET request_id = LAST_INSERT_ID(), lease_key = lease_name;
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 BEGIN
            IF own_transaction THEN ROLLBACK AND NO CHAIN NO RELEASE; END IF;
            CALL galera_lease.after_conflict(tries);
        END;
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
            IF own_transaction THEN ROLLBACK AND NO CHAIN NO RELEASE; END IF;
            RESIGNAL;
        END;
        IF own_transaction THEN START TRANSACTION; END IF;
        SELECT COUNT(*), MAX(state <> 'free') INTO matches, is_held FROM galera_lease.lease
            WHERE name = lease_key AND epoch = stopped_epoch FOR UPDATE;
        CALL galera_lease.read_view('SELECT MAX(bad_columns) INTO @galera_lease_read
            FROM galera_lease.damaged_leases WHERE lease = ?', lease_key);
        SET bad_columns = COALESCE(@galera_lease_read, '');
        SET matches = matches AND (is_held OR bad_columns <> '');
        -- The writes have the order of the view access_order.
        UPDATE galera_lease.request SET claimed_at = asked_at, finished_at = UTC_TIMESTAMP(3),
            outcome = IF(matches, CONCAT('done: epoch ', stopped_epoch, ' is released',
                                         IF(bad_columns = '', '', '; repaired: '),
                                         REPLACE(bad_columns, ',', ', ')),
                         'refused: the lease is not held with that epoch')
            WHERE id = request_id;
        IF matches THEN
            UPDATE galera_lease.lease SET state = 'free', nonce = '', target = '', hold_until = NULL,
                hold_reason = '', mark = NULL, pulse_ttl_ms = NULL, counter = counter + (counter < 1 << 62),
                holder = IF(FIND_IN_SET('holder', bad_columns), '', holder),
                ttl_ms = IF(ttl_ms BETWEEN 1000 AND 3600000, ttl_ms, 10000)
                WHERE name = lease_key;
            IF FIND_IN_SET('epoch', bad_columns) OR FIND_IN_SET('counter', bad_columns) THEN
                CALL galera_lease.repair_version(lease_key);
            END IF;
        END IF;
        IF own_transaction THEN COMMIT AND NO CHAIN NO RELEASE; END IF;
        LEAVE attempt;
    END; END LOOP;
END$$

-- R8.5: an epoch above all that can have begun since a backup, at 10 starts a second. Mostly that depends
-- only on the age of the installation, so a second restore ends above the first one, whichever backup it
-- uses. The 1000 covers the starts in a short time, and clocks that differ.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.choose_epoch(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, OUT new_epoch BIGINT UNSIGNED)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for raise_epoch'
BEGIN
    DECLARE by_age, by_backup BIGINT UNSIGNED;

    SELECT 1000 + 10 * GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, MIN(u.at), UTC_TIMESTAMP()), 0)) INTO by_age
        FROM (SELECT applied_at AS at FROM galera_lease.schema_version
              UNION ALL SELECT created_at FROM galera_lease.lease WHERE name = lease_key) u;
    SELECT COALESCE(MAX(u.epoch), 0)
            + 10 * GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, MAX(u.at), UTC_TIMESTAMP()), 0)) INTO by_backup
        FROM (SELECT epoch, renewed_at AS at FROM galera_lease.lease WHERE name = lease_key
              UNION ALL SELECT epoch, NULL FROM galera_lease.epoch WHERE name = lease_key) u
        WHERE u.epoch < 1 << 61;
    SET new_epoch = IF(by_backup + 1 < by_age, by_age, by_backup + 1000);
END$$

-- R8.8: ends what was under way when the dump was made. No entry writes meanwhile: the lease is still closed.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.forget_dumped_work(IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for raise_epoch'
BEGIN
    UPDATE galera_lease.request SET claimed_at = COALESCE(claimed_at, UTC_TIMESTAMP(3)),
        finished_at = UTC_TIMESTAMP(3), outcome = 'unknown: it was open in a dump, and is not repeated'
        WHERE lease = lease_key AND outcome = '';
    UPDATE galera_lease.file_head SET restore = NULL WHERE lease = lease_key;
    -- The timers have run since (R37.7).
    DELETE FROM galera_lease.timer WHERE lease = lease_key;
END$$

-- R8.5, R8.8: raises the epoch after a restore. With NULL it chooses that epoch. The row stays below it,
-- so members see a row that went back: they watch it for a ttl (R4), and raise the alarm.
-- A row from a dump also loses its mark, its holder and its hold. Its version is one that no claim expects.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.raise_epoch(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'after a restore: raises the epoch, and reopens a lease that comes from a dump'
BEGIN
    DECLARE is_open, is_marked BOOLEAN;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.read_view('SELECT COUNT(*) INTO @galera_lease_read
        FROM galera_lease.access_gate WHERE is_closed = 0 AND ? IS NOT NULL', lease_key);
    SET is_open = @galera_lease_read;
    IF NOT is_open THEN
        CALL galera_lease.fail('galera_lease.raise_epoch: a dump is being loaded, or its load has failed');
    END IF;
    SELECT COUNT(*) INTO is_marked FROM galera_lease.lease WHERE name = lease_key AND dump_mark + 0 = 1;
    IF is_marked OR new_epoch IS NULL THEN
        CALL galera_lease.choose_epoch(lease_key, new_epoch);
    END IF;
    IF is_marked THEN
        -- R39: a sidecars' account that the dump lacks must not become an operator, or get all leases back.
        INSERT IGNORE INTO galera_lease.sidecar_account (name) SELECT User FROM mysql.db
            WHERE Db = 'galera_lease' AND References_priv = 'Y'
            AND 'Y' NOT IN (Insert_priv, Update_priv, Create_priv);
        DELETE FROM galera_lease.lease_access
            WHERE lease = '*' AND account IN (SELECT name FROM galera_lease.sidecar_account);
        CALL galera_lease.forget_dumped_work(lease_key);
    END IF;
    -- R10.5: the restored rows may be of sidecars that have ended since. A new one need not watch its row.
    UPDATE galera_lease.member SET incarnation = x'00' WHERE lease = lease_key;
    CALL galera_lease.preload();
    START TRANSACTION;
    UPDATE IGNORE galera_lease.lease SET dump_mark = 0, epoch = GREATEST(epoch, new_epoch - 1),
        ttl_ms = COALESCE(pulse_ttl_ms, IF(hold_until IS NULL, ttl_ms, 10000)), state = 'free', nonce = '',
        holder = '', target = '', hold_until = NULL, hold_reason = '', mark = NULL, pulse_ttl_ms = NULL,
        renewed_at = UTC_TIMESTAMP(3) WHERE name = lease_key AND dump_mark + 0 = 1;
    CALL galera_lease.move_epoch(lease_key, new_epoch);
    COMMIT;
    IF is_marked THEN
        CALL galera_lease.record_bar(lease_key, 'reopened', NULL, 'after a restore');
    END IF;
END$$

DELIMITER ;
