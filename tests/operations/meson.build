# SPDX-License-Identifier: Apache-2.0
foreach name, row : {'operations': [['--seed', '1', '--steps', '4'], ['slow']],
    'operations, every action': [['--seed', '1'], ['slow']],
    'operations, fresh seed': [['--steps', '30'], ['slow']]}
  test(name, find_program('test_operations.py'), args: row[0], depends: [apps_depends, leat_kv, leat_sql],
    env: apps_env, protocol: 'tap', timeout: 600, priority: 6, suite: ['system', 'unsanitized'] + row[1])
endforeach
test('operations, mixed load', find_program('test_endurance.py'), depends: [apps_depends, leat_kafka, leat_kv, leat_sql],
  env: apps_env, protocol: 'tap', timeout: 600, priority: 6, suite: ['system', 'unsanitized', 'slow'])
