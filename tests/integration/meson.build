# Tests that start the built programs or a database server, but no cluster. Some cases need root.
test_db_live = executable('test_db_live',
  'db_live/main.c', 'db_live/fixture.c', 'db_live/schema.c', 'db_live/rows.c', 'db_live/pulse.c',
  'db_live/replication.c', 'db_live/session.c', 'db_live/connection.c',
  dependencies: [db_dep, dep_cmocka])
test('db_live', test_db_live, suite: 'integration', timeout: 120, is_parallel: false, priority: last)

# The Python and Node.js of Debian 11 are too old for these.
need_new_tools = ['dashboard_texts', 'mutant_refresh']
slowest = ['command_line', 'config_files', 'hook_conf', 'start']

foreach name : need_new_tools + slowest + [
  'boot',
  'completion',
  'config_text',
  'expiry',
  'fake_server',
  'http_process',
  'print_config',
  'reload',
  'replay',
  'saved_files',
  'version',
]
  test(name, find_program('/usr/bin/python3'),
    args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', files('test_' + name + '.py')],
    suite: name in need_new_tools ? ['integration', 'new-tools'] : 'integration',
    env: {'GALERA_LEASE_BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [exe_galera_lease, exe_guardian, exe_launch, exe_process, lib_exit_probe, lib_old_connector],
    timeout: name == 'hook_conf' ? 300 : 180, priority: name in slowest ? first : 0)
endforeach
