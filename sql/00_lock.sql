-- galera-lease, schema version 1: the session, and the lock of init.
SET SESSION sql_mode = 'STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION';
-- only: mysql pxc
-- This script drops routines and creates them again. Afterwards repeat your own GRANTs on single routines.
-- Grants on the database stay. Until the script ends, the verbs and file sync can fail.
-- only: mariadb pxc
-- With RSU, only one node would get the tables and accounts. It would leave the cluster when their rows are
-- replicated.
SET SESSION wsrep_OSU_method = 'TOI';
-- end only
SET SESSION character_set_client = utf8mb4, SESSION collation_connection = utf8mb4_general_ci;

CREATE DATABASE IF NOT EXISTS galera_lease CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
-- A replica's replicate-ignore-db and replicate-do-db judge DDL by the default database.
USE galera_lease;

-- Only one init at a time runs the other files. Galera can deadlock when two nodes create the same function
-- and a view that calls it. Then no node commits until one of them is killed. If you run this script by hand,
-- use only one node, and not while an init runs.
-- The CHECK keeps an init before 0.5.0 away. It would put triggers on the lease table (R31).
CREATE TABLE IF NOT EXISTS galera_lease.schema_lock (
    id       TINYINT UNSIGNED NOT NULL,
    nonce    BINARY(16) NOT NULL DEFAULT '' COMMENT 'which init holds it; all zero: none',
    counter  BIGINT UNSIGNED NOT NULL DEFAULT 0
             COMMENT 'rises before each statement of the holder; if it stands still, the holder is dead',
    who      VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'the account of the holder',
    taken_at DATETIME(3) NULL,
    PRIMARY KEY (id),
    CONSTRAINT init_needs_galera_lease_0_5_0 CHECK (LEFT(nonce, 4) IN (x'00000000', x'00050000'))
) ENGINE = InnoDB;
INSERT IGNORE INTO galera_lease.schema_lock (id) VALUES (1);
