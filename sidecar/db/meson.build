# Workers, statements, answer classes, the client of the loop, and the blocking helper of the verbs.
db_deps = [dep_mariadb, dep_threads, util_dep]
libdb = static_library('db',
  'access.c', 'admission.c', 'advice.c', 'answer.c', 'background_queue.c', 'backoff.c', 'bar.c', 'blocking.c',
  'blocking_request.c', 'client.c', 'client_background.c', 'cluster.c', 'crash_loop.c', 'facts.c', 'failback.c',
  'files_summary.c', 'freshness.c', 'lease_warning.c', 'link.c', 'link_open.c', 'local_account.c', 'mark.c',
  'member_status.c', 'probe.c', 'pulse.c', 'reach.c', 'reason.c', 'replication.c', 'route.c', 'route_slow.c',
  'route_stall.c', 'route_status.c', 'rows.c',
  'shared_time.c',
  'sightings.c', 'statement.c', 'table.c', 'version.c', 'worker.c',
  include_directories: inc_sidecar, dependencies: db_deps)
db_dep = declare_dependency(link_with: libdb, include_directories: inc_sidecar, dependencies: db_deps)
