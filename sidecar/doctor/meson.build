# The doctor collects facts (look_*) and judges them (judge_*, pure). The verb `check` prints the result.
libdoctor = static_library('doctor', 'findings.c', 'provider.c', 'check_cluster.c', 'check_settings.c', 'check_times.c',
  'check_database.c', 'check_members.c', 'check_host.c', 'collect_nodes.c', 'collect_database.c', 'collect_host.c', 'collect_http.c', 'status_file.c',
  'check_units.c', 'check_watchdog.c', 'collect_units.c', 'check_stall.c', 'check_stall_protection.c',
  'check_certificates.c', 'collect_certificates.c',
  include_directories: inc_sidecar, dependencies: [conf_dep, db_dep, hook_dep, util_dep, dep_crypto, dep_jansson, dep_threads],
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir)])
doctor_dep = declare_dependency(link_with: libdoctor, include_directories: inc_sidecar,
  dependencies: [conf_dep, db_dep, hook_dep, util_dep, dep_jansson, dep_threads])
