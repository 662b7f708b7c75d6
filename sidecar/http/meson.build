# HTTP status and metrics. The handlers are pure; libmicrohttpd is the server.
# The dashboard, as one file.
page_h = custom_target('dashboard_page.h', input: files('dashboard.html', 'dashboard.css', 'dashboard.js'), output: 'dashboard_page.h',
  command: [find_program('python3'), files('embed_page.py'), '@OUTPUT@', '@INPUT@'])
libhttp_handlers = static_library('http_handlers', page_h, 'handler.c', 'double_buffer.c', 'counters.c', 'metrics.c', 'redirect.c',
  include_directories: inc_sidecar, dependencies: [core_dep, util_dep, dep_jansson])
handlers_dep = declare_dependency(link_with: libhttp_handlers, include_directories: inc_sidecar, dependencies: [core_dep, util_dep, dep_jansson])

libhttp = static_library('http', 'keypair.c', 'server.c', include_directories: inc_sidecar,
  dependencies: [handlers_dep, dep_microhttpd, dep_threads])
http_dep = declare_dependency(link_with: libhttp, include_directories: inc_sidecar,
  dependencies: [handlers_dep, dep_microhttpd, dep_threads])

# HTTP requests through libcurl, for threads that may wait.
libhttp_client = static_library('http_client', 'client.c', include_directories: inc_sidecar,
  dependencies: [dep_curl, dep_threads, util_dep])
http_client_dep = declare_dependency(link_with: libhttp_client, include_directories: inc_sidecar,
  dependencies: [dep_curl, dep_threads, util_dep])
