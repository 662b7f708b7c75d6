# The pure core: no clock, no I/O, no allocation. The same objects run in the daemon and in every driver.
core_sources = files(
  'acquire.c', 'adoption.c', 'apply.c', 'deadline.c', 'failback.c', 'follow.c', 'invariant.c', 'lead.c',
  'lease.c', 'leave.c', 'names.c', 'peers.c', 'resume.c', 'node_list.c', 'send.c', 'resolve.c', 'stall.c',
  'quick_hold.c', 'quick_watch.c', 'status.c', 'stop.c', 'sync.c', 'timing.c', 'watch.c')
core_headers = files('internal.h', 'lease.h', 'message.h', 'state.h', 'timing.h')
libcore = static_library('core', core_sources, include_directories: inc_sidecar)
core_dep = declare_dependency(link_with: libcore, include_directories: inc_sidecar)
