# The option table, and how a configuration is read and validated.
conf_deps = [core_dep, util_dep, db_dep, device_dep, handlers_dep, http_client_dep, monitor_dep, units_dep,
  hook_dep, net_dep, dep_config]
libconf = static_library('conf',
  'config.c', 'driver.c', 'files.c', 'lists.c', 'local.c', 'options.c', 'reader.c', 'refusal.c', 'running.c',
  'sandbox.c', 'sync.c', 'text.c', 'timing.c', 'tokens.c', 'validate.c', 'values.c', 'watchdog.c',
  'webhooks.c',
  include_directories: inc_sidecar, dependencies: conf_deps + [dep_crypto],
  c_args: '-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir))
conf_dep = declare_dependency(link_with: libconf, include_directories: inc_sidecar, dependencies: conf_deps)
