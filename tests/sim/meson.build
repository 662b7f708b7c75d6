# The simulator: the core and the guardian's page as the daemon has them, everything else simulated.
exe_sim = executable('sim',
  'main.c', 'world.c', 'clock.c', 'database.c', 'statement.c', 'background_queue.c', 'sidecar.c', 'state.c', 'guardian.c', 'watchdog.c', 'hooks.c',
  'controller.c', 'faults.c', 'clone.c', 'trouble.c', 'heal.c', 'profile.c', 'check.c', 'selftest.c',
  'enable.c', 'bar.c', 'aim.c', 'probe.c', 'stall.c', 'options.c',
  dependencies: [driver_dep, page_dep, device_dep, util_dep],
  link_args: ['-Wl,--wrap=clocks_sample,--wrap=pidref_from_pid'])
