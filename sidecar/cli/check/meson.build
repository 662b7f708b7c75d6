# The parts of `check`: collect_* reads the facts, and the pure check_* turns them into findings.
libcheck = static_library('check',
  'check_catalogs.c', 'check_cluster.c', 'check_endpoints.c', 'check_grants.c', 'check_host.c',
  'check_report.c', 'check_schema.c', 'check_settings.c', 'check_stall.c', 'check_sync.c', 'check_times.c',
  'check_units.c', 'collect_database.c', 'collect_host.c', 'collect_nodes.c', 'collect_sync.c',
  'collect_units.c', 'facts.c', 'hook_probe.c', 'lease_facts.c', 'local_status.c', 'provider.c', 'proxies.c',
  include_directories: inc_sidecar,
  dependencies: [conf_dep, schema_dep, hook_dep, sync_dep, report_dep, dep_crypto, dep_threads],
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir)])
check_dep = declare_dependency(link_with: libcheck, include_directories: inc_sidecar,
  dependencies: [conf_dep, schema_dep, hook_dep, sync_dep, report_dep, dep_threads])
