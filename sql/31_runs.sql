-- galera-lease, schema version 1: the runs of jobs (R40), and the keys and members of commands (R38).
-- The writes answer as those of 33_sidecar.sql do, and leave their transaction open. Each may be sent twice.
DELIMITER $$

-- Answers whether the run is news: the job's first failure, or its first good run after one. A run keeps its
-- first result. A command has no other record of a kill, so that counts as a failure.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_run(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN job_key VARBINARY(255),
        IN run_epoch BIGINT UNSIGNED, IN run_number BIGINT UNSIGNED,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_started_at DATETIME(3),
        IN new_duration_ms BIGINT UNSIGNED, IN new_outcome TEXT, IN new_status SMALLINT UNSIGNED,
        IN new_cause TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE is_stored, news BOOLEAN;
    DECLARE old_failures, new_failures INT UNSIGNED DEFAULT 0;
    DECLARE old_good_at DATETIME(3);
    DECLARE cut_epoch BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    SELECT epoch = run_epoch AND number = run_number AND outcome <> 'running', is_news, good_at,
           failures + (outcome = 'running' AND number = 0 AND epoch < run_epoch)
        INTO is_stored, news, old_good_at, old_failures FROM galera_lease.run
        WHERE lease = lease_key AND job = job_key
        AND (epoch < run_epoch OR epoch = run_epoch AND number <= run_number)
        ORDER BY epoch DESC, number DESC LIMIT 1;
    SELECT epoch INTO cut_epoch FROM galera_lease.run
        WHERE lease = lease_key AND job = job_key ORDER BY epoch DESC, number DESC LIMIT 59, 1;
    START TRANSACTION;
    IF is_stored IS NULL AND run_number = 0 THEN
        INSERT IGNORE INTO galera_lease.command_mark (lease) VALUES (lease_key);
    END IF;
    IF is_stored IS NOT TRUE THEN
        SET new_failures = IF(new_outcome = 'good', 0,
            old_failures + (new_outcome = 'failed' OR run_number = 0 AND new_outcome <> 'running'));
        SET news = (new_failures > 0) <> (old_failures > 0);
        IF news AND new_failures = 0 THEN -- or they would count again once this row is deleted
            UPDATE galera_lease.run SET failures = 0 WHERE lease = lease_key AND job = job_key
                AND (epoch < run_epoch OR epoch = run_epoch AND number < run_number);
        END IF;
        INSERT INTO galera_lease.run (lease, job, epoch, number, member, started_at, duration_ms, outcome,
                exit_status, cause, failures, is_news, good_at)
            VALUES (lease_key, job_key, run_epoch, run_number, member_key, new_started_at, new_duration_ms,
                new_outcome, new_status, new_cause, new_failures, news,
                IF(new_outcome = 'good', new_started_at, old_good_at))
            ON DUPLICATE KEY UPDATE duration_ms = VALUES(duration_ms), outcome = VALUES(outcome),
                exit_status = VALUES(exit_status), cause = VALUES(cause), failures = VALUES(failures),
                is_news = VALUES(is_news), good_at = VALUES(good_at);
    END IF;
    IF cut_epoch IS NOT NULL THEN -- ten at a time, so that 50 to 60 are left
        DELETE FROM galera_lease.run WHERE lease = lease_key AND job = job_key ORDER BY epoch, number LIMIT 10;
    END IF;
    SELECT news AS `changed`;
END$$

-- R38.6. The state 'taken' adds the key unless it exists, and 'free' removes it. A period is deleted only once
-- 1000 later ones are stored, and its readers know that (database/sql/run_key.h).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_key(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN key_name VARBINARY(255),
        IN key_period BIGINT UNSIGNED, IN own_run BINARY(16),
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN run_epoch BIGINT UNSIGNED,
        IN keep_s INT UNSIGNED, IN new_state TEXT, IN new_status SMALLINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE cut BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(COALESCE(lease_key, ''), TRUE); -- IGNORE stores NULL as ''
    START TRANSACTION;
    IF new_state = 'taken' THEN
        INSERT IGNORE INTO galera_lease.run_key (lease, name, period, owner, member, epoch, taken_at,
                keep_until, state)
            VALUES (lease_key, key_name, key_period, own_run, member_key, run_epoch, UTC_TIMESTAMP(3),
                UTC_TIMESTAMP(3) + INTERVAL keep_s SECOND, 'taken');
    ELSEIF new_state = 'free' THEN
        DELETE FROM galera_lease.run_key WHERE lease = lease_key AND name = key_name AND period = key_period
            AND owner = own_run AND state = 'taken';
    ELSE
        UPDATE galera_lease.run_key SET state = new_state, exit_status = new_status
            WHERE lease = lease_key AND name = key_name AND period = key_period AND owner = own_run
            AND state IN ('taken', 'running');
    END IF;
    IF new_state = 'running' AND key_period > 0 THEN
        SELECT period INTO cut FROM galera_lease.run_key
            WHERE lease = lease_key AND name = key_name AND period > 0 ORDER BY period DESC LIMIT 1000, 1;
        DELETE FROM galera_lease.run_key WHERE lease = lease_key AND name = key_name
            AND period BETWEEN 1 AND cut ORDER BY period LIMIT 100;
    END IF;
    SELECT TRUE AS `changed`;
END$$

-- Each command with other arguments is another job, so a lease has a limit, too. A query here finds a row only
-- if there is one to delete: the server adds it to the row count of the CALL, and the caller then repeats that.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_runs(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN days INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for prune_history'
BEGIN
    DECLARE cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL GREATEST(days, 1) DAY;
    DECLARE surplus, key_epoch BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT epoch INTO surplus FROM galera_lease.run WHERE lease = lease_key LIMIT 4000, 1;
    IF surplus IS NOT NULL THEN
        DELETE FROM galera_lease.run WHERE lease = lease_key ORDER BY failures > 0, epoch, number LIMIT 100;
    END IF;
    DELETE FROM galera_lease.run WHERE lease = lease_key AND started_at < cutoff AND failures = 0 LIMIT 100;
    DELETE FROM galera_lease.run_key WHERE lease = lease_key AND keep_until < UTC_TIMESTAMP(3) LIMIT 100;
    SELECT epoch INTO key_epoch FROM galera_lease.run_key WHERE lease = lease_key AND keep_until IS NULL
        ORDER BY epoch DESC LIMIT 10000, 1;
    IF key_epoch IS NOT NULL THEN
        DELETE FROM galera_lease.run_key WHERE lease = lease_key AND keep_until IS NULL AND epoch <= key_epoch
            LIMIT 100;
    END IF;
END$$

-- Each container has a new host name, so the members of commands would pile up. A member calls this just
-- before a heartbeat, because the shared time takes any write of this table for one. A member that still
-- lives adds its row again.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_members(IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes the member of a command that has ended'
BEGIN
    DECLARE member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE deleted INT DEFAULT 0;
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

    CALL galera_lease.require_access(lease_key, TRUE);
    WHILE deleted < 10 DO
        SELECT m.name INTO member_key FROM galera_lease.member m JOIN galera_lease.lease l ON l.name = m.lease
            WHERE m.lease = lease_key AND m.version = 'run --' AND m.epoch_seen <= l.epoch
            AND m.seen_at < UTC_TIMESTAMP(3) - INTERVAL IF(m.role = 'ended', 0, 10) MINUTE LIMIT 1;
        DELETE FROM galera_lease.member_detail WHERE lease = lease_key AND member = member_key;
        DELETE FROM galera_lease.member WHERE lease = lease_key AND name = member_key;
        SET deleted = deleted + 1;
    END WHILE;
END$$

DELIMITER ;
