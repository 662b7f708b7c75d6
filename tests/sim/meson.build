# The simulator: the core, file sync's protocol and the guardian's page are real. The rest is simulated.
exe_sim = executable('sim',
  'aim.c', 'block.c', 'check.c', 'clock.c', 'clone.c', 'controller.c', 'database.c', 'enable.c', 'fault.c',
  'fault_database.c', 'fault_stall.c', 'files_check.c', 'files_edits.c', 'files_fault.c', 'files_steps.c',
  'files_store.c', 'files_worker.c', 'guardian.c', 'heal.c', 'heartbeat.c', 'hook.c', 'host.c', 'main.c',
  'options.c', 'outage.c', 'probe.c', 'profile.c', 'random.c', 'request.c', 'selftest.c', 'sidecar.c',
  'simlog.c', 'state.c', 'statement.c', 'statement_node.c', 'watchdog.c', 'world.c',
  dependencies: [driver_dep, sync_protocol_dep, page_dep, device_dep, util_dep, dep_mariadb_headers],
  link_args: ['-Wl,--wrap=clocks_sample,--wrap=pidref_from_pid'])
