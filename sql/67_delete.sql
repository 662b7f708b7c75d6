-- galera-lease, schema version 1: an administrator deletes a lease (R42).
DELIMITER $$

-- Fails unless nothing uses the lease. The member of a command stays for some minutes after a power cut.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.require_unused(IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for delete_lease'
BEGIN
    DECLARE lease_holder, members TEXT;

    CALL galera_lease.catch_up();
    SELECT MAX(holder) INTO lease_holder FROM galera_lease.lease WHERE name = lease_key
        AND retired_at IS NULL AND (state <> 'free' OR nonce <> UNHEX(REPEAT('0', 32)));
    SELECT GROUP_CONCAT(name ORDER BY name SEPARATOR ', ') INTO members FROM galera_lease.member
        WHERE lease = lease_key AND (version <> 'run --' OR role <> 'ended');
    IF lease_holder IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.delete_lease: ', lease_holder,
            ' holds the lease. First run galera-lease disable on each of its hosts'));
    ELSEIF members IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.delete_lease: the lease still has members. Run ',
            'galera-lease disable on each host, and galera-lease forget --member NAME for each of: ',
            LEFT(members, 255)));
    END IF;
END$$

-- The table epoch keeps its row, and add_lease continues from that. The stop bars claims meanwhile. The lease
-- row goes last, so an interrupted call can be repeated. Each DELETE is small: it must not pause the cluster.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.delete_lease(IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for an administrator: deletes a lease without members, with its history and its files'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE last_epoch BIGINT UNSIGNED;
    DECLARE has_rows BOOLEAN;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('delete_lease', lease_name, NULL, NULL);
    SET lease_key = lease_name;
    CALL galera_lease.require_unused(lease_key);
    UPDATE galera_lease.lease SET stopped_at = UTC_TIMESTAMP(3), stopped_by = LEFT(USER(), 255),
        stop_reason = 'it is being deleted' WHERE name = lease_key;
    CALL galera_lease.require_unused(lease_key);
    SELECT MAX(u.epoch) INTO last_epoch FROM (SELECT epoch FROM galera_lease.lease WHERE name = lease_key
        UNION ALL SELECT epoch_seen FROM galera_lease.member WHERE lease = lease_key) u;
    CALL galera_lease.preload();
    START TRANSACTION;
    CALL galera_lease.move_epoch(lease_key, last_epoch);
    COMMIT AND NO CHAIN NO RELEASE;
    DELETE FROM galera_lease.lease_access WHERE lease = lease_key;
    DELETE FROM galera_lease.file_head WHERE lease = lease_key;
    REPEAT
        DELETE FROM galera_lease.file_chunk WHERE lease = lease_key ORDER BY id LIMIT 4;
        SELECT EXISTS (SELECT 1 FROM galera_lease.file_chunk WHERE lease = lease_key) INTO has_rows;
    UNTIL NOT has_rows END REPEAT;
    REPEAT
        DELETE FROM galera_lease.event WHERE lease = lease_key LIMIT 500;
        DELETE FROM galera_lease.request WHERE lease = lease_key LIMIT 500;
        DELETE FROM galera_lease.run WHERE lease = lease_key LIMIT 500;
        DELETE FROM galera_lease.run_key WHERE lease = lease_key LIMIT 500;
        SELECT EXISTS (SELECT 1 FROM galera_lease.event WHERE lease = lease_key)
            OR EXISTS (SELECT 1 FROM galera_lease.request WHERE lease = lease_key)
            OR EXISTS (SELECT 1 FROM galera_lease.run WHERE lease = lease_key)
            OR EXISTS (SELECT 1 FROM galera_lease.run_key WHERE lease = lease_key) INTO has_rows;
    UNTIL NOT has_rows END REPEAT;
    DELETE FROM galera_lease.file_snapshot WHERE lease = lease_key;
    DELETE FROM galera_lease.file_start WHERE lease = lease_key;
    DELETE FROM galera_lease.file_member WHERE lease = lease_key;
    DELETE FROM galera_lease.timer WHERE lease = lease_key;
    DELETE FROM galera_lease.drain WHERE lease = lease_key;
    DELETE FROM galera_lease.command_mark WHERE lease = lease_key;
    DELETE FROM galera_lease.member_detail WHERE lease = lease_key;
    DELETE FROM galera_lease.member WHERE lease = lease_key;
-- only: mariadb
    EXECUTE IMMEDIATE CONCAT('DROP TABLE IF EXISTS galera_lease.pulse_', MD5(lease_key));
-- end only
    CALL galera_lease.record_bar(lease_key, 'deleted', NULL, NULL);
    DELETE FROM galera_lease.lease WHERE name = lease_key;
    SELECT last_epoch AS epoch;
END$$

DELIMITER ;
