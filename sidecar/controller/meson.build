# Finds and kills the controller. libc only: the guardian uses it too.
libcontroller = static_library('controller',
  'command.c', 'controller.c', 'controller_log.c', 'copies.c', 'escaped.c', 'freezer.c', 'identity.c',
  'pid_file.c', 'process.c', 'record.c', 'reload_sign.c', 'scan.c', 'unit.c',
  include_directories: inc_sidecar)
controller_dep = declare_dependency(link_with: libcontroller, include_directories: inc_sidecar,
  dependencies: [proc_dep, util_dep])
