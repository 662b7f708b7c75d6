# The option table, and how a configuration is read and validated.
libconf = static_library('conf', 'options.c', 'config.c', 'validate.c', 'suspicious.c', 'local.c', 'webhooks.c', 'lists.c', 'text.c', 'tokens.c', 'syntax.c', 'pem.c',
  'options_webhook.c', 'watchdog.c', 'sandbox.c', include_directories: inc_sidecar,
  dependencies: [core_dep, util_dep, db_dep, device_dep, handlers_dep, http_client_dep, monitor_dep,
    units_dep, dep_config, dep_crypto],
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir)])
conf_dep = declare_dependency(link_with: libconf, include_directories: inc_sidecar,
  dependencies: [core_dep, util_dep, db_dep, device_dep, handlers_dep, http_client_dep, monitor_dep,
    units_dep, dep_config])
