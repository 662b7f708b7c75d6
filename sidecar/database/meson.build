# Workers, statements, answer classes, the client of the loop, and the blocking helper of the verbs.
db_deps = [dep_crypto, dep_dl, dep_jansson, dep_mariadb, dep_threads, util_dep]
libdb = static_library('db',
  'blocking/batch_answers.c', 'blocking/blocking.c', 'blocking/blocking_request.c', 'blocking/cluster.c',
  'blocking/connections.c', 'blocking/report_read.c',
  'client/background_queue.c', 'client/client.c', 'client/client_background.c', 'client/controller_node.c',
  'client/dashboard_reads.c', 'client/pulse_mark.c', 'client/pulse_sender.c', 'client/rehearsal.c',
  'client/route.c', 'client/route_slow.c', 'client/route_stall.c', 'client/route_status.c',
  'client/topology.c', 'client/write_plan.c',
  'link/admission.c', 'link/answer.c', 'link/backoff.c', 'link/dump_load.c', 'link/endpoint.c',
  'link/link.c', 'link/local_account.c', 'link/option_files.c', 'link/password_tls.c', 'link/pins.c',
  'link/proof_account.c', 'link/pxc.c', 'link/remedy.c', 'link/replication.c', 'link/resolver.c',
  'link/schema_age.c', 'link/send.c', 'link/session.c', 'link/worker.c',
  'facts/crash_loop.c', 'facts/freshness.c',
  'facts/lease_summary.c', 'facts/reason.c', 'facts/sightings.c', 'facts/sync_summary.c', 'sql/conditions.c',
  'sql/batch.c', 'sql/cluster_view.c',
  'sql/dialect.c', 'sql/dialect_mariadb.c', 'sql/dialect_mysql.c', 'sql/drill.c', 'sql/failback.c',
  'sql/file_drift.c', 'sql/member_detail.c', 'sql/offer.c', 'sql/previous.c', 'sql/pulse.c',
  'sql/request_outcome.c', 'sql/rows.c', 'sql/run.c', 'sql/run_key.c',
  'sql/shared_time.c', 'sql/statement.c', 'sql/table.c', 'sql/timer.c', 'sql/version.c',
  include_directories: inc_sidecar, dependencies: db_deps)
db_dep = declare_dependency(link_with: libdb, include_directories: inc_sidecar, dependencies: db_deps)
