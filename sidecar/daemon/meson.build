# The running sidecar: the only caller of lease_step().
daemon_deps = [
  conf_dep,
  db_dep,
  hook_dep,
  page_dep,
  guardian_process_dep,
  state_dep,
  sync_dep,
  loop_dep,
  notify_dep,
  monitor_dep,
  http_dep,
  trace_file_dep,
  dep_jansson,
]
libdaemon = static_library('daemon',
  'cgroups.c', 'children/http_child.c', 'children/http_main.c', 'children/process.c', 'children/sync_child.c',
  'children/sync_main.c', 'children/sync_pause.c', 'condition.c', 'confinement.c', 'controller_watch.c',
  'crash_cleanup.c', 'crashes.c', 'daemon.c', 'detail.c', 'directories.c', 'endpoints.c', 'errors.c',
  'escapes.c', 'event_queue.c', 'execute.c', 'failback.c', 'fitness.c', 'floating_ips.c', 'force_stop.c',
  'guardian.c', 'history.c', 'hooks.c', 'ip_keeper.c', 'late_fence.c', 'lease_facts.c', 'members.c',
  'monitors.c', 'node.c', 'notifications.c', 'packages.c', 'pauses.c', 'quick_check.c', 'rehearsals.c',
  'reload.c', 'report.c', 'requests.c', 'stall_status.c', 'start_check.c', 'starts.c', 'status.c', 'stops.c',
  'tracing.c', 'tracking.c', 'unit_watch.c', 'used_ips.c', 'warnings.c', 'why_not.c',
  include_directories: inc_sidecar, dependencies: daemon_deps,
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir)])
daemon_dep = declare_dependency(link_with: libdaemon, include_directories: inc_sidecar,
  dependencies: daemon_deps)
