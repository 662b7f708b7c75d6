# Starts processes through the launcher, and kills everything that they leave behind.
libproc = static_library('proc', 'cgroup.c', 'pidref.c', 'pids.c', 'priority.c', 'tree.c',
  'child.c', 'parked.c', 'confine.c', 'user.c', include_directories: inc_sidecar)
proc_dep = declare_dependency(link_with: libproc, include_directories: inc_sidecar, dependencies: util_dep)
