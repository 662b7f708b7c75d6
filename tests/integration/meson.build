# Tests that start the built programs or a server, but no cluster. Some cases need root.
test_db_live = executable('test_db_live',
  'db_live/main.c', 'db_live/fixture.c', 'db_live/schema.c', 'db_live/rows.c', 'db_live/pulse.c',
  'db_live/previous.c', 'db_live/replication.c', 'db_live/session.c', 'db_live/connection.c',
  'db_live/takeover.c', dependencies: [schema_dep, report_dep, dep_cmocka])
test('db_live', test_db_live, suite: 'integration', timeout: 120, is_parallel: false, priority: last)

test('controller_log', executable('test_controller_log', 'test_controller_log.c',
    dependencies: [controller_dep, dep_cmocka]), suite: 'integration')

foreach name : ['hook_process_find', 'hook_process_start', 'hook_process_stop']
  test(name, executable('test_' + name, 'test_' + name + '.c', '../lib/c/process_hook.c',
      include_directories: inc_tests, dependencies: [hook_dep, dep_cmocka]),
    env: {'LAUNCHER': launcher, 'LIBEXEC': build_libexecdir, 'HOOK': build_hooksdir / 'process'},
    depends: [exe_launch, exe_process], suite: 'integration', timeout: 120, is_parallel: false,
    priority: last)
endforeach
test('http', executable('test_http', 'test_http.c', dependencies: [http_dep, dep_cmocka]),
  suite: 'integration', timeout: 60, priority: first)
test('http_client', executable('test_http_client', 'test_http_client.c', include_directories: inc_tests,
    dependencies: [http_client_dep, util_dep, dep_cmocka]),
  suite: 'integration')
test('webhook', executable('test_webhook', 'test_webhook.c',
    dependencies: [notify_dep, http_client_dep, dep_cmocka],
    c_args: '-DRECEIVER="@0@"'.format(source_root / 'tests/lib/programs/receiver.py')),
  suite: 'integration')
test('start_check', executable('test_start_check', 'test_start_check.c', include_directories: inc_tests,
    dependencies: [daemon_dep, dep_cmocka]),
  suite: 'integration')
test('units', executable('test_units', 'units/fixture.c', 'units/driver.c', 'units/health.c', 'units/shape.c',
    include_directories: inc_tests, dependencies: [units_dep, dep_cmocka],
    link_args: ['-Wl,--wrap=unit_set_read']),
  env: {'HOOK': build_hooksdir / 'systemd', 'GALERA_LEASE_LIBEXECDIR': build_libexecdir},
  depends: exe_unit, suite: 'integration', timeout: 90)

# The cases of these unit tests that need root.
foreach name : ['config', 'guardian', 'hook', 'log', 'sync_disk']
  test(name + '_as_root', unit_programs[name], args: '--as-root', suite: 'integration', timeout: 120,
    env: unit_tests[name].get('env', {}), depends: unit_tests[name].get('depends', []))
endforeach

# The Python of Debian 11 is too old for these.
need_new_tools = ['mutant_rows', 'slices']
slowest = ['command_line', 'config_files', 'hook_conf', 'runner', 'start']

foreach name : need_new_tools + slowest + [
  'advice',
  'ansible_filters',
  'bench_table',
  'boot',
  'certificate_expiry',
  'command_owners',
  'completion',
  'config_formats',
  'config_limits',
  'config_text',
  'dashboard_texts',
  'embed',
  'fake_server',
  'galera_package',
  'hook_event_scheduler',
  'hook_formats',
  'hook_process_command',
  'http_process',
  'pem_formats',
  'print_config',
  'reload',
  'replay',
  'secret_formats',
  'terminal',
  'version',
]
  test(name, find_program('/usr/bin/python3'),
    args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', files('test_' + name + '.py')],
    suite: name in need_new_tools ? ['integration', 'new-tools'] : 'integration',
    env: {'GALERA_LEASE_BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [exe_galera_lease, exe_guardian, exe_launch, exe_process, lib_exit_probe, lib_old_connector,
      lib_one_thread],
    timeout: name in ['hook_conf', 'runner', 'slices'] ? 300 : 180, priority: name in slowest ? first : 0)
endforeach
