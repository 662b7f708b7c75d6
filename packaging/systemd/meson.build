# The sidecar's unit. systemd also reads the directory below /usr/local. With any other prefix, enable links
# the unit there.
configure_file(input: 'galera-lease@.service.in', output: 'galera-lease@.service',
  configuration: {'bindir': get_option('prefix') / get_option('bindir'), 'pkglibexecdir': pkglibexecdir},
  install_dir: unitdir)
