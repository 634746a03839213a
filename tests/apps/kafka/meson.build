# SPDX-License-Identifier: Apache-2.0
kafka_depends = [apps_depends, leat_kafka, owner]
foreach name, suite : {'protocol': [], 'rules': [], 'format': [], 'forks': [],
    'faults': ['slow'], 'operations': ['slow'], 'corners': ['slow'], 'clients': ['slow'], 'suites': ['slow']}
  program = files('test_' + name + '.py')
  if name != 'rules' # its jobs are below
    test('apps kafka ' + name, python, args: program, depends: kafka_depends, env: apps_env, protocol: 'tap',
      timeout: 1800, priority: 5, suite: ['apps', 'unsanitized'] + suite)
  endif
  if name not in ['rules', 'format', 'forks', 'faults', 'operations']
    test('apps kafka ' + name + ' on Kafka', python, args: [program, '--kafka'], env: apps_env, protocol: 'tap',
      timeout: 1800, suite: ['apps', 'unsanitized', 'slow'])
  endif
  if get_option('b_sanitize') != 'none' and name not in ['operations', 'corners', 'clients', 'suites']
    test('sanitized gateways, kafka ' + name, python, args: program, depends: leat_kafka, protocol: 'tap',
      env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, timeout: 900,
      suite: ['nodes', 'unsanitized'])
  endif
endforeach
test('apps kafka scale', python, args: files('test_scale.py'), depends: kafka_depends, env: apps_env, protocol: 'tap',
  timeout: 900, suite: ['apps', 'unsanitized', 'slow'])
foreach name, suite : {'admin': [], 'kills': ['slow']}
  test('apps kafka ' + name, python, args: files('test_' + name + '.py'), depends: kafka_depends, env: apps_env,
    protocol: 'tap', timeout: 1800, priority: 5, suite: ['apps', 'unsanitized'] + suite)
endforeach
test('apps kafka admin on Kafka', python, args: [files('test_admin.py'), '--kafka'], env: apps_env, protocol: 'tap',
  timeout: 600, suite: ['apps', 'unsanitized', 'slow'])
foreach name, suite : {'logins': [], 'format2': [], 'compare': [],
    'epochs': ['slow'], 'eviction': ['slow'], 'migration': ['slow']}
  test('apps kafka ' + name, python, args: files('test_' + name + '.py'), depends: [kafka_depends, leat_keeper],
    env: apps_env, protocol: 'tap', timeout: 1800, priority: 5, suite: ['apps', 'unsanitized'] + suite)
endforeach
foreach name, row : {'compressed': [[files('test_compressed.py'), 'cb5', 'cb3', 'kf6'], []],
    'compressed, operations': [[files('test_compressed.py'), 'limits', 'tiered', 'cb6', 'cb1'], ['slow']],
    'counts': [files('test_counts.py'), ['slow']]}
  test('apps kafka ' + name, python, args: row[0], depends: [kafka_depends, leat_keeper], env: apps_env,
    protocol: 'tap', timeout: 900, priority: 5, suite: ['apps', 'unsanitized'] + row[1])
endforeach
lag_survey = executable('lag_survey', 'lag_survey.c', include_directories: inc_leat, dependencies: [base_dep, lag_dep],
  link_with: libleat.get_static_lib())
foreach name, programs : {'cut': kafka_depends, 'deleted': kafka_depends,
    'rules': kafka_depends, 'settings': kafka_depends,
    'lag': [kafka_depends, lag_survey, leat_keeper, leat_grpc, leat_kv, leat_sql]}
  test('apps kafka ' + name, python, args: files('test_' + name + '.py'), depends: programs, env: apps_env,
    protocol: 'tap', timeout: 1800, priority: 5, suite: ['apps', 'unsanitized'])
endforeach
