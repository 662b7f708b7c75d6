# Proves on the user's own cluster what the rules assume about Galera. The verb `selftest` prints the report.
libselftest = static_library('selftest', 'cases.c', 'run.c', 'steps.c',
  include_directories: inc_sidecar, dependencies: db_dep)
selftest_dep = declare_dependency(link_with: libselftest, dependencies: db_dep)
