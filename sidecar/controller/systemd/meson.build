# Queries systemd about the controller's units, for galera-lease-unit, the daemon and the verbs.
libunits = static_library('units',
  'command_line.c', 'dependencies.c', 'drop_in.c', 'environment.c', 'health.c', 'inspect.c', 'job_watch.c',
  'manager.c', 'package.c', 'package_stop.c', 'reload_watch.c', 'shape.c', 'start_watch.c', 'startable.c',
  'stop_request.c', 'timer_gap.c', 'timer_keeper.c', 'timer_plan.c', 'timer_run.c', 'track.c', 'trackable.c',
  'unit_info.c', 'unit_name.c', 'unit_set.c', 'watch.c',
  include_directories: inc_sidecar, dependencies: dep_systemd)
units_dep = declare_dependency(link_with: libunits, include_directories: inc_sidecar,
  dependencies: [controller_dep, dep_systemd])
