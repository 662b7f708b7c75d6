custom_target('galera-lease.conf.sample', input: 'galera-lease.conf.sample',
  output: 'galera-lease.conf.sample',
  command: [find_program('as-installed'), '@INPUT@', pkglibexecdir],
  capture: true, install: true, install_dir: pkgdatadir)

install_subdir('ansible/roles', install_dir: get_option('datadir') / 'ansible',
  exclude_directories: 'galera_lease/filter_plugins/__pycache__')
