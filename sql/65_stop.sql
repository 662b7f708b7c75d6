-- galera-lease, schema version 1: a lease that is stopped or retired cannot be claimed (R16).
-- Stopped: the controller runs on no host. Retired: it runs on the last member's host, without the lease.
-- Both are columns of the lease row, so Galera certifies them against a claim. Neither changes its version.
-- @galera_lease_written stands in for ROW_COUNT(): see after_conflict.
DELIMITER $$

-- Checks the arguments of the procedures below. NULL: that procedure has no such argument.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.check_bar(IN caller TEXT, IN lease_name TEXT, IN member_name TEXT, IN reason TEXT)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for stop, start, retire, revive, drain and undrain'
BEGIN
    DECLARE leases INT UNSIGNED;
    DECLARE error_text TEXT;

    CALL galera_lease.catch_up();
    SELECT COUNT(*) INTO leases FROM galera_lease.lease
        WHERE CAST(name AS BINARY) = CAST(lease_name AS BINARY);
    SET error_text = CASE
        WHEN leases = 0 THEN 'there is no such lease; SELECT lease FROM galera_lease.leader lists them'
        WHEN CHAR_LENGTH(member_name) NOT BETWEEN 1 AND 63 OR member_name REGEXP '[^A-Za-z0-9._-]|^[.-]'
            THEN 'this cannot be the name of a member; SELECT name FROM galera_lease.controllers lists them'
        WHEN TRIM(reason) = ''
            THEN 'give a reason as the last argument; the history shows it beside your name'
        WHEN CHAR_LENGTH(reason) > 255 OR reason REGEXP '[[:cntrl:]]'
            THEN 'the reason must be one line of at most 255 characters'
        END;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.', caller, ': ', error_text));
    END IF;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.record_bar(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN happened TEXT, IN member_name TEXT,
        IN detail TEXT)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: writes the history'
BEGIN
    DECLARE lease_epoch BIGINT UNSIGNED;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    SELECT epoch INTO lease_epoch FROM galera_lease.lease WHERE name = lease_key;
    INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, login)
        VALUES (lease_key, lease_epoch, COALESCE(member_name, ''), happened,
                LEFT(CONCAT_WS(': ', USER(), detail), 255), UTC_TIMESTAMP(3),
                LEFT(COALESCE(@galera_lease_login, ''), 255));
END$$

-- The controller has stopped once the view leader shows no leader. A second stop keeps the user and reason.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.stop(IN lease_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the controller stops, and stays stopped on all hosts until start'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE has_changed BOOLEAN;
    DECLARE tries INT;
    DECLARE unasked_epoch BIGINT UNSIGNED;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('stop', lease_name, NULL, COALESCE(reason, ''));
    SET lease_key = lease_name;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        SET @galera_lease_written = NULL;
        UPDATE galera_lease.lease SET stopped_at = UTC_TIMESTAMP(3), stopped_by = LEFT(USER(), 255),
            stop_reason = (@galera_lease_written := reason) WHERE name = lease_key AND stopped_at IS NULL;
        SET has_changed = @galera_lease_written IS NOT NULL;
        LEAVE attempt;
    END; END LOOP;
    IF has_changed THEN
        CALL galera_lease.record_bar(lease_key, 'lease_stopped', NULL, reason);
    END IF;
    -- R16.3: the holder's renewal files the step_down, but only if it can call write_lease.
    SELECT MAX(l.epoch) INTO unasked_epoch FROM galera_lease.lease l
        JOIN galera_lease.member_detail d ON d.lease = l.name AND d.member = l.holder
        LEFT JOIN galera_lease.request r ON r.lease = l.name AND r.outcome = '' AND r.origin = 'stop'
        WHERE l.name = lease_key AND l.state = 'held' AND r.id IS NULL
        AND (d.conditions LIKE '%"cannot-claim"%' OR d.conditions LIKE '%"rehearsal-failed"%');
    IF unasked_epoch IS NOT NULL THEN
        INSERT INTO galera_lease.request (lease, action, epoch, who, origin, why, asked_at)
            VALUES (lease_key, 'step_down', unasked_epoch, LEFT(USER(), 255), 'stop',
                    LEFT(CONCAT('stop: ', reason), 255), UTC_TIMESTAMP(3));
    END IF;
    SELECT has_changed AS `changed`, IF(state = 'free', NULL, holder) AS leader
        FROM galera_lease.lease WHERE name = lease_key;
END$$

-- Also withdraws what no leader has claimed: the step-down of the stop, and the hold of an earlier start.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.end_stop(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN own_hold BIGINT UNSIGNED,
        OUT has_changed BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for start and start_with_hold'
BEGIN
    DECLARE tries INT;
    DECLARE request_id BIGINT UNSIGNED DEFAULT 0;

    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        SET @galera_lease_written = NULL;
        UPDATE galera_lease.lease SET stopped_at = NULL, stopped_by = '',
            stop_reason = (@galera_lease_written := '') WHERE name = lease_key AND stopped_at IS NOT NULL;
        SET has_changed = @galera_lease_written IS NOT NULL;
        LEAVE attempt;
    END; END LOOP;
    IF has_changed THEN
        CALL galera_lease.record_bar(lease_key, 'lease_started', NULL, NULL);
        unclaimed: LOOP
            SELECT MIN(id) INTO request_id FROM galera_lease.request WHERE lease = lease_key
                AND claimed_by = '' AND outcome = '' AND id <> own_hold AND id > request_id
                AND origin IN ('stop', 'start');
            IF request_id IS NULL THEN LEAVE unclaimed; END IF;
            UPDATE galera_lease.request SET outcome = 'refused: the lease was started again',
                claimed_at = UTC_TIMESTAMP(3), finished_at = UTC_TIMESTAMP(3)
                WHERE id = request_id AND claimed_by = '';
        END LOOP;
    END IF;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.start(IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'ends a stop: the members elect a leader'
BEGIN
    DECLARE has_changed BOOLEAN;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('start', lease_name, NULL, NULL);
    CALL galera_lease.end_stop(lease_name, 0, has_changed);
    SELECT has_changed AS `changed`;
END$$

-- R12.2: the request comes first, so the next holder sees it with its claim. Returns its id.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.start_with_hold(IN lease_name TEXT, IN seconds TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'ends a stop: the next leader begins a hold, and then starts its controller'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE error_text TEXT;
    DECLARE has_changed BOOLEAN;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.check_bar('start_with_hold', lease_name, NULL, NULL);
    SET lease_key = lease_name;
    SELECT CASE
        WHEN retired_at IS NOT NULL THEN 'the lease is retired: run galera-lease enable first'
        WHEN stopped_at IS NULL THEN 'the lease is not stopped; for a running controller, use hold'
        WHEN state <> 'free' THEN 'the leader has not confirmed the stop: repeat stop first'
        END INTO error_text FROM galera_lease.lease WHERE name = lease_key;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.start_with_hold: ', error_text));
    END IF;
    CALL galera_lease.write_request('hold', lease_name, NULL, seconds, reason, 'start', 0);
    CALL galera_lease.end_stop(lease_key, LAST_INSERT_ID(), has_changed);
END$$

-- The last member leaves. 0: the lease is stopped, or another member holds it or has retired it.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.retire(IN lease_name TEXT, IN member_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease disable: this member''s controller runs on without the lease'
BEGIN
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE has_changed BOOLEAN;
    DECLARE tries INT;

    CALL galera_lease.require_access(lease_name, TRUE);
    CALL galera_lease.check_bar('retire', lease_name, COALESCE(member_name, ''), NULL);
    SET lease_key = lease_name, member_key = member_name;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        SET @galera_lease_written = NULL;
        UPDATE galera_lease.lease SET retired_at = COALESCE(retired_at, UTC_TIMESTAMP(3)),
            retired_by = member_key, reviving = (@galera_lease_written := FALSE), sync = IF(sync = 1, 2, sync)
            WHERE name = lease_key AND stopped_at IS NULL
            AND (holder = member_key OR (state = 'free' AND nonce = UNHEX(REPEAT('0', 32))))
            AND (retired_at IS NULL OR (retired_by = member_key AND reviving));
        SET has_changed = @galera_lease_written IS NOT NULL;
        LEAVE attempt;
    END; END LOOP;
    IF has_changed THEN
        CALL galera_lease.record_bar(lease_key, 'retired', member_key, NULL);
        SELECT 1 AS retired;
    ELSE
        SELECT stopped_at IS NULL AND retired_at IS NOT NULL AND retired_by = member_key AND NOT reviving
            AS retired FROM galera_lease.lease WHERE name = lease_key;
    END IF;
END$$

-- With the member that retired the lease: only that member may claim, so it adopts or stops its controller
-- first. Its next claim or renewal ends the retirement. With NULL: the retirement ends now.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.revive(IN lease_name TEXT, IN member_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease enable: ends a retirement'
BEGIN
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;
    DECLARE error_text TEXT;
    DECLARE has_changed, is_retired BOOLEAN;
    DECLARE tries INT;

    CALL galera_lease.require_access(lease_name, TRUE);
    CALL galera_lease.check_bar('revive', lease_name, member_name, NULL);
    SET lease_key = lease_name, member_key = member_name;
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        SELECT COUNT(*) INTO is_retired FROM galera_lease.lease
            WHERE name = lease_key AND retired_at IS NOT NULL;
        IF is_retired THEN -- the timers may have run without the lease (R37.7)
            DELETE FROM galera_lease.timer WHERE lease = lease_key;
        END IF;
        SET @galera_lease_written = NULL;
        IF member_key IS NULL THEN
            UPDATE galera_lease.lease SET retired_at = NULL, retired_by = '',
                reviving = (@galera_lease_written := FALSE) WHERE name = lease_key AND retired_at IS NOT NULL;
        ELSE
            UPDATE galera_lease.lease SET reviving = (@galera_lease_written := TRUE)
                WHERE name = lease_key AND retired_at IS NOT NULL AND retired_by = member_key
                AND NOT reviving;
        END IF;
        SET has_changed = @galera_lease_written IS NOT NULL;
        LEAVE attempt;
    END; END LOOP;
    IF has_changed THEN
        CALL galera_lease.record_bar(lease_key, 'revived', member_key, NULL);
    ELSE
        SELECT MAX(CONCAT('galera_lease.revive: ', retired_by, ' has retired the lease, and the controller ',
            'may run there without it. Run galera-lease enable on ', retired_by, ' first')) INTO error_text
            FROM galera_lease.lease
            WHERE name = lease_key AND retired_at IS NOT NULL AND retired_by <> member_key;
    END IF;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(error_text);
    END IF;
END$$

DELIMITER ;

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER /* or DEFINER */
VIEW galera_lease.stops AS
SELECT name AS lease, IF(state = 'free', NULL, holder) AS leader, stopped_at, stopped_by, stop_reason,
       retired_at, retired_by
FROM galera_lease.lease WHERE stopped_at IS NOT NULL OR retired_at IS NOT NULL
ORDER BY name;
