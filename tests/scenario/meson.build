# Runs scenario files against the same core library that the daemon links.
exe_scenario = executable('scenario', 'main.c', 'play.c', 'verb_parse.c', 'verb_setup.c', 'verb.c',
  dependencies: [core_dep, trace_dep, util_dep, driver_dep])
