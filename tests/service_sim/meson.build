# SPDX-License-Identifier: Apache-2.0
# world.c replaces these functions of the C library.
wrapped = ['__assert_fail', 'clock_gettime', 'close', 'eventfd', 'gethostname', 'getpid', 'pthread_join',
  'pthread_mutex_lock', 'pthread_mutex_trylock', 'pthread_mutex_unlock']
wrap_arguments = []
foreach name : wrapped
  wrap_arguments += '-Wl,--wrap=' + name
endforeach
small_service_arguments = ['-DSERVICE_SMALL_LIMITS', '-ffunction-sections', '-fno-lto']
service_includes = [inc_leat, inc_service, inc_service_private, include_directories('../../service/remote')]
small_service = static_library('service-small', service_runtime_sources, grpc_messages, c_args: small_service_arguments,
  include_directories: service_includes, build_by_default: false)
service_sim = executable('leat-service-sim', 'callers.c', 'channels.c', 'checks.c', 'cluster.c', 'desks.c',
  'faults.c', 'front.c', 'gateways.c', 'ledger.c', 'libleat.c', 'main.c', 'many.c', 'mistakes.c', 'network.c',
  'processes.c', 'queries.c', 'remote.c', 'shared.c', 'speed.c', 'world.c', grpc_messages[1],
  c_args: small_service_arguments,
  include_directories: service_includes, link_with: small_service,
  dependencies: [base_dep, dependency('libprotobuf-c')],
  link_args: wrap_arguments + ['-Wl,--gc-sections'])

test('sim services', service_sim, args: ['--seed', '1', '--count', '100', '--all-paths'], timeout: 300)
test('sim services are deterministic', service_sim, args: ['--seed', '1', '--count', '4', '--twice'])
test('sim services, fresh seeds', service_sim, args: ['--count', '1000', '--all-paths'], timeout: 3000,
  suite: ['slow', 'unsanitized'])
test('service purity', python, args: [files('test_purity.py'), small_service], protocol: 'tap', suite: 'unsanitized')
