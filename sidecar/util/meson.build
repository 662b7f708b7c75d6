# Helpers that know nothing about leases. libutil links only libc.
# The loop is separate, to keep the guardian small.
build_version = vcs_tag(command: [meson.project_source_root() / 'packaging/version'],
  input: 'build_version.c.in', output: 'build_version.c')
libutil = static_library('util',
  'address.c', 'advice.c', 'clocks.c', 'executable.c', 'format.c', 'fsio.c', 'heap.c', 'histogram.c',
  'line_matcher.c', 'log.c', 'parse.c', 'problem.c', 'service.c', 'spelling.c', 'strbuf.c', 'subprocess.c',
  'shell_token.c', 'thread.c', 'unreadable.c', 'utf8.c', 'wait.c', 'wordlist.c', 'write_probe.c',
  build_version,
  include_directories: inc_sidecar)
util_dep = declare_dependency(link_with: libutil, include_directories: inc_sidecar, dependencies: dep_threads)

libloop = static_library('loop', 'loop.c', 'work.c', include_directories: inc_sidecar,
  dependencies: dep_systemd)
loop_dep = declare_dependency(link_with: libloop, include_directories: inc_sidecar,
  dependencies: [dep_systemd, util_dep])

liblibrary = static_library('library', 'library.c', include_directories: inc_sidecar)
library_dep = declare_dependency(link_with: liblibrary, include_directories: inc_sidecar,
  dependencies: [dep_dl, dep_threads])
