-- galera-lease, schema version 1: protected tables. They are deprecated, because no trigger is safe beside
-- DDL.

DELIMITER $$

-- only: mariadb
-- The guard rows of exempt accounts need a parent that no takeover changes. No lease has the name '', and
-- guard_row refuses epoch 0.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.add_exempt_epoch()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for exempt_writer and init'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE own_transaction BOOL DEFAULT @@autocommit AND NOT @@in_transaction;
    DECLARE is_missing BOOL;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
        IF own_transaction THEN
            ROLLBACK AND NO CHAIN NO RELEASE;
        END IF;
        RESIGNAL;
    END;

    SELECT COUNT(*) > 0 INTO is_missing FROM galera_lease.writer
        WHERE member = '' AND NOT EXISTS (SELECT 1 FROM galera_lease.epoch WHERE name = '' AND epoch = 0);
    IF is_missing THEN
        IF own_transaction THEN
            START TRANSACTION;
        END IF;
        INSERT IGNORE INTO galera_lease.epoch (name, epoch) VALUES ('', 0);
        -- R30: that INSERT also locks the child table.
        INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, '', 0);
        DELETE FROM galera_lease.guard WHERE id = guard_id;
        IF own_transaction THEN
            COMMIT AND NO CHAIN NO RELEASE;
        END IF;
    END IF;
END$$

CALL galera_lease.add_exempt_epoch()$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.protection_ack(IN lease_name TEXT, IN ack_reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'accepts the risks of this lease''s protected tables: check no longer warns'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;

    SELECT MAX(lease) INTO lease_key FROM galera_lease.writer WHERE lease = lease_name;
    IF lease_key IS NULL OR COALESCE(ack_reason, '') = '' THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.protection_ack: give a lease that has writers, and a reason';
    END IF;
    REPLACE INTO galera_lease.protection (lease, acked_at, acked_by, reason)
        VALUES (lease_key, UTC_TIMESTAMP(3), LEFT(USER(), 255), LEFT(ack_reason, 255));
END$$

-- The caller may not see these triggers. The search is slow on a large server, so it comes last.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.count_unacked_tables(IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease check: the number of protected tables, or 0 after protection_ack'
BEGIN
    DECLARE acks, unacked INT DEFAULT 0;

    SELECT COUNT(*) INTO acks FROM galera_lease.protection WHERE lease = lease_key;
    IF acks = 0 THEN
        SELECT COUNT(DISTINCT event_object_schema, event_object_table) INTO unacked
            FROM information_schema.triggers
            WHERE LOCATE(BINARY CONCAT('galera_lease.guard_writer(''', lease_key, ''')'), action_statement);
    END IF;
    SELECT unacked;
END$$
-- end only

DELIMITER ;
