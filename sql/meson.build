# The numbered schema files, embedded so that `init --print-sql` shows exactly what would run.
sql_names = ['00_lock.sql', '10_tables.sql', '20_dialect.sql', '30_fencing.sql', '32_claim.sql',
  '35_repair.sql', '37_protect.sql', '40_operator.sql', '50_views.sql', '55_handovers.sql', '60_selftest.sql',
  '65_stop.sql', '70_sync.sql', '75_compat.sql', '78_triggers.sql', '80_roles.sql', '90_cluster.sql',
  '95_log.sql']
sql_install_dirs = [false]
foreach name : sql_names
  sql_install_dirs += pkgdatadir / 'sql'
endforeach
schema_parts_c = custom_target('schema_parts.c',
  input: sql_names,
  output: ['schema_parts.c'] + sql_names,
  command: [find_program('python3'), '-B', files('embed.py'), '@OUTPUT0@', '@INPUT@'],
  depend_files: 'dynamic.py',
  install: true, install_dir: sql_install_dirs)[0]
