# The numbered schema files, embedded so that `init --print-sql` shows exactly what would run.
sql_names = ['000_lock.sql', '001_tables.sql', '002_dialect.sql', '002_fencing.sql', '002_repair.sql',
  '003_operator.sql', '003_selftest.sql', '003_stop.sql', '003_sync.sql', '004_roles.sql', '005_cluster.sql',
  '006_log.sql']
sql_install_dirs = [false]
foreach name : sql_names
  sql_install_dirs += pkgdatadir / 'sql'
endforeach
schema_parts_c = custom_target('schema_parts.c',
  input: sql_names,
  output: ['schema_parts.c'] + sql_names,
  command: [find_program('python3'), files('embed.py'), '@OUTPUT0@', '@INPUT@'],
  install: true, install_dir: sql_install_dirs)[0]
