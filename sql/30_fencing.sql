-- galera-lease, schema version 1: fencing inside the database.

DELIMITER $$

-- Internal: adds the guard to the caller's transaction. It inserts a row and deletes it. The foreign key of
-- that row makes the write set depend on the row of that epoch.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_row(
        IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN lease_epoch BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard and the triggers of protected tables'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID())); -- RANDOM_BYTES() needs MariaDB 10.10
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
    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, lease_name, lease_epoch);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
END$$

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
-- commit.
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
        CALL galera_lease.guard_row(lease_name, lease_epoch);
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

-- only: mariadb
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
    FOR oldest IN (SELECT day FROM galera_lease.guard_receipt
                   WHERE day < UNIX_TIMESTAMP() DIV 86400 - 1 ORDER BY day LIMIT 1) DO
        DELETE FROM galera_lease.guard_receipt WHERE day = oldest.day ORDER BY id LIMIT 1000;
    END FOR;
END$$
-- end only

-- The leader calls it. A DELETE of several rows can lock the gap where new requests go.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_requests(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN days INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes some requests that are older than the history'
BEGIN
    DECLARE cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL GREATEST(days, 1) DAY;
    DECLARE request_id BIGINT UNSIGNED;
    DECLARE oldest CURSOR FOR SELECT id FROM galera_lease.request WHERE lease = lease_key
        AND asked_at < cutoff AND COALESCE(finished_at, asked_at) < cutoff ORDER BY asked_at LIMIT 10;
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

    OPEN oldest;
    LOOP
        FETCH oldest INTO request_id;
        DELETE FROM galera_lease.request WHERE id = request_id;
    END LOOP;
END$$

-- only: mariadb
-- R30: the trigger locks the table guard also for an exempt account, so it must change a row there. Only a
-- foreign key that is checked orders that write against DDL on the parent.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_exempt()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard_account: a guard row that fences nothing'
BEGIN
    DECLARE guard_id BINARY(16) DEFAULT UNHEX(MD5(UUID()));
    DECLARE old_checks INT DEFAULT @@foreign_key_checks;
    -- The dump of an earlier version lacks the parent. The write must work until init adds it.
    DECLARE CONTINUE HANDLER FOR 1452 BEGIN END;

    SET foreign_key_checks = 1;
    INSERT INTO galera_lease.guard (id, name, epoch) VALUES (guard_id, '', 0);
    DELETE FROM galera_lease.guard WHERE id = guard_id;
    SET foreign_key_checks = old_checks;
END$$

-- The guard of a writer that does not know its epoch. It uses the account's epoch from the table writer. A
-- connection keeps the epoch of its first guarded write. So statements that a dead process left in the server
-- cannot run with the epoch of its successor on the same host.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.guard_account(IN lease_name VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for guard_writer'
BEGIN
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
    ELSE
        CALL galera_lease.guard_exempt();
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
-- only: mysql pxc
-- The caller gets the row count of the last statement, and calls again soon if that is not 0.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_history(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN days INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes some old requests and events'
BEGIN
    CALL galera_lease.prune_requests(lease_key, days);
    DELETE FROM galera_lease.event WHERE lease = lease_key AND at < UTC_TIMESTAMP(3) - INTERVAL days DAY
        AND (NOT alarm OR acked_at IS NOT NULL) LIMIT 100;
END$$
-- end only

-- A sidecar's write on another node aborts any statement that holds a lock on the same row. So the procedures
-- for operators repeat their writes, and call this in between. Inside the caller's transaction they have one
-- try, because the conflict has rolled back all of it. No handler sees an abort that hits the statement
-- inside a trigger (measured), so the verbs repeat the call, too.
-- To lock no more than needed, they read by SELECT ... INTO (a subquery in SET, IF or DEFAULT locks what it
-- reads), and compare names in the column's character set (with another one no index is used).
-- A write that also reads the lease row locks it FOR UPDATE. The server can lose the abort of a statement
-- that began with a shared lock, and that node then applies nothing for innodb_lock_wait_timeout (measured).
-- Galera replays a statement that is aborted at its commit for a lock on something that it did not change.
-- ROW_COUNT() is 0 after that, so such statements set a variable, or the procedure reads the result.
-- The handlers catch 1213 (ER_LOCK_DEADLOCK) and 1020 (ER_CHECKREAD).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.after_conflict(INOUT tries INT)
    CONTAINS SQL
    SQL SECURITY DEFINER
    COMMENT 'for the other procedures: pauses, or fails after the last try'
BEGIN
    SET tries = tries - 1;
    IF tries <= 0 THEN
        SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT =
            'galera_lease: a conflict with another write has rolled back the transaction: try again';
    END IF;
    DO SLEEP(RAND() / 20);
END$$

-- Registers the account of a member's controller. If the member leads now, its account gets the current
-- epoch.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.allow_writer(IN writer_account TEXT, IN lease_name TEXT, IN member_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the controller of this member writes to protected tables with this account'
BEGIN
    DECLARE tries INT;
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE error_text TEXT;

    SELECT MAX(name) INTO lease_key FROM galera_lease.lease WHERE name = lease_name;
    SET error_text = CASE
        WHEN COALESCE(writer_account, '') = '' OR CHAR_LENGTH(writer_account) > 128
            THEN 'which account? Give the user name alone, without the host'
        WHEN lease_key IS NULL
            THEN 'there is no such lease; SELECT lease FROM galera_lease.leader lists them'
        WHEN COALESCE(member_name, '') = '' OR CHAR_LENGTH(member_name) > 63
            OR member_name REGEXP '[^A-Za-z0-9._-]'
            THEN 'of which member? SELECT name FROM galera_lease.controllers lists them'
        END;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.allow_writer: ', error_text));
    END IF;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        REPLACE INTO galera_lease.writer (lease, account, member, epoch)
            SELECT name, writer_account, member_name, IF(state <> 'free' AND holder = member_name, epoch, 0)
            FROM galera_lease.lease WHERE name = lease_key FOR UPDATE;
        LEAVE attempt;
    END; END LOOP;
END$$

-- For users and programs other than the controller. Their writes are not fenced.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.exempt_writer(IN writer_account TEXT, IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'this account writes to protected tables without a guard'
BEGIN
    DECLARE tries INT;
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;

    SELECT MAX(name) INTO lease_key FROM galera_lease.lease WHERE name = lease_name;
    IF COALESCE(writer_account, '') = '' OR CHAR_LENGTH(writer_account) > 128 OR lease_key IS NULL THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.exempt_writer: give the user name alone, without the host, '
            'and the name of a lease that is there';
    END IF;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        REPLACE INTO galera_lease.writer (lease, account, member, epoch)
            VALUES (lease_key, writer_account, '', 0);
-- only: mariadb
        CALL galera_lease.add_exempt_epoch();
-- end only
        LEAVE attempt;
    END; END LOOP;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.forget_writer(IN writer_account TEXT, IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'this account writes to protected tables no more'
BEGIN
    DECLARE tries INT;
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;

    SELECT MAX(lease) INTO lease_key FROM galera_lease.writer
        WHERE lease = lease_name AND account = writer_account;
    IF lease_key IS NULL THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.forget_writer: there is no such writer of this lease; '
            'SELECT * FROM galera_lease.writer lists them';
    END IF;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        DELETE FROM galera_lease.writer WHERE lease = lease_key AND account = writer_account;
        LEAVE attempt;
    END; END LOOP;
END$$

-- only: mariadb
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
