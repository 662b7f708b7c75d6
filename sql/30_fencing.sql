-- galera-lease, schema version 1: fencing inside the database.

DELIMITER $$

-- The limit for idle transactions stays for the session. The server reads it when it waits for the next
-- statement, and has no such setting for one transaction. Keep the text of this procedure: see guard_row.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prepare_guard(
        IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    CONTAINS SQL
    SQL SECURITY DEFINER
    COMMENT 'for guard_row: fails if a guard would not work in this session'
BEGIN
    DECLARE error_text TEXT DEFAULT CASE
        WHEN @@foreign_key_checks = 0 THEN 'foreign_key_checks is 0, so it would guard nothing: leave it at 1'
-- only: mariadb pxc
        WHEN @@wsrep_on = 0 THEN 'wsrep_on is 0, so it would guard nothing: leave it at 1'
        WHEN @@wsrep_trx_fragment_size > 0
            THEN 'wsrep_trx_fragment_size is set: streamed transactions are not guarded, leave it at 0'
-- only: pxc
        WHEN @@sql_log_bin = 0 THEN 'sql_log_bin is 0, so it might guard nothing: leave it at 1'
-- end only
        WHEN lease_name IS NULL OR lease_epoch IS NULL THEN 'the lease name and the epoch must not be NULL'
        WHEN lease_epoch = 0
            THEN 'the epoch is 0, which is nobody''s: give the one that the controller was started with'
        END;
-- only: mysql pxc
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;
-- end only
    IF error_text IS NOT NULL THEN
        SET error_text = CONCAT('galera_lease.guard: ', error_text);
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
    END IF;
-- only: mariadb
    -- An idle guarded transaction must not block a takeover forever.
    IF @@idle_write_transaction_timeout NOT BETWEEN 1 AND 5 THEN
        SET SESSION idle_write_transaction_timeout = 5;
    END IF;
-- end only
END$$

-- Internal: adds the guard to the caller's transaction. It inserts a row and deletes it. The foreign key of
-- that row makes the write set depend on the row of that epoch.
-- Keep its text, even the COMMENT. Users' triggers run it, and to replace it meanwhile can hang the cluster.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_row(
        IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard and the triggers of protected tables'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID())); -- RANDOM_BYTES() needs MariaDB 10.10
-- only: mariadb
    DECLARE ignored INT;
-- only: mysql pxc
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;
-- end only

    CALL galera_lease.prepare_guard(lease_name, lease_epoch);
-- only: mariadb
    -- R30. The INSERT takes no metadata lock on its parent. While an ALTER swaps that table for a copy, the
    -- current epoch would get error 1452. This takes the lock, and reads no row.
    SELECT COUNT(*) INTO ignored FROM galera_lease.epoch WHERE FALSE;
-- end only
    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, lease_name, lease_epoch);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
END$$

-- only: mariadb
-- R30.6. The build turns these statements into dynamic SQL. Those of guard_row must stay, for triggers.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_row_dynamic(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard: as guard_row, and safe after DDL'
BEGIN
    DECLARE row_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE no_rows, is_open INT;

    CALL galera_lease.prepare_guard(lease_key, lease_epoch);
    -- R29.11. The view reads no table, so this opens no snapshot. Its metadata lock lasts until the commit:
    -- a load that begins meanwhile aborts the transaction.
    SELECT COUNT(*) INTO is_open FROM galera_lease.access_gate WHERE is_closed = 0;
    IF NOT is_open THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.guard: a dump is being loaded. When that has ended or failed: galera-lease init';
    END IF;
    SELECT COUNT(*) INTO no_rows FROM galera_lease.epoch WHERE FALSE;
    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (row_id, lease_key, lease_epoch);
    DELETE FROM galera_lease.guard WHERE id = row_id;
END$$
-- end only

-- Rolls the transaction back. The connection then refuses writes until the client sends COMMIT or ROLLBACK.
-- This is a separate procedure because users' triggers call guard, and a trigger must not call a procedure
-- that contains a ROLLBACK.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.refuse_writes()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard'
BEGIN
    ROLLBACK AND NO CHAIN NO RELEASE;
    START TRANSACTION READ ONLY;
END$$

-- For controllers, inside their transaction: CALL galera_lease.guard('cmon', 42). The transaction commits
-- only while 42 is the epoch of that lease. Otherwise it fails with error 1452 at once, or with 1213 by its
-- commit. It must come before the transaction's first write, or the node can stall (R30.5).
-- only: mysql pxc
-- MySQL replaces a procedure only by DROP and CREATE. In between, a controller that ignores errors would
-- commit without a guard. So the texts of guard and refuse_writes must never change. 1305 from the savepoint:
-- there is no transaction. 1422: the caller is a trigger, where no transaction can be ended.
-- end only
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard(
        IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'this transaction may commit only while the lease has this epoch'
BEGIN
-- only: mariadb
    -- With autocommit off the guard's INSERT begins the transaction, as any first statement does.
    IF @@in_transaction = 0 AND @@autocommit = 1 THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.guard: not inside a transaction, so it would guard nothing: '
            'START TRANSACTION first';
    END IF;
    BEGIN
        -- An error ends only the statement. A controller that continues would commit the rest of its
        -- transaction without a guard.
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
            -- Called from a trigger, where no transaction can be ended.
            DECLARE CONTINUE HANDLER FOR 1422 BEGIN END;
            CALL galera_lease.refuse_writes();
            RESIGNAL;
        END;
        BEGIN
            -- The server refuses dynamic SQL in a trigger or function (1336), and for a client that accepts
            -- only one result (1312).
            DECLARE EXIT HANDLER FOR 1336, 1312 CALL galera_lease.guard_row(lease_name, lease_epoch);

            CALL galera_lease.guard_row_dynamic(lease_name, lease_epoch);
        END;
    END;
-- only: mysql pxc
    BEGIN
        DECLARE EXIT HANDLER FOR 1305 SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.guard: not inside a transaction, so it would guard nothing: '
            'START TRANSACTION first';
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
            DECLARE CONTINUE HANDLER FOR 1422 BEGIN END;
            CALL galera_lease.refuse_writes();
            RESIGNAL;
        END;
        SAVEPOINT galera_lease_probe;
        RELEASE SAVEPOINT galera_lease_probe;
    END;
    BEGIN
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
            DECLARE CONTINUE HANDLER FOR 1422 BEGIN END;
            CALL galera_lease.refuse_writes();
            RESIGNAL;
        END;
        CALL galera_lease.guard_row(lease_name, lease_epoch);
    END;
-- end only
END$$

DELIMITER ;
