# Notices, their delivery queues, and signed webhooks.
libnotify = static_library('notify', 'delivery_queue.c', 'webhook.c', include_directories: inc_sidecar,
  dependencies: [util_dep, dep_threads, http_client_dep, dep_jansson, dep_crypto])
notify_dep = declare_dependency(link_with: libnotify, include_directories: inc_sidecar,
  dependencies: [util_dep, dep_threads, http_client_dep, dep_jansson, dep_crypto])
