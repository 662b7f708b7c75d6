-- galera-lease, schema version 1: a drained member takes part in no election (R41).
-- obey_bars refuses its claims. Neither procedure moves a lease: that is left to step_down.
DELIMITER $$

-- It writes the row first, and then looks for another candidate. So of two members that are drained at once,
-- at least one sees the other. A second drain keeps the user and the reason.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.drain(IN lease_name TEXT, IN member_name TEXT, IN reason_text TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'this member takes the lease no more, until undrain'
BEGIN
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE was_drained BOOLEAN;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('drain', lease_name, COALESCE(member_name, ''), COALESCE(reason_text, ''));
    SET lease_key = lease_name, member_key = member_name;
    SELECT COUNT(*) INTO was_drained FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
    IF NOT was_drained THEN
        INSERT IGNORE INTO galera_lease.drain (lease, member, drained_at, drained_by, reason)
            VALUES (lease_key, member_key, UTC_TIMESTAMP(3),
                    LEFT(CONCAT_WS(' as ', NULLIF(@galera_lease_login, ''), USER()), 255), reason_text);
        CALL galera_lease.catch_up();
        SET @galera_lease_member = member_key;
        CALL galera_lease.read_view('SELECT COUNT(*) INTO @galera_lease_read FROM galera_lease.last_candidates
            WHERE lease = ? AND HEX(name) = HEX(@galera_lease_member)', lease_key);
        IF @galera_lease_read > 0 THEN
            DELETE FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
            CALL galera_lease.fail(CONCAT('galera_lease.drain: no other member could lead ', lease_key,
                '. Start or undrain one, or stop that lease'));
        END IF;
        CALL galera_lease.record_bar(lease_key, 'drained', member_key, reason_text);
    END IF;
    SELECT NOT was_drained AS `changed`;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.undrain(IN lease_name TEXT, IN member_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'ends a drain: this member can be elected again'
BEGIN
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE was_drained BOOLEAN;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('undrain', lease_name, COALESCE(member_name, ''), NULL);
    SET lease_key = lease_name, member_key = member_name;
    SELECT COUNT(*) INTO was_drained FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
    IF was_drained THEN
        DELETE FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
        CALL galera_lease.record_bar(lease_key, 'undrained', member_key, NULL);
    END IF;
    SELECT was_drained AS `changed`;
END$$

DELIMITER ;
