# The sidecar answers routine checks itself while these hooks are unchanged (sidecar/hook/shipped.h).
shipped_hooks_h = custom_target('shipped_hooks.h',
  input: files('process', 'systemd'),
  output: 'shipped_hooks.h',
  command: [find_program('python3'), files('checksums.py'), '@OUTPUT@', '@INPUT@'])
install_data('event-scheduler', 'floating-ip', 'process', 'systemd', install_dir: pkglibexecdir / 'hooks', install_mode: 'rwxr-xr-x')
