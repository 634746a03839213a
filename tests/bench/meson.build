# SPDX-License-Identifier: Apache-2.0
test('bench logbench', python,
  args: [files('test_logbench.py'), logbench], depends: [leatd, leat, libleat.get_shared_lib()],
  env: system_env, protocol: 'tap', timeout: 600, priority: 10, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
test('bench logbench, basics', python,
  args: [files('test_logbench.py'), logbench, 'refused'], depends: [leatd, leat, libleat.get_shared_lib()],
  env: system_env, protocol: 'tap', timeout: 120, suite: ['system', 'unsanitized'])
foreach stage : ['short', 'slow']
  test('bench calls' + (stage == 'slow' ? ', slow' : ''), python, args: [files('test_calls.py'), stage],
    depends: tally_depends + [logbench, leat_grpc], env: apps_env, protocol: 'tap', timeout: 600,
    is_parallel: stage == 'short', suite: ['system', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
foreach name, bound : {'members': 600, 'txn': 300, 'topics': 300}
  test('bench ' + name, python,
    args: [files('test_' + name + '.py'), logbench], depends: [leatd, leat, libleat.get_shared_lib()],
    env: system_env, protocol: 'tap', timeout: bound, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
endforeach
test('bench switch', python, args: [files('test_switch.py'), logbench], depends: system_depends, env: system_env,
  protocol: 'tap', timeout: 120, suite: ['system', 'unsanitized'])
test('bench tier', python, args: files('test_tier.py'), depends: system_depends, env: system_env, protocol: 'tap',
  timeout: 300, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
load_echo = executable('load_echo', 'load_echo.c', '../../bench/compare/load.c', '../../bench/cpu.c', dependencies: base_dep)
test('bench compare', python,
  args: [files('test_compare.py'), meson.project_build_root(), load_echo], depends: [logbench, leatd, leat, libleat.get_shared_lib()],
  env: system_env, protocol: 'tap', timeout: 300, is_parallel: false, suite: ['system', 'unsanitized', 'slow']) # two private clusters would see each other's memory
test('bench targets', python, args: files('test_targets.py'),
  protocol: 'tap', timeout: 60, suite: 'unsanitized')
test('bench verdicts', python, args: files('test_verdicts.py'),
  protocol: 'tap', timeout: 60, suite: 'unsanitized')
test('bench pairs', python, args: files('test_pairs.py'),
  protocol: 'tap', timeout: 60, suite: 'unsanitized')
test('bench standby', python, args: [files('test_standby.py'), meson.project_build_root()],
  depends: [logbench, leatd, leat], env: system_env, protocol: 'tap', timeout: 600, suite: ['system', 'unsanitized', 'slow'])
test('bench paired', python, args: [files('test_paired.py'), meson.project_build_root()],
  depends: [logbench, leatd, leat, libleat.get_shared_lib(), libservice, leat_grpc], env: system_env,
  protocol: 'tap', timeout: 900, is_parallel: false, suite: ['system', 'unsanitized', 'slow', 'quiet'])
# a budget is of one compiler and one way of building
if get_option('optimization') == '2' and get_option('b_sanitize') == 'none' and meson.get_compiler('c').get_id() == 'gcc'
  test('bench budget', python,
    args: [files('test_micro.py'), meson.project_build_root(), meson.get_compiler('c').version()], depends: micro_ops,
    env: {'MALLOC_PERTURB_': '0'}, # filling the nodes' memory under valgrind takes longer than the count
    protocol: 'tap', timeout: 400, priority: 7, suite: 'unsanitized')
  test('bench client budget', python, args: files('test_client.py'), depends: [micro_client, leatd, leat],
    env: system_env, protocol: 'tap', timeout: 300, suite: ['system', 'unsanitized'])
  # Only the budgets need link-time optimization, which takes half a minute.
  plain_latency = executable('plain_latency', objects: latency.extract_all_objects(recursive: false),
    link_with: [latency_wire, latency_journal, libleat.get_shared_lib(), libservice], dependencies: [node_dep, launch_dep])
  test('bench latency', python, args: [files('test_latency.py'), plain_latency, meson.get_compiler('c').version()],
    depends: leat, env: {'MALLOC_PERTURB_': '0', 'LEAT_TEST_STAGE': 'short'}, protocol: 'tap', timeout: 300,
    suite: ['system', 'unsanitized'])
  test('bench latency, slow', python, args: [files('test_latency.py'), latency, meson.get_compiler('c').version()],
    depends: leat, env: {'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 300, suite: ['system', 'unsanitized', 'slow'])
  test('bench latency, many logs', python,
    args: [files('test_latency.py'), latency, meson.get_compiler('c').version(), 'many-logs'],
    env: {'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 1200, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
  test('bench one core', python,
    args: [files('test_micro.py'), meson.project_build_root(), 'one-core'], depends: micro_ops,
    protocol: 'tap', timeout: 400, suite: ['unsanitized', 'slow'])
  test('bench rack', python,
    args: [files('test_rack.py'), meson.project_build_root()], depends: [micro_rack, leat],
    protocol: 'tap', timeout: 120, suite: ['unsanitized', 'slow'])
endif
