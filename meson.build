# galera-lease: leader election through one row of the Galera cluster that is already there.
project('galera-lease', 'c',
  version: '0.8.0',
  license: 'Apache-2.0',
  meson_version: '>= 0.56',
  default_options: [
    'warning_level=3',
    'werror=true',
    'buildtype=debugoptimized',
    'b_ndebug=false', # asserts on safety stay on in release
    'b_pie=true',
  ])

cc = meson.get_compiler('c')
if not cc.version().version_compare(cc.get_id() == 'clang' ? '>= 22' : '>= 16')
  error('galera-lease needs GCC 16 or clang 22, and found', cc.get_id(), cc.version() + '.',
    'Name another compiler in CC, such as CC=gcc-16, and use a new build directory.')
endif

add_project_arguments(
  '-std=gnu23', # c_std has this value only from meson 1.4 on
  '-D_GNU_SOURCE',
  '-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', # some distributions define it, too
  '-fstack-protector-strong',
  '-fno-strict-aliasing',
  '-ffunction-sections', '-fdata-sections', # tests/lint/check-loop-calls follows calls between sections
  '-Wno-pedantic', # GNU C on purpose: cleanup attributes, statement expressions
  '-Wno-missing-field-initializers', # {} and partial designated initialisers are the house style
  '-Wshadow', '-Wmissing-prototypes', '-Wundef', '-Wvla', '-Wwrite-strings', '-Wpointer-arith',
  '-Wimplicit-fallthrough', '-Wswitch-enum', '-Wformat=2', '-Wno-format-nonliteral',
  '-Wno-format-truncation', # we use snprintf to truncate strings
  language: 'c')
# What an initializer leaves out of a union, and padding, must be zero: the core's events are unions, and we
# compare and send whole structs. clang does that by itself.
if cc.get_id() == 'gcc'
  add_project_arguments('-fzero-init-padding-bits=all', language: 'c')
endif
add_project_link_arguments('-Wl,-z,relro,-z,now', language: 'c')

inc_sidecar = include_directories('sidecar')
dep_threads = dependency('threads')
dep_dl = cc.find_library('dl')
dep_systemd = dependency('libsystemd')
dep_mariadb = dependency('libmariadb')
dep_config = dependency('libconfig')
dep_jansson = dependency('jansson')
# These two are not linked: see sidecar/util/library.h.
dep_microhttpd = dependency('libmicrohttpd').partial_dependency(compile_args: true)
dep_curl = dependency('libcurl', version: '>= 7.74').partial_dependency(compile_args: true)
dep_crypto = dependency('libcrypto', version: '>= 1.1.1')
dep_smartcols = dependency('smartcols')
dep_cmocka = dependency('cmocka', required: get_option('tests'))

# For sidecar/util/compat.h.
foreach name, test : {
  'CLOSE_RANGE': ['unistd.h', 'close_range', []],
  'UNDERSCORE_FORK': ['unistd.h', '_Fork', []],
  'CURL_PROTOCOLS_STR': ['curl/curl.h', 'CURLOPT_PROTOCOLS_STR', dep_curl],
  'RESTRICTED_AUTH': ['mysql.h', 'MARIADB_OPT_RESTRICTED_AUTH', dep_mariadb],
  'TLS_VERIFY_STATUS': ['mysql.h', 'MARIADB_TLS_VERIFY_STATUS', dep_mariadb],
}
  found = cc.has_header_symbol(test[0], test[1], dependencies: test[2], args: '-D_GNU_SOURCE')
  add_project_arguments('-DHAVE_@0@=@1@'.format(name, found.to_int()), language: 'c')
endforeach

unitdir = get_option('prefix') / 'lib/systemd/system'
pkglibexecdir = get_option('prefix') / get_option('libexecdir') / 'galera-lease'
pkgdatadir = get_option('prefix') / get_option('datadir') / 'galera-lease'

# Each directory links only those above it. ARCHITECTURE.md says which it may include.
subdir('sidecar/lease/core')
subdir('sidecar/util')
subdir('sidecar/lease/trace')
subdir('sidecar/optional/address')
subdir('sidecar/controller/proc')
subdir('sidecar/controller')
subdir('sidecar/controller/systemd')
subdir('hooks')
subdir('sidecar/controller/hook')
subdir('sidecar/controller/guardian')
subdir('sidecar/controller/libexec')
subdir('sidecar/lease/state')
subdir('sql')
subdir('sidecar/database')
subdir('sidecar/optional/files')
subdir('sidecar/report')
subdir('sidecar/optional/web/http')
subdir('sidecar/optional/web/notify')
subdir('sidecar/optional/web/monitor')
subdir('sidecar/database/schema')
subdir('sidecar/database/selftest')
subdir('sidecar/config')
subdir('sidecar/daemon')
subdir('sidecar/cli/inspect')
subdir('sidecar/cli/check')
subdir('sidecar/cli')
subdir('packaging')
subdir('packaging/completion')
subdir('packaging/man')
subdir('packaging/systemd')
if get_option('tests')
  subdir('tests')
endif
