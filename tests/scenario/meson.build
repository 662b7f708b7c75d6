# Plays text files against the core's own archive, the one that the daemon has.
exe_scenario = executable('scenario', 'main.c', 'play.c', 'verb_parse.c', 'verb_setup.c', 'verb.c', dependencies: [core_dep, trace_dep, util_dep, driver_dep])
