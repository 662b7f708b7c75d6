-- galera-lease, schema version 1: the procedures of galera-lease selftest (R21).
DELIMITER $$

-- One write of the scratch tables, in the caller's transaction. One procedure has them all, so that the first
-- write of a transaction loads what the later ones need, before a row is locked (R30.5).
-- The caller gets the write's row count. operand is the old value for raise_row_from, or the epoch for guard.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.selftest_write(
        IN step TEXT, IN run_id BIGINT UNSIGNED, IN row_id SMALLINT UNSIGNED, IN operand BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease selftest'
BEGIN
    DECLARE run_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT run_id;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    CALL galera_lease.require_access(NULL, TRUE);
    CASE step
    WHEN 'insert_row' THEN
        INSERT INTO galera_lease.selftest_row VALUES (run_id, row_id, 1);
    WHEN 'raise_row' THEN
        UPDATE galera_lease.selftest_row SET value = value + 1 WHERE run = run_id AND id = row_id;
    WHEN 'raise_row_from' THEN
        UPDATE galera_lease.selftest_row SET value = operand + 1
            WHERE run = run_id AND id = row_id AND value = operand;
    WHEN 'delete_row' THEN
        DELETE FROM galera_lease.selftest_row WHERE id = row_id AND run = run_id;
    WHEN 'delete_rows' THEN
        DELETE FROM galera_lease.selftest_row WHERE run = run_id;
    WHEN 'insert_ballast' THEN
        INSERT INTO galera_lease.selftest_row
            WITH digit (n) AS (SELECT 0 UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4
                UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)
            SELECT run_id, 1000 + a.n * 100 + b.n * 10 + c.n, 0 FROM digit a, digit b, digit c;
    WHEN 'raise_ballast' THEN
        UPDATE galera_lease.selftest_row SET value = value + 1 WHERE run = run_id AND id >= 1000;
    WHEN 'insert_epoch' THEN
        INSERT INTO galera_lease.selftest_epoch VALUES (run_key, 1);
    WHEN 'raise_epoch' THEN
        UPDATE galera_lease.selftest_epoch SET epoch = epoch + 1 WHERE name = run_key;
    WHEN 'delete_epoch' THEN
        DELETE FROM galera_lease.selftest_epoch WHERE name = run_key;
    WHEN 'guard' THEN
        INSERT INTO galera_lease.selftest_guard VALUES (UNHEX(MD5(UUID())), run_key, operand);
    WHEN 'insert_child' THEN
        INSERT INTO galera_lease.selftest_guard
            SELECT UNHEX(MD5(name)), name, epoch FROM galera_lease.selftest_epoch WHERE name = run_key;
    WHEN 'delete_child' THEN
        DELETE FROM galera_lease.selftest_guard WHERE id = UNHEX(MD5(run_key));
    END CASE;
END$$

-- Claims a scratch lease as a sidecar does.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.selftest_claim(
        IN scratch VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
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
    CALL galera_lease.require_access(NULL, TRUE);
    BEGIN
        DECLARE scratch VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin
            DEFAULT CONCAT('~', CONNECTION_ID());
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
    END;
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

    CALL galera_lease.require_access(NULL, TRUE);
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
