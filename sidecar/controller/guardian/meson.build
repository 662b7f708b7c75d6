# The page that sidecar and guardian share, the guardian, and the launcher: libc only.
libpage = static_library('page', 'page.c', include_directories: inc_sidecar)
libdevice = static_library('device', 'device.c', 'feed.c', include_directories: inc_sidecar)
device_dep = declare_dependency(link_with: libdevice, include_directories: inc_sidecar,
  dependencies: util_dep)

page_dep = declare_dependency(link_with: libpage, include_directories: inc_sidecar,
  dependencies: [proc_dep, util_dep])

libguardian_process = static_library('guardian_process', 'process.c', include_directories: inc_sidecar)
guardian_process_dep = declare_dependency(link_with: libguardian_process, include_directories: inc_sidecar)

# ../libexec links the two programs.
launch_sources = files('launch.c', 'runner.c', 'supervise.c')
guardian_sources = files('main.c', 'orphan.c', 'watchdog.c')
