# The program: one verb table, one file per group of verbs. A library, so that tests can call all of it.
libcli = static_library('cli', 'verbs.c', 'session.c', 'listing.c', 'verb_run.c', 'hook_conf.c', 'verb_enable.c', 'verb_disable.c', 'verb_forget.c', 'adopt.c', 'service.c', 'setup.c', 'setup_text.c', 'admin.c', 'print_config.c', 'times.c', 'verb_init.c', 'verb_list.c',
  'sandbox.c',
  'repair.c',
  'units.c', 'units_drop_in.c', 'units_control.c', 'snapshot.c', 'membership.c', 'departure.c', 'plan.c',
  'setup_probe.c', 'ca_file.c', 'enable_options.c', 'stray_command.c',
  'verb_status.c', 'verb_stop.c', 'verb_request.c', 'outcome.c', 'successor.c', 'verb_history.c', 'verb_dump_fsm.c', 'verb_replay.c', 'verb_check.c', include_directories: inc_sidecar,
  dependencies: [daemon_dep, doctor_dep, dep_smartcols, dep_jansson],
  c_args: ['-DGALERA_LEASE_LIBEXECDIR="@0@"'.format(pkglibexecdir), '-DGALERA_LEASE_UNITDIR="@0@"'.format(unitdir)])
cli_dep = declare_dependency(link_with: libcli, include_directories: inc_sidecar,
  dependencies: [daemon_dep, doctor_dep, dep_smartcols, dep_jansson])

exe_galera_lease = executable('galera-lease', 'main.c', dependencies: cli_dep, install: true)
