# Each page, as one file.
page_h = []
foreach page : ['dashboard', 'overview']
  page_h += custom_target(page + '_page.h',
    input: files(page + '.html', 'page.css', 'page.js', page + '.js'), output: page + '_page.h',
    command: [find_program('python3'), files('embed_page.py'), '@OUTPUT@', '@INPUT@'])
endforeach

# The routes, which print the view and the report.
handlers_deps = [report_dep]
libhttp_handlers = static_library('http_handlers', page_h,
  'dashboard.c', 'dashboard_json.c', 'double_buffer.c', 'handler.c', 'metrics.c', 'redirect.c',
  include_directories: inc_sidecar, dependencies: handlers_deps)
handlers_dep = declare_dependency(link_with: libhttp_handlers, include_directories: inc_sidecar,
  dependencies: handlers_deps)

# The server, on libmicrohttpd.
libhttp = static_library('http', 'keypair.c', 'server.c', include_directories: inc_sidecar,
  dependencies: [handlers_dep, dep_microhttpd, library_dep])
http_dep = declare_dependency(link_with: libhttp, include_directories: inc_sidecar,
  dependencies: [handlers_dep, dep_microhttpd, library_dep])

# HTTP requests through libcurl, for threads that may wait.
libhttp_client = static_library('http_client', 'client.c', include_directories: inc_sidecar,
  dependencies: [dep_curl, library_dep, util_dep])
http_client_dep = declare_dependency(link_with: libhttp_client, include_directories: inc_sidecar,
  dependencies: [dep_curl, library_dep, util_dep])
