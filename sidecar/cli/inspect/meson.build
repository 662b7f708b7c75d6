# What `check` and other verbs read: this host's sidecar, hooks and proxies, and the facts of a report.
inspect_deps = [conf_dep, hook_dep, sync_dep, report_dep]
libinspect = static_library('inspect',
  'hook_lint.c', 'hook_probe.c', 'lease_facts.c', 'local_status.c', 'proxies.c', 'rival_units.c',
  include_directories: inc_sidecar, dependencies: inspect_deps)
inspect_dep = declare_dependency(link_with: libinspect, include_directories: inc_sidecar,
  dependencies: inspect_deps)
