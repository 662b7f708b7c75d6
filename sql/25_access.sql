-- galera-lease, schema version 1: who may act on a lease, and when (R39).
-- Accounts have EXECUTE on the whole database, so they can call every routine. An *entry* is a routine that
-- runs as the owner. It first calls require_access. Every other routine is INVOKER: below an entry it runs as
-- the owner, too, and called directly it can do only what its caller can.

-- A load of a dump first replaces each view by a stand-in, in the order of their names, and restores them
-- after its last table. This name sorts first. So no entry writes while the load has LOCK TABLES: a write
-- set that meets such a lock hangs the node (R29.11). A stand-in has 1, NULL, or no row.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY INVOKER
VIEW galera_lease.access_gate AS
SELECT 0 AS is_closed;

DELIMITER $$

-- Fails unless the caller may act on this lease now; with NULL, on any lease. USER() is the login:
-- CURRENT_USER() would be the owner.
-- The query has a row only for a refusal, because the server adds its rows to the row count of the CALL.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.require_access(IN lease_name TEXT, IN as_sidecar BOOLEAN)
    READS SQL DATA
    SQL SECURITY INVOKER
    COMMENT 'for the entries: fails for another account''s lease, and during or after the load of a dump'
BEGIN
    DECLARE user_name VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
        DEFAULT LEFT(USER(), CHAR_LENGTH(USER()) - LOCATE('@', REVERSE(USER())));
    DECLARE name_bytes VARBINARY(255) DEFAULT RTRIM(LEFT(lease_name, 63));
    DECLARE refusal TEXT;
    DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

    SELECT cause INTO refusal FROM (SELECT CASE
        WHEN NOT EXISTS (SELECT 1 FROM galera_lease.access_gate WHERE is_closed = 0) THEN 'loading'
        WHEN NOT EXISTS (SELECT 1 FROM galera_lease.lease_access WHERE account = user_name
                         AND (name_bytes IS NULL OR CAST(lease AS BINARY) IN (name_bytes, '*')))
            AND (as_sidecar OR EXISTS (SELECT 1 FROM galera_lease.sidecar_account WHERE name = user_name))
            THEN 'denied'
        WHEN EXISTS (SELECT 1 FROM galera_lease.lease
                     WHERE CAST(name AS BINARY) = name_bytes AND dump_mark + 0 = 1) THEN 'restored'
        END AS cause LIMIT 1) verdict WHERE cause IS NOT NULL LIMIT 1;
    IF refusal = 'loading' THEN
        SIGNAL SQLSTATE '55006' SET MESSAGE_TEXT =
            'galera_lease: a dump is being loaded, so no member may lead. When that has ended or failed: '
            'galera-lease init --restored';
    ELSEIF refusal = 'restored' THEN
        SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT =
            'galera_lease: a dump has set this lease back, so no member may lead. To end that: '
            'galera-lease init';
    ELSEIF refusal IS NOT NULL THEN
        SET refusal = LEFT(CONCAT('galera_lease: the account ', user_name, ' does not serve ',
            COALESCE(CONCAT('the lease ', LEFT(lease_name, 63)), 'any lease')), 128);
        SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = 1370, MESSAGE_TEXT = refusal;
    END IF;
END$$

-- A sidecar's write on another node aborts any statement that holds a lock on the same row. So the procedures
-- for operators repeat their writes, and call this in between. Inside the caller's transaction they have one
-- try, because the conflict has rolled back all of it. The verbs repeat the call, too.
-- To lock no more than needed, they read by SELECT ... INTO (a subquery in SET, IF or DEFAULT locks what it
-- reads), and compare names in the column's character set (with another one no index is used).
-- A write that depends on the lease row first locks it FOR UPDATE, in a statement of its own (R30). The
-- server can lose the abort of a transaction that began with a shared lock, and that node then applies
-- nothing for innodb_lock_wait_timeout (measured).
-- Galera replays a statement that is aborted at its commit for a lock on something that it did not change.
-- ROW_COUNT() is 0 after that, so such statements set a variable, or the procedure reads the result.
-- The handlers catch 1213 (ER_LOCK_DEADLOCK) and 1020 (ER_CHECKREAD).
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.after_conflict(INOUT tries INT)
    CONTAINS SQL
    SQL SECURITY INVOKER
    COMMENT 'for the other procedures: pauses, or fails after the last try'
BEGIN
    SET tries = tries - 1;
    IF tries <= 0 THEN
        SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT =
            'galera_lease: a conflict with another write has rolled back the transaction: try again';
    END IF;
    DO SLEEP(RAND() / 20);
    CALL galera_lease.require_access(NULL, FALSE); -- the conflict may have been with a load
END$$

DELIMITER ;
