# The model checker: every interleaving of small worlds, with the real core and the real guardian page.
exe_model = executable('model',
  'main.c', 'worlds.c', 'world.c', 'member.c', 'database.c', 'cluster.c', 'machine.c', 'check.c',
  'canon.c', 'canon_lease.c', 'canon_value.c', 'pack.c', 'search.c', 'selftest.c', 'report.c',
  dependencies: [driver_dep, page_dep, util_dep],
  link_args: ['-Wl,--wrap=clocks_sample,--wrap=pidref_from_pid'])
