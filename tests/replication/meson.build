# SPDX-License-Identifier: Apache-2.0
# The core over fakes (harness.h). Optimised in every build type: thousands of clusters a run.
replication_harness = files('clients.c', 'disk.c', 'elections.c', 'harness.c', 'invariants.c', 'replica.c')

property = executable('property', 'property.c', replication_harness,
  dependencies: replication_dep, override_options: ['optimization=2'])
# tools/soak.sh runs twenty times as many, and fresh ones
test('replication_property', property, protocol: 'tap', timeout: 180, priority: 1,
  args: ['--seeds', get_option('b_sanitize') == 'none' ? '4000' : '2000'], suite: ['replication', 'slow'])
test('replication_property, first seeds', property, protocol: 'tap', timeout: 180, priority: 1,
  args: ['--seeds', '1000'], suite: ['replication', 'unsanitized'])

trace = executable('trace', 'trace.c', 'script.c', replication_harness,
  dependencies: replication_dep, override_options: ['optimization=2'])
traces = run_command('sh', '-c', 'ls "$1"/*.trace', 'sh',
  meson.project_source_root() / 'tests' / 'traces', check: false).stdout().split()
if traces.length() > 0
  test('replication_traces', trace, args: traces, protocol: 'tap', timeout: 60,
    suite: 'replication')
endif

sessions_env = environment()
sessions_env.set('CMOCKA_MESSAGE_OUTPUT', 'TAP')
test('replication_sessions',
  executable('test_sessions', 'test_sessions.c', dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')

foreach name : ['cluster_clock', 'leases', 'parts']
  test('replication_' + name,
    executable('test_' + name, 'test_' + name + '.c', dependencies: [replication_dep, cmocka_dep]),
    protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')
endforeach

test('replication_hold',
  executable('test_hold', 'test_hold.c', replication_harness, dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')

test('replication_members',
  executable('test_members', 'test_members.c', dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')

test('replication_away',
  executable('test_away', 'test_away.c', replication_harness, dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')

test('replication_damage',
  executable('test_damage', 'test_damage.c', dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')
test('replication_history',
  executable('test_history', 'test_history.c', dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')
test('replication_install',
  executable('test_install', 'test_install.c', dependencies: [replication_dep, cmocka_dep]),
  protocol: 'tap', env: sessions_env, timeout: 60, suite: 'replication')

test('replication_purity', find_program('test_purity.sh'), args: [replication_lib],
  protocol: 'tap', suite: 'replication')
