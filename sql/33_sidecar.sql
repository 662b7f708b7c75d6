-- galera-lease, schema version 1: the sidecars' writes, except the claim and the files.
-- Most of these return whether they have changed a row, and leave their transaction open. The sidecar sends
-- the COMMIT with the call. While a procedure runs, the process list shows its thread only to the owner. So
-- the sidecar could not see a commit that hangs there (database/link/admission.h).
DELIMITER $$

-- Compares and sets the lease row (R2). Only write_lease gives a new epoch or nonce. NULL for marks
-- or hold_text keeps what the row has. With NULL for old_counter it only tests that a renewal would work.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.renew_lease(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN old_epoch BIGINT UNSIGNED,
        IN old_counter BIGINT UNSIGNED, IN old_nonce BINARY(16),
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_ttl_ms INT UNSIGNED,
        IN new_state TEXT, IN new_target TEXT, IN marks BOOLEAN, IN pulse_ms INT UNSIGNED,
        IN hold_ms INT UNSIGNED, IN hold_text TEXT, IN unblocked BOOLEAN, IN offer TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: renews or releases the lease'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    IF offer IS NULL THEN
        UPDATE galera_lease.lease SET counter = old_counter + 1, nonce = IF(new_state = 'free', '', nonce),
            holder = member_key, ttl_ms = new_ttl_ms, state = new_state, target = new_target,
            mark = CASE WHEN marks THEN old_nonce WHEN marks IS NULL THEN mark END,
            pulse_ttl_ms = CASE WHEN marks THEN NULLIF(pulse_ms, 0) WHEN marks IS NULL THEN pulse_ttl_ms END,
            renewed_at = IF(new_state = 'free', renewed_at, UTC_TIMESTAMP(3)),
            hold_until = UTC_TIMESTAMP(3) + INTERVAL NULLIF(hold_ms, 0) * 1000 MICROSECOND,
            hold_reason = IF(hold_ms = 0, '', COALESCE(hold_text, hold_reason))
            WHERE name = lease_key AND epoch = old_epoch AND counter = old_counter AND nonce = old_nonce
            AND old_counter IS NOT NULL AND (NOT unblocked OR (stopped_at IS NULL AND NOT reviving));
        SELECT ROW_COUNT() > 0 AS `changed`;
-- only: mariadb
    ELSE -- only a schema with a quick ttl has this column
        UPDATE galera_lease.lease SET counter = old_counter + 1, nonce = IF(new_state = 'free', '', nonce),
            holder = member_key, ttl_ms = new_ttl_ms, state = new_state, target = new_target,
            quick_offer = offer,
            mark = CASE WHEN marks THEN old_nonce WHEN marks IS NULL THEN mark END,
            pulse_ttl_ms = CASE WHEN marks THEN NULLIF(pulse_ms, 0) WHEN marks IS NULL THEN pulse_ttl_ms END,
            renewed_at = IF(new_state = 'free', renewed_at, UTC_TIMESTAMP(3)),
            hold_until = UTC_TIMESTAMP(3) + INTERVAL NULLIF(hold_ms, 0) * 1000 MICROSECOND,
            hold_reason = IF(hold_ms = 0, '', COALESCE(hold_text, hold_reason))
            WHERE name = lease_key AND epoch = old_epoch AND counter = old_counter AND nonce = old_nonce
            AND old_counter IS NOT NULL AND (NOT unblocked OR (stopped_at IS NULL AND NOT reviving));
        SELECT ROW_COUNT() > 0 AS `changed`;
-- end only
    END IF;
END$$

-- Changes nothing if another run than own_run has written the row (R10); NULL takes it from any run.
-- incarnation is last: assignments run left to right, and the others test its old value.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_heartbeat(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN own_run BINARY(16),
        IN new_run BINARY(16), IN reads_pulse BOOLEAN, IN shared_ms BIGINT, IN takeover_ms BIGINT UNSIGNED,
        IN new_heartbeat BIGINT UNSIGNED, IN new_epoch_seen BIGINT UNSIGNED, IN new_priority INT UNSIGNED,
        IN new_port SMALLINT UNSIGNED, IN new_http_port SMALLINT UNSIGNED, IN new_reason_code TEXT,
        IN new_role TEXT, IN new_why_not TEXT, IN new_address TEXT, IN new_version TEXT, IN new_sidecar TEXT,
        IN new_digest TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    INSERT INTO galera_lease.member (lease, name, pulses_at, clock_offset_ms, ready_at, heartbeat, epoch_seen,
            priority, port, http_port, reason_code, role, why_not, address, version, sidecar, digest, seen_at,
            incarnation)
        VALUES (lease_key, member_key, IF(reads_pulse, UTC_TIMESTAMP(3), NULL),
            shared_ms - TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000,
            UTC_TIMESTAMP(3) + INTERVAL takeover_ms * 1000 MICROSECOND,
            new_heartbeat, new_epoch_seen, new_priority, new_port, new_http_port, new_reason_code, new_role,
            new_why_not, new_address, new_version, new_sidecar, new_digest, UTC_TIMESTAMP(3), new_run)
        ON DUPLICATE KEY UPDATE
            pulses_at = IF(incarnation <> own_run, pulses_at, COALESCE(VALUES(pulses_at), pulses_at)),
            clock_offset_ms = IF(incarnation <> own_run, clock_offset_ms,
                COALESCE(VALUES(clock_offset_ms), clock_offset_ms)),
            ready_at = IF(incarnation <> own_run, ready_at, VALUES(ready_at)),
            heartbeat = IF(incarnation <> own_run, heartbeat, VALUES(heartbeat)),
            epoch_seen = IF(incarnation <> own_run, epoch_seen, VALUES(epoch_seen)),
            priority = IF(incarnation <> own_run, priority, VALUES(priority)),
            port = IF(incarnation <> own_run, port, VALUES(port)),
            http_port = IF(incarnation <> own_run, http_port, VALUES(http_port)),
            reason_code = IF(incarnation <> own_run, reason_code, VALUES(reason_code)),
            role = IF(incarnation <> own_run, role, VALUES(role)),
            why_not = IF(incarnation <> own_run, why_not, VALUES(why_not)),
            address = IF(incarnation <> own_run, address, VALUES(address)),
            version = IF(incarnation <> own_run, version, VALUES(version)),
            sidecar = IF(incarnation <> own_run, sidecar, VALUES(sidecar)),
            digest = IF(incarnation <> own_run, digest, VALUES(digest)),
            seen_at = IF(incarnation <> own_run, seen_at, VALUES(seen_at)),
            incarnation = IF(incarnation <> own_run, incarnation, VALUES(incarnation));
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

-- A sidecar that has not started the controller yet keeps what its last run has stored about a start.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_member_detail(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_sidecar TEXT,
        IN new_digest BIGINT UNSIGNED, IN new_failover_ms INT UNSIGNED, IN new_controller TEXT,
        IN new_addresses TEXT, IN new_sync_paths TEXT, IN new_extra_hooks TEXT, IN new_edited_files TEXT,
        IN new_edited_digest BIGINT UNSIGNED, IN new_suspects_since BIGINT UNSIGNED,
        IN new_suspect_files TEXT, IN new_suspect_paths TEXT, IN new_access_warning TEXT,
        IN new_old_program TEXT, IN new_pending_step TEXT, IN new_pending_for TEXT, IN new_conditions TEXT,
        IN new_nodes TEXT, IN new_command_identity TEXT, IN new_answered_ips INT UNSIGNED,
        IN new_silent_ips INT UNSIGNED, IN new_neighbours TEXT, IN new_ip_conflict TEXT,
        IN new_down_since DATETIME(3), IN new_start_result TEXT, IN new_start_epoch BIGINT UNSIGNED,
        IN new_start_at DATETIME(3), IN new_start_cause TEXT, IN new_start_log TEXT,
        IN new_start_repeated BOOLEAN)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    INSERT INTO galera_lease.member_detail (lease, member, sidecar, digest, failover_ms, controller,
            addresses, sync_paths, extra_hooks, edited_files, edited_digest, suspects_since, suspect_files,
            suspect_paths, access_warning, old_program, pending_step, pending_for, conditions, nodes,
            command_identity, answered_ips, silent_ips, neighbours, ip_conflict, down_since, start_result,
            start_epoch, start_at, start_cause, start_log, start_repeated)
        VALUES (lease_key, member_key, new_sidecar, new_digest, new_failover_ms, new_controller,
            new_addresses, new_sync_paths, new_extra_hooks, new_edited_files, new_edited_digest,
            new_suspects_since, new_suspect_files, new_suspect_paths, new_access_warning, new_old_program,
            new_pending_step, new_pending_for, new_conditions, new_nodes, new_command_identity,
            new_answered_ips, new_silent_ips, new_neighbours, new_ip_conflict, new_down_since,
            new_start_result, new_start_epoch, new_start_at, new_start_cause, new_start_log,
            new_start_repeated)
        ON DUPLICATE KEY UPDATE sidecar = new_sidecar, digest = new_digest, failover_ms = new_failover_ms,
            controller = new_controller, addresses = new_addresses, sync_paths = new_sync_paths,
            extra_hooks = new_extra_hooks, edited_files = new_edited_files, edited_digest = new_edited_digest,
            suspects_since = new_suspects_since, suspect_files = new_suspect_files,
            suspect_paths = new_suspect_paths, access_warning = new_access_warning,
            old_program = new_old_program, pending_step = new_pending_step, pending_for = new_pending_for,
            conditions = new_conditions, nodes = new_nodes, command_identity = new_command_identity,
            answered_ips = new_answered_ips, silent_ips = new_silent_ips, neighbours = new_neighbours,
            ip_conflict = new_ip_conflict,
            down_since = IF(new_start_result = 'never', COALESCE(new_down_since, down_since), new_down_since),
            start_result = IF(new_start_result = 'never', start_result, new_start_result),
            start_epoch = IF(new_start_result = 'never', start_epoch, new_start_epoch),
            start_at = IF(new_start_result = 'never', start_at, new_start_at),
            start_cause = IF(new_start_result = 'never', start_cause, new_start_cause),
            start_log = IF(new_start_result = 'never', start_log, new_start_log),
            start_repeated = IF(new_start_result = 'never', start_repeated, new_start_repeated);
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

-- IGNORE: the event may already be stored, if the answer to an earlier try was lost. The key event_once spans
-- all leases, so origin is a digest with the lease: another lease's account cannot occupy that key (R39).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.add_event(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_epoch BIGINT UNSIGNED,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_what TEXT, IN new_reason TEXT,
        IN new_at DATETIME(3), IN is_alarm BOOLEAN, IN own_run BINARY(16), IN new_number BIGINT UNSIGNED,
        IN offset_ms BIGINT, IN age_ms BIGINT UNSIGNED, IN new_request_origin TEXT, IN new_last_push TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(COALESCE(lease_key, ''), TRUE); -- IGNORE stores NULL as ''
    START TRANSACTION;
    INSERT IGNORE INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm, origin, number,
            clock_offset_ms, files_age_ms, request_origin, last_push)
        VALUES (lease_key, new_epoch, member_key, new_what, new_reason, new_at, is_alarm,
            UNHEX(MD5(CONCAT(HEX(own_run), lease_key))), new_number, offset_ms, age_ms, new_request_origin,
            new_last_push);
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.claim_request(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN request_id BIGINT UNSIGNED,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    UPDATE galera_lease.request SET claimed_by = member_key, claimed_at = UTC_TIMESTAMP(3)
        WHERE id = request_id AND lease = lease_key AND claimed_by = '';
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.finish_request(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN request_id BIGINT UNSIGNED,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_outcome TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    UPDATE galera_lease.request SET outcome = new_outcome, finished_at = UTC_TIMESTAMP(3)
        WHERE id = request_id AND lease = lease_key AND claimed_by = member_key;
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

-- Selects by id, so that a delayed call cannot change requests that were claimed meanwhile.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.abandon_requests(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN request_ids TEXT CHARACTER SET ascii,
        IN member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN new_outcome TEXT)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: answers the requests that an earlier run has left'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    UPDATE galera_lease.request SET outcome = new_outcome, finished_at = UTC_TIMESTAMP(3)
        WHERE FIND_IN_SET(id, request_ids) AND lease = lease_key AND claimed_by = member_key AND outcome = '';
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

-- Keeps the row of a later leader (R37). epoch is last, because the other assignments test its old value.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_timer(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN timer_key VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin, IN new_job TEXT, IN new_outcome TEXT,
        IN new_started_at DATETIME(3), IN new_ended_at DATETIME(3), IN new_covered_until DATETIME(3),
        IN new_stopped_at DATETIME(3), IN new_epoch BIGINT UNSIGNED, IN new_next_at DATETIME(3),
        IN new_noted_at DATETIME(3))
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    START TRANSACTION;
    INSERT INTO galera_lease.timer (lease, name, job, outcome, started_at, ended_at, covered_until,
            stopped_at, epoch, next_at, next_epoch, noted_at)
        VALUES (lease_key, timer_key, new_job, new_outcome, new_started_at, new_ended_at, new_covered_until,
            new_stopped_at, new_epoch, new_next_at, new_epoch, new_noted_at)
        ON DUPLICATE KEY UPDATE
            job = IF(epoch > new_epoch, job, new_job),
            outcome = IF(epoch > new_epoch, outcome, new_outcome),
            started_at = IF(epoch > new_epoch, started_at, new_started_at),
            ended_at = IF(epoch > new_epoch, ended_at, new_ended_at),
            covered_until = IF(epoch > new_epoch, covered_until, new_covered_until),
            stopped_at = IF(epoch > new_epoch, stopped_at, new_stopped_at),
            next_at = IF(epoch > new_epoch, next_at, new_next_at),
            next_epoch = IF(epoch > new_epoch, next_epoch, new_epoch),
            noted_at = IF(epoch > new_epoch, noted_at, new_noted_at),
            epoch = IF(epoch > new_epoch, epoch, new_epoch);
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.delete_timer(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        IN timer_key VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars'
BEGIN
    DECLARE job_key VARBINARY(255);
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    SELECT MAX(job) INTO job_key FROM galera_lease.timer WHERE lease = lease_key AND name = timer_key;
    SELECT IF(COUNT(*) = 1, job_key, NULL) INTO job_key FROM galera_lease.timer
        WHERE lease = lease_key AND CAST(job AS BINARY) = job_key;
    START TRANSACTION;
    DELETE FROM galera_lease.run WHERE lease = lease_key AND job = job_key;
    DELETE FROM galera_lease.timer WHERE lease = lease_key AND name = timer_key;
    SELECT ROW_COUNT() > 0 AS `changed`;
END$$

-- The leader calls it. A DELETE of several rows can lock the gap where new requests go.
-- Sidecars call again soon if the server counts a changed row. It counts each row of a SELECT INTO, too, so
-- the query must have no row if there is nothing to delete.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_requests(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN days INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes some requests that are older than the history'
BEGIN
    DECLARE cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL GREATEST(days, 1) DAY;
    DECLARE request_id BIGINT UNSIGNED;
    DECLARE deleted INT DEFAULT 0;
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

    CALL galera_lease.require_access(lease_key, TRUE);
    WHILE deleted < 10 DO
        SELECT id INTO request_id FROM galera_lease.request WHERE lease = lease_key
            AND asked_at < cutoff AND COALESCE(finished_at, asked_at) < cutoff ORDER BY asked_at LIMIT 1;
        DELETE FROM galera_lease.request WHERE id = request_id;
        SET deleted = deleted + 1;
    END WHILE;
END$$

-- The caller calls again soon if the row count is not 0. On MySQL that is the count of the last statement.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.prune_history(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN days INT UNSIGNED)
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: deletes some old requests, runs and events'
BEGIN
    CALL galera_lease.require_access(lease_key, TRUE);
    CALL galera_lease.prune_requests(lease_key, days);
    CALL galera_lease.prune_runs(lease_key, days);
    DELETE FROM galera_lease.event WHERE lease = lease_key AND at < UTC_TIMESTAMP(3) - INTERVAL days DAY
        AND (NOT alarm OR acked_at IS NOT NULL) LIMIT 100;
END$$

-- only: mariadb
-- A write set that leaves no row (database/link/replication.h).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.write_nothing()
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for a test that writes are replicated'
BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(NULL, FALSE);
    START TRANSACTION;
    INSERT INTO galera_lease.event (lease, epoch, member, what, at)
        VALUES ('', 0, '', 'proof', UTC_TIMESTAMP(3));
    DELETE FROM galera_lease.event WHERE id = LAST_INSERT_ID();
END$$

-- Pulses if the row's mark is own_nonce (R15.7), and says so in @galera_lease_pulsed. With NULL it only tests
-- that a pulse would work.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.pulse(
        IN lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, IN own_nonce BINARY(16))
    MODIFIES SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: raises the counter of this node; replicates nothing'
BEGIN
    DECLARE ours BOOLEAN;
    DECLARE insertion TEXT DEFAULT CONCAT('INSERT INTO galera_lease.pulse_', MD5(lease_key));
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    CALL galera_lease.require_access(lease_key, TRUE);
    -- A CHECK keeps a sidecar that does not know the mark from taking a lease that pulses have extended
    -- (R15.9). SELECT INTO, because a subquery would wait for the row lock of the hanging renewal.
    SELECT COUNT(*) INTO ours FROM galera_lease.lease
        WHERE name = lease_key AND mark <=> COALESCE(own_nonce, mark) AND @@GLOBAL.check_constraint_checks;
    IF ours THEN
        START TRANSACTION;
        IF own_nonce IS NULL THEN
            -- Every endpoint gets this. Waiting threads would pile up on one that gives a state transfer.
            EXECUTE IMMEDIATE CONCAT('SET STATEMENT lock_wait_timeout = 0 FOR ', insertion,
                ' SELECT NULL FROM DUAL WHERE FALSE');
        ELSE
            EXECUTE IMMEDIATE CONCAT(insertion, ' VALUES (UNIX_TIMESTAMP(NOW(6)) * 1000000)');
            -- This adds one, even if the wall clock went back.
            EXECUTE IMMEDIATE CONCAT(insertion, ' VALUES (NULL)');
        END IF;
        ROLLBACK;
    END IF;
    SET @galera_lease_pulsed = ours;
END$$
-- end only

DELIMITER ;
