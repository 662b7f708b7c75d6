-- galera-lease, schema version 1: procedures for operators.
-- The arguments are TEXT on purpose. If the caller's sql_mode is not strict, a narrower type silently
-- truncates and rounds a value before the procedure can check it: '10m' becomes 10.
DELIMITER $$

-- Internal: checks and files a request. USER() is the account with which the caller logged in. CURRENT_USER()
-- would be the owner of this procedure. All verbs share one account, so they also set @galera_lease_login.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_request(
        IN action_name TEXT, IN lease_name TEXT, IN to_member TEXT, IN seconds TEXT, IN reason TEXT,
        IN origin_name TEXT, IN drill BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'checks and writes a request; for the other procedures'
BEGIN
    DECLARE outcome_text TEXT;
    DECLARE error_text TEXT DEFAULT NULL;
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT '';
    DECLARE lease_epoch BIGINT UNSIGNED DEFAULT 0;
    DECLARE lease_state VARCHAR(16) DEFAULT NULL;
    DECLARE lease_holder VARCHAR(63) DEFAULT '';
    DECLARE member_priority INT UNSIGNED DEFAULT NULL;
    DECLARE member_reason VARCHAR(255) DEFAULT '';
    DECLARE member_role VARCHAR(63) DEFAULT '';
    DECLARE member_seen DATETIME DEFAULT NULL;
    DECLARE backs_off, is_damaged BOOLEAN DEFAULT FALSE;
    DECLARE able_members TEXT;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
-- only: mysql pxc
    DECLARE EXIT HANDLER FOR SQLEXCEPTION RESIGNAL;
-- end only

    -- The checks that need no query.
    SET error_text = CASE
        WHEN COALESCE(lease_name, '') = ''
            THEN 'which lease? Give its name first; SELECT lease FROM galera_lease.leader lists them'
        WHEN CHAR_LENGTH(lease_name) > 63 OR lease_name REGEXP '[^A-Za-z0-9._-]' OR lease_name REGEXP '^[.-]'
            THEN 'this cannot be the name of a lease; SELECT lease FROM galera_lease.leader lists them'
        WHEN action_name = 'switchover' AND COALESCE(to_member, '') = ''
            THEN 'to which member? SELECT name FROM galera_lease.controllers lists them; '
                 'for any other: step_down'
        WHEN CHAR_LENGTH(to_member) > 63 OR to_member REGEXP '[^A-Za-z0-9._-]' OR to_member REGEXP '^[.-]'
            THEN 'this cannot be the name of a member; SELECT name FROM galera_lease.controllers lists them'
        WHEN action_name = 'hold' AND (COALESCE(seconds, '') REGEXP '[^0-9]'
            OR CHAR_LENGTH(COALESCE(seconds, '')) NOT BETWEEN 1 AND 9
            OR CAST(seconds AS UNSIGNED) NOT BETWEEN 1 AND 86400)
            THEN 'for how long? Give whole seconds, 1 to 86400 (a day), such as 600'
        WHEN action_name IN ('hold', 'ack', 'release') AND TRIM(COALESCE(reason, '')) = ''
            THEN 'give a reason as the last argument; the history shows it beside your name'
        WHEN CHAR_LENGTH(reason) > 255
            THEN CONCAT('the reason has ', CHAR_LENGTH(reason),
                ' characters; at most 255 are kept: shorten it')
        WHEN reason REGEXP '[[:cntrl:]]' THEN 'the reason must be one line without control characters'
        END;
    IF error_text IS NULL THEN
        SET lease_key = lease_name, member_key = COALESCE(to_member, '');
        SELECT epoch, state, holder INTO lease_epoch, lease_state, lease_holder
            FROM galera_lease.lease WHERE name = lease_key;
        -- The rule of a switchover in sidecar/report/takeover.h. A member that backs off has priority 0, but
        -- says when it could take over. The words of an ordinary follower do not explain that priority.
        SELECT priority, IF(reason_code IN ('held', 'watches'), '', why_not), role,
               seen_at, COALESCE(priority = 0 AND ready_at >= seen_at, FALSE)
            INTO member_priority, member_reason, member_role, member_seen, backs_off
            FROM galera_lease.member WHERE lease = lease_key AND name = member_key;
        IF action_name = 'release' THEN
            CALL galera_lease.read_view('SELECT COUNT(*) INTO @galera_lease_read
                FROM galera_lease.damaged_leases WHERE lease = ?', lease_key);
            SET is_damaged = @galera_lease_read;
        ELSEIF member_role = 'ended' THEN
            CALL galera_lease.read_view('SELECT GROUP_CONCAT(m.name ORDER BY m.name SEPARATOR ", ")
                INTO @galera_lease_read FROM galera_lease.member_standings m
                LEFT JOIN galera_lease.member_detail d
                    ON d.lease = m.lease AND d.member = m.name AND HEX(d.sidecar) = HEX(m.sidecar)
                WHERE m.lease = ? AND NOT m.holds AND m.standing NOT IN ("ended", "not seen")
                AND (m.priority > 0 OR m.ready_at >= m.seen_at) AND m.reason <> "cannot-claim"
                AND COALESCE(d.conditions, "") NOT LIKE "%{_code_:_cannot-claim_,%"', lease_key);
            SET able_members = @galera_lease_read;
        END IF;
        SELECT CASE
            WHEN lease_state IS NULL
                THEN CONCAT('there is no such lease as ', lease_key,
                    '; SELECT lease FROM galera_lease.leader lists them')
            WHEN is_damaged OR origin_name = 'start' THEN NULL
            WHEN action_name = 'switchover' AND backs_off
                AND (lease_state = 'free' OR lease_holder <> member_key)
                THEN NULL
            WHEN lease_state = 'free' AND action_name <> 'ack'
                THEN CONCAT('nobody holds the lease ', lease_key, ' now: nobody would act on it')
            WHEN action_name = 'switchover' AND lease_holder = member_key
                THEN CONCAT(member_key, ' is the leader already')
            WHEN action_name = 'switchover' AND member_priority IS NULL
                THEN CONCAT('there is no such member as ', member_key,
                    '; SELECT name FROM galera_lease.controllers lists them')
            -- Only the leader can tell whether a silent member is alive: clocks may differ here.
            WHEN action_name = 'switchover' AND member_role = 'ended'
                THEN CONCAT(member_key, ' is not alive: its sidecar ended at ', member_seen,
                    ' (UTC). Alive and able to lead: ', COALESCE(able_members, 'none'))
            WHEN action_name = 'switchover' AND member_priority = 0
                THEN CONCAT(member_key, ' cannot take the lease now: ',
                    IF(member_reason = '', 'Its priority is 0',
                        TRIM(TRAILING '.' FROM member_reason)),
                    '. Name another, or ask again later')
            END INTO error_text;
    END IF;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.',
            CASE action_name WHEN 'ack' THEN 'alarm_ack' WHEN 'release' THEN 'release_stopped'
                ELSE IF(origin_name = 'start', 'start_with_hold', action_name) END,
            ': ', error_text));
    END IF;
    -- The column action has no value for a restart. It is a step_down whose epoch has bit 63 set.
    IF action_name = 'restart' THEN
        SET action_name = 'step_down', lease_epoch = lease_epoch | 1 << 63;
    ELSEIF origin_name = 'start' THEN
        SET lease_epoch = 0; -- for a leader of any epoch
    END IF;
    INSERT INTO galera_lease.request
            (lease, action, target, hold_ms, epoch, who, why, asked_at, origin, drill_id, login)
        VALUES (lease_key, action_name, member_key, COALESCE(seconds, 0) * 1000, lease_epoch,
                LEFT(USER(), 255), COALESCE(reason, ''), UTC_TIMESTAMP(3), origin_name, drill,
                LEFT(COALESCE(@galera_lease_login, ''), 255));
    -- No leader can name the member as the next one, so this does. That ends its back-off (R11).
    IF action_name = 'switchover' AND lease_state = 'free' THEN
        UPDATE galera_lease.lease SET target = member_key WHERE name = lease_key AND state = 'free';
        SELECT IF(target = member_key OR (state <> 'free' AND holder = member_key),
                  CONCAT('done: ', member_key, ' is named as the next leader. If its sidecar runs, '
                         'it ends its back-off'),
                  CONCAT('refused: ', holder, ' has taken the lease meanwhile; ask again'))
            INTO outcome_text FROM galera_lease.lease WHERE name = lease_key;
        UPDATE galera_lease.request SET claimed_at = asked_at, finished_at = UTC_TIMESTAMP(3),
            outcome = outcome_text WHERE id = LAST_INSERT_ID();
    END IF;
    SELECT LAST_INSERT_ID() AS request;
END$$

-- Internal: an operator's request.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.ask(
        IN action_name TEXT, IN lease_name TEXT, IN to_member TEXT, IN seconds TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'writes a request of an operator; for the other procedures'
BEGIN
    CALL galera_lease.write_request(action_name, lease_name, to_member, seconds, reason, 'operator', 0);
END$$

-- R20
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.failback(IN lease_name TEXT, IN to_member TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'a switchover that a preferred member asks for'
BEGIN
    CALL galera_lease.require_access(lease_name, TRUE);
    CALL galera_lease.write_request('switchover', lease_name, to_member, NULL,
        CONCAT('failback: ', to_member, ' is preferred'), 'failback', 0);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.drill_switchover(IN lease_name TEXT, IN to_member TEXT, IN drill BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'a switchover that galera-lease drill asks for'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.write_request('switchover', lease_name, to_member, NULL, 'drill', 'drill', drill);
END$$

-- R33: a restart that comes from a drill uses the fence. Only the named member obeys it.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.drill_force_stop(IN lease_name TEXT, IN on_member TEXT, IN drill BIGINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'a restart by the fence that galera-lease drill asks for'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.write_request('restart', lease_name, on_member, NULL, 'forced stop', 'drill', drill);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.drill_record_fence(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN hooks INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease drill: these hooks have passed a forced stop; 0: it has failed'
BEGIN
    CALL galera_lease.require_access(lease_key, FALSE);
    UPDATE galera_lease.member_detail SET proven_fence = hooks
        WHERE lease = lease_key AND member = member_key;
    SELECT 1 AS recorded;
END$$

-- R20: a drill says which epochs it has caused, and for how long no failback is to come. With 0 seconds it
-- ends, and withdraws a request that no leader has claimed. Its first answered request keeps these facts,
-- because no leader writes that row any more.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.drill_progress(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN drill BIGINT UNSIGNED,
        IN last_epoch BIGINT UNSIGNED, IN seconds TINYINT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for galera-lease drill: it goes on, or ends'
BEGIN
    DECLARE answered, unclaimed, lease_epoch BIGINT UNSIGNED;

    CALL galera_lease.require_access(lease_key, FALSE);
    SELECT MAX(epoch) INTO lease_epoch FROM galera_lease.lease WHERE name = lease_key;
    SELECT MIN(IF(outcome <> '', id, NULL)), MAX(IF(outcome = '' AND claimed_by = '', id, NULL))
        INTO answered, unclaimed
        FROM galera_lease.request WHERE lease = lease_key AND origin = 'drill' AND drill_id = drill;
    UPDATE galera_lease.request SET drill_epoch = LEAST(last_epoch, lease_epoch),
        drill_until = UTC_TIMESTAMP(3) + INTERVAL NULLIF(seconds, 0) SECOND WHERE id = answered;
    IF seconds = 0 THEN
        UPDATE galera_lease.request SET outcome = 'refused: the drill has ended',
            claimed_at = UTC_TIMESTAMP(3), finished_at = UTC_TIMESTAMP(3)
            WHERE id = unclaimed AND claimed_by = '';
    END IF;
    SELECT answered IS NOT NULL AS recorded;
END$$

-- For galera-lease check: lists the objects of the schema, including those that the caller may not see.
-- The checksums show whether a routine or the owner's grants differ between two nodes.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.list_objects()
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the tables, views, routines, triggers and constraints of this schema'
BEGIN
    SELECT CAST(CONCAT(IF(table_type = 'VIEW', 'VIEW ', 'TABLE '), table_name) AS BINARY) AS object, 0 AS crc
        FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name NOT LIKE 'pulse\\_%'
    UNION ALL SELECT CONCAT(routine_type, ' ', routine_name),
            CRC32(CONCAT_WS(' ', CRC32(security_type), CRC32(routine_definition)))
        FROM information_schema.routines WHERE routine_schema = 'galera_lease'
    UNION ALL SELECT CONCAT('TRIGGER ', trigger_name), 0 FROM information_schema.triggers
        WHERE event_object_schema = 'galera_lease'
    UNION ALL SELECT CONCAT('CONSTRAINT ', constraint_name), 0 FROM information_schema.table_constraints
        WHERE table_schema = 'galera_lease' AND table_name IN ('lease', 'epoch', 'request')
    UNION ALL SELECT 'USER galera_lease_owner@localhost', BIT_XOR(CRC32(privilege_type))
        FROM information_schema.schema_privileges
        WHERE table_schema = 'galera_lease' AND grantee LIKE '_galera_lease_owner_@_localhost_'
        AND privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE', 'EXECUTE', 'TRIGGER');
END$$

-- Each of these files a request and returns its id. The leader acts on it: see CALL request_outcome(id).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.step_down(IN lease_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'asks the leader to stop its controller and give the lease away'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('step_down', lease_name, NULL, NULL, reason);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.switchover(IN lease_name TEXT, IN to_member TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'asks the leader to hand the lease to the member named'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('switchover', lease_name, to_member, NULL, reason);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.restart(IN lease_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'asks the leader to stop its controller and start it again'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('restart', lease_name, NULL, NULL, reason);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.hold(IN lease_name TEXT, IN seconds TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'asks the leader to lengthen its lease for maintenance'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('hold', lease_name, NULL, seconds, reason);
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.unhold(IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'asks the leader to end a hold before its time'
BEGIN
    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('unhold', lease_name, NULL, NULL, NULL);
END$$

-- R37.6: a job that outlasts its period starts again at its end, so a wait for a gap would never end.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.pause_timers(IN lease_name TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'puts off the run that would follow a running job, for 10 s'
BEGIN
    DECLARE tries INT;
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;

    CALL galera_lease.require_access(COALESCE(lease_name, ''), FALSE);
    SET lease_key = LEFT(lease_name, 63);
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        UPDATE galera_lease.timer SET paused_until = UTC_TIMESTAMP(3) + INTERVAL 10 SECOND
            WHERE lease = lease_key;
        LEAVE attempt;
    END; END LOOP;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.alarm_ack(IN lease_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'acknowledges the alarms, the failed starts and jobs, and the edits on followers'
BEGIN
    DECLARE request_id BIGINT UNSIGNED;
    DECLARE acknowledged, failed_starts, failed_jobs, edits INT UNSIGNED;
    DECLARE live_epoch BIGINT UNSIGNED;
    DECLARE ack_time DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
    DECLARE tries INT;
    -- In the column's character set. With another one no index is used, and the UPDATE locks every event.
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin;

    CALL galera_lease.require_access(lease_name, FALSE);
    CALL galera_lease.ask('ack', lease_name, NULL, NULL, reason);
    -- Needs no sidecar: alarms are rows.
    SET request_id = LAST_INSERT_ID(), lease_key = lease_name;
    SELECT COUNT(*) INTO failed_starts FROM galera_lease.member_detail
        WHERE lease = lease_key AND start_result = 'failed' AND NOT (acked_start_at <=> start_at);
    SELECT COUNT(*) INTO edits FROM galera_lease.member_detail
        WHERE lease = lease_key AND edited_files <> '' AND acked_digest <> edited_digest;
    -- As in the view run_states.
    SELECT COALESCE(MAX(epoch), 0) INTO live_epoch FROM galera_lease.lease WHERE name = lease_key
        AND state <> 'free' AND renewed_at + INTERVAL ttl_ms DIV 1000 + 60 SECOND > UTC_TIMESTAMP(3);
    SELECT COUNT(DISTINCT job) INTO failed_jobs FROM galera_lease.run WHERE lease = lease_key
        AND (failures > 0 OR outcome = 'running' AND number = 0 AND epoch <> live_epoch);
    CALL galera_lease.count_tries(tries);
    attempt: LOOP BEGIN
        DECLARE EXIT HANDLER FOR 1213, 1020 CALL galera_lease.after_conflict(tries);
        UPDATE galera_lease.event SET acked_at = ack_time, acked_by = LEFT(USER(), 255),
            ack_reason = reason WHERE lease = lease_key AND alarm = 1 AND acked_at IS NULL;
        UPDATE galera_lease.member_detail SET acked_start_at = start_at
            WHERE lease = lease_key AND start_result = 'failed' AND NOT (acked_start_at <=> start_at);
        UPDATE galera_lease.member_detail SET acked_digest = edited_digest
            WHERE lease = lease_key AND edited_files <> '' AND acked_digest <> edited_digest;
        UPDATE galera_lease.run SET failures = 0,
            outcome = IF(outcome = 'running' AND epoch <> live_epoch, 'unknown', outcome)
            WHERE lease = lease_key AND failed_jobs > 0
            AND (failures > 0 OR outcome = 'running' AND number = 0 AND epoch <> live_epoch);
        LEAVE attempt;
    END; END LOOP;
    SELECT COUNT(*) INTO acknowledged FROM galera_lease.event
        WHERE lease = lease_key AND alarm = 1 AND acked_at = ack_time;
    UPDATE galera_lease.request SET claimed_at = asked_at, finished_at = UTC_TIMESTAMP(3),
        outcome = IF(acknowledged + failed_starts + failed_jobs + edits > 0,
                     CONCAT('done: ', acknowledged, ' alarm(s) acknowledged',
                            IF(failed_starts > 0, CONCAT(', and ', failed_starts, ' failed start(s)'), ''),
                            IF(failed_jobs > 0, CONCAT(', and ', failed_jobs, ' failed job(s)'), ''),
                            IF(edits > 0, CONCAT(', and edited files on ', edits, ' member(s)'), '')),
                     'refused: there is no open alarm')
        WHERE id = request_id;
END$$

-- For forget_member: silence counts only while writes arrive. A busy node has short backlogs.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.refuse_in_stall(IN lease_name TEXT)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'fails while writes are stalled; for forget_member'
BEGIN
    DECLARE lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin DEFAULT lease_name;
    DECLARE samples, stalled INT UNSIGNED DEFAULT 0;
    REPEAT
        DO SLEEP(IF(stalled, 0.1, 0));
        CALL galera_lease.read_view(
            'SELECT COUNT(*) INTO @galera_lease_read FROM galera_lease.write_stalls WHERE lease = ?',
            lease_key);
        SET stalled = @galera_lease_read, samples = samples + 1;
    UNTIL NOT stalled OR samples = 10 END REPEAT;
    IF stalled THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.forget_member: writes are stalled, so the member may be alive. Try again later';
    END IF;
END$$

-- Removes a member whose host is gone permanently. This is no request, because no leader has to act. The
-- history records the caller. Clocks may differ, so only the heartbeat shows whether the member is alive. The
-- epoch that it remembers must not be lost, because the next epoch must be higher.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.forget_member(IN lease_name TEXT, IN member_name TEXT, IN reason TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'takes a member that is gone for good out of the list'
BEGIN
    DECLARE lease_key, member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin
        DEFAULT LEFT(COALESCE(member_name, ''), 63);
    DECLARE error_text, lease_holder, member_role TEXT DEFAULT NULL;
    DECLARE lease_epoch, member_epoch, first_heartbeat, last_heartbeat BIGINT UNSIGNED DEFAULT 0;
    DECLARE wait_s DECIMAL(6,1) DEFAULT 0;
    DECLARE ttl, interval_ms INT UNSIGNED DEFAULT 0; -- ms
    DECLARE step_began DATETIME(6);
    DECLARE own_transaction, holds, is_drained BOOLEAN;
    DECLARE remaining INT;
    DECLARE tries INT;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    CALL galera_lease.require_access(lease_name, FALSE);
    SET lease_key = LEFT(COALESCE(lease_name, ''), 63);
    CALL galera_lease.refuse_in_stall(lease_key);
    CALL galera_lease.catch_up();
    SELECT epoch, IF(state = 'free', '', holder), LEAST(ttl_ms, 60000)
        INTO lease_epoch, lease_holder, ttl FROM galera_lease.lease WHERE name = lease_key;
    -- Waits as long as other members do: for three lost heartbeats, or for two and the 6.5 s without writes
    -- after a database node dies.
    SET interval_ms = GREATEST(LEAST(ttl / 5, 2000), ttl / 10);
    SET wait_s = 1 + GREATEST(3 * interval_ms + ttl / 10,
                              2 * interval_ms + LEAST(6500, ttl * 13 / 20)) / 1000;
    SELECT role, epoch_seen, heartbeat, heartbeat
        INTO member_role, member_epoch, first_heartbeat, last_heartbeat
        FROM galera_lease.member WHERE lease = lease_key AND name = member_key;
    SELECT COUNT(*) INTO is_drained FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
    SET member_role = COALESCE(member_role, IF(is_drained, 'ended', NULL));
    SET error_text = CASE
        WHEN lease_holder IS NULL
            THEN 'there is no such lease; SELECT lease FROM galera_lease.leader lists them'
        WHEN member_role IS NULL
            THEN 'there is no such member; SELECT name FROM galera_lease.controllers lists them'
        WHEN lease_holder = member_key
            THEN CONCAT(member_key, ' holds the lease: while it lives, switch over first; '
                'if its host is off, free the lease: galera-lease release --i-stopped-it --reason TEXT')
        WHEN member_epoch > lease_epoch
            THEN CONCAT(member_key, ' remembers epoch ', member_epoch, ' and the lease has ', lease_epoch,
                ': commits were lost. Forget it after the next leader has started, '
                'which takes an epoch above both')
        WHEN CHAR_LENGTH(reason) > 200 OR reason REGEXP '[[:cntrl:]]'
            THEN 'the reason must be one line of at most 200 characters'
        END;
    WHILE error_text IS NULL AND member_role <> 'ended' AND wait_s > 0 AND last_heartbeat = first_heartbeat DO
        SET step_began = UTC_TIMESTAMP(6);
        DO SLEEP(0.5);
        SET wait_s = wait_s - 0.5;
        CALL galera_lease.catch_up();
        SELECT heartbeat INTO last_heartbeat
            FROM galera_lease.member WHERE lease = lease_key AND name = member_key;
        CALL galera_lease.refuse_in_stall(lease_key);
        IF UTC_TIMESTAMP(6) > step_began + INTERVAL 3 SECOND THEN -- the causal read has waited
            SET error_text = 'writes were stalled, so the member may be alive. Try again';
        END IF;
    END WHILE;
    IF error_text IS NULL THEN
        CALL galera_lease.require_access(lease_name, FALSE); -- a load may have begun meanwhile
        -- This also works in a caller's transaction, where the reads above see one snapshot.
        CALL galera_lease.count_tries(tries);
        SET own_transaction = tries > 1;
        SELECT COUNT(*) INTO remaining FROM galera_lease.member_detail WHERE FALSE; -- see preload
        attempt: LOOP BEGIN
            DECLARE EXIT HANDLER FOR 1213, 1020 BEGIN
                IF own_transaction THEN ROLLBACK AND NO CHAIN NO RELEASE; END IF;
                CALL galera_lease.after_conflict(tries);
            END;
            DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
                IF own_transaction THEN ROLLBACK AND NO CHAIN NO RELEASE; END IF;
                RESIGNAL;
            END;
            CALL galera_lease.catch_up();
            IF own_transaction THEN START TRANSACTION; END IF;
            SELECT COUNT(*) INTO holds FROM galera_lease.lease
                WHERE name = lease_key AND state <> 'free' AND holder = member_key FOR UPDATE;
            DELETE FROM galera_lease.member WHERE lease = lease_key AND name = member_key
                AND heartbeat = first_heartbeat AND role = member_role AND NOT holds;
            SELECT COUNT(*) INTO remaining FROM galera_lease.member
                WHERE lease = lease_key AND name = member_key FOR UPDATE;
            IF remaining = 0 THEN
                DELETE FROM galera_lease.member_detail WHERE lease = lease_key AND member = member_key;
            END IF;
            IF own_transaction THEN COMMIT AND NO CHAIN NO RELEASE; END IF;
            LEAVE attempt;
        END; END LOOP;
        IF remaining > 0 THEN
            SET error_text = CONCAT(member_key, ' is alive: end its sidecar first');
        END IF;
    END IF;
    IF error_text IS NOT NULL THEN
        CALL galera_lease.fail(CONCAT('galera_lease.forget_member: ', error_text));
    END IF;
    DELETE FROM galera_lease.drain WHERE lease = lease_key AND member = member_key;
    INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, login)
        VALUES (lease_key, lease_epoch, member_key, 'forgotten',
                LEFT(CONCAT_WS(': ', USER(), NULLIF(reason, '')), 255), UTC_TIMESTAMP(3),
                LEFT(COALESCE(@galera_lease_login, ''), 255));
    SELECT 1 AS forgotten;
END$$

-- The read is causal, because the leader may have written the outcome through another node.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.request_outcome(IN request BIGINT UNSIGNED)
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'what became of a request'
BEGIN
    DECLARE request_exists BOOLEAN DEFAULT FALSE;
    CALL galera_lease.catch_up();
    SELECT COUNT(*) INTO request_exists
        FROM galera_lease.request WHERE id = request;
    IF NOT request_exists THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
            'galera_lease.request_outcome: there is no such request; '
            'SELECT * FROM galera_lease.requests lists them';
    END IF;
    CALL galera_lease.read_view('SELECT * FROM galera_lease.requests WHERE id = ?', request);
END$$

DELIMITER ;
