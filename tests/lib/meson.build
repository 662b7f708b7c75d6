executable('ticker', 'ticker.c')
executable('job_writer', 'job_writer.c', dependencies: [dep_mariadb, dep_threads])
shared_library('wallclock', 'wallclock.c')
shared_library('noentropy', 'noentropy.c')
lib_exit_probe = shared_library('exit_probe', 'exit_probe.c', dependencies: dep_crypto)
# Shared by the test drivers of the core.
libdriver = static_library('driver', 'assert_trap.c', 'scenario_export.c', 'role_coverage.c', 'member.c',
  dependencies: [core_dep, trace_dep])
driver_dep = declare_dependency(link_with: libdriver, include_directories: include_directories('.'),
  dependencies: [core_dep, trace_dep])
shared_library('leader_probe', 'leader_probe.c', dependencies: dep_dl)
dep_mariadb_headers = dep_mariadb.partial_dependency(includes: true, compile_args: true)
shared_library('tls_fallback', 'tls_fallback.c', dependencies: [dep_dl, dep_mariadb_headers])
shared_library('failing_reads', 'failing_reads.c', dependencies: [dep_dl, dep_mariadb_headers])
lib_old_connector = shared_library('old_connector', 'old_connector.c', include_directories: inc_sidecar,
  dependencies: [dep_dl, dep_mariadb_headers])
# These two run inside mariadbd, which has no sanitizer.
shared_library('fast_clock', 'fast_clock.c', dependencies: dep_threads, override_options: 'b_sanitize=none')
static_library('faulty_provider', 'faulty_provider.c', override_options: 'b_sanitize=none')
