# The health URL and the hashes of compared files.
monitor_deps = [http_client_dep, util_dep, dep_crypto, dep_threads]
libmonitor = static_library('monitor', 'drift.c', 'health_probe.c',
  include_directories: inc_sidecar, dependencies: monitor_deps)
monitor_dep = declare_dependency(link_with: libmonitor, include_directories: inc_sidecar,
  dependencies: monitor_deps)
