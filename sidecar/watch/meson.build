# Questions that are asked again and again, in threads of their own.
libwatch = static_library('watch', 'watcher.c', include_directories: inc_sidecar, dependencies: [util_dep, dep_threads])
watch_dep = declare_dependency(link_with: libwatch, include_directories: inc_sidecar, dependencies: [util_dep, dep_threads])
