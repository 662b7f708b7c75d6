-- galera-lease, schema version 1: the claim, and all else that moves an epoch.
-- Each statement writes one table, and runs no trigger (R30).
-- A procedure that runs in its caller's transaction has a handler that only passes the error on. Without one,
-- Percona's server may go on with the next statement after an abort, outside the transaction (R3.8).
DELIMITER $$

-- R30. The server loads a procedure at a connection's first call, and a table's statistics at its first use.
-- An applier cannot abort that connection meanwhile, and does not try again: the node then applies nothing
-- for innodb_lock_wait_timeout (measured). So this loads what we need under the lock of the lease row.
-- A call without its arguments loads the procedure, and runs nothing.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.preload()
    CONTAINS SQL
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures, before they lock a row'
BEGIN
-- only: mariadb
    DECLARE ignored INT;
    DECLARE CONTINUE HANDLER FOR 1146, 1305, 1318 BEGIN END;

    SELECT COUNT(*) INTO ignored FROM galera_lease.request, galera_lease.epoch, galera_lease.guard,
        galera_lease.drain, galera_lease.member WHERE FALSE;
    CALL galera_lease.obey_bars();
    CALL galera_lease.move_epoch();
    CALL galera_lease.touch_guard();
    CALL galera_lease.read_view();
    CALL galera_lease.repair_version();
-- end only
END$$

-- An applier that changes the table epoch also locks its child. So the write set needs a row of guard.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.touch_guard(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for a transaction that has changed the table epoch'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, lease_key, lease_epoch);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
END$$

-- Fences all lower epochs, in the caller's transaction. The row is updated in place: with DELETE and INSERT,
-- a late INSERT of a stale claim could reopen its epoch.
-- The epoch only rises (R8). If it followed a lease row that was lowered, a fenced epoch could commit again.
-- Instead, readers of both rows see that the lease row went back.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.move_epoch(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: raises the epoch whose work may commit'
BEGIN
    DECLARE old_epoch, epochs BIGINT UNSIGNED;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    SELECT MAX(epoch), COUNT(*) INTO old_epoch, epochs FROM galera_lease.epoch WHERE name = lease_key;
    IF epochs > 1 THEN -- a trigger has added a row while a dump was loaded
        DELETE FROM galera_lease.epoch WHERE name = lease_key AND epoch < old_epoch;
        CALL galera_lease.touch_guard(lease_key, old_epoch);
    END IF;
    IF old_epoch IS NULL THEN
        INSERT INTO galera_lease.epoch (name, epoch) VALUES (lease_key, new_epoch);
        CALL galera_lease.touch_guard(lease_key, new_epoch);
    ELSEIF old_epoch < new_epoch THEN
        -- Without the LIMIT, MariaDB 11.8 waits for the next row, which may be that of a rehearsal.
        UPDATE galera_lease.epoch SET epoch = new_epoch WHERE name = lease_key AND epoch < new_epoch LIMIT 1;
        CALL galera_lease.touch_guard(lease_key, new_epoch);
    END IF;
END$$

-- Judges a write by the blocks of the lease row, which the caller has locked (R16, R18, R41).
-- A write *takes* the lease if it gives a member a new epoch, or a lease that it did not hold. A renewal does
-- not. Nor does a resume (R7): it starts nothing, and lets a restarted sidecar stop in order.
-- Each renewal of a stopped lease files a step_down, unless one is open. So a lost one is filed again.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.obey_bars(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_epoch BIGINT UNSIGNED,
        IN hands_over BOOLEAN, IN syncs BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for change_lease'
BEGIN
    DECLARE takes, is_holder, is_stopped, is_reviving, needs_sync, is_drained BOOLEAN;
    DECLARE host_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT member_key; -- R41.5
    DECLARE stop_user, stop_text, last_member TEXT;
    DECLARE open_requests INT UNSIGNED;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    SELECT new_epoch > epoch, holder = member_key AND nonce <> UNHEX(REPEAT('0', 32)),
           stopped_at IS NOT NULL, stopped_by, stop_reason, IF(retired_at IS NULL, NULL, retired_by),
           retired_at IS NOT NULL AND reviving AND retired_by = member_key, sync = 1
        INTO takes, is_holder, is_stopped, stop_user, stop_text, last_member, is_reviving, needs_sync
        FROM galera_lease.lease WHERE name = lease_key FOR UPDATE;
    IF member_key REGEXP '-[1-9][0-9]*$' AND NOT is_holder THEN
        SELECT IF(COUNT(*) > 0, member_key,
                  LEFT(member_key, LENGTH(member_key) - LENGTH(SUBSTRING_INDEX(member_key, '-', -1)) - 1))
            INTO host_key FROM galera_lease.member WHERE name = member_key AND version <> 'run --';
    END IF;
    SELECT COUNT(*) INTO is_drained FROM galera_lease.drain
        WHERE lease = lease_key AND member IN (member_key, host_key);
    SET takes = takes OR NOT is_holder;
    IF is_stopped AND takes THEN
        CALL galera_lease.fail(
            'galera_lease: the lease is stopped, so no member may lead. To end that: galera-lease start');
    ELSEIF is_stopped THEN
        SELECT COUNT(*) INTO open_requests FROM galera_lease.request
            WHERE lease = lease_key AND outcome = '' AND action = 'step_down' AND epoch = new_epoch
            AND claimed_by IN ('', member_key);
        IF open_requests = 0 AND NOT hands_over THEN
            INSERT INTO galera_lease.request (lease, action, epoch, who, origin, why, asked_at)
                VALUES (lease_key, 'step_down', new_epoch, stop_user, 'stop',
                        LEFT(CONCAT('stop: ', stop_text), 255), UTC_TIMESTAMP(3));
        END IF;
    ELSEIF is_reviving THEN
        UPDATE galera_lease.lease SET retired_at = NULL, retired_by = '', reviving = FALSE
            WHERE name = lease_key;
    ELSEIF last_member IS NOT NULL AND takes THEN
        CALL galera_lease.fail(CONCAT('galera_lease: the lease is retired, so no member may lead: ',
            'the controller may run on ', last_member, ' without it. To end that: galera-lease enable on ',
            last_member));
    ELSEIF is_drained AND NOT is_holder THEN
        CALL galera_lease.fail(CONCAT('galera_lease: the lease is closed to ', member_key,
            ', which is drained. To end that: galera-lease undrain'));
    ELSEIF needs_sync AND takes AND syncs IS NOT TRUE THEN
        CALL galera_lease.fail(
            'galera_lease: the lease is syncing files, so a member without the option sync may not lead');
    END IF;
END$$

-- The work of write_lease, in the caller's transaction.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.change_lease(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_epoch BIGINT UNSIGNED,
        IN old_counter BIGINT UNSIGNED, IN old_nonce BINARY(16), IN new_epoch BIGINT UNSIGNED,
        IN new_nonce BINARY(16), IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN new_ttl_ms INT UNSIGNED, IN new_state TEXT, IN new_target TEXT, IN marks BOOLEAN,
        IN pulse_ms INT UNSIGNED, IN hold_ms INT UNSIGNED, IN hold_text TEXT, IN syncs BOOLEAN,
        OUT matches BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for write_lease and selftest_triggers'
BEGIN
    DECLARE epochs INT;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    SELECT COUNT(*) INTO matches FROM galera_lease.lease
        WHERE name = lease_key AND epoch = old_epoch AND counter = old_counter AND nonce = old_nonce
        FOR UPDATE;
    -- With another engine, the fence would be replicated without the claim. The table is locked by now.
    SELECT matches AND COUNT(*) = 1 INTO matches FROM information_schema.tables
        WHERE table_schema = 'galera_lease' AND table_name = 'lease' AND engine = 'InnoDB';
    IF matches THEN
        CALL galera_lease.obey_bars(lease_key, member_key, new_epoch, new_state = 'handover', syncs);
        SET @galera_lease_written = NULL;
        UPDATE galera_lease.lease SET epoch = new_epoch, claimed_epoch = new_epoch,
            counter = (@galera_lease_written := old_counter + 1),
            nonce = new_nonce, claimed_nonce = LEFT(new_nonce, 4), holder = member_key, ttl_ms = new_ttl_ms,
            state = new_state, target = new_target,
            mark = CASE WHEN marks THEN new_nonce WHEN marks IS NULL THEN mark END,
            pulse_ttl_ms = CASE WHEN marks THEN NULLIF(pulse_ms, 0) WHEN marks IS NULL THEN pulse_ttl_ms END,
            acquired_at = IF(new_epoch = old_epoch, acquired_at, UTC_TIMESTAMP(3)),
            renewed_at = UTC_TIMESTAMP(3),
            hold_until = UTC_TIMESTAMP(3) + INTERVAL NULLIF(hold_ms, 0) * 1000 MICROSECOND,
            hold_reason = IF(hold_ms = 0, '', COALESCE(hold_text, hold_reason))
            WHERE name = lease_key AND epoch = old_epoch AND counter = old_counter AND nonce = old_nonce;
        IF @galera_lease_written IS NULL THEN -- we have lost the row's lock, so the transaction was aborted
            SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213,
                MESSAGE_TEXT = 'galera_lease: the lease row has changed during the claim';
        END IF;
    END IF;
    IF matches AND new_epoch > old_epoch THEN
        -- A dump that is being loaded would add its own row beside ours, and so open an old epoch.
        SELECT COUNT(*) INTO epochs FROM galera_lease.epoch WHERE name = lease_key;
        IF epochs = 0 AND old_epoch > 0 THEN
            CALL galera_lease.fail(
                'galera_lease: the table epoch lacks this lease, as during a restore. Run galera-lease init');
        END IF;
        CALL galera_lease.move_epoch(lease_key, new_epoch);
    END IF;
END$$

-- R36. Adds a free lease with epoch 1, which the caller must roll back. Like the real lease, it may lack its
-- row in the table epoch. Its name sorts last, so no scan of its rows reaches those of a real lease.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.add_scratch_lease(
        IN scratch VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for a rehearsal of write_lease'
BEGIN
    DECLARE parts INT;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    -- Another engine would keep the rows. The first query takes the locks that keep the engines as they are.
    SELECT COUNT(*) INTO parts FROM galera_lease.lease, galera_lease.epoch WHERE FALSE;
    SELECT (SELECT engine = 'InnoDB' FROM information_schema.tables
            WHERE table_schema = 'galera_lease' AND table_name = 'lease')
         + (SELECT engine = 'InnoDB' FROM information_schema.tables
            WHERE table_schema = 'galera_lease' AND table_name = 'epoch') INTO parts;
    IF parts < 2 THEN
        CALL galera_lease.fail('galera_lease: the tables lease and epoch must have the engine InnoDB');
    END IF;
    -- With that format the transaction would lock gaps, and so delay guard().
    IF parts = 2 AND @@binlog_format <> 'STATEMENT' THEN
        SELECT COUNT(*) INTO parts FROM galera_lease.lease l LEFT JOIN galera_lease.epoch e ON e.name = l.name
            WHERE l.name = lease_key AND l.epoch > 0 AND e.name IS NULL;
        INSERT INTO galera_lease.lease (name, epoch, ttl_ms) VALUES (scratch, 1, 10000);
        IF parts = 0 THEN
            INSERT INTO galera_lease.epoch (name, epoch) VALUES (scratch, 1);
        END IF;
    END IF;
END$$

-- Compares and sets the lease row (R2), and fences the old epoch in the same write set. Sidecars call it for
-- each claim, and to renew a stopped or reviving lease. NULL for marks or hold_text keeps what the row has.
-- The COMMIT is last and has no handler. So its error reaches the caller unchanged, and any other error means
-- that nothing was written (R3).
-- The name '~' asks for a rehearsal (R36), and new_target then names the real lease. A procedure of its own
-- would not show that this one exists, and that the account may call it.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_lease(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_epoch BIGINT UNSIGNED,
        IN old_counter BIGINT UNSIGNED, IN old_nonce BINARY(16), IN new_epoch BIGINT UNSIGNED,
        IN new_nonce BINARY(16), IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN new_ttl_ms INT UNSIGNED, IN new_state TEXT, IN new_target TEXT, IN marks BOOLEAN,
        IN pulse_ms INT UNSIGNED, IN hold_ms INT UNSIGNED, IN hold_text TEXT, IN syncs BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: claims the lease'
BEGIN
    DECLARE real_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin
        DEFAULT IF(lease_key = '~', new_target, lease_key);
    DECLARE is_too_old BOOLEAN DEFAULT FALSE;

    CALL galera_lease.require_access(real_key, TRUE);
    -- R31. A row without an incarnation comes from a dump: see raise_epoch.
    IF new_epoch > old_epoch THEN
        SELECT COUNT(*) INTO is_too_old FROM galera_lease.member WHERE lease = real_key AND name = member_key
            AND sidecar REGEXP '^0[.][0-6][.]' AND incarnation <> UNHEX(REPEAT('0', 32));
    END IF;
    IF is_too_old THEN
        CALL galera_lease.fail('galera_lease: a sidecar before 0.7.0 may not lead. Upgrade this host');
    END IF;
    CALL galera_lease.preload();
    -- Otherwise the claims of two leases lock the same gap in the table guard, and deadlock.
    IF @@binlog_format <> 'STATEMENT' THEN
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    END IF;
    BEGIN
        DECLARE matches BOOLEAN;
        DECLARE rehearses BOOLEAN DEFAULT lease_key = '~';
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

        START TRANSACTION;
        IF rehearses THEN
            SET lease_key = CONCAT('~', CONNECTION_ID());
            CALL galera_lease.add_scratch_lease(lease_key, new_target);
        END IF;
        CALL galera_lease.change_lease(lease_key, old_epoch, old_counter, old_nonce, new_epoch, new_nonce,
            member_key, new_ttl_ms, new_state, new_target, marks, pulse_ms, hold_ms, hold_text, syncs,
            matches);
        IF rehearses THEN
            ROLLBACK;
        END IF;
        SELECT matches AS `changed`;
    END;
    COMMIT;
END$$

-- Adds the rows of a lease to the tables lease and epoch. If one of them exists, the other gets its epoch.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.add_lease(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_ttl_ms INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for galera-lease init'
BEGIN
    DECLARE lease_epoch, last_epoch BIGINT UNSIGNED;
    DECLARE unmarked VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT '';
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.preload();
    START TRANSACTION;
    SELECT MAX(epoch) INTO lease_epoch FROM galera_lease.lease WHERE name = lease_key;
    SELECT MAX(epoch) INTO last_epoch FROM galera_lease.epoch WHERE name = lease_key;
    IF lease_epoch IS NULL THEN
        INSERT INTO galera_lease.lease (name, epoch, ttl_ms)
            VALUES (lease_key, COALESCE(last_epoch, 0), new_ttl_ms);
    END IF;
    IF COALESCE(last_epoch, 0) = 0 THEN
        CALL galera_lease.move_epoch(lease_key, COALESCE(lease_epoch, 0));
    END IF;
    COMMIT AND NO CHAIN NO RELEASE;
    -- Also the leases of an upgraded schema. One row at a time, so that few renewals are aborted.
    marking: LOOP
        SELECT MIN(name) INTO unmarked FROM galera_lease.lease WHERE dump_mark IS NULL AND name > unmarked;
        IF unmarked IS NULL THEN LEAVE marking; END IF;
        UPDATE IGNORE galera_lease.lease SET dump_mark = 0 WHERE name = unmarked AND dump_mark IS NULL;
    END LOOP;
END$$

DELIMITER ;
