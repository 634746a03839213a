# SPDX-License-Identifier: Apache-2.0
foreach name : ['grpc', 'grpc_limits', 'grpc_clients', 'remote_caller', 'grpc_forks', 'grpc_sessions', 'grpc_counts']
  is_slow = name in ['grpc_clients', 'grpc_counts']
  test('apps ' + name + (is_slow ? ', slow' : ''), python, args: files('test_' + name + '.py'),
    depends: tally_depends + [leat_grpc], env: apps_env, protocol: 'tap', timeout: 900, priority: 5,
    suite: ['apps', 'unsanitized'] + (is_slow ? ['slow'] : []))
endforeach
if get_option('b_sanitize') != 'none'
  sanitized_env = {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}
  foreach name : ['grpc', 'grpc_limits', 'grpc_sessions', 'remote_caller']
    test('sanitized gateways, ' + name, python, args: files('test_' + name + '.py'), depends: [tally, leat_grpc],
      env: sanitized_env + (name == 'grpc_limits' ? {'LEAT_TEST_STAGE': 'short'} : {}),
      protocol: 'tap', timeout: 600, suite: ['nodes', 'unsanitized'])
  endforeach
  test('sanitized gateways, grpc_limits, slow', python, depends: [tally, leat_grpc], env: sanitized_env,
    args: [files('test_grpc_limits.py'), 'floods end', 'one login', 'idle sessions are small', 'reopened services'],
    protocol: 'tap', timeout: 600, suite: ['nodes', 'unsanitized'])
endif
foreach part, words : {'': [], ', system calls': ['system calls'], ', real hashes': ['real hashes']}
  test('apps many_sessions' + part, python, args: [files('test_many_sessions.py'), words],
    depends: tally_depends + [leat_grpc, traders], env: apps_env + {'LEAT_TEST_STAGE': part == '' ? 'short' : 'slow'},
    protocol: 'tap', timeout: 1800, priority: 5, is_parallel: part != ', system calls',
    suite: ['apps', 'unsanitized'] + (part == '' ? [] : ['slow']) + (part == ', system calls' ? ['quiet'] : []))
endforeach
if get_option('b_sanitize') != 'none'
  test('sanitized gateways, many_sessions', python, args: [files('test_many_sessions.py'), 'lose'],
    depends: [tally, service_echo, traders, leat_grpc], protocol: 'tap', timeout: 600, suite: ['nodes', 'unsanitized'],
    env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0', 'LEAT_TEST_STAGE': 'short'})
endif
