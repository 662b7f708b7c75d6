-- galera-lease, schema version 1: roles with minimal privileges. No role may access the tables epoch
-- and guard. Procedures write them, with the privileges of their owner.
CREATE ROLE IF NOT EXISTS galera_lease_reader;
CREATE ROLE IF NOT EXISTS galera_lease_operator;
CREATE ROLE IF NOT EXISTS galera_lease_sidecar;
CREATE ROLE IF NOT EXISTS galera_lease_controller;

-- Read-only access.
GRANT SELECT ON galera_lease.lease_and_epoch TO galera_lease_reader;
GRANT SELECT ON galera_lease.lease TO galera_lease_reader;
GRANT SELECT ON galera_lease.member TO galera_lease_reader;
GRANT SELECT ON galera_lease.member_detail TO galera_lease_reader;
GRANT SELECT ON galera_lease.timer TO galera_lease_reader;
GRANT SELECT ON galera_lease.request TO galera_lease_reader;
GRANT SELECT ON galera_lease.event TO galera_lease_reader;
GRANT SELECT ON galera_lease.schema_version TO galera_lease_reader;
GRANT SELECT ON galera_lease.schema_code TO galera_lease_reader;
GRANT SELECT ON galera_lease.cluster TO galera_lease_reader;
GRANT SELECT ON galera_lease.controllers TO galera_lease_reader;
GRANT SELECT ON galera_lease.write_stalls TO galera_lease_reader;
GRANT SELECT ON galera_lease.outages TO galera_lease_reader;
GRANT SELECT ON galera_lease.leader TO galera_lease_reader;
GRANT SELECT ON galera_lease.requests TO galera_lease_reader;
GRANT SELECT ON galera_lease.history TO galera_lease_reader;
GRANT SELECT ON galera_lease.handovers TO galera_lease_reader;
GRANT SELECT ON galera_lease.alarms TO galera_lease_reader;
GRANT SELECT ON galera_lease.stops TO galera_lease_reader;
GRANT SELECT ON galera_lease.damaged_leases TO galera_lease_reader;
GRANT SELECT ON galera_lease.files TO galera_lease_reader;
GRANT SELECT ON galera_lease.file_snapshots TO galera_lease_reader;
GRANT SELECT ON galera_lease.file_start TO galera_lease_reader;
GRANT SELECT ON galera_lease.file_member TO galera_lease_reader;
GRANT SELECT ON galera_lease.selftest TO galera_lease_reader;
GRANT EXECUTE ON PROCEDURE galera_lease.list_objects TO galera_lease_reader;
-- only: pxc
GRANT EXECUTE ON PROCEDURE galera_lease.show_binary_log TO galera_lease_reader;
GRANT EXECUTE ON FUNCTION galera_lease.count_replication_filters TO galera_lease_reader;
-- end only

-- Files requests; the leader acts on them.
GRANT galera_lease_reader TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.step_down TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.switchover TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.restart TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.hold TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.unhold TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.alarm_ack TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.release_stopped TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.request_outcome TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.forget_member TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.stop TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.start TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.start_with_hold TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.files_off TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.drill_switchover TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.drill_progress TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.drill_force_stop TO galera_lease_operator;
GRANT EXECUTE ON PROCEDURE galera_lease.drill_record_fence TO galera_lease_operator;

-- Competes for existing leases. It cannot create or remove one, and changes the epoch table only by a claim.
GRANT galera_lease_operator TO galera_lease_sidecar;
GRANT UPDATE (epoch, counter, nonce, holder, ttl_ms, state, target, hold_until,
    hold_reason, acquired_at, renewed_at, mark, pulse_ttl_ms) ON galera_lease.lease TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.write_lease TO galera_lease_sidecar;
GRANT INSERT, UPDATE ON galera_lease.member TO galera_lease_sidecar;
GRANT SELECT, INSERT, UPDATE ON galera_lease.member_detail TO galera_lease_sidecar;
GRANT UPDATE (claimed_by, claimed_at, outcome, finished_at) ON galera_lease.request TO galera_lease_sidecar;
GRANT INSERT, DELETE ON galera_lease.event TO galera_lease_sidecar;
GRANT INSERT, UPDATE, DELETE ON galera_lease.timer TO galera_lease_sidecar;
-- only: mysql pxc
GRANT EXECUTE ON PROCEDURE galera_lease.prune_history TO galera_lease_sidecar;
-- end only
GRANT EXECUTE ON PROCEDURE galera_lease.prune_requests TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.failback TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.retire TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.revive TO galera_lease_sidecar;
GRANT SELECT ON galera_lease.file_head TO galera_lease_sidecar;
GRANT SELECT ON galera_lease.file_snapshot TO galera_lease_sidecar;
GRANT SELECT ON galera_lease.file_chunk TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.files_write TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.files_record_start TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.files_report TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.files_ask_restore TO galera_lease_sidecar;
GRANT SELECT, INSERT, UPDATE, DELETE ON galera_lease.selftest_row TO galera_lease_sidecar;
GRANT SELECT, INSERT, UPDATE, DELETE ON galera_lease.selftest_epoch TO galera_lease_sidecar;
GRANT SELECT, INSERT, UPDATE, DELETE ON galera_lease.selftest_guard TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.selftest_triggers TO galera_lease_sidecar;
GRANT EXECUTE ON PROCEDURE galera_lease.selftest_record TO galera_lease_sidecar;

-- For the account of a controller that guards its transactions.
GRANT EXECUTE ON PROCEDURE galera_lease.guard TO galera_lease_controller;

INSERT IGNORE INTO galera_lease.schema_version (version, applied_at) VALUES (1, UTC_TIMESTAMP(3));
