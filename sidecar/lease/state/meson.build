# The state that survives a restart, and the thread that writes it.
libstate = static_library('state', 'state.c', 'saver.c', 'leader_file.c', 'machine.c', 'adoption.c',
  include_directories: inc_sidecar)
state_dep = declare_dependency(link_with: libstate, include_directories: inc_sidecar,
  dependencies: [core_dep, loop_dep])
