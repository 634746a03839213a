# SPDX-License-Identifier: Apache-2.0
pipeline_stage = executable('stage', 'stage.c', dependencies: client_dep)
foreach name, row : {'operations, every action': [['--load', 'subjects', '--seed', '1'], ['slow']],
    'operations, fresh seed': [['--load', 'subjects', '--steps', '30'], ['long']],
    'operations, pipeline': [['--load', 'pipeline', '--seed', '1', '--only', 'grow', 'crash'], ['slow']],
    'operations, pipeline with a fresh seed': [['--load', 'pipeline'], ['slow']]}
  test(name, find_program('test_operations.py'), args: row[0],
    depends: [apps_depends, leat_kafka, leat_keeper, leat_kv, leat_sql, pipeline_stage],
    env: apps_env, protocol: 'tap', timeout: 600, priority: 6, suite: ['system', 'unsanitized'] + row[1])
endforeach
mixed_depends = [apps_depends, leat_kafka, leat_keeper, leat_kv, leat_sql, leat_grpc, ledger, tally, service_echo, traders]
test('operations, mixed load', find_program('test_endurance.py'),
  depends: mixed_depends,
  env: apps_env, protocol: 'tap', timeout: 2400, priority: 6, suite: ['system', 'unsanitized', 'slow'])
test('operations, endurance', find_program('test_endurance.py'), args: ['--minutes', '30'], is_parallel: false,
  depends: mixed_depends,
  env: apps_env, protocol: 'tap', timeout: 5400, suite: ['system', 'unsanitized', 'slow'])
