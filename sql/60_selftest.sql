-- galera-lease, schema version 1: the procedures of galera-lease selftest (R21).
DELIMITER $$

-- Claims a scratch lease as a sidecar does.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.selftest_claim(
        IN scratch VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for selftest_triggers'
BEGIN
    DECLARE matches BOOLEAN;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    CALL galera_lease.change_lease(scratch, old_epoch, old_epoch, IF(old_epoch = 0, '', 'a'), old_epoch + 1,
        'a', 'a', 10000, 'held', '', NULL, 0, 0, NULL, FALSE, matches);
END$$

-- Tries the real claim and the real guard on a scratch lease. No lease can have its name, and all is
-- rolled back. READ COMMITTED avoids most locks on the gaps beside the rows of real leases.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.selftest_triggers()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease selftest; changes nothing'
BEGIN
    DECLARE scratch VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT CONCAT('~', CONNECTION_ID());
    DECLARE refused, epoch_moved, stale_refused, current_passed BOOLEAN DEFAULT FALSE;
    DECLARE CONTINUE HANDLER FOR 1216, 1452, 1644 SET refused = TRUE;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    START TRANSACTION;
    INSERT INTO galera_lease.lease (name, ttl_ms) VALUES (scratch, 10000);
    CALL galera_lease.selftest_claim(scratch, 0);
    CALL galera_lease.selftest_claim(scratch, 1);
    SELECT COUNT(*) INTO epoch_moved FROM galera_lease.epoch WHERE name = scratch AND epoch = 2;
-- only: mariadb
    CALL galera_lease.guard_row_dynamic(scratch, 2);
    SET current_passed = NOT refused, refused = FALSE;
    CALL galera_lease.guard_row_dynamic(scratch, 1);
-- only: mysql pxc
    CALL galera_lease.guard_row(scratch, 2);
    SET current_passed = NOT refused, refused = FALSE;
    CALL galera_lease.guard_row(scratch, 1);
-- end only
    SET stale_refused = refused, refused = FALSE;
    UPDATE galera_lease.lease SET stopped_at = UTC_TIMESTAMP(3) WHERE name = scratch;
    CALL galera_lease.selftest_claim(scratch, 2);
    ROLLBACK;
    SELECT epoch_moved, stale_refused, refused AS stop_refused, current_passed;
END$$

-- An inconclusive run neither takes back a pass nor hides a failure.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.selftest_record(
        IN new_result VARCHAR(16) CHARACTER SET ascii, IN cluster_uuid TEXT, IN new_detail TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease selftest'
BEGIN
    DECLARE schema_revision INT UNSIGNED;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    SELECT COALESCE(MAX(revision), 0) INTO schema_revision FROM galera_lease.schema_code
        WHERE object = 'SCHEMA';
    START TRANSACTION;
    DELETE FROM galera_lease.selftest WHERE new_result <> 'inconclusive' OR result = 'inconclusive';
    INSERT INTO galera_lease.selftest (result, cluster, version, revision, detail, tested_at, tested_by)
        VALUES (new_result, cluster_uuid, LEFT(VERSION(), 63), schema_revision, new_detail, UTC_TIMESTAMP(3),
                LEFT(USER(), 255));
    COMMIT;
END$$

DELIMITER ;
