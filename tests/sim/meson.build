# The simulator: the core and the guardian's page as the daemon has them, everything else simulated.
exe_sim = executable('sim',
  'main.c', 'world.c', 'clock.c', 'database.c', 'statement.c', 'heartbeat.c', 'sidecar.c', 'state.c', 'guardian.c', 'watchdog.c', 'hook.c',
  'controller.c', 'fault.c', 'clone.c', 'fault_database.c', 'heal.c', 'profile.c', 'check.c', 'selftest.c',
  'enable.c', 'bar.c', 'aim.c', 'probe.c', 'fault_stall.c', 'options.c',
  dependencies: [driver_dep, page_dep, device_dep, util_dep, dep_mariadb_headers],
  link_args: ['-Wl,--wrap=clocks_sample,--wrap=pidref_from_pid'])
