# The manual pages from docs/man, if scdoc is installed.
if find_program('scdoc', required: false, native: true).found()
  foreach page, section : {'galera-lease': '1', 'galera-lease.conf': '5', 'galera-lease-sql': '7'}
    name = page + '.' + section
    custom_target(name, input: '../../docs/man' / name + '.md', output: name,
      command: [find_program('page'), '@INPUT@', pkglibexecdir],
      depend_files: files('../as-installed', 'to_scdoc.py'),
      capture: true, install: true, install_dir: get_option('mandir') / 'man' + section)
  endforeach
endif
