# Workers, statements, answer classes, the client of the loop, and the blocking helper of the verbs.
db_deps = [dep_mariadb, dep_threads, util_dep]
libdb = static_library('db',
  'endpoint.c', 'admission.c', 'advice.c', 'answer.c', 'background_queue.c', 'backoff.c', 'stop_text.c', 'blocking.c',
  'blocking_request.c', 'client.c', 'client_background.c', 'cluster.c', 'crash_loop.c', 'session.c', 'failback.c',
  'files_summary.c', 'freshness.c', 'lease_warning.c', 'link.c', 'link_open.c', 'local_account.c', 'pulse_mark.c',
  'member_status.c', 'pulse_sender.c', 'pulse.c', 'controller_node.c', 'reason.c', 'replication.c', 'route.c', 'route_slow.c',
  'route_stall.c', 'route_status.c', 'rows.c',
  'shared_time.c',
  'sightings.c', 'statement.c', 'table.c', 'version.c', 'worker.c',
  include_directories: inc_sidecar, dependencies: db_deps)
db_dep = declare_dependency(link_with: libdb, include_directories: inc_sidecar, dependencies: db_deps)
