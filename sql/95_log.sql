-- only: mariadb
-- galera-lease, schema version 1: shrinks the sidecars' write sets and binary logs.
-- By default each write carries the text of its statement. That is more than half of all that is replicated.
-- Turning it off needs BINLOG ADMIN. The owner cannot log in, and only this procedure uses the privilege. If
-- you may not grant it, skip this file: the leases work without it.
GRANT BINLOG ADMIN ON *.* TO galera_lease_owner@localhost;
DELIMITER $$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
PROCEDURE galera_lease.log_less(IN changed_columns_only BOOLEAN)
    READS SQL DATA
    SQL SECURITY DEFINER
    COMMENT 'for sidecars: what this connection writes is logged without the texts of its statements'
BEGIN
    DECLARE CONTINUE HANDLER FOR 1644 BEGIN END; -- a session that begins during a load may last for months

    CALL galera_lease.require_access(NULL, TRUE);
    SET SESSION binlog_annotate_row_events = OFF;
    IF changed_columns_only THEN
        SET SESSION binlog_row_image = 'MINIMAL';
    END IF;
END$$

DELIMITER ;
-- end only
