# SPDX-License-Identifier: Apache-2.0
# The core over fakes (harness.h). Optimised in every build type: thousands of clusters a run.
replication_harness = files('clients.c', 'disk.c', 'elections.c', 'harness.c', 'invariants.c', 'replica.c')

property = executable('property', 'property.c', replication_harness,
  dependencies: replication_dep, override_options: ['optimization=2'])
# The soak runs twenty times as many, and fresh ones
test('replication_property', property, protocol: 'tap', timeout: 180, priority: 1,
  args: ['--seeds', get_option('b_sanitize') == 'none' ? '4000' : '2000'], suite: ['replication', 'slow'])
test('replication_property, first seeds', property, protocol: 'tap', timeout: 180, priority: 1,
  args: ['--seeds', '300'], suite: ['replication', 'unsanitized'])

trace = executable('trace', 'trace.c', 'script.c', replication_harness,
  dependencies: replication_dep, override_options: ['optimization=2'])
traces = run_command('sh', '-c', 'ls "$1"/*.trace', 'sh',
  meson.project_source_root() / 'tests' / 'traces', check: false).stdout().split()
if traces.length() > 0
  test('replication_traces', trace, args: traces, protocol: 'tap', timeout: 60,
    suite: 'replication')
endif

foreach name : ['sessions', 'cluster_clock', 'leases', 'parts', 'hold', 'members', 'away', 'damage', 'history', 'install', 'link', 'fitness', 'estimate', 'meter']
  test('replication_' + name,
    executable('test_' + name, 'test_' + name + '.c', name in ['hold', 'away'] ? replication_harness : [],
      dependencies: [replication_dep, cmocka_dep]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], timeout: 60, suite: 'replication')
endforeach

test('replication_purity', find_program('test_purity.sh'), args: [replication_lib],
  protocol: 'tap', suite: 'replication')
