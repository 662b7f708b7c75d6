# The program: one verb table, one file per group of verbs. A library, so that tests can call all of it.
cli_deps = [daemon_dep, doctor_dep, dep_smartcols, dep_jansson]
libcli = static_library('cli',
  'admin.c', 'adopt.c', 'all_leases.c', 'arguments.c', 'ca_file.c', 'config_edit.c', 'departure.c',
  'enable_config.c', 'enable_options.c', 'enable_reload.c', 'enable_sync.c', 'files.c', 'files_check.c',
  'files_restore.c', 'files_show.c', 'files_worker.c', 'floating_ip_setup.c', 'hook_conf.c', 'listing.c',
  'membership.c', 'outcome.c', 'output.c', 'plan.c', 'plan_json.c', 'print_config.c', 'repair.c', 'restore.c',
  'sandbox.c', 'service.c', 'session.c', 'setup.c', 'setup_probe.c', 'setup_text.c', 'snapshot.c',
  'stray_command.c', 'successor.c', 'times.c', 'units.c', 'units_control.c', 'units_drop_in.c',
  'verb_check.c', 'verb_disable.c', 'verb_enable.c', 'verb_files.c', 'verb_forget.c', 'verb_history.c',
  'verb_init.c', 'verb_list.c', 'verb_replay.c', 'verb_request.c', 'verb_run.c', 'verb_status.c',
  'verb_stop.c', 'verbs.c',
  include_directories: inc_sidecar, dependencies: cli_deps,
  c_args: '-DGALERA_LEASE_UNITDIR="@0@"'.format(unitdir))
cli_dep = declare_dependency(link_with: libcli, include_directories: inc_sidecar, dependencies: cli_deps)

exe_galera_lease = executable('galera-lease', 'main.c', dependencies: cli_dep, install: true)
