# Events, commands and states as text, for scenarios, failing runs, traces and replay.
libtrace = static_library('trace', 'fields.c', 'trace.c', include_directories: inc_sidecar)
trace_dep = declare_dependency(link_with: libtrace, include_directories: inc_sidecar,
  dependencies: [core_dep, util_dep])

# The trace of a sidecar's steps: the ring in memory, the file, and replay.
core_digest_h = custom_target('core_digest.h',
  input: core_sources + core_headers,
  output: 'core_digest.h',
  command: [find_program('python3'), files('digest.py'), '@OUTPUT@', host_machine.cpu_family(), '@INPUT@'])
libtrace_file = static_library('trace_file', 'format.c', 'ring.c', 'writer.c', 'replay.c',
  core_digest_h, include_directories: inc_sidecar, dependencies: [trace_dep, dep_threads])
trace_file_dep = declare_dependency(link_with: libtrace_file, include_directories: inc_sidecar,
  dependencies: [trace_dep, util_dep, dep_threads])
