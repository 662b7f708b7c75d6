# Workers, statements, answer classes, the client of the loop, and the blocking helper of the verbs.
libdb = static_library('db',
  'admission.c', 'backoff.c', 'bar.c', 'client_background.c', 'local_account.c', 'route_stall.c',
  'access.c', 'advice.c', 'answer.c', 'background_queue.c', 'client.c', 'cluster.c', 'facts.c', 'link.c', 'login.c', 'reach.c', 'replication.c', 'route.c', 'rows.c',
  'member_status.c', 'schema.c', 'schema_accounts.c', 'schema_apply.c', 'schema_lock.c', 'schema_part.c', 'schema_proof.c', 'schema_survey.c', 'schema_work.c', 'statement.c', 'blocking.c', 'table.c', 'version.c', 'worker.c',
  'crash_loop.c', 'mark.c', 'probe.c', 'pulse.c', 'schema_pulse.c', schema_files_h,
  files('schema_login.c'),
  files('freshness.c', 'freshness_read.c'),
  include_directories: inc_sidecar,
  dependencies: [dep_mariadb, dep_threads, dep_crypto, util_dep])
db_dep = declare_dependency(link_with: libdb, include_directories: inc_sidecar,
  dependencies: [dep_mariadb, dep_threads, dep_crypto, util_dep])
