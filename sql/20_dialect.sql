-- galera-lease, schema version 1: what each kind of server does in its own way.

DELIMITER $$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.fail(IN error_text TEXT)
    CONTAINS SQL
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: raises an error'
BEGIN
-- only: mysql pxc
    -- MySQL allows 128 characters. The verbs read the whole text from the variable.
    IF CHAR_LENGTH(error_text) > 128 THEN
        SET @galera_lease_error = error_text, error_text = CONCAT(LEFT(error_text, 125), '...');
    END IF;
-- end only
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
END$$

-- only: mariadb
-- Galera's abort can come out of dynamic SQL as error 1317. The handlers that dynamic.py adds call this. No
-- handler runs after a real KILL.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.report_abort()
    CONTAINS SQL
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: raises error 1213'
BEGIN
    SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT =
        'galera_lease: a conflict with another write has rolled back the transaction: try again';
END$$
-- end only

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.count_tries(OUT tries INT)
    CONTAINS SQL
    SQL SECURITY INVOKER
    COMMENT 'for after_conflict: 1 inside the caller''s transaction'
BEGIN
-- only: mariadb
    SET tries = IF(@@autocommit AND NOT @@in_transaction, 20, 1);
-- only: mysql pxc
    -- Outside a transaction, a savepoint is gone at once.
    DECLARE EXIT HANDLER FOR 1305 SET tries = 20;

    SAVEPOINT galera_lease_probe;
    RELEASE SAVEPOINT galera_lease_probe;
    SET tries = 1;
-- end only
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.catch_up()
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'waits until this node has applied what the cluster has committed'
BEGIN
-- only: mariadb
    DECLARE ignored INT;

    SET STATEMENT wsrep_sync_wait = 1, wsrep_dirty_reads = 0 FOR
    SELECT COUNT(*) INTO ignored FROM galera_lease.schema_version;
-- only: pxc
    DECLARE ignored INT;
    DECLARE old_wait INT DEFAULT @@wsrep_sync_wait;
    DECLARE old_dirty INT DEFAULT @@wsrep_dirty_reads;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
        SET SESSION wsrep_sync_wait = old_wait, SESSION wsrep_dirty_reads = old_dirty;
        RESIGNAL;
    END;

    SET SESSION wsrep_sync_wait = 1, SESSION wsrep_dirty_reads = 0;
    SELECT COUNT(*) INTO ignored FROM galera_lease.schema_version;
    SET SESSION wsrep_sync_wait = old_wait, SESSION wsrep_dirty_reads = old_dirty;
-- end only
END$$

-- The only way for a routine to read a view (R29). The server keeps a routine's statements for the next call.
-- If DDL has aborted one that reads a view, that next call can crash the server (measured). This query is
-- parsed anew each time. With INVOKER, the procedure gives its caller no privilege.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.read_view(
        IN query_text TEXT, IN query_key VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: runs a query with one parameter'
BEGIN
-- only: mariadb
    -- Galera's abort comes out of a prepared statement as 1317. No handler runs after a real KILL.
    DECLARE EXIT HANDLER FOR 1317 SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT =
        'galera_lease: a conflict with another write has rolled back the transaction: try again';

    EXECUTE IMMEDIATE query_text USING query_key;
-- only: mysql pxc
    SET @galera_lease_query = query_text, @galera_lease_key = query_key;
    PREPARE galera_lease_query FROM @galera_lease_query;
    EXECUTE galera_lease_query USING @galera_lease_key;
    DEALLOCATE PREPARE galera_lease_query;
-- end only
END$$

-- only: pxc
-- R21: with a filter, a write can get a GTID and still be missing on a node. Renewals need these two, so
-- init never drops them: a new body needs a new name.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.show_binary_log()
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: the filters of the binary log'
BEGIN
    SHOW BINARY LOG STATUS;
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
FUNCTION galera_lease.count_replication_filters()
    RETURNS INT
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: the replicate-* options of this node'
BEGIN
    RETURN (SELECT COUNT(*) FROM performance_schema.replication_applier_global_filters
            WHERE filter_rule <> '')
        + (SELECT COUNT(*) FROM performance_schema.replication_applier_filters WHERE filter_rule <> '');
END$$
-- end only

DELIMITER ;
