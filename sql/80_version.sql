-- galera-lease, schema version 1: its number. Sidecars use the schema once this row exists.
INSERT IGNORE INTO galera_lease.schema_version (version, applied_at) VALUES (1, UTC_TIMESTAMP(3));
