# The hook contract on top of proc. No event loop: the guardian uses it too.
libhook = static_library('hook',
  'backup.c', 'hook.c', 'output.c', 'pid_directory.c', 'program.c', 'scripts.c', 'shell_line.c',
  'verify.c', include_directories: inc_sidecar)
hook_dep = declare_dependency(link_with: libhook, include_directories: inc_sidecar,
  dependencies: controller_dep)
