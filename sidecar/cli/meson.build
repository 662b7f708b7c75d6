# The program: one verb table, one file per group of verbs. A library, so that tests can call all of it.
cli_deps = [daemon_dep, check_dep, selftest_dep, dep_smartcols, dep_jansson]
libcli = static_library('cli',
  'admin.c', 'all_leases.c', 'arguments.c', 'hook_lint.c', 'lease_rows.c', 'listing.c', 'membership.c',
  'other_nodes.c', 'outcome.c', 'output.c', 'print_config.c', 'raise_epoch.c', 'sandbox.c', 'service.c',
  'session.c', 'terminal.c', 'verb_check.c', 'verb_forget.c', 'verb_history.c', 'verb_init.c', 'verb_list.c',
  'verb_replay.c', 'verb_request.c', 'verb_run.c', 'verb_selftest.c', 'verb_status.c', 'verb_stop.c',
  'verbs.c', 'wrap.c', 'drill/drill.c', 'drill/drill_print.c', 'drill/verb_drill.c', 'files/diff.c',
  'files/files.c', 'files/paths.c', 'files/restore.c', 'files/show.c', 'files/verb_files.c', 'files/worker.c',
  'setup/adopt.c', 'setup/ca_file.c', 'setup/config_edit.c', 'setup/dba.c', 'setup/departure.c',
  'setup/enable_hooks.c', 'setup/enable_options.c', 'setup/enable_reload.c', 'setup/enable_result.c',
  'setup/enable_sync.c', 'setup/floating_ip_setup.c', 'setup/old_daemon.c', 'setup/plan.c',
  'setup/service_files.c', 'setup/setup.c', 'setup/setup_probe.c', 'setup/start_as_before.c',
  'setup/start_context.c', 'setup/stray_command.c', 'setup/units.c', 'setup/units_drop_in.c',
  'setup/verb_disable.c', 'setup/verb_enable.c',
  include_directories: inc_sidecar, dependencies: cli_deps,
  c_args: '-DGALERA_LEASE_UNITDIR="@0@"'.format(unitdir))
cli_dep = declare_dependency(link_with: libcli, include_directories: inc_sidecar, dependencies: cli_deps)

exe_galera_lease = executable('galera-lease', 'main.c', dependencies: cli_dep, install: true)
