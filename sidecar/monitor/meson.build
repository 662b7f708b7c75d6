# The health URL, the hashes of files, and the poller that repeats such checks in a thread.
libmonitor = static_library('monitor', 'health_probe.c', 'drift.c', 'poller.c', include_directories: inc_sidecar, dependencies: [http_client_dep, util_dep, dep_crypto, dep_threads])
monitor_dep = declare_dependency(link_with: libmonitor, include_directories: inc_sidecar, dependencies: [http_client_dep, util_dep, dep_crypto, dep_threads])
