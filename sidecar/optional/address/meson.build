# Floating IPs: where they belong, how the kernel gets them, and how neighbours learn of them. libc only.
libnet = static_library('net',
  'floating_ip.c', 'interfaces.c', 'neighbour.c', 'owned.c', 'probe.c', 'uplink.c', 'uplink_move.c',
  include_directories: inc_sidecar)
net_dep = declare_dependency(link_with: libnet, include_directories: inc_sidecar, dependencies: util_dep)
