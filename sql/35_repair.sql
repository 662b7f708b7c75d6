-- galera-lease, schema version 1: the forced release, which also repairs a row after a manual
-- UPDATE. The limits are those of lease/core/message.h: an epoch may exceed 2^62 - 1 by no more than the
-- counter, and by no more than 2^48.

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

DELIMITER ;
