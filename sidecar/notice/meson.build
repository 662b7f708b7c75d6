# Notices, and couriers that carry them in threads of their own.
libnotice = static_library('notice', 'courier.c', include_directories: inc_sidecar, dependencies: [util_dep, dep_threads])
notice_dep = declare_dependency(link_with: libnotice, include_directories: inc_sidecar, dependencies: [util_dep, dep_threads])
