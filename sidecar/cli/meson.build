# The program; cli.h describes its folders. A library, so that tests can call all of it.
cli_deps = [daemon_dep, check_dep, selftest_dep, dep_smartcols, dep_jansson]
libcli = static_library('cli',
  'arguments.c', 'config_path.c', 'database_error.c', 'lease_rows.c', 'listing.c',
  'membership.c', 'outcome.c', 'output.c', 'print_config.c', 'run_job.c', 'run_once.c', 'running_job.c',
  'sandbox.c', 'service.c', 'session.c', 'session_wait.c', 'sidecar_login.c', 'terminal.c', 'verbs.c',
  'wrap.c', 'site/each_lease.c', 'site/site.c', 'site/site_findings.c',
  'drill/drill.c', 'drill/drill_print.c', 'files/diff.c', 'files/files.c', 'files/job.c', 'files/restore.c',
  'files/show.c', 'files/worker.c', 'setup/admin.c', 'setup/adopt.c', 'setup/ca_file.c',
  'setup/config_edit.c', 'setup/dba.c', 'setup/departure.c', 'setup/enable_commands.c',
  'setup/enable_drain.c', 'setup/enable_hooks.c', 'setup/enable_notes.c',
  'setup/enable_options.c', 'setup/enable_proof.c', 'setup/enable_reload.c', 'setup/enable_result.c',
  'setup/enable_room.c', 'setup/enable_selftest.c', 'setup/enable_sync.c', 'setup/floating_ip_setup.c',
  'setup/node_visit.c', 'setup/old_daemon.c', 'setup/other_nodes.c', 'setup/plan.c', 'setup/raise_epoch.c',
  'setup/replica_stop.c', 'setup/service_files.c', 'setup/setup.c', 'setup/setup_probe.c',
  'setup/start_as_before.c', 'setup/start_context.c', 'setup/stray_command.c', 'setup/units.c',
  'setup/units_drop_in.c', 'setup/unreached.c', 'verbs/verb_check.c', 'verbs/verb_disable.c',
  'verbs/verb_drill.c', 'verbs/verb_enable.c', 'verbs/verb_files.c', 'verbs/verb_forget.c',
  'verbs/verb_history.c', 'verbs/verb_init.c', 'verbs/verb_list.c', 'verbs/verb_replay.c',
  'verbs/verb_request.c', 'verbs/verb_run.c', 'verbs/verb_selftest.c', 'verbs/verb_status.c',
  'verbs/verb_stop.c', 'verbs/verb_delete.c', 'verbs/verb_drain.c', 'verbs/verb_web.c',
  'web/front.c', 'web/merged_metrics.c', 'web/reader.c', 'web/routes.c', 'web/supervisor.c',
  include_directories: inc_sidecar, dependencies: cli_deps,
  c_args: '-DGALERA_LEASE_UNITDIR="@0@"'.format(unitdir))
cli_dep = declare_dependency(link_with: libcli, include_directories: inc_sidecar, dependencies: cli_deps)

exe_galera_lease = executable('galera-lease', 'main.c', dependencies: cli_dep, install: true)
