install_data('event-scheduler', 'floating-ip', 'process', 'systemd',
  install_dir: pkglibexecdir / 'hooks', install_mode: 'rwxr-xr-x')
