# Priorities: the slowest tests begin first, so that no core is idle for long. Those that run alone, or that
# only compute and would delay the others, come last.
first = 1
last = -1

inc_tests = include_directories('.')

subdir('lib')
subdir('lint')
subdir('unit')
subdir('integration')
subdir('scenario')
subdir('sim')
subdir('model')
subdir('bench')
subdir('fuzz')

# `meson test` leaves out the integration suite; `meson test --suite integration` runs it.
if meson.version().version_compare('>= 0.57')
  add_test_setup('quick', exclude_suites: ['integration'], is_default: true)
endif

# Scenarios and simulator record their role changes there, for tests/runner/check-role-coverage.
coverage = meson.project_build_root() / 'coverage'
run_command('mkdir', '-p', coverage, check: true)

test('scenarios', find_program('sh'), suite: 'scenario', depends: exe_scenario,
  args: ['-c', 'exec "$0" --edges --coverage "$1" "$2"/*.txt', exe_scenario.full_path(),
    coverage / 'scenario', meson.current_source_dir() / 'scenario'])

foreach name, args : {
  'checkers-fire': ['--self-test'],
  'all-profiles': ['--seeds', '500', '--coverage', coverage / 'sim'],
  'adoption': ['--profile', 'adoption', '--seeds', '200'],
  'blocks': ['--profile', 'blocks', '--seeds', '50'],
  'unstopped': ['--profile', 'unstopped', '--seeds', '20'],
  'deaths': ['--profile', 'deaths', '--seeds', '50'],
  'failover': ['--profile', 'failover', '--seeds', '50'],
  'files': ['--profile', 'files', '--seeds', '150'],
  'maintenance': ['--profile', 'maintenance', '--seeds', '50'],
  'retirements': ['--profile', 'retirements', '--seeds', '50'],
  'pulse-edge': ['--profile', 'pulse-edge', '--seeds', '50'],
  'quick': ['--profile', 'quick', '--seeds', '100'],
  'quick-all-profiles': ['--quick', '--seeds', '60'],
  'quick-failover': ['--quick', '--profile', 'failover', '--seeds', '30'],
  'watchdog': ['--profile', 'watchdog', '--seeds', '200'],
}
  test('sim-' + name, exe_sim, args: args, suite: 'sim', timeout: 300, priority: last)
endforeach

# It uses every core.
test('small-worlds', files('model/run'), args: [exe_model, '--short'], suite: 'model', timeout: 300,
  is_parallel: false, priority: last - 1)
