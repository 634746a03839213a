# SPDX-License-Identifier: Apache-2.0
unit_env = environment()
unit_env.set('CMOCKA_MESSAGE_OUTPUT', 'TAP')
foreach name : ['access', 'arguments', 'base', 'batch', 'frame', 'json', 'lineage', 'parse', 'records', 'scatter', 'spool', 'text', 'tier']
  test('unit_' + name,
    executable('test_' + name, 'test_' + name + '.c', dependencies: [base_dep, cjson_dep, cmocka_dep]),
    protocol: 'tap', env: unit_env, timeout: 60, suite: 'unit')
endforeach
test('unit_figures',
  executable('test_figures', 'test_figures.c', '../../service/protocol/figures.c', '../../service/server/meter.c',
    include_directories: [inc_service, inc_service_private], c_args: '-fno-lto', link_args: '-Wl,--wrap=clock_gettime',
    dependencies: [base_dep, cmocka_dep]),
  protocol: 'tap', env: unit_env, timeout: 60, suite: 'unit')
test('unit_reply_ring',
  executable('test_reply_ring', 'test_reply_ring.c', '../../service/protocol/ring.c',
    include_directories: [inc_service, inc_service_private], dependencies: [base_dep, cmocka_dep]),
  protocol: 'tap', env: unit_env, timeout: 60, suite: 'unit')
