install_data('galera-lease',
  install_dir: get_option('prefix') / get_option('datadir') / 'bash-completion' / 'completions')
