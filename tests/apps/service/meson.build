# SPDX-License-Identifier: Apache-2.0
tally = executable('tally', 'tally.c', 'tally_driver.c', dependencies: service_dep)
service_echo = executable('echo', 'echo.c', dependencies: service_dep,
  c_args: '-fno-lto') # so that the library's instructions are not counted as its own
traders = executable('traders', 'traders.c', dependencies: service_dep)
tally_depends = [leatd, leat, libservice, tally, service_echo, faultcalls]
foreach name : ['budgets', 'callers', 'containment', 'debugger', 'failover', 'faults', 'figures', 'history', 'loss',
                'machine', 'sessions', 'snapshots']
  test('service ' + name + (name == 'loss' ? ', slow' : ''), python, args: files('test_service_' + name + '.py'),
    depends: tally_depends, env: apps_env, protocol: 'tap', timeout: 600, priority: 5,
    suite: ['apps', 'unsanitized'] + (name == 'loss' ? ['slow'] : []))
  if get_option('b_sanitize') != 'none'
    test('sanitized service, ' + name, python, args: files('test_service_' + name + '.py'), depends: tally,
      env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 600,
      suite: ['nodes', 'unsanitized'])
  endif
endforeach

foreach name : ['direct', 'events', 'queries', 'unit']
  test('service ' + name, python, args: files('test_service_' + name + '.py'), depends: tally_depends, env: apps_env,
    protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'])
endforeach

timeouts = executable('timeouts', 'timeouts.c', dependencies: service_dep)
test('service timeouts', python, args: files('test_service_timeouts.py'), depends: tally_depends + [timeouts],
  env: apps_env, protocol: 'tap', timeout: 600, is_parallel: false, suite: ['apps', 'unsanitized', 'slow', 'quiet'])

idle_remotes = executable('idle_remotes', 'idle_remotes.c', include_directories: inc_service_private,
  dependencies: service_dep)
test('service remote', python, args: files('test_service_remote.py'),
  depends: tally_depends + [idle_remotes, leat_kafka, leat_kv, leat_sql], env: apps_env, protocol: 'tap', timeout: 600,
  priority: 5, suite: ['apps', 'unsanitized'])

remote_calls = executable('remote_calls', 'remote_calls.c', include_directories: inc_service_private,
  dependencies: service_dep, c_args: '-fno-lto')
test('service counts', python, args: [files('test_service_counts.py'), 'few'], depends: tally_depends + [remote_calls],
  env: apps_env + {'LEAT_TEST_STAGE': 'short'}, protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'])
test('service counts, slow', python,
  args: [files('test_service_counts.py'), 'idle', 'takes little', 'a call takes few', '1000 sessions takes few'],
  depends: tally_depends + [remote_calls], env: apps_env, protocol: 'tap', timeout: 600,
  suite: ['apps', 'unsanitized', 'slow'])
test('service sleeps', python, args: [files('test_service_counts.py'), 'sleeps'], depends: tally_depends, env: apps_env,
  protocol: 'tap', timeout: 600, is_parallel: false, suite: ['apps', 'unsanitized', 'slow', 'quiet'])

foreach language : ['c', 'go', 'java', 'python', 'rust']
  foreach stage : ['short', 'slow']
    test('service in ' + language + (stage == 'slow' ? ', slow' : ''), python,
      args: [files('../../bindings/test_services.py'), language, stage], depends: tally_depends, env: apps_env,
      protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
  endforeach
endforeach
test('service exchange', python, args: files('test_exchange.py'), depends: tally_depends + [leat_kafka, leat_keeper],
  env: apps_env, protocol: 'tap', timeout: 1200, is_parallel: false, suite: ['apps', 'unsanitized', 'slow'])
test('service exchange, remote', python, args: files('test_remote_exchange.py'), depends: tally_depends + [leat_grpc],
  env: apps_env, protocol: 'tap', timeout: 1200, is_parallel: false, suite: ['apps', 'unsanitized', 'slow'])

test('service restores', python, args: files('test_service_restores.py'), depends: tally_depends + [leat_kafka],
  env: apps_env, protocol: 'tap', timeout: 600, priority: 5, suite: ['apps', 'unsanitized'])
