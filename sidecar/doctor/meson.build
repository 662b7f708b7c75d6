# The doctor collects facts (look_*) and judges them (judge_*, pure). The verb `check` prints the result.
libdoctor = static_library('doctor', 'findings.c', 'provider.c', 'judge_cluster.c', 'judge_settings.c', 'judge_times.c',
  'judge_database.c', 'judge_members.c', 'judge_host.c', 'look_nodes.c', 'look_database.c', 'look_host.c', 'look_http.c', 'status_file.c',
  'judge_units.c', 'judge_watchdog.c', 'look_units.c', 'stall.c', 'stall_protection.c',
  'judge_certificates.c', 'look_certificates.c',
  include_directories: inc_sidecar, dependencies: [conf_dep, db_dep, hook_dep, util_dep, dep_crypto, dep_jansson, dep_threads],
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir)])
doctor_dep = declare_dependency(link_with: libdoctor, include_directories: inc_sidecar,
  dependencies: [conf_dep, db_dep, hook_dep, util_dep, dep_jansson, dep_threads])
