# SPDX-License-Identifier: Apache-2.0
dataplane_test_env = ['CMOCKA_MESSAGE_OUTPUT=TAP']

foreach name : ['wire', 'net', 'doorbell']
  test('dataplane-' + name,
    executable('test_dataplane_' + name, 'test_@0@.c'.format(name),
      include_directories: inc_dataplane_private, dependencies: [dataplane_pure_dep, threads_dep, cmocka_dep]),
    protocol: 'tap', env: dataplane_test_env)
endforeach

test('dataplane-card',
  executable('test_dataplane_card', 'test_card.c', link_with: dataplane_host_lib,
    include_directories: inc_dataplane_private, dependencies: [dataplane_pure_dep, cmocka_dep]),
  protocol: 'tap', env: dataplane_test_env)

test('dataplane-steer',
  executable('test_dataplane_steer', 'test_steer.c', files('../../dataplane/dpdk/port_steer.c'),
    include_directories: inc_dataplane_private, dependencies: [dataplane_pure_dep, dpdk_compile_dep, cmocka_dep]),
  protocol: 'tap', env: dataplane_test_env)

test('dataplane-udp',
  executable('test_dataplane_udp', 'test_udp.c', link_with: dataplane_udp_lib, link_args: '-Wl,--wrap=sendmmsg',
    include_directories: inc_dataplane_private, dependencies: [dataplane_pure_dep, threads_dep, cmocka_dep]),
  protocol: 'tap', env: dataplane_test_env)

test('dataplane-peers',
  executable('test_dataplane_peers', 'test_peers.c', dependencies: [dataplane_dep, cmocka_dep]),
  protocol: 'tap', env: dataplane_test_env, timeout: 120)

test('dataplane-stop',
  executable('test_dataplane_stop', 'test_stop.c',
    include_directories: inc_dataplane_private, dependencies: [dataplane_dep, dpdk_compile_dep, cmocka_dep]),
  protocol: 'tap', env: dataplane_test_env)

port_echo_exe = executable('port_echo', 'port_echo.c', dependencies: [dataplane_dep, threads_dep],
  link_with: static_library('echo_reset', 'echo_reset.c', dependencies: [dataplane_pure_dep, dpdk_compile_dep],
    include_directories: inc_dataplane_private, build_by_default: false))

foreach name : ['memif', 'veth']
  test('dataplane-' + name,
    executable('test_dataplane_' + name, 'test_@0@.c'.format(name), 'echo_nodes.c',
      dependencies: [dataplane_pure_dep, cmocka_dep]),
    protocol: 'tap', suite: ['dataplane', 'slow'], timeout: 300, is_parallel: false,
    env: dataplane_test_env + ['PORT_ECHO=' + port_echo_exe.full_path()], depends: port_echo_exe)
endforeach
