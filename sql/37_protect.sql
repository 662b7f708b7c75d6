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
        CALL galera_lease.preload();
        IF own_transaction THEN
            START TRANSACTION;
        END IF;
        CALL galera_lease.move_epoch('', 0);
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

-- Records that this transaction has a guard.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_receipt(IN lease_name VARBINARY(63))
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard_account'
BEGIN
    -- ON DUPLICATE KEY UPDATE would change how InnoDB locks duplicates for the controller's statement.
    DECLARE CONTINUE HANDLER FOR 1062
        UPDATE galera_lease.guard_receipt SET stamp = @galera_lease_stamp
        WHERE day = @galera_lease_day AND id = @galera_lease_id;

    SET @galera_lease_day = UNIX_TIMESTAMP(SYSDATE()) DIV 86400,
        @galera_lease_id = COALESCE(@galera_lease_id, UNHEX(MD5(UUID()))),
        @galera_lease_stamp = CONCAT_WS(' ', lease_name, NOW(6), WSREP_LAST_SEEN_GTID());
    INSERT INTO galera_lease.guard_receipt (day, id, stamp)
        VALUES (@galera_lease_day, @galera_lease_id, @galera_lease_stamp);
END$$

-- The leader calls it when it prunes the history. A DELETE of a range of days would also lock the first
-- row after that range, and a writer may be using that row.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_receipts()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes some receipts from before yesterday'
BEGIN
    DECLARE oldest INT UNSIGNED;
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

    -- No MIN(): see prune_requests.
    SELECT day INTO oldest FROM galera_lease.guard_receipt
        WHERE day < UNIX_TIMESTAMP() DIV 86400 - 1 ORDER BY day LIMIT 1;
    DELETE FROM galera_lease.guard_receipt WHERE day = oldest ORDER BY id LIMIT 1000;
END$$

-- R30: the trigger locks the table guard also for an exempt account, so it must change a row there.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_exempt()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard_account: a guard row that fences nothing'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    -- The dump of an earlier version lacks the parent. The write must work until init adds it.
    DECLARE CONTINUE HANDLER FOR 1452 BEGIN END;

    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, '', 0);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
END$$

-- The guard of a writer that does not know its epoch. It uses the account's epoch from the table writer. A
-- connection keeps the epoch of its first guarded write. So statements that a dead process left in the server
-- cannot run with the epoch of its successor on the same host.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_account(IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard_writer'
body: BEGIN
    DECLARE writer_account VARCHAR(128) DEFAULT
        LEFT(USER(), CHAR_LENGTH(USER()) - CHAR_LENGTH(SUBSTRING_INDEX(USER(), '@', -1)) - 1);
    DECLARE writer_member VARCHAR(63) DEFAULT NULL;
    DECLARE writer_epoch BIGINT UNSIGNED DEFAULT 0;
    DECLARE receipt_day INT UNSIGNED DEFAULT UNIX_TIMESTAMP(SYSDATE()) DIV 86400;
    DECLARE receipt_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE error_text, writer_tag TEXT DEFAULT NULL;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT member, epoch INTO writer_member, writer_epoch FROM galera_lease.writer
        WHERE lease = lease_name AND account = writer_account;
    SET writer_tag = CONCAT(lease_name, ' ', writer_epoch);
    SET error_text = CASE
        WHEN writer_member IS NULL
            THEN CONCAT('is no writer of the lease ', lease_name, ': see galera_lease.allow_writer')
        WHEN writer_member = '' THEN NULL
        WHEN writer_epoch = 0
            THEN CONCAT('belongs to member ', writer_member, ', which has not led the lease ',
                lease_name, ' yet')
        WHEN @galera_lease_writer <> writer_tag
            THEN CONCAT('wrote for "', @galera_lease_writer, '" on this connection, now it is "',
                writer_tag, '": connect anew')
        END;
    IF error_text IS NOT NULL THEN
        SET error_text = LEFT(CONCAT('galera_lease: this table is protected, and account ',
            writer_account, ' ', error_text), 500);
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
    END IF;
    IF writer_member <> '' THEN
        CALL galera_lease.guard_row(lease_name, writer_epoch);
        SET @galera_lease_writer = writer_tag;
    ELSEIF @@foreign_key_checks THEN
        CALL galera_lease.guard_exempt();
    ELSE
        -- An unchecked guard row is not ordered against DDL on epoch. Never turn the checks on here: other
        -- nodes would check the whole statement, and throw this node out of the cluster (measured).
        LEAVE body;
    END IF;
    -- R30: the trigger locks this table, so each guard changes it. write_receipt may change nothing.
    INSERT INTO galera_lease.guard_receipt (day, id, stamp) VALUES (receipt_day, receipt_id, '');
    DELETE FROM galera_lease.guard_receipt WHERE day = receipt_day AND id = receipt_id;
    SET @galera_lease_guards = IF(@galera_lease_statement = @@timestamp, @galera_lease_guards + 1, 1),
        @galera_lease_statement = @@timestamp;
    -- Small statements leave no receipt. On a very busy node receipts expire unused, so only every fourth
    -- guard gets one. A commit with gtid_seq_no, or without wsrep_on, does not raise WSREP_LAST_SEEN_GTID().
    IF @galera_lease_guards >= 32 AND @galera_lease_guards % 4 = 0 AND @@gtid_seq_no = 0 AND @@wsrep_on THEN
        CALL galera_lease.write_receipt(lease_name);
    END IF;
END$$

-- The triggers of protected tables call it for each row. It skips the guard only if this connection's receipt
-- has the current stamp. That proves that this transaction has a guard:
-- - The receipt is written after the guard, so a rollback that undoes the guard also undoes the receipt.
-- - A commit changes the stamp, because it raises WSREP_LAST_SEEN_GTID(). WSREP_LAST_WRITTEN_GTID() would not
--   do: it stays the same if Galera replays the commit.
-- The variable and NOW(6) prove nothing. They avoid most reads of a missing row, which can lock a gap.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_writer(IN lease_name VARBINARY(63))
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the triggers of protected tables'
BEGIN
    DECLARE receipts INT DEFAULT 0;

    IF @galera_lease_stamp = CONCAT_WS(' ', lease_name, NOW(6), WSREP_LAST_SEEN_GTID()) THEN
        SELECT COUNT(*) INTO receipts FROM galera_lease.guard_receipt
        WHERE day = @galera_lease_day AND id = @galera_lease_id AND stamp = @galera_lease_stamp;
    END IF;
    IF receipts = 0 THEN
        CALL galera_lease.guard_account(lease_name);
    END IF;
END$$

-- This procedure and the next one run DDL on a user's table, so they have the caller's privileges. The
-- triggers have those of the owner.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.protect_table(IN schema_name TEXT, IN table_name TEXT, IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'deprecated: only writers of this lease may write to this table, guarded by their epoch'
BEGIN
    DECLARE quoted_table TEXT DEFAULT
        CONCAT('`', REPLACE(schema_name, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`');
    DECLARE quoted_schema TEXT DEFAULT CONCAT('`', REPLACE(schema_name, '`', '``'), '`');
    DECLARE suffix CHAR(32) DEFAULT MD5(UUID());
    DECLARE error_text, found_engine TEXT DEFAULT NULL;
    DECLARE can_create BOOL DEFAULT TRUE;

    -- A procedure can create a trigger only as a prepared statement. This one is never executed.
    BEGIN
        DECLARE EXIT HANDLER FOR 1295 SET can_create = FALSE;
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END;
        PREPARE galera_lease_probe FROM
            'CREATE TRIGGER galera_lease.probe BEFORE INSERT ON galera_lease.guard FOR EACH ROW DO 0';
        DEALLOCATE PREPARE galera_lease_probe;
    END;
    SET found_engine = (SELECT t.engine FROM information_schema.tables t
                        WHERE t.table_schema = schema_name AND t.table_name = table_name
                        AND t.table_type = 'BASE TABLE');
    SELECT CASE
        WHEN NOT can_create
            THEN 'this needs MariaDB 10.6 or later; nothing was changed. galera_lease.guard works here'
        WHEN found_engine IS NULL THEN 'there is no such table; give schema, table and lease'
        WHEN found_engine <> 'InnoDB'
            THEN CONCAT('the table is ', found_engine, ': only InnoDB can be guarded')
        -- Such a node runs the trigger when it applies the write, fails, and leaves the cluster (measured).
        WHEN @@GLOBAL.slave_run_triggers_for_rbr <> 'NO'
            THEN 'slave_run_triggers_for_rbr is not NO on this node, which would throw it out of the cluster:'
                 ' set it to NO on every node'
        WHEN @@SESSION.wsrep_OSU_method <> 'TOI'
            THEN 'wsrep_OSU_method is not TOI here, so only this node would protect the table: '
                 'SET SESSION wsrep_OSU_method = ''TOI'' first'
        WHEN schema_name = 'galera_lease' THEN 'the tables of galera_lease itself must stay as they are'
        WHEN NOT EXISTS (SELECT 1 FROM galera_lease.lease l WHERE l.name = COALESCE(lease_name, ''))
            THEN 'there is no such lease; SELECT lease FROM galera_lease.leader lists them'
        WHEN NOT EXISTS (SELECT 1 FROM galera_lease.writer w WHERE w.lease = lease_name)
            THEN 'no account may write for this lease yet, so nobody could write: '
                 'CALL galera_lease.allow_writer first'
        END INTO error_text;
    IF error_text IS NOT NULL THEN
        SET error_text = CONCAT('galera_lease.protect_table: ', error_text);
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
    END IF;
    EXECUTE IMMEDIATE CONCAT('GRANT TRIGGER ON ', quoted_table, ' TO galera_lease_owner@localhost');
    FOR e IN (SELECT 'insert' AS event UNION SELECT 'update' UNION SELECT 'delete') DO
        EXECUTE IMMEDIATE CONCAT('CREATE DEFINER = galera_lease_owner@localhost TRIGGER ',
            quoted_schema, '.`galera_lease_', e.event, '_', suffix,
            '` BEFORE ', e.event, ' ON ', quoted_table,
            ' FOR EACH ROW CALL galera_lease.guard_writer(''', lease_name, ''')');
    END FOR;
    -- The old triggers are dropped last, so that the table is never unprotected.
    FOR t IN (SELECT g.trigger_name AS name FROM information_schema.triggers g
              WHERE g.event_object_schema = schema_name AND g.event_object_table = table_name
              AND g.trigger_name LIKE 'galera\\_lease\\_%' AND g.trigger_name NOT LIKE CONCAT('%', suffix)) DO
        EXECUTE IMMEDIATE CONCAT('DROP TRIGGER ', quoted_schema, '.`', t.name, '`');
    END FOR;
    SIGNAL SQLSTATE '01000' SET MYSQL_ERRNO = 1287, MESSAGE_TEXT =
        'galera_lease.protect_table: the table is protected, but this feature is deprecated. Stop its '
        'writers before any DDL on it or on galera_lease, also OPTIMIZE and init. Otherwise the cluster can '
        'hang, or lose a commit that was answered with OK. Prefer guard() and the watchdog: see '
        'galera-lease-sql(7)';
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.unprotect_table(IN schema_name TEXT, IN table_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'the end of protect_table'
BEGIN
    DECLARE quoted_schema TEXT DEFAULT CONCAT('`', REPLACE(schema_name, '`', '``'), '`');
    DECLARE error_text TEXT DEFAULT CASE
        WHEN NOT EXISTS (SELECT 1 FROM information_schema.triggers t WHERE t.event_object_schema = schema_name
                         AND t.event_object_table = table_name AND t.trigger_name LIKE 'galera\\_lease\\_%')
            THEN 'this table is not protected; give schema and table'
        WHEN @@SESSION.wsrep_OSU_method <> 'TOI'
            THEN 'wsrep_OSU_method is not TOI here, so only this node would hear of it: '
                 'SET SESSION wsrep_OSU_method = ''TOI'' first'
        END;
    -- After a RENAME TABLE, the TRIGGER privilege stays with the old name.
    DECLARE CONTINUE HANDLER FOR 1141, 1147 BEGIN END;

    IF error_text IS NOT NULL THEN
        SET error_text = CONCAT('galera_lease.unprotect_table: ', error_text);
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
    END IF;
    FOR t IN (SELECT g.trigger_name AS name FROM information_schema.triggers g
              WHERE g.event_object_schema = schema_name
              AND g.event_object_table = table_name AND g.trigger_name LIKE 'galera\\_lease\\_%') DO
        EXECUTE IMMEDIATE CONCAT('DROP TRIGGER ', quoted_schema, '.`', t.name, '`');
    END FOR;
    EXECUTE IMMEDIATE CONCAT('REVOKE TRIGGER ON ', quoted_schema, '.`', REPLACE(table_name, '`', '``'),
        '` FROM galera_lease_owner@localhost');
END$$
-- only: mysql pxc
-- A procedure of MySQL cannot create a trigger.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.protect_table(IN schema_name TEXT, IN table_name TEXT, IN lease_name TEXT)
    CONTAINS SQL
    SQL SECURITY DEFINER
    COMMENT 'not available on this server'
BEGIN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
        'galera_lease.protect_table: this needs MariaDB; nothing was changed. galera_lease.guard works here';
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.unprotect_table(IN schema_name TEXT, IN table_name TEXT)
    CONTAINS SQL
    SQL SECURITY DEFINER
    COMMENT 'not available on this server'
BEGIN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
        'galera_lease.unprotect_table: no table is protected here, because protect_table needs MariaDB';
END$$
-- end only

DELIMITER ;
