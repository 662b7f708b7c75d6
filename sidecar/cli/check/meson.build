# The parts of `check`: collect_* reads the facts, and the pure check_* turns them into findings.
libcheck = static_library('check',
  'check.c', 'check_catalogs.c', 'check_cluster.c', 'check_endpoints.c', 'check_grants.c', 'check_host.c',
  'check_previous.c', 'check_quick.c', 'check_schema.c', 'check_settings.c', 'check_stall.c', 'check_sync.c',
  'check_times.c', 'check_units.c', 'collect_database.c', 'collect_host.c', 'collect_nodes.c',
  'collect_sync.c', 'collect_units.c', 'facts.c', 'findings.c', 'provider.c',
  include_directories: inc_sidecar,
  dependencies: [inspect_dep, schema_dep, dep_crypto, dep_threads])
check_dep = declare_dependency(link_with: libcheck, include_directories: inc_sidecar,
  dependencies: [inspect_dep, schema_dep, dep_threads])
