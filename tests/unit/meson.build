# one test executable per module; where one file would be too long, a folder of the module's name
long = 1 # those that take longest begin first, those that want to be alone come last: fewer seconds in which a core is idle
alone = -1
test('core', executable('test_core', files('core/main.c', 'core/world.c', 'core/lead.c', 'core/follow.c', 'core/claim.c', 'core/hold.c',
  'core/name.c', 'core/rules.c'), dependencies: [core_dep, dep_cmocka]), suite: 'unit')
test('db', executable('test_db', 'test_db.c', dependencies: [db_dep, dep_cmocka]), suite: 'unit')
test('background_queue', executable('test_background_queue', 'test_background_queue.c',
  dependencies: [db_dep, dep_cmocka]), suite: 'unit')
test('backoff', executable('test_backoff', 'test_backoff.c', dependencies: [db_dep, dep_cmocka]),
  suite: 'unit')
test('freshness', executable('test_freshness', 'test_freshness.c', dependencies: [db_dep, dep_cmocka]),
  suite: 'unit')
test('schema', executable('test_schema', 'test_schema.c', dependencies: [db_dep, dep_cmocka]), suite: 'unit')
test('db_live', executable('test_db_live', files('db_live/main.c', 'db_live/kit.c', 'db_live/schema.c', 'db_live/rows.c',
  'db_live/pulse.c',
  'db_live/replication.c', 'db_live/session.c', 'db_live/connection.c'), dependencies: [db_dep, dep_cmocka]), suite: 'unit', timeout: 120, is_parallel: false, priority: alone)
test('config', executable('test_config', 'test_config.c', dependencies: [conf_dep, dep_cmocka],
  c_args: ['-DSAMPLE="@0@"'.format(meson.project_source_root() / 'packaging/galera-lease.conf.sample')]), suite: 'unit')
foreach name, deps : {'clocks': [util_dep], 'parse': [util_dep], 'fsio': [util_dep], 'marked': [controller_dep], 'loop': [loop_dep], 'log': [loop_dep], 'utf8': [util_dep], 'trace': [trace_dep]}
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: deps + [dep_cmocka]), suite: 'unit')
endforeach
test('hook', executable('test_hook', files('hook/main.c', 'hook/kit.c', 'hook/contract.c', 'hook/folder.c', 'hook/backup.c', 'hook/end.c', 'hook/tree.c'),
  dependencies: [hook_dep, dep_cmocka], link_args: '-Wl,--wrap=execve'), suite: 'unit', env: {'LAUNCHER': exe_launch.full_path()},
  depends: exe_launch)
test('child', executable('test_child', 'test_child.c', '../lib/asker.c',
  dependencies: [hook_dep, dep_dl, dep_threads, dep_cmocka]), suite: 'unit')
test('hook_process', executable('test_hook_process', 'test_hook_process.c', dependencies: [hook_dep, dep_cmocka]),
  suite: 'unit', env: {'LAUNCHER': exe_launch.full_path(), 'LIBEXEC': build_libexecdir,
  'HOOK': meson.project_source_root() / 'hooks/process'},
  depends: [exe_launch, exe_process], is_parallel: false, timeout: 120, priority: alone)
test('shipped', executable('test_shipped', 'test_shipped.c', dependencies: [hook_dep, dep_cmocka]),
  suite: 'unit', env: {'LAUNCHER': exe_launch.full_path(), 'LIBEXEC': build_libexecdir,
  'HOOKS': meson.project_source_root() / 'hooks'}, depends: [exe_launch, exe_process])
test('service', executable('test_service', 'test_service.c', dependencies: [util_dep, dep_cmocka]),
  suite: 'unit')
test('units', executable('test_units',
  files('units/fixture.c', 'units/driver.c', 'units/health.c', 'units/shape.c'),
  dependencies: [units_dep, dep_cmocka]), suite: 'unit', depends: exe_unit, timeout: 90,
  env: {'HOOK': meson.project_source_root() / 'hooks/systemd', 'GALERA_LEASE_LIBEXECDIR': build_libexecdir})
test('state', executable('test_state', files('state/main.c', 'state/kit.c', 'state/text.c', 'state/disk.c', 'state/saver.c', 'state/machine.c'),
  dependencies: [state_dep, dep_cmocka], link_args: ['-Wl,--wrap=fsync', '-Wl,--wrap=rename']), suite: 'unit')
test('trace_file', executable('test_trace_file', files('trace_file/main.c', 'trace_file/kit.c', 'trace_file/ring.c', 'trace_file/writer.c', 'trace_file/replay.c'),
  dependencies: [trace_file_dep, driver_dep, dep_cmocka], link_args: ['-Wl,--wrap=write']), suite: 'unit')
test('delivery_queue', executable('test_delivery_queue', 'test_delivery_queue.c', dependencies: [notify_dep, dep_cmocka]), suite: 'unit')
test('drift', executable('test_drift', 'test_drift.c', dependencies: [monitor_dep, util_dep, dep_cmocka]), suite: 'unit')
test('webhook', executable('test_webhook', 'test_webhook.c', dependencies: [notify_dep, http_client_dep, dep_cmocka],
  c_args: ['-DRECEIVER="@0@"'.format(meson.project_source_root() / 'tests/lib/receiver.py')]), suite: 'unit')
test('poller', executable('test_poller', 'test_poller.c', dependencies: [monitor_dep, dep_cmocka]), suite: 'unit')
test('http_handlers', executable('test_http_handlers', 'test_http_handlers.c', dependencies: [handlers_dep, dep_cmocka]), suite: 'unit')
test('dashboard', executable('test_dashboard', 'test_dashboard.c', dependencies: [daemon_dep, dep_cmocka]), suite: 'unit')
test('start_check', executable('test_start_check', 'test_start_check.c',
  dependencies: [daemon_dep, dep_cmocka]), suite: 'unit')
test('http', executable('test_http', 'test_http.c', dependencies: [http_dep, dep_cmocka]), suite: 'unit', timeout: 60, priority: long)
test('http_client', executable('test_http_client', 'test_http_client.c',
  dependencies: [http_client_dep, util_dep, dep_cmocka]), suite: 'unit')
test('sandbox', executable('test_sandbox', 'test_sandbox.c', dependencies: [cli_dep, dep_cmocka]),
  suite: 'unit')
test('confine', executable('test_confine', 'test_confine.c', dependencies: [proc_dep, dep_cmocka]),
  suite: 'unit')
test('page', executable('test_page', 'test_page.c', dependencies: [page_dep, dep_threads, dep_cmocka]), suite: 'unit')
test('feed', executable('test_feed', 'test_feed.c', dependencies: [device_dep, dep_cmocka]), suite: 'unit')
test('watchdog', executable('test_watchdog', 'test_watchdog.c', '../../sidecar/guardian/watchdog.c', dependencies: [device_dep, page_dep, dep_threads, dep_cmocka],
  link_args: ['-Wl,--wrap=stat64', '-Wl,--wrap=__xstat64', '-Wl,--wrap=ioctl', '-Wl,--wrap=fsio_read']),
  suite: 'unit', timeout: 120)
test('guardian', executable('test_guardian', files('guardian/main.c', 'guardian/kit.c', 'guardian/due.c', 'guardian/sidecar.c',
  'guardian/kill.c', 'guardian/orphan.c', 'guardian/obstacle.c'), dependencies: [guardian_process_dep, page_dep, hook_dep, dep_cmocka]),
  suite: 'unit', env: {'LAUNCHER': exe_launch.full_path(), 'GUARDIAN': exe_guardian.full_path()},
  depends: [exe_launch, exe_guardian], timeout: 60)
test('cli', executable('test_cli', files('cli/main.c', 'cli/fixture.c', 'cli/list.c', 'cli/command_line.c', 'cli/status.c'),
  dependencies: [cli_dep, dep_cmocka]), suite: 'unit')
test('setup', executable('test_setup', 'test_setup.c', dependencies: [cli_dep, dep_cmocka]), suite: 'unit')
foreach name : ['departure', 'plan']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [cli_dep, dep_cmocka]),
    suite: 'unit')
endforeach
test('doctor', executable('test_doctor', files('doctor/main.c', 'doctor/kit.c', 'doctor/verdicts.c',
  'doctor/provider.c', 'doctor/stall.c', 'doctor/watchdog.c'),
  dependencies: [doctor_dep, dep_cmocka]), suite: 'unit')
# the program as people start it; pytest, because such tables read better in Python.
foreach name : ['boot', 'command_line', 'completion', 'config_files', 'config_text', 'dashboard_texts', 'expiry',
    'fake_server', 'hook_conf', 'http_process', 'print_config', 'reload', 'replay', 'saved_files', 'start',
    'version']
  test(name, find_program('/usr/bin/python3'), args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', files('test_' + name + '.py')],
    suite: name == 'dashboard_texts' ? ['unit', 'new-tools'] : 'unit',
    env: {'GALERA_LEASE_BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'}, depends: [exe_galera_lease, exe_guardian, exe_launch,
    exe_process, lib_exit_probe, lib_old_connector], timeout: name == 'hook_conf' ? 300 : 180,
    priority: name in ['command_line', 'config_files', 'hook_conf', 'start'] ? long : 0)
endforeach
test('mutant_refresh', find_program('/usr/bin/python3'), suite: ['unit', 'new-tools'],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', files('test_mutant_refresh.py')])
