# SPDX-License-Identifier: Apache-2.0
# The build also enforces ARCHITECTURE.md: a target sees the include directories of
# exactly the modules that its row of the module table allows.
project('leat', 'c',
  # Between releases: the next one and "~dev", which dpkg and pkg-config sort before that release.
  version: '0.7.0~dev',
  license: 'Apache-2.0',
  meson_version: '>=1.13.0',
  default_options: ['c_std=c23', 'warning_level=2', 'buildtype=debugoptimized', 'b_ndebug=false'])

if host_machine.system() != 'linux' or host_machine.cpu_family() != 'x86_64'
  error('Leat builds only for Linux on x86-64, not for @0@ on @1@'.format(host_machine.system(), host_machine.cpu_family()))
endif

cc = meson.get_compiler('c')
# clang serves the sanitizers and the fuzzers.
if not cc.version().version_compare(cc.get_id() == 'clang' ? '>=22' : '>=16')
  error('Leat needs GCC 16 or later, not @0@ @1@: run tools/deps.sh and `. tools/env.sh`'.format(cc.get_id(), cc.version()))
endif
add_project_arguments(
  '-D_GNU_SOURCE', '-D_FILE_OFFSET_BITS=64',
  '-fno-strict-aliasing', '-fstack-protector-strong', '-fvisibility=hidden',
  cc.get_supported_arguments('-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes',
    '-Wpointer-arith', '-Wvla', '-Wwrite-strings', '-Wundef', '-Wimplicit-fallthrough'),
  language: 'c')
# gcc would clear a message, and copy a payload, with `rep`, whose start takes longer than the C library's whole call.
add_project_arguments(cc.get_supported_arguments('-mstringop-strategy=libcall'), language: 'c')
if cc.get_id() == 'gcc' and get_option('optimization') == '1' # these need the analysis of -O2
  add_project_arguments('-Wno-nonnull', '-Wno-maybe-uninitialized', '-Wno-format-truncation', language: 'c')
endif
if get_option('dassert')
  add_project_arguments('-DLEAT_WITH_DASSERT=1', language: 'c')
endif
if get_option('fuzz')
  assert(cc.get_id() == 'clang', 'fuzz needs clang (CC=clang-22)')
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

# What is installed is optimized as a whole when it is linked, which shortens the append path.
# Tests and the simulator link the same objects as they are, and so can replace single calls.
whole_objects = []
optimizing_link = []
if cc.get_id() == 'gcc' and get_option('b_sanitize') == 'none' and get_option('optimization') in ['2', '3']
  # without the last one gcc may assume that a call which waits for another thread changes no variable
  whole_objects = ['-flto', '-ffat-lto-objects', '-fno-ipa-reference']
  add_project_link_arguments('-fno-lto', language: 'c')
  optimizing_link = ['-flto', '-flto=auto'] # the first takes -fno-lto back
endif
whole_program = get_option('lto') ? optimizing_link : []

with_tests = get_option('tests') or get_option('fuzz')

isal_dep = dependency('libisal')
uring_dep = dependency('liburing')
yaml_dep = dependency('yaml-0.1')
numa_dep = dependency('numa')
libcjson_dep = dependency('libcjson')
systemd_dep = dependency('libsystemd')
threads_dep = dependency('threads')

version_args = ['-DLEAT_VERSION="@0@"'.format(meson.project_version())]
inc_leat = include_directories('include')

subdir('base')
fs = import('fs')
foreach folder : ['crypto', 'dataplane', 'replication', 'storage', 'client', 'node', 'service', 'apps', 'tools',
    'bench', 'docs']
  if fs.is_file(folder / 'meson.build')
    subdir(folder)
  endif
endforeach

if with_tests
  cmocka_dep = dependency('cmocka')
  subdir('tests')
  add_test_setup('short', exclude_suites: ['slow', 'long'], timeout_multiplier: 4,
    env: {'LEAT_TEST_PATIENCE': '4', 'LEAT_TEST_STAGE': 'short'}, is_default: true)
  add_test_setup('all')
else
  test('three nodes survive the death of their leader', find_program('tools/demo.sh'), args: files('LICENSE'),
    depends: [leatd, leat, logbench], env: {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, timeout: 300)
endif
