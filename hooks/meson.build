# Users copy hooks one by one, so each gets conf.sh inserted in place of the line that reads it.
assemble = 'sed -e "/^[.] hooks.conf.sh/r $2" -e "/^[.] hooks.conf.sh/d" "$1" >"$3" && chmod 755 "$3"'
foreach source : ['address-only', 'event-scheduler.in', 'once', 'process.in', 'scripts', 'systemd']
  configure_file(input: [source, 'conf.sh'], output: source.split('.')[0],
    command: ['sh', '-c', assemble, 'sh', '@INPUT0@', '@INPUT1@', '@OUTPUT@'],
    install_dir: pkglibexecdir / 'hooks', install_mode: 'rwxr-xr-x')
endforeach
build_hooksdir = meson.current_build_dir()
