# SPDX-License-Identifier: Apache-2.0
apps_env = {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}
apps_depends = [leatd, leat, leat_keeper, libleat.get_shared_lib()]
example_counter = executable('example_counter', '../../examples/counter.c', include_directories: [inc_leat, inc_service],
  link_with: [libservice, libleat.get_shared_lib()])

foreach name, suite : {'service': [], 'service_limit': [], 'gateway': [], 'gateway_audit': [],
    'kv': [], 'kv_backup': [], 'kv_features': [],
    'kv_clock': ['slow'], 'kv_failover': ['slow'], 'kv_history': ['slow'], 'kv_libraries': ['slow'],
    'kv_limits': ['slow'], 'kv_oracle': ['slow'], 'kv_sets': [], 'kv_forks': [], 'kv_retries': []}
  test('apps ' + name, python, args: files('test_' + name + '.py'),
    depends: [apps_depends, leat_kv, example_counter] + {'kv_failover': [leat_sql], 'gateway_audit': [leat_sql, leat_kafka],
      'service_limit': [leat_sql, leat_kafka]}.get(name, []),
    env: apps_env, protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'] + suite)
endforeach
test('apps kv_work', executable('kv_work', 'kv_work.c', dependencies: [base_dep, kv_core_dep],
  link_args: '-Wl,--wrap=memcmp'), suite: 'apps')
# Sanitized gateways beside the nodes of $LEAT_BUILD, as in tests/system.
if get_option('b_sanitize') != 'none'
  foreach name : ['service', 'gateway', 'kv', 'kv_features', 'kv_sets']
    test('sanitized gateways, ' + name, python, args: files('test_' + name + '.py'), depends: [leat_kv, example_counter],
      env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 600,
      suite: ['nodes', 'unsanitized'])
  endforeach
endif

if fs.is_file('sql' / 'meson.build')
  subdir('sql')
endif

subdir('kafka')
subdir('service')
subdir('grpc')

service_adder = executable('service_adder', 'adder.c', dependencies: service_dep)
foreach name : ['guard', 'cli', 'backup', 'frames', 'channels']
  test('apps service_' + name, python, args: files('test_service_' + name + '.py'),
    depends: [kafka_depends, service_adder, service_echo, libleat.get_shared_lib()], env: apps_env,
    protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'])
endforeach

test('apps standby', python, args: files('test_standby.py'), depends: [kafka_depends, tally_depends], env: apps_env,
  protocol: 'tap', timeout: 900, priority: 5, suite: ['apps', 'unsanitized'])
test('apps promotions', python, args: files('test_promotions.py'), env: apps_env, protocol: 'tap', timeout: 900,
  depends: [kafka_depends, tally_depends, leat_grpc, leat_kv, leat_sql], priority: 5, suite: ['apps', 'unsanitized', 'slow'])

foreach gateway : ['grpc', 'kafka', 'kv', 'sql']
  test('apps ' + gateway + ' released', python, args: [files('test_released.py'), gateway],
    depends: [kafka_depends, tally_depends, lag_survey, leat_grpc, leat_kv, leat_sql, example_counter, traders],
    env: apps_env, protocol: 'tap', timeout: 1800, suite: ['apps', 'unsanitized', 'slow'])
endforeach
test('apps planted bugs', python, args: [files('../sim/planted'), '--scripts', '--no-rebuild', '--jobs', '3'],
  depends: [kafka_depends, service_adder, leat_sql, leat_grpc, leat_kv, tally_depends], env: apps_env, timeout: 900,
  suite: ['apps', 'unsanitized', 'slow'])
test('apps in a local cluster', python, args: files('test_local.py'), depends: [apps_depends, leat_grpc, leat_kv, leat_kafka, leat_sql],
  env: apps_env, protocol: 'tap', timeout: 300, priority: 5, suite: ['apps', 'unsanitized'])
foreach name, gateways : {'gateway_peers': [leat_kafka, leat_sql], 'cleartext': []}
  test('apps ' + name, python, args: files('test_' + name + '.py'), depends: [apps_depends, leat_grpc, leat_kv, gateways],
    env: apps_env, protocol: 'tap', timeout: 300, priority: 5, suite: ['apps', 'unsanitized'])
endforeach
test('first run', python, args: files('test_first_run.py'), depends: [apps_depends, leat_kv, leat_kafka, leat_sql, service_adder],
  env: apps_env, protocol: 'tap', timeout: 300, priority: 5, suite: ['apps', 'unsanitized'])
