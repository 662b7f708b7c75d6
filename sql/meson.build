# The numbered schema files, embedded so that `init --print-sql` shows exactly what would run.
schema_parts_c = custom_target('schema_parts.c',
  input: ['00_lock.sql', '10_tables.sql', '15_owner.sql', '20_dialect.sql', '25_access.sql',
    '30_fencing.sql', '31_runs.sql', '32_claim.sql', '33_sidecar.sql', '35_repair.sql', '40_operator.sql',
    '45_drain.sql', '50_views.sql', '55_handovers.sql', '60_selftest.sql', '65_stop.sql', '67_delete.sql',
    '70_sync.sql', '80_version.sql', '90_cluster.sql', '95_log.sql'],
  output: 'schema_parts.c',
  command: [find_program('python3'), '-B', files('embed.py'), '@OUTPUT@', '@INPUT@'],
  depend_files: 'dynamic.py')
