-- galera-lease, schema version 1: the routines that sidecars and views before 0.5.0 call.
-- Nothing else here uses them. They stay as released, because users may call them, and because the check of
-- those versions fails without them.
DELIMITER $$

-- The check of a release before 0.5.0 calls this in place of list_objects.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.schema_objects()
    RETURNS TEXT CHARACTER SET ascii
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the tables, views, routines and triggers of this schema'
BEGIN
    -- Not GROUP_CONCAT: the caller's session may limit its length.
    DECLARE one_object, all_objects TEXT CHARACTER SET ascii;
    DECLARE objects CURSOR FOR
        SELECT CONCAT(IF(table_type = 'VIEW', 'VIEW ', 'TABLE '), table_name) AS object
            FROM information_schema.tables WHERE table_schema = 'galera_lease'
            AND table_name NOT LIKE 'pulse\\_%'
        UNION ALL SELECT CONCAT(routine_type, ' ', routine_name) FROM information_schema.routines
            WHERE routine_schema = 'galera_lease'
        UNION ALL SELECT CONCAT('TRIGGER ', trigger_name) FROM information_schema.triggers
            WHERE trigger_schema = 'galera_lease';
    DECLARE EXIT HANDLER FOR NOT FOUND RETURN all_objects;

    OPEN objects;
    LOOP
        FETCH objects INTO one_object;
        SET all_objects = CONCAT_WS(',', all_objects, one_object);
    END LOOP;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.read_table_times(
        IN wanted VARCHAR(64) CHARACTER SET ascii, OUT created DATETIME(3), OUT updated DATETIME(3))
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for shared_now: when this node created and last changed a table, in UTC'
BEGIN
-- only: mariadb
    SET STATEMENT time_zone = '+00:00' FOR
    SELECT MAX(create_time), MAX(update_time) INTO created, updated FROM information_schema.tables
        WHERE table_schema = 'galera_lease' AND table_name = wanted;
-- only: mysql pxc
    DECLARE old_zone TEXT DEFAULT @@time_zone;
    DECLARE old_expiry INT DEFAULT @@information_schema_stats_expiry; -- by default a day
    DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; -- the settings must be restored

    SET SESSION time_zone = '+00:00', SESSION information_schema_stats_expiry = 0;
    SELECT MAX(create_time), MAX(update_time) INTO created, updated FROM information_schema.tables
        WHERE table_schema = 'galera_lease' AND table_name = wanted;
    SET SESSION time_zone = old_zone, SESSION information_schema_stats_expiry = old_expiry;
-- end only
END$$

-- Describes how a member's files differ from the leader's. Empty: no difference is known. Both arguments have
-- the form path:hash,path:hash, or are "?" until the files are read. In place of a hash, a word may give the
-- reason why there is none.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.file_drift(mine TEXT, leaders TEXT)
    RETURNS VARCHAR(255) CHARACTER SET ascii
    DETERMINISTIC
    NO SQL
    SQL SECURITY INVOKER
    COMMENT 'which files of a member differ from the leader''s'
BEGIN
    DECLARE summary TEXT DEFAULT '';
    DECLARE entry, file_path, name, own_hash, leader_hash TEXT;
    DECLARE rest TEXT DEFAULT mine;
    DECLARE leader_at INT UNSIGNED;

    IF mine = '' OR mine = leaders OR leaders IN ('', '?') THEN
        RETURN '';
    END IF;
    IF mine = '?' THEN
        RETURN 'Its files have not been read yet.';
    END IF;
    WHILE rest <> '' DO
        SET entry = SUBSTRING_INDEX(rest, ',', 1);
        SET rest = SUBSTRING(rest, CHAR_LENGTH(entry) + 2);
        SET file_path = SUBSTRING_INDEX(entry, ':', 1), own_hash = SUBSTRING_INDEX(entry, ':', -1);
        -- The file name, or the whole path if two files have that name.
        SET name = SUBSTRING_INDEX(file_path, '/', -1);
        IF LOCATE(CONCAT('/', name, ':'), mine, LOCATE(CONCAT('/', name, ':'), mine) + 1) > 0 THEN
            SET name = file_path;
        END IF;
        SET leader_at = LOCATE(CONCAT(',', file_path, ':'), CONCAT(',', leaders));
        SET leader_hash = IF(leader_at = 0, 'unlisted',
            SUBSTRING_INDEX(SUBSTRING(leaders, leader_at + CHAR_LENGTH(file_path) + 1), ',', 1));
        -- A hash with '~' leaves out synced paths. Sidecars of 0.3.0 publish no such hash.
        IF own_hash <> leader_hash AND (own_hash LIKE '~%') = (leader_hash LIKE '~%') THEN
            SET own_hash = REPLACE(own_hash, '~', ''), leader_hash = REPLACE(leader_hash, '~', '');
            SET summary = CONCAT_WS(' ', NULLIF(summary, ''), CONCAT(name, CASE
                WHEN leader_hash = 'unlisted' THEN ' is not among the leader''s files.'
                WHEN own_hash = 'missing' THEN ' is missing; the leader has it.'
                WHEN own_hash IN ('unreadable', 'too-big') THEN CONCAT(' is ', own_hash, ' here.')
                WHEN leader_hash = 'missing' THEN ' is missing on the leader''s host.'
                WHEN leader_hash IN ('unreadable', 'too-big')
                    THEN CONCAT(' is ', leader_hash, ' on the leader''s host.')
                ELSE ' differs from the leader''s.' END));
        END IF;
    END WHILE;
    SET rest = leaders;
    WHILE rest <> '' DO
        SET entry = SUBSTRING_INDEX(rest, ',', 1);
        SET rest = SUBSTRING(rest, CHAR_LENGTH(entry) + 2);
        SET file_path = SUBSTRING_INDEX(entry, ':', 1);
        IF LOCATE(CONCAT(',', file_path, ':'), CONCAT(',', mine)) = 0 AND entry NOT LIKE '%:~%' THEN
            SET summary = CONCAT_WS(' ', NULLIF(summary, ''),
                CONCAT(SUBSTRING_INDEX(file_path, '/', -1), ' is among the leader''s files only.'));
        END IF;
    END WHILE;
    RETURN LEFT(summary, 255);
END$$

-- How many write sets wait on this node; flow control counts as one.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.backlog()
    RETURNS BIGINT
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'how many write sets wait on this node'
BEGIN
    RETURN (SELECT COALESCE(SUM(IF(variable_name LIKE '%queue', variable_value, variable_value = 'true')), 0)
-- only: mariadb
        FROM information_schema.global_status WHERE variable_name IN
-- only: mysql pxc
        FROM performance_schema.global_status WHERE variable_name IN
-- end only
            ('wsrep_local_recv_queue', 'wsrep_local_send_queue', 'wsrep_flow_control_active'));
END$$

-- The age of the last pulse on this node (R15). NULL: none, or the clock was set back since.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.pulse_age_ms(lease_name TEXT)
    RETURNS BIGINT
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the age of the last pulse; for display'
BEGIN
    DECLARE pulse_table VARCHAR(64) CHARACTER SET ascii DEFAULT CONCAT('pulse_', MD5(lease_name));
    DECLARE age BIGINT;
    SET age = (SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) / 1000
               - auto_increment / 1000
        FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name = pulse_table);
    RETURN IF(age >= -1000, GREATEST(0, age), NULL);
END$$

-- The shared time (database/sql/shared_time.h): the newest heartbeat, plus the time since this node
-- applied it. InnoDB gives that time in whole seconds. So the node's own clock is used, unless it disagrees.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.shared_now()
    RETURNS DATETIME(3)
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'the time to compare heartbeats with; for display'
BEGIN
    DECLARE node_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
    DECLARE newest, created, updated, event_created, event_updated, latest_now DATETIME(3);
    DECLARE last_event TEXT;
    DECLARE uptime_s BIGINT;
    CALL galera_lease.read_table_times('member', created, updated);
    SELECT MAX(seen_at + INTERVAL COALESCE(clock_offset_ms, 0) * 1000 MICROSECOND) INTO newest
        FROM galera_lease.member WHERE seen_at < node_now + INTERVAL 100 YEAR;
    IF newest IS NULL THEN
        RETURN node_now;
    ELSEIF updated IS NULL THEN -- no write since the server or the table began; a minute shows that enough
-- only: mariadb
        SELECT MAX(variable_value) INTO uptime_s FROM information_schema.global_status
-- only: mysql pxc
        SELECT MAX(variable_value) INTO uptime_s FROM performance_schema.global_status
-- end only
            WHERE variable_name = 'Uptime';
        RETURN GREATEST(node_now,
            newest + INTERVAL LEAST(uptime_s, TIMESTAMPDIFF(SECOND, created, node_now), 60) - 1 SECOND);
    END IF;
    SET latest_now = newest + INTERVAL TIMESTAMPDIFF(MICROSECOND, updated, node_now) MICROSECOND;
    IF node_now <= latest_now + INTERVAL 0.25 SECOND THEN
        RETURN GREATEST(node_now, newest, latest_now - INTERVAL 1 SECOND);
    END IF;
    -- This node's clock is ahead. Or its last write was no new heartbeat: it was a restore, a forget_member,
    -- or a heartbeat that has waited in a long queue. After half a minute every member is silent anyway.
    CALL galera_lease.read_table_times('event', event_created, event_updated);
    SELECT MAX(what) INTO last_event FROM (SELECT what FROM galera_lease.event ORDER BY id DESC LIMIT 1) e;
    IF updated <= created + INTERVAL 1 SECOND OR (last_event = 'forgotten' AND event_updated >= updated)
            OR updated < node_now - INTERVAL 30 SECOND OR galera_lease.backlog() > 100 THEN
        RETURN node_now;
    END IF;
    RETURN GREATEST(newest, latest_now - INTERVAL 1 SECOND);
END$$

-- The id of the first such event in these epochs. A member_key of NULL matches all members.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.first_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, kind VARCHAR(63) CHARACTER SET ascii,
        member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        first_epoch BIGINT UNSIGNED, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE found_id BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT id INTO found_id FROM galera_lease.event
        WHERE lease = lease_key AND what = kind AND epoch BETWEEN first_epoch AND last_epoch
        AND member = COALESCE(member_key, member) ORDER BY epoch, at LIMIT 1;
    RETURN found_id;
END$$

-- The id of the event with which a controller began to stop. A sidecar that starts, finds a rogue
-- controller or loses an election writes such events, too.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.stop_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        member_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin,
        first_epoch BIGINT UNSIGNED, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE found_id BIGINT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT id INTO found_id FROM galera_lease.event
        WHERE lease = lease_key AND what IN ('demoting', 'fenced')
        AND epoch BETWEEN first_epoch AND last_epoch AND reason NOT IN ('start', 'rogue')
        AND COALESCE(member = member_key, reason <> 'lost') ORDER BY epoch, at, number LIMIT 1;
    RETURN found_id;
END$$

-- The id of an event that has the member and the epoch of the previous leader. If that member led
-- for longer than history_days, only its end is left.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.previous_leader_event(
        lease_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin, last_epoch BIGINT UNSIGNED)
    RETURNS BIGINT UNSIGNED
    DETERMINISTIC
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for the view handovers'
BEGIN
    DECLARE led BIGINT UNSIGNED;

    SELECT MAX(epoch) INTO led FROM galera_lease.event
        WHERE lease = lease_key AND what = 'leading' AND epoch BETWEEN 1 AND last_epoch;
    RETURN COALESCE(galera_lease.first_event(lease_key, 'leading', NULL, led, led),
                    galera_lease.first_event(lease_key, 'last-seen', NULL, 1, last_epoch),
                    galera_lease.stop_event(lease_key, NULL, 1, last_epoch));
END$$

DELIMITER ;
