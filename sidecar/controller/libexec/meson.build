# The programs in libexec_dir.
exe_launch = executable('galera-lease-launch', launch_sources,
  dependencies: [page_dep, device_dep, controller_dep], install: true, install_dir: pkglibexecdir)
exe_guardian = executable('galera-lease-guardian', guardian_sources,
  dependencies: [page_dep, device_dep, hook_dep, net_dep, proc_dep, util_dep],
  install: true, install_dir: pkglibexecdir)
exe_process = executable('galera-lease-process',
  'process_main.c', 'process_scripts.c', 'process_command.c', 'process_recycle.c',
  dependencies: hook_dep, install: true, install_dir: pkglibexecdir)
exe_unit = executable('galera-lease-unit',
  'unit_check.c', 'unit_hold.c', 'unit_main.c', 'unit_start.c', 'unit_stop.c', 'unit_timers.c',
  dependencies: units_dep, install: true, install_dir: pkglibexecdir)

# This directory is the libexec_dir of a build tree, so it has the shipped hooks too.
build_libexecdir = meson.current_build_dir()
run_command('ln', '-sfn', build_hooksdir, build_libexecdir / 'hooks', check: true)
