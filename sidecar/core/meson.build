# The pure core: no clock, no I/O, no allocation. The same objects run in the daemon and in every driver.
core_sources = files('timing.c', 'names.c', 'status.c', 'lease.c', 'absorb.c', 'adopt.c', 'bar.c',
  'send.c', 'settle.c', 'decide.c',
  'resume.c', 'leave.c', 'follow.c', 'identity.c', 'invariant.c', 'pulse.c', 'roster.c', 'stall.c')
libcore = static_library('core', core_sources, include_directories: inc_sidecar)
core_dep = declare_dependency(link_with: libcore, include_directories: inc_sidecar)
