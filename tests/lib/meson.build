executable('ticker', 'programs/ticker.c')
executable('canary', 'programs/canary.c', override_options: 'b_sanitize=none')
executable('job_writer', 'programs/job_writer.c', dependencies: [dep_mariadb, dep_threads])
executable('one_connection', 'programs/one_connection.c', dependencies: db_dep)
shared_library('wallclock', 'preload/wallclock.c')
shared_library('noentropy', 'preload/noentropy.c')
lib_one_thread = shared_library('one_thread', 'preload/one_thread.c', dependencies: dep_dl)
lib_exit_probe = shared_library('exit_probe', 'preload/exit_probe.c', dependencies: dep_crypto)
# Shared by the test drivers of the core.
libdriver = static_library('driver',
  'c/assert_trap.c', 'c/scenario_export.c', 'c/role_coverage.c', 'c/member.c',
  dependencies: [core_dep, trace_dep])
driver_dep = declare_dependency(link_with: libdriver, include_directories: include_directories('c'),
  dependencies: [core_dep, trace_dep])
shared_library('leader_probe', 'preload/leader_probe.c', dependencies: dep_dl)
dep_mariadb_headers = dep_mariadb.partial_dependency(includes: true, compile_args: true)
shared_library('tls_fallback', 'preload/tls_fallback.c', dependencies: [dep_dl, dep_mariadb_headers])
shared_library('failing_reads', 'preload/failing_reads.c', dependencies: [dep_dl, dep_mariadb_headers])
lib_old_connector = shared_library('old_connector', 'preload/old_connector.c',
  include_directories: inc_sidecar,
  dependencies: [dep_dl, dep_mariadb_headers])
# These two run inside mariadbd, which has no sanitizer.
shared_library('fast_clock', 'preload/fast_clock.c', dependencies: dep_threads,
  override_options: 'b_sanitize=none')
static_library('faulty_provider', 'preload/faulty_provider.c', override_options: 'b_sanitize=none')
