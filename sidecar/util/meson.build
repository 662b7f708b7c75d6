# Helpers that know nothing about leases. libutil links only libc. The loop is separate, to keep the guardian small.
build_version = vcs_tag(command: [meson.project_source_root() / 'packaging/version'],
  input: 'build_version.c.in', output: 'build_version.c')
libutil = static_library('util', 'clocks.c', 'histogram.c', 'address.c', 'parse.c', 'utf8.c', 'fsio.c', 'log.c', 'journal.c', 'program.c', 'service.c', 'thread.c',
  'wordlist.c', 'start_problem.c', 'executable.c', build_version, include_directories: inc_sidecar)
util_dep = declare_dependency(link_with: libutil, include_directories: inc_sidecar, dependencies: dep_threads)

libloop = static_library('loop', 'loop.c', include_directories: inc_sidecar, dependencies: dep_systemd)
loop_dep = declare_dependency(link_with: libloop, include_directories: inc_sidecar,
  dependencies: [dep_systemd, util_dep])
