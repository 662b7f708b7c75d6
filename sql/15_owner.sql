-- galera-lease, schema version 1: the owner.

-- The definer of all our routines and views. It is locked, and has no password that a password plugin
-- could refuse. With an administrator as the definer, every takeover would fail with error 1449 once that
-- account is dropped (measured).
-- only: mariadb
CREATE USER IF NOT EXISTS galera_lease_owner@localhost IDENTIFIED VIA unix_socket ACCOUNT LOCK;
-- only: mysql pxc
CREATE USER IF NOT EXISTS galera_lease_owner@localhost IDENTIFIED WITH caching_sha2_password
    AS '$A$005$NoPasswordHasThisHashNoPasswordHasThisHashNoPasswordHasThisHash' ACCOUNT LOCK;
-- end only
-- TRIGGER lets list_objects see the triggers on our tables.
GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE, TRIGGER ON galera_lease.* TO galera_lease_owner@localhost;
-- Without this, a replica gives the owner a grant on each routine (automatic_sp_privileges).
GRANT ALTER ROUTINE ON galera_lease.* TO galera_lease_owner@localhost;
-- only: pxc
GRANT REPLICATION CLIENT ON *.* TO galera_lease_owner@localhost;
GRANT SELECT ON performance_schema.replication_applier_global_filters TO galera_lease_owner@localhost;
GRANT SELECT ON performance_schema.replication_applier_filters TO galera_lease_owner@localhost;
-- end only
