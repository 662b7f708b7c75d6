# galera-lease: leader election through one row of the Galera cluster that is already there.
project('galera-lease', 'c',
  version: '0.1.0',
  license: 'Apache-2.0',
  meson_version: '>= 1.0',
  default_options: [
    'c_std=gnu17',
    'warning_level=3',
    'werror=true',
    'buildtype=debugoptimized',
    'b_ndebug=false', # asserts on safety stay on in release
    'b_pie=true',
  ])

cc = meson.get_compiler('c')

add_project_arguments(
  '-D_GNU_SOURCE',
  '-D_FORTIFY_SOURCE=2',
  '-DGALERA_LEASE_VERSION="@0@"'.format(meson.project_version()),
  '-fstack-protector-strong',
  '-fno-strict-aliasing',
  '-ffunction-sections', '-fdata-sections', # tests/lint/check-loop-calls follows calls from section to section
  '-Wno-pedantic', # GNU C on purpose: cleanup attributes, statement expressions
  '-Wno-missing-field-initializers', # {} and partial designated initialisers are the house style
  cc.get_supported_arguments(
    '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wundef', '-Wvla',
    '-Wwrite-strings', '-Wpointer-arith', '-Wimplicit-fallthrough', '-Wformat=2',
    '-Wno-format-truncation', # snprintf into a bounded buffer is how texts are bounded here
    '-Wswitch-enum', '-Wno-format-nonliteral'),
  language: 'c')
add_project_link_arguments('-Wl,-z,relro,-z,now', language: 'c')

inc_sidecar = include_directories('sidecar')
dep_threads = dependency('threads')
dep_systemd = dependency('libsystemd')
dep_mariadb = dependency('libmariadb')
dep_config = dependency('libconfig')
dep_jansson = dependency('jansson')
dep_microhttpd = dependency('libmicrohttpd')
dep_curl = dependency('libcurl', version: '>= 7.87')
dep_crypto = dependency('libcrypto', version: '>= 3.0')
dep_smartcols = dependency('smartcols')
dep_cmocka = dependency('cmocka', required: get_option('tests'))

unitdir = get_option('prefix') / 'lib/systemd/system'
pkglibexecdir = get_option('prefix') / get_option('libexecdir') / 'galera-lease'
pkgdatadir = get_option('prefix') / get_option('datadir') / 'galera-lease'

# Each folder is one static library; a folder may use only those above it.
subdir('sidecar/core')
subdir('sidecar/util')
subdir('sidecar/trace')
subdir('sidecar/proc')
subdir('sidecar/controller')
subdir('sidecar/systemd')
subdir('hooks')
subdir('sidecar/hook')
subdir('sidecar/guardian')
subdir('sidecar/state')
subdir('sidecar/http')
subdir('sidecar/notify')
subdir('sidecar/monitor')
subdir('sql')
subdir('sidecar/db')
subdir('sidecar/config')
subdir('sidecar/daemon')
subdir('sidecar/doctor')
subdir('sidecar/cli')
subdir('packaging')
subdir('packaging/completion')
subdir('packaging/man')
subdir('packaging/systemd')
if get_option('tests')
  subdir('tests')
endif
